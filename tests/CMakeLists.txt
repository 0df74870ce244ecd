# One test binary for each folder of tests/unit (it mirrors the source tree) and one for each simulator. A folder's tests
# link the library of the same name; what else they need is named here.
file(GLOB test_folders CONFIGURE_DEPENDS LIST_DIRECTORIES true ${CMAKE_CURRENT_SOURCE_DIR}/unit/*/*)
add_subdirectory(bench)
holdfast_library(tests/support DEPENDS common/base common/time common/fs)
# The tests themselves are compiled more often than run: they go without a check that costs the build much.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Og> -fno-sanitize=alignment)
add_library(holdfast_pch_test OBJECT support/pch.cc)
target_link_libraries(holdfast_pch_test PUBLIC holdfast_flags GTest::gtest GTest::gmock)
target_precompile_headers(holdfast_pch_test PRIVATE support/pch.h)
foreach(folder ${test_folders})
  if(NOT IS_DIRECTORY ${folder})
    continue()
  endif()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.cc)
  if(NOT sources)
    continue()
  endif()
  file(RELATIVE_PATH relative ${CMAKE_CURRENT_SOURCE_DIR}/unit ${folder})
  string(REPLACE "/" "_" name ${relative})
  add_executable(test_${name} ${sources})
  target_precompile_headers(test_${name} REUSE_FROM holdfast_pch_test)
  target_link_libraries(test_${name} PRIVATE ${name} tests_support GTest::gtest GTest::gmock GTest::gtest_main)
  if(name STREQUAL "node_options" OR name STREQUAL "sentinel_options")
    # Both read the samples in configs/; the sentinel's list of a node's directives is held against the node's rows.
    target_link_libraries(test_${name} PRIVATE node_options)
  endif()
  if(name MATCHES "^(node_options|sentinel_options|node_commands)$")  # they read samples and transcripts
    target_compile_definitions(test_${name} PRIVATE "HOLDFAST_SOURCE_DIR=\"${CMAKE_SOURCE_DIR}\"")
  endif()
  if(name STREQUAL "common_archive")
    target_link_libraries(test_${name} PRIVATE common_archive_io)
  endif()
  if(name STREQUAL "common_server")
    target_link_libraries(test_${name} PRIVATE common_handlers)  # the test server executes the connection commands
  endif()
  if(name STREQUAL "node_json")
    target_link_libraries(test_${name} PRIVATE node_json_path nlohmann_json::nlohmann_json)
  endif()
  if(name STREQUAL "node_commands")
    target_link_libraries(test_${name} PRIVATE node_sites_writes)
  endif()
  if(name STREQUAL "node_snapshot")
    target_link_libraries(test_${name} PRIVATE node_persistence)
  endif()
  if(name STREQUAL "sentinel_state")
    target_link_libraries(test_${name} PRIVATE sentinel_core)  # what the core has heard must read back
  endif()
  if(name STREQUAL "common_memory" AND HOLDFAST_JEMALLOC)
    target_link_libraries(test_${name} PRIVATE jemalloc)  # the account under test is jemalloc's
  endif()
  list(APPEND unit_tests test_${name})
endforeach()

add_subdirectory(simulation)
add_subdirectory(fuzz)

# The tests with real processes start these programs. Those of tests/run need only the first set.
add_custom_target(servers DEPENDS holdfast-node holdfast-sentinel faulty_disk faulty_clock)
add_custom_target(programs DEPENDS servers bench_floor bench_fake_nodes bench_load bench_stall bench_slow_fsync)

# test_set(<target> <label> <test binary>...)
# Adds a target that builds these binaries, and gives them a label for `ctest -L`. Each binary is one test, because under the
# sanitizers, starting a process costs more than most of its cases do.
function(test_set target label)
  add_custom_target(${target} DEPENDS ${ARGN})
  foreach(binary ${ARGN})
    if(NOT TEST ${binary})
      set(directory ${CMAKE_CURRENT_BINARY_DIR}/scratch/${binary})
      file(MAKE_DIRECTORY ${directory})
      add_test(NAME ${binary} COMMAND ${binary} --gtest_brief=1 WORKING_DIRECTORY ${directory})
      set_tests_properties(${binary} PROPERTIES TIMEOUT 3600)
    endif()
    set_property(TEST ${binary} APPEND PROPERTY LABELS ${label})
  endforeach()
endfunction()

test_set(unit_tests unit ${unit_tests} test_fuzz_replay)
test_set(simulators simulator test_simulation test_cluster_simulation test_group_simulation test_proxy_simulation
         test_sites_simulation test_site_groups_simulation test_archive_simulation)
list(REMOVE_ITEM unit_tests test_tests_bench)
test_set(asan_tests asan ${unit_tests})
# Threads meet in these directories. A snapshot's thread also reads the values of node/types and node/collections.
test_set(tsan_tests tsan test_common_http test_common_server test_common_tls test_node_types test_node_collections
         test_node_json test_node_formats test_node_snapshot test_node_persistence test_node_io)

# Preloaded into nodes by the tests of crashes and failing disks. Never sanitized: it runs before the sanitizers' own start.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/support/disk_shim/*.cc)
add_library(faulty_disk SHARED ${sources})
add_library(faulty_clock SHARED support/faulty_clock.cc)
foreach(layer faulty_disk faulty_clock)
  target_include_directories(${layer} PRIVATE ${CMAKE_SOURCE_DIR})
  target_compile_options(${layer} PRIVATE -fno-sanitize=all -fno-exceptions -fno-rtti -U_FORTIFY_SOURCE)
  target_link_options(${layer} PRIVATE -fno-sanitize=all LINKER:--as-needed)
  set_target_properties(${layer} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} CXX_VISIBILITY_PRESET default)
endforeach()
