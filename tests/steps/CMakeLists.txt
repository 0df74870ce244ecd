# The steps of CI and of the release gate, as CTest tests. They span several builds, so this is a project of its own.
cmake_minimum_required(VERSION 4.4)
project(holdfast_steps NONE)
enable_testing()

# step(<name> <limit in minutes> [WAITS | COMPUTES] [OPTIONAL] [NEEDS <step>...] RUN <Bash commands>)
#
# A step has the machine to itself, with one exception: while a step WAITS for its servers, another that only COMPUTES uses the
# idle CPU time. A step runs only if those that it NEEDS have passed. An OPTIONAL step may skip itself by exiting with 77.
function(step name minutes)
  cmake_parse_arguments(PARSE_ARGV 2 ARG "WAITS;COMPUTES;OPTIONAL" "RUN" "NEEDS")
  set(resources servers idle_time)
  if(ARG_WAITS)
    set(resources servers)
  elseif(ARG_COMPUTES)
    set(resources idle_time)
    set(launcher chrt --idle 0)
  endif()
  math(EXPR seconds "${minutes} * 60")
  math(EXPR last_resort "${seconds} + 120")  # CTest kills a step without letting it clean up.
  add_test(NAME ${name} COMMAND ${launcher} ${PROJECT_SOURCE_DIR}/step ${name} ${seconds} "${ARG_RUN}")
  set_tests_properties(${name} PROPERTIES TIMEOUT ${last_resort} RESOURCE_LOCK "${resources}" FIXTURES_SETUP ${name}
                       FIXTURES_REQUIRED "${ARG_NEEDS}")
  if(ARG_OPTIONAL)
    set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77)
  endif()
endfunction()

include(${STEPS})
