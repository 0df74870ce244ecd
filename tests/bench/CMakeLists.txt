# The programs of the benchmarks: built with everything else so that they do not rot, run by tests/bench/run;
# bench_load also by deploy/package/train, the fake nodes by test_sentinel_scale.py.
add_library(tests_bench STATIC load_run.cc loopback.cc reply_scanner.cc request_template.cc standstill.cc)
target_link_libraries(tests_bench PUBLIC holdfast_flags common_base common_net common_tls)

add_executable(bench_floor floor_log.cc floor_server.cc)
target_link_libraries(bench_floor PRIVATE holdfast_flags common_base common_process)
add_executable(bench_fake_nodes fake_nodes.cc)
target_link_libraries(bench_fake_nodes PRIVATE holdfast_flags common_base common_resp)
add_executable(bench_load load_main.cc)
target_link_libraries(bench_load PRIVATE tests_bench nlohmann_json::nlohmann_json)
add_executable(bench_stall stall_main.cc)
target_link_libraries(bench_stall PRIVATE tests_bench nlohmann_json::nlohmann_json)
foreach(target tests_bench bench_floor bench_fake_nodes bench_load bench_stall)
  target_precompile_headers(${target} REUSE_FROM holdfast_pch_std)
endforeach()

# Preloaded into the servers that are measured with a slow disk.
add_library(bench_slow_fsync SHARED slow_fsync.cc)
target_link_libraries(bench_slow_fsync PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(bench_slow_fsync PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
