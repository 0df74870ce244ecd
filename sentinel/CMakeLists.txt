# model/ has the words that all parts share; core/ decides and is pure; state/ keeps votes and epochs on disk; commands/
# answers clients; io/ owns sockets and timers.
holdfast_library(sentinel/model DEPENDS common/base common/time common/quorum common/hello)
holdfast_library(sentinel/core/rules DEPENDS common/base common/time common/quorum common/hello sentinel/model)
holdfast_library(sentinel/core/monitored DEPENDS common/base common/time common/quorum sentinel/model sentinel/core/rules)
holdfast_library(sentinel/core/links DEPENDS sentinel/core/rules sentinel/core/monitored)
holdfast_library(sentinel/core/observation DEPENDS common/quorum sentinel/core/rules sentinel/core/monitored sentinel/core/links)
holdfast_library(sentinel/core/peers DEPENDS common/base common/hello sentinel/core/rules sentinel/core/monitored
                 sentinel/core/links)
holdfast_library(sentinel/core/detection DEPENDS sentinel/core/rules sentinel/core/monitored sentinel/core/observation
                 sentinel/core/peers)
holdfast_library(sentinel/core/failover DEPENDS common/base common/quorum sentinel/model sentinel/core/rules sentinel/core/monitored
                 sentinel/core/links sentinel/core/observation sentinel/core/peers)
holdfast_library(sentinel/core/joining DEPENDS common/base common/quorum sentinel/model sentinel/core/rules
                 sentinel/core/monitored sentinel/core/links sentinel/core/observation sentinel/core/peers
                 sentinel/core/failover)
holdfast_library(sentinel/core DEPENDS common/base common/time common/hello sentinel/model sentinel/core/rules
                 sentinel/core/monitored sentinel/core/links sentinel/core/observation sentinel/core/peers
                 sentinel/core/detection sentinel/core/failover sentinel/core/joining)
holdfast_library(sentinel/options DEPENDS common/base common/fs common/config sentinel/model)
holdfast_library(sentinel/state DEPENDS common/base common/fs common/config common/hello sentinel/model)
holdfast_library(sentinel/metrics DEPENDS common/base common/time common/metrics common/http sentinel/model)
holdfast_library(sentinel/page DEPENDS common/base common/http common/page sentinel/model sentinel/metrics)
# What people read on a terminal; io/ asks a running sentinel for it.
holdfast_library(sentinel/status DEPENDS common/base common/page sentinel/metrics sentinel/page)
holdfast_library(sentinel/commands DEPENDS common/base common/time common/command common/hello common/server
                 common/handlers sentinel/model sentinel/core sentinel/options)
holdfast_library(sentinel/io ASIO DEPENDS common/base common/time common/fs common/log common/access common/config
                 common/hello common/metrics common/net common/http common/tls common/page common/server common/handlers
                 sentinel/model sentinel/core sentinel/state sentinel/metrics sentinel/page sentinel/status
                 sentinel/commands)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
  add_executable(holdfast-sentinel main.cc)
  target_precompile_headers(holdfast-sentinel REUSE_FROM holdfast_pch_asio)
  target_link_libraries(holdfast-sentinel PRIVATE sentinel_io sentinel_options common_process common_tls)
endif()
