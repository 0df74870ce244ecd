# libFuzzer targets (preset `fuzz`: clang++-22, address and undefined-behaviour sanitizers; tests/fuzz/run drives them),
# and in every other build a test that replays their corpus and a few thousand changes of it.
add_library(fuzz_targets OBJECT command_fuzz.cc command_mutator.cc command_examples.cc data_text.cc restore_fuzz.cc
                                script_fuzz.cc script_mutator.cc bus_fuzz.cc link_fuzz.cc json_fuzz.cc sites_fuzz.cc)
set_target_properties(fuzz_targets PROPERTIES UNITY_BUILD OFF)  # each target has its own `Subject`
target_precompile_headers(fuzz_targets REUSE_FROM holdfast_pch_test)
target_link_libraries(fuzz_targets PUBLIC node_commands node_cluster_wire node_proxy sentinel_proxy_core tests_support
                      node_json_path node_sites GTest::gtest GTest::gmock)

if(HOLDFAST_FUZZ)
  foreach(name commands restore scripts bus link json paths cbor chunks sites)
    add_executable(fuzz_${name} ${name}_entry.cc)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    target_link_libraries(fuzz_${name} PRIVATE fuzz_targets)
  endforeach()
else()
  add_executable(test_fuzz_replay replay_test.cc)
  target_precompile_headers(test_fuzz_replay REUSE_FROM holdfast_pch_test)
  target_compile_definitions(test_fuzz_replay PRIVATE "HOLDFAST_CORPUS=\"${CMAKE_CURRENT_SOURCE_DIR}/corpus\"")
  target_link_libraries(test_fuzz_replay PRIVATE fuzz_targets GTest::gtest_main)
endif()
