holdfast_unit(common)
holdfast_library(common/base)
set_source_files_properties(base/version.cc PROPERTIES COMPILE_DEFINITIONS
  "HOLDFAST_COMMIT=\"${HOLDFAST_COMMIT}\";HOLDFAST_VERSION=\"${PROJECT_VERSION}\";HOLDFAST_DEVELOPMENT=$<BOOL:${HOLDFAST_DEVELOPMENT}>")
holdfast_library(common/memory DEPENDS common/base)
holdfast_library(common/time)
holdfast_library(common/quorum DEPENDS common/base)
holdfast_library(common/fs DEPENDS common/base common/time)
holdfast_library(common/log DEPENDS common/base common/memory common/time)
holdfast_library(common/resp DEPENDS common/base common/memory)
holdfast_library(common/command DEPENDS common/base common/resp)
holdfast_library(common/access DEPENDS common/base common/time common/command LIBRARIES OpenSSL::Crypto)
holdfast_library(common/process DEPENDS common/base common/memory common/time common/fs common/log)
holdfast_library(common/config DEPENDS common/base common/fs common/log common/access LIBRARIES Boost::program_options)
holdfast_library(common/hello DEPENDS common/base common/time)
holdfast_library(common/link DEPENDS common/base common/time common/resp)
holdfast_library(common/metrics DEPENDS common/base common/time LIBRARIES prometheus-cpp::core)

holdfast_unit(common_io ASIO)
holdfast_library(common/net ASIO DEPENDS common/base common/time common/log common/resp LIBRARIES uring)
holdfast_library(common/trunk ASIO DEPENDS common/base common/log common/link common/net)
holdfast_library(common/tls ASIO DEPENDS common/base common/memory common/time common/log common/process common/config
                 common/net LIBRARIES OpenSSL::SSL)
holdfast_library(common/http ASIO DEPENDS common/base common/memory common/time common/log common/process common/net
                 common/access LIBRARIES nlohmann_json::nlohmann_json OpenSSL::Crypto)
set(page_assets ${CMAKE_CURRENT_BINARY_DIR}/page/assets.cc)
add_custom_command(OUTPUT ${page_assets}
                   COMMAND ${CMAKE_COMMAND} -D FOLDER=${CMAKE_CURRENT_SOURCE_DIR}/page -D OUTPUT=${page_assets} -P
                           ${CMAKE_CURRENT_SOURCE_DIR}/page/embed.cmake
                   DEPENDS page/embed.cmake page/page.css page/page.js page/page.svg)
holdfast_library(common/page GENERATED ${page_assets} DEPENDS common/time common/metrics common/http)
# session/ is a client without its socket, server/ has the connections, and handlers/ the commands of both binaries.
holdfast_library(common/session DEPENDS common/base common/memory common/time common/resp common/access common/net)
holdfast_library(common/server ASIO DEPENDS common/base common/memory common/time common/fs common/log common/resp
                 common/command common/access common/process common/config common/hello common/link common/net
                 common/trunk common/session)
holdfast_library(common/handlers DEPENDS common/base common/log common/command common/access common/config
                 common/session common/server)

holdfast_unit(common_backup)
holdfast_library(common/archive DEPENDS common/base common/fs common/resp LIBRARIES zstd)
holdfast_library(common/archive/io DEPENDS common/base common/time common/fs common/process common/archive common/net
                 LIBRARIES nlohmann_json::nlohmann_json)
