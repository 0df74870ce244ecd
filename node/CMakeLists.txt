find_path(LZF_INCLUDE_DIR lzf.h PATH_SUFFIXES liblzf REQUIRED)  # Debian puts the header in a subdirectory.
add_library(holdfast_lzf INTERFACE)
target_include_directories(holdfast_lzf SYSTEM INTERFACE ${LZF_INCLUDE_DIR})
target_link_libraries(holdfast_lzf INTERFACE lzf)

add_compile_definitions(XXH_NO_INLINE_HINTS=1)  # With -Og, GCC fails to inline the functions that xxHash would force it to.

holdfast_unit(node_values)
holdfast_library(node/types DEPENDS common/base common/memory LIBRARIES zstd)
# json/ stores documents and json/path selects values in them. Neither knows keys or RESP.
holdfast_library(node/json DEPENDS common/base common/memory node/types)
set_source_files_properties(json/boost_json.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
holdfast_library(node/json/path DEPENDS common/base node/json LIBRARIES re2)
# scripting/lua/ is LuaJIT behind a header of ours, library/ what scripts find there; neither knows the engine.
holdfast_library(node/scripting/lua DEPENDS common/base LIBRARIES luajit-5.1)
holdfast_library(node/scripting/library DEPENDS common/base common/time common/resp node/scripting/lua
                 LIBRARIES OpenSSL::Crypto)
holdfast_library(node/scripting DEPENDS common/base common/resp node/scripting/lua node/scripting/library)

holdfast_unit(node_keyspace)
# cluster/ is pure: the bus's messages, the machine that decides, and the redirections; io/ drives it.
holdfast_library(node/cluster/slots DEPENDS common/base)
holdfast_library(node/cluster/wire DEPENDS common/base node/cluster/slots)
holdfast_library(node/cluster/core DEPENDS common/base common/time common/quorum common/log node/cluster/slots
                 node/cluster/wire)
holdfast_library(node/cluster/routing DEPENDS node/cluster/core)
holdfast_library(node/keyspace DEPENDS common/base common/memory common/time node/types node/cluster/slots)
holdfast_library(node/eviction DEPENDS common/base common/time node/keyspace)
holdfast_library(node/collections DEPENDS common/base common/memory node/types node/keyspace)
holdfast_library(node/transactions DEPENDS common/memory common/time node/keyspace)
# proxy/ is pure: what a node remembers for the clients of proxies. links/, further down, serves them.
holdfast_library(node/proxy DEPENDS common/base common/memory common/time common/quorum common/link node/keyspace
                 node/transactions)
# settings/ is pure: the users and options that a primary replicates.
holdfast_library(node/settings DEPENDS common/base common/time common/log common/access common/hello common/link)
# sites/ is pure: merging and membership for active-active replication. Its subdirectories connect it to the engine.
holdfast_library(node/sites DEPENDS common/base common/time common/log common/link)

holdfast_unit(node_storage)
# formats/ reads and writes the bytes of RDB files and AOFs; snapshot/ and persistence/ decide what is written, and when.
holdfast_library(node/formats/primitives DEPENDS common/base common/memory common/fs common/resp node/types
                 LIBRARIES isal holdfast_lzf)
holdfast_library(node/formats/values DEPENDS common/base node/types node/json node/keyspace node/collections
                 node/formats/primitives)
holdfast_library(node/formats/sites DEPENDS common/base node/types node/keyspace node/collections node/sites
                 node/formats/primitives)
holdfast_library(node/formats/rdb DEPENDS common/base common/memory common/time common/fs common/log common/process
                 node/types node/keyspace node/collections node/formats/primitives node/formats/values
                 node/formats/sites
                 node/settings)
holdfast_library(node/formats/aof DEPENDS common/base common/memory common/fs common/resp node/keyspace
                 node/formats/primitives node/formats/values node/formats/rdb node/formats/sites node/proxy)
holdfast_library(node/formats DEPENDS node/formats/rdb node/formats/aof)
holdfast_library(node/snapshot DEPENDS common/base common/memory common/time common/fs common/log common/process
                 node/types node/keyspace node/formats/primitives node/formats/values node/formats/rdb
                 node/formats/aof node/formats/sites node/proxy)
holdfast_library(node/replication DEPENDS common/base common/memory common/time common/quorum common/fs common/log
                 common/resp common/access common/hello node/types node/keyspace
                 node/proxy)
holdfast_library(node/persistence DEPENDS common/base common/memory common/time common/fs common/log common/resp
                 common/process common/metrics node/keyspace node/formats/primitives node/formats/values
                 node/formats/rdb node/formats/aof node/snapshot node/replication common/quorum node/formats/sites
                 node/transactions)
# analysis/ is pure: it adds up the memory of keys by prefix.
holdfast_library(node/analysis DEPENDS common/base common/resp node/types node/keyspace node/formats/primitives
                 node/formats/rdb)
# strict/ decides what a voter has promised and which voters count. It reaches the disk only through a FileSystem.
holdfast_library(node/strict DEPENDS common/base common/time common/quorum common/fs common/log common/process
                 common/metrics node/replication)
# role/ is pure: whether this node is a primary or a replica, and what may change that.
holdfast_library(node/role DEPENDS common/base common/time common/quorum common/resp common/hello node/replication
                 node/strict node/sites)
holdfast_library(node/cluster/role DEPENDS node/cluster/core node/cluster/routing node/replication node/role)
holdfast_library(node/cluster DEPENDS node/cluster/slots node/cluster/wire node/cluster/core node/cluster/routing
                 node/cluster/role)

holdfast_unit(node_engine)
holdfast_library(node/tracking DEPENDS common/base common/time common/access common/command common/session
                 common/server node/cluster/slots node/keyspace)
holdfast_library(node/metrics DEPENDS common/base common/time common/config common/metrics common/http node/cluster/core
                 node/replication)
holdfast_library(node/page DEPENDS common/metrics common/http common/page common/quorum node/replication node/metrics)
holdfast_library(node/background DEPENDS common/base common/time)
holdfast_library(node/hotkeys DEPENDS common/base common/time common/command node/keyspace)
holdfast_library(node/options DEPENDS common/base common/command common/config common/process node/cluster/routing
                 node/keyspace node/eviction node/collections node/formats/primitives node/persistence
                 node/replication node/background node/sites)
# engine/ executes requests against the data set; commands/ has a folder for each family of commands; io/ owns the event
# loop, sockets, files and threads.
holdfast_library(node/engine DEPENDS common/base common/memory common/time common/log common/resp common/command
                 common/access common/config common/hello common/session common/server common/handlers node/types
                 node/scripting/library node/scripting node/cluster/slots node/cluster/core node/cluster/routing
                 node/keyspace node/eviction node/collections node/formats/rdb node/replication node/role
                 node/transactions node/tracking node/options node/json/path node/sites node/hotkeys node/analysis
                 node/settings)
holdfast_library(node/sites/lists DEPENDS common/base node/keyspace node/collections node/proxy node/sites node/engine)
holdfast_library(node/sites/store DEPENDS common/base common/memory common/time node/json node/keyspace node/eviction
                 node/collections node/proxy node/types node/options node/tracking node/sites node/engine
                 node/sites/lists)
holdfast_library(node/sites/writes DEPENDS common/base
                 node/keyspace node/eviction node/sites node/engine node/sites/lists node/sites/store)
holdfast_library(node/sites/replay DEPENDS common/base common/log node/keyspace node/proxy node/sites node/engine
                 node/sites/lists node/sites/store node/formats/sites)
holdfast_library(node/links DEPENDS common/base common/log common/access common/hello common/server common/handlers
                 common/time common/link common/memory common/session node/scripting node/replication node/proxy
                 node/engine common/command node/keyspace)

holdfast_unit(node_commands)
holdfast_library(node/commands/support DEPENDS common/base node/types node/collections node/formats/rdb node/engine)
set(command_families strings keys lists hashes sets sorted_sets streams bloom transactions scripting server cluster)
list(TRANSFORM command_families PREPEND node/commands/)
foreach(family ${command_families})
  holdfast_library(${family} DEPENDS common/base common/log common/resp common/command common/config common/hello
                   common/session common/server common/handlers node/types node/scripting/library node/scripting
                   node/cluster/slots node/cluster/core node/cluster/routing node/keyspace node/collections node/formats/rdb
                   node/replication node/transactions node/tracking node/engine node/commands/support
                   node/formats/values
                 node/settings common/access node/hotkeys)
endforeach()
holdfast_library(node/commands/json DEPENDS common/base common/resp common/command common/handlers node/types node/json
                 node/json/path node/collections node/engine node/commands/support)
holdfast_library(node/commands DEPENDS common/server common/handlers node/engine node/commands/json ${command_families})

holdfast_unit(node_backup)
holdfast_library(node/archive DEPENDS common/base common/time common/fs common/quorum common/config common/metrics
                 common/archive node/replication)

holdfast_unit(node_archiver ASIO)
holdfast_library(node/io/archive ASIO DEPENDS common/base common/log common/resp common/access
                 common/process common/config common/metrics common/net common/tls common/http common/archive
                 common/archive/io node/replication node/archive)

holdfast_unit(node_io ASIO)
holdfast_library(node/io/background ASIO DEPENDS common/memory common/time common/fs common/log common/process common/net
                 node/types node/keyspace node/eviction node/background node/engine)
holdfast_library(node/io/persistence ASIO DEPENDS common/base common/memory common/time common/fs common/log common/resp
                 common/process common/net node/cluster/slots node/keyspace node/formats/primitives node/formats/rdb
                 node/formats/aof node/snapshot node/persistence node/transactions node/background node/options
                 node/engine node/io/background common/config common/quorum node/formats/sites)
holdfast_library(node/io/replication ASIO DEPENDS common/base common/memory common/time common/fs common/log common/resp
                 common/process common/hello common/net common/session node/formats/primitives node/formats/rdb
                 node/replication node/engine node/io/persistence common/quorum)
holdfast_library(node/io/role ASIO DEPENDS common/base common/time common/log common/access common/process common/net
                 node/replication node/role node/io/replication)
holdfast_library(node/io/sites ASIO DEPENDS common/base common/log common/access common/resp common/session common/net
                 common/server node/options node/role node/engine node/sites node/sites/store node/sites/writes
                 node/sites/replay node/proxy node/replication node/io/background node/io/persistence node/io/replication
                 node/eviction)
holdfast_library(node/io/process ASIO DEPENDS common/base common/memory common/time common/fs common/log common/process
                 common/net common/resp
                 common/config common/hello common/tls common/http node/cluster/core node/snapshot node/replication
                 node/role node/metrics node/page node/options node/engine node/commands/server node/io/background
                 node/io/persistence node/io/replication node/io/role node/scripting/lua common/quorum common/server
                 common/access common/handlers node/keyspace node/eviction node/proxy node/settings)
holdfast_library(node/io/cluster ASIO DEPENDS common/base common/time common/fs common/log common/resp common/process
                 common/config common/net common/server node/cluster/slots node/cluster/wire node/cluster/core
                 common/memory node/cluster/routing node/cluster/role node/tracking node/options node/engine node/io/role
                 node/io/process)
holdfast_library(node/io ASIO DEPENDS common/base common/time common/fs common/log common/process common/config
                 common/net common/tls common/http common/server common/handlers node/tracking node/background
                 node/options node/engine node/proxy node/links node/commands node/io/background node/io/persistence
                 node/io/replication node/io/role node/io/sites node/io/process node/io/cluster common/memory
                 common/hello)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
  add_executable(holdfast-node main.cc)
  target_precompile_headers(holdfast-node REUSE_FROM holdfast_pch_asio)
  target_link_libraries(holdfast-node PRIVATE node_io node_io_archive)
  if(HOLDFAST_JEMALLOC)
    include(allocator_page.cmake)
    include(allocator_padding.cmake)
    target_link_libraries(holdfast-node PRIVATE ${jemalloc_libraries})
    target_sources(holdfast-node PRIVATE allocator_options.cc)
    set_source_files_properties(allocator_options.cc PROPERTIES COMPILE_DEFINITIONS
      "HOLDFAST_JEMALLOC_PAGE=${HOLDFAST_JEMALLOC_PAGE};HOLDFAST_JEMALLOC_UNPADDED_BY_${HOLDFAST_JEMALLOC_UNPADDED_BY}")
  endif()
endif()
