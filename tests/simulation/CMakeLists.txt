# The simulators and the kit that they share. See docs/internals/simulators.md.

# Unlike the other tests, the simulators run for hours, so a release build optimizes them like the product.
if(CMAKE_CXX_FLAGS_RELWITHDEBINFO MATCHES "-O2")
  add_compile_options($<$<CONFIG:RelWithDebInfo>:-O2>)
endif()
# GCC crashes on a precompiled header from another optimization level.
add_library(holdfast_pch_simulation OBJECT ../support/pch.cc)
target_link_libraries(holdfast_pch_simulation PUBLIC holdfast_flags GTest::gtest GTest::gmock)
target_precompile_headers(holdfast_pch_simulation PRIVATE ../support/pch.h)

function(simulation_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  target_precompile_headers(${name} REUSE_FROM holdfast_pch_simulation)
  target_link_libraries(${name} PUBLIC ${ARG_LIBRARIES})
endfunction()

# Builds test_<name> from the sources of a directory, except those that are part of a library below.
function(simulator name directory)
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${directory}/*.cc)
  list(REMOVE_ITEM sources ${sentinel_sources} ${site_sources})
  add_executable(test_${name} ${sources})
  target_precompile_headers(test_${name} REUSE_FROM holdfast_pch_simulation)
  target_link_libraries(test_${name} PRIVATE simulation_kit ${ARGN} GTest::gtest_main)
endfunction()

simulation_library(simulation_kit SOURCES kit/excuses.cc kit/network.cc kit/seeds.cc kit/simulation.cc kit/sockets.cc
                   LIBRARIES common_base common_time GTest::gtest)

# The sentinel processes, and a model of Redis as they see it.
set(sentinel_sources sentinel/data_node.cc sentinel/planted_faults.cc sentinel/sentinel_process.cc
                     sentinel/surroundings.cc)
simulation_library(simulated_sentinels SOURCES ${sentinel_sources}
                   LIBRARIES simulation_kit tests_support sentinel_core sentinel_state)

# The node that runs the shipped machines under those sentinels.
file(GLOB node_sources CONFIGURE_DEPENDS node/*.cc)
simulation_library(simulated_nodes SOURCES ${node_sources} LIBRARIES simulated_sentinels node_role)

# The rules of strict mode, and the mistakes that break them.
file(GLOB strict_sources CONFIGURE_DEPENDS strict/*.cc)
simulation_library(strict_invariants SOURCES ${strict_sources} LIBRARIES simulated_nodes)

# The sites and their network, apart from the tests, so that mutations.py can replace them.
set(site_sources sites/client.cc sites/faults.cc sites/model_primary.cc sites/oracle.cc sites/primary.cc
                 sites/safeguards.cc sites/world.cc)
simulation_library(simulated_sites SOURCES ${site_sources} LIBRARIES simulation_kit node_sites)

simulator(simulation sentinel simulated_sentinels)
simulator(group_simulation group strict_invariants)
target_compile_definitions(test_group_simulation PRIVATE "HOLDFAST_SOURCE_DIR=\"${CMAKE_SOURCE_DIR}\"")
simulator(cluster_simulation cluster node_cluster_role tests_support)
simulator(proxy_simulation proxy node_proxy sentinel_proxy_core)
simulator(sites_simulation sites simulated_sites)
simulator(archive_simulation archive node_archive tests_support)
simulator(site_groups_simulation site_groups simulated_sites simulated_nodes node_proxy sentinel_proxy_core)

# The kit's own tests are too small for a binary of their own.
target_sources(test_simulation PRIVATE kit/kit_test.cc)
