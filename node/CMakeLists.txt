holdfast_library(node/types DEPENDS common/base common/memory LIBRARIES zstd)
# scripting/lua/ is LuaJIT behind a header of ours, library/ what scripts find there; neither knows the engine.
holdfast_library(node/scripting/lua DEPENDS common/base LIBRARIES luajit-5.1)
holdfast_library(node/scripting/library DEPENDS common/base common/resp node/scripting/lua LIBRARIES OpenSSL::Crypto)
holdfast_library(node/scripting DEPENDS common/base common/resp node/scripting/lua node/scripting/library)
# cluster/ is pure: the bus's messages, the machine that decides, and the redirections; io/ drives it.
holdfast_library(node/cluster/slots)
holdfast_library(node/cluster/wire DEPENDS common/base node/cluster/slots)
holdfast_library(node/cluster/core DEPENDS common/base common/time common/quorum node/cluster/slots node/cluster/wire)
holdfast_library(node/cluster/routing DEPENDS node/cluster/core)
holdfast_library(node/cluster DEPENDS node/cluster/slots node/cluster/wire node/cluster/core node/cluster/routing)
holdfast_library(node/keyspace DEPENDS common/base common/memory common/time node/types node/cluster/slots)
holdfast_library(node/eviction DEPENDS common/base common/time node/keyspace)
holdfast_library(node/collections DEPENDS common/base common/memory node/types node/keyspace)
holdfast_library(node/persistence DEPENDS common/base common/memory common/time common/fs common/log common/resp
                 common/process common/metrics node/types node/keyspace node/collections LIBRARIES isal lzf)
holdfast_library(node/replication DEPENDS common/base common/memory common/time common/resp common/hello node/keyspace)
# strict/ is pure: what a copy of the data has promised, and which copies count.
holdfast_library(node/strict DEPENDS common/base common/time common/quorum)
holdfast_library(node/transactions DEPENDS common/memory common/time node/keyspace)
holdfast_library(node/tracking ASIO DEPENDS common/base common/time common/command common/server node/keyspace)
holdfast_library(node/metrics DEPENDS common/base common/time common/config common/metrics common/http
                 node/cluster/core)
holdfast_library(node/page DEPENDS common/metrics common/http common/page node/metrics)
holdfast_library(node/background DEPENDS common/base common/time)
holdfast_library(node/options DEPENDS common/base common/config node/cluster/routing node/keyspace node/eviction node/collections
                 node/persistence node/replication node/background)
# engine/ executes requests against the data set; commands/ has a folder for each family of commands; io/ owns the event
# loop, sockets, files and threads.
holdfast_library(node/engine ASIO DEPENDS common/base common/time common/log common/resp common/command common/access
                 common/config common/hello common/server node/types node/scripting/library node/scripting node/keyspace
                 node/eviction node/collections node/persistence node/replication node/transactions node/tracking node/options
                 node/cluster/slots node/cluster/core node/cluster/routing)
set(command_families strings keys lists hashes sets sorted_sets streams transactions scripting server cluster)
list(TRANSFORM command_families PREPEND node/commands/)
foreach(family ${command_families})
  holdfast_library(${family} ASIO DEPENDS common/base common/log common/resp common/command common/access common/config
                 common/hello common/server node/types node/scripting/library node/scripting node/keyspace
                 node/collections node/persistence node/replication node/transactions node/tracking node/engine
                 node/cluster/slots node/cluster/core node/cluster/routing)
endforeach()
holdfast_library(node/commands ASIO DEPENDS common/server node/engine ${command_families})
holdfast_library(node/io ASIO DEPENDS common/base common/memory common/time common/fs common/log common/resp
                 common/process common/config common/hello common/metrics common/net common/tls common/http
                 common/server node/types node/keyspace node/persistence node/replication node/strict node/metrics node/page
                 node/background node/options node/tracking node/engine node/commands/server node/commands
                 node/cluster/slots node/cluster/wire node/cluster/core)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
  add_executable(holdfast-node main.cc)
  target_link_libraries(holdfast-node PRIVATE node_io)
  if(HOLDFAST_JEMALLOC)
    target_link_libraries(holdfast-node PRIVATE jemalloc)
    target_sources(holdfast-node PRIVATE allocator_options.cc)
  endif()
endif()
