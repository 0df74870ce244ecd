# model/ has the words that all parts share; core/ decides and is pure; state/ keeps votes and epochs on disk; commands/
# answers clients; io/ owns sockets and timers.
holdfast_unit(sentinel_core)
holdfast_library(sentinel/model DEPENDS common/base common/time common/quorum common/hello)
holdfast_library(sentinel/core/rules DEPENDS common/base common/time common/quorum common/hello sentinel/model)
holdfast_library(sentinel/core/monitored DEPENDS common/base common/time common/quorum sentinel/model sentinel/core/rules)
holdfast_library(sentinel/core/links DEPENDS sentinel/core/rules sentinel/core/monitored)
holdfast_library(sentinel/core/observation DEPENDS sentinel/model common/base common/hello sentinel/core/rules sentinel/core/monitored
                 sentinel/core/links)
holdfast_library(sentinel/core/peers DEPENDS common/base common/hello sentinel/core/rules sentinel/core/monitored
                 sentinel/core/links)
holdfast_library(sentinel/core/detection DEPENDS sentinel/core/rules sentinel/core/monitored sentinel/core/observation
                 sentinel/core/peers)
holdfast_library(sentinel/core/failover DEPENDS common/base sentinel/model sentinel/core/rules sentinel/core/monitored
                 sentinel/core/links sentinel/core/observation sentinel/core/peers)
holdfast_library(sentinel/core/joining DEPENDS common/base common/quorum sentinel/model sentinel/core/rules
                 sentinel/core/monitored sentinel/core/links sentinel/core/observation sentinel/core/peers
                 sentinel/core/failover)
# reports/ describes the state to clients and operators. No decision depends on it.
holdfast_library(sentinel/core/reports DEPENDS common/base sentinel/model sentinel/core/rules sentinel/core/monitored
                 sentinel/core/links sentinel/core/peers sentinel/core/failover sentinel/core/joining)
holdfast_library(sentinel/core DEPENDS common/base common/time common/hello sentinel/model sentinel/core/rules
                 sentinel/core/monitored sentinel/core/links sentinel/core/observation sentinel/core/peers
                 sentinel/core/detection sentinel/core/failover sentinel/core/joining sentinel/core/reports)

holdfast_unit(sentinel_io ASIO)
holdfast_library(sentinel/options DEPENDS common/base common/fs common/config sentinel/model)
holdfast_library(sentinel/state DEPENDS common/base common/fs common/config common/hello sentinel/model)
holdfast_library(sentinel/metrics DEPENDS common/base common/time common/metrics common/http sentinel/model)
# view/ computes the one view of a group that the command, the page and the API show.
holdfast_library(sentinel/view DEPENDS common/http common/page common/quorum sentinel/model sentinel/metrics)
holdfast_library(sentinel/page DEPENDS common/base common/http common/page sentinel/model sentinel/metrics sentinel/view)
holdfast_library(sentinel/commands DEPENDS common/base common/time common/command common/hello common/server
                 common/handlers sentinel/model sentinel/core sentinel/options)
holdfast_library(sentinel/io ASIO DEPENDS common/base common/time common/fs common/log common/access common/config
                 common/hello common/metrics common/net common/http common/server common/handlers
                 sentinel/model sentinel/core sentinel/state sentinel/metrics sentinel/page
                 sentinel/view sentinel/commands common/process)
# start/ has the steps of starting the process that a sentinel and the proxy share.
holdfast_library(sentinel/start DEPENDS common/base common/fs common/log common/process common/config common/tls
                 common/http)

holdfast_unit(proxy ASIO)
# The proxy (--proxy) uses nothing of the sentinel's core. Its own core/ decides and is pure, and its io/ owns the sockets.
holdfast_library(sentinel/proxy/core DEPENDS common/base common/time common/resp common/link)
holdfast_library(sentinel/proxy DEPENDS common/base common/time common/config common/metrics common/http common/page
                 sentinel/proxy/core)
# takeover/ starts a new process, and has the channels between the processes.
holdfast_library(sentinel/proxy/takeover DEPENDS common/base common/time common/link common/net sentinel/proxy/core)
holdfast_library(sentinel/proxy/io ASIO DEPENDS common/base common/time common/fs common/log common/access common/process
                 common/config common/net common/tls common/http common/server sentinel/start sentinel/proxy/core
                 common/resp common/link common/trunk sentinel/model sentinel/proxy sentinel/proxy/takeover)

holdfast_unit(cli ASIO)
# The `holdfast` command. cli/ decides and is pure, and cli/io runs it.
set(cli_samples ${CMAKE_CURRENT_BINARY_DIR}/cli/samples.cc)
set(recommended ${CMAKE_SOURCE_DIR}/configs/recommended)
add_custom_command(OUTPUT ${cli_samples}
                   COMMAND ${CMAKE_COMMAND} -D FOLDER=${recommended} -D OUTPUT=${cli_samples} -P
                           ${CMAKE_CURRENT_SOURCE_DIR}/cli/embed.cmake
                   DEPENDS cli/embed.cmake ${recommended}/node.conf ${recommended}/sentinel.conf ${recommended}/proxy.conf
                           ${recommended}/archive.conf)
holdfast_library(sentinel/cli GENERATED ${cli_samples} DEPENDS common/base common/time common/fs common/resp common/access common/config
                 common/page common/archive sentinel/metrics sentinel/view sentinel/page LIBRARIES OpenSSL::Crypto)
holdfast_library(sentinel/cli/io ASIO DEPENDS common/base common/time common/fs common/log common/config common/net
                 common/process common/tls common/resp common/page common/archive common/archive/io sentinel/metrics
                 sentinel/cli)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
  add_executable(holdfast-sentinel main.cc)
  target_precompile_headers(holdfast-sentinel REUSE_FROM holdfast_pch_asio)
  target_link_libraries(holdfast-sentinel PRIVATE sentinel_io sentinel_options sentinel_start sentinel_proxy_io sentinel_cli_io)
  # The program looks at the name by which it was started.
  foreach(name holdfast holdfast-proxy)
    add_custom_command(TARGET holdfast-sentinel POST_BUILD COMMAND ${CMAKE_COMMAND} -E create_symlink holdfast-sentinel
                       $<TARGET_FILE_DIR:holdfast-sentinel>/${name})
  endforeach()
endif()
