cmake_minimum_required(VERSION 4.4)
project(holdfast VERSION 0.6.0 LANGUAGES CXX)

include(CheckCXXSourceCompiles)
check_cxx_source_compiles([[
  #include <version>
  static_assert(_GLIBCXX_RELEASE >= 16);
  int main() {}]] HOLDFAST_HAS_GCC_16)
if(NOT HOLDFAST_HAS_GCC_16)
  message(FATAL_ERROR "Holdfast needs GCC 16 or later, or Clang 22 with that GCC's standard library. deploy/install-toolchain "
                      "installs GCC 16. After changing the compiler, delete ${CMAKE_BINARY_DIR}.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are no modules, and scanning for them would turn off unity builds.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
include(deploy/package/runtime.cmake)

option(HOLDFAST_JEMALLOC "Link jemalloc (off under the sanitizers)" ON)
option(HOLDFAST_MERGE_DIRECTORIES "Compile many directories as one unit, which shortens a build from scratch" OFF)
option(HOLDFAST_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(HOLDFAST_WERROR "Treat GCC's warnings as errors. CI sets this through the environment variable of the same name" OFF)
if(DEFINED ENV{HOLDFAST_WERROR})
  set_property(CACHE HOLDFAST_WERROR PROPERTY VALUE $ENV{HOLDFAST_WERROR})
endif()
option(HOLDFAST_DEVELOPMENT "Make the programs say that they are not optimized for production" OFF)
set(HOLDFAST_PROFILE "" CACHE STRING "The step of a profile-guided build, generate or use: see deploy/package/guided")

# ccache, told that precompiled headers are safe to cache (the compiler flag -fpch-preprocess is the other half).
find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER
      ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE})
endif()

add_compile_options(-Wall -Wextra -Wno-missing-field-initializers)
if(HOLDFAST_WERROR AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-Werror)
endif()
# A replica on another architecture must compute the same results as its primary. By default, compilers for arm64 make
# char unsigned, and fuse multiplications with additions, which rounds differently.
add_compile_options(-fsigned-char -ffp-contract=off)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-Wno-psabi -fpch-preprocess -Wno-maybe-uninitialized -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds)
  add_compile_options(--param=ggc-min-heapsize=1048576)  # The compiler collects no garbage below 1 GB, which saves 5 %.
endif()

find_package(Threads REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS program_options)
find_package(nlohmann_json REQUIRED)
find_package(prometheus-cpp REQUIRED COMPONENTS core)
find_package(fmt REQUIRED)
find_package(OpenSSL REQUIRED COMPONENTS Crypto SSL)
find_package(GTest REQUIRED)

# The commit that a binary was built from: shown by INFO, by --version and by the simulator beside its seed. Its time
# orders the packages. An exported tree has neither.
set(HOLDFAST_COMMIT 00000000)
find_package(Git QUIET)
if(GIT_FOUND AND EXISTS ${CMAKE_SOURCE_DIR}/.git)
  execute_process(COMMAND ${CMAKE_COMMAND} -E env TZ=UTC ${GIT_EXECUTABLE} log -1 --abbrev=8 "--format=%h %cd"
                          --date=format-local:%Y%m%d%H%M%S
                  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE commit ERROR_QUIET)
  if(commit MATCHES "^([0-9a-f]+) ([0-9]+)")
    set(HOLDFAST_COMMIT ${CMAKE_MATCH_1})
    set(HOLDFAST_COMMIT_TIME ${CMAKE_MATCH_2})
  endif()
endif()

add_library(holdfast_flags INTERFACE)
target_include_directories(holdfast_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_link_libraries(holdfast_flags INTERFACE Boost::headers fmt::fmt Threads::Threads)
target_compile_definitions(holdfast_flags INTERFACE BOOST_ASIO_CUSTOM_HANDLER_TRACKING="common/net/asio_hooks.h")

# Two precompiled headers: the standard library for the pure folders, and Asio on top for those that do I/O.
add_library(holdfast_pch_std OBJECT common/base/pch.cc)
target_link_libraries(holdfast_pch_std PUBLIC holdfast_flags)
target_precompile_headers(holdfast_pch_std PRIVATE common/base/pch.h)
add_library(holdfast_pch_asio OBJECT common/net/pch.cc)
target_link_libraries(holdfast_pch_asio PUBLIC holdfast_flags)
target_precompile_headers(holdfast_pch_asio PRIVATE common/net/pch.h)

# The folders that every request passes through. Only they are compiled by a profile.
set(request_path common/memory common/time common/resp common/command common/net common/session common/server
    common/handlers node/keyspace node/engine node/commands/strings)
set(profile_generate -fprofile-generate)
# What the training has not reached is optimised as always; threads count without locks; warnings depend on the counts.
set(profile_use -fprofile-use -fprofile-partial-training -fprofile-correction -Wno-missing-profile -Wno-error)

# holdfast_unit(<name> [ASIO])
# With HOLDFAST_MERGE_DIRECTORIES, the libraries that follow are compiled as one translation unit, so that the compiler
# instantiates the templates in their headers only once. A unit should have at most 20,000 lines, to fit into 2 GB of memory.
function(holdfast_unit name)
  if(HOLDFAST_MERGE_DIRECTORIES)
    add_library(unit_${name} STATIC)
    set_target_properties(unit_${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    reuse_precompiled_header(unit_${name} ${ARGN})
    set(current_unit unit_${name} PARENT_SCOPE)
  endif()
endfunction()

function(reuse_precompiled_header target)
  if("ASIO" IN_LIST ARGN)
    target_precompile_headers(${target} REUSE_FROM holdfast_pch_asio)
  else()
    target_precompile_headers(${target} REUSE_FROM holdfast_pch_std)
  endif()
endfunction()

# holdfast_library(<directory> [ASIO] [GENERATED <source>...] [DEPENDS <directory>...] [LIBRARIES <library>...])
# Adds a static library that is named after its directory (common/base becomes common_base), or an alias of the current unit.
# It links only the directories that it names, and tests/tidy checks its #include lines against the same list.
function(holdfast_library folder)
  cmake_parse_arguments(ARG "ASIO" "" "GENERATED;DEPENDS;LIBRARIES" ${ARGN})
  string(REPLACE "/" "_" name ${folder})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "/(main|pch)\\.cc$")
  list(APPEND sources ${ARG_GENERATED})
  if(ARG_GENERATED)  # The linters read the merged units without building anything.
    set_source_files_properties(${ARG_GENERATED} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ${HOLDFAST_MERGE_DIRECTORIES})
  endif()
  set(scope PUBLIC)
  if(current_unit)
    add_library(${name} ALIAS ${current_unit})
    set(name ${current_unit})
    target_sources(${name} PRIVATE ${sources})
  elseif(NOT sources)
    add_library(${name} INTERFACE)
    set(scope INTERFACE)
  else()
    add_library(${name} STATIC ${sources})
    if(HOLDFAST_PROFILE AND folder IN_LIST request_path)  # The precompiled headers were built with other flags.
      target_compile_options(${name} PRIVATE ${profile_${HOLDFAST_PROFILE}})
      target_link_options(${name} INTERFACE $<$<STREQUAL:${HOLDFAST_PROFILE},generate>:-fprofile-generate>)
    else()
      reuse_precompiled_header(${name} ${ARGN})
    endif()
  endif()
  target_link_libraries(${name} ${scope} holdfast_flags ${ARG_LIBRARIES})
  foreach(dependency ${ARG_DEPENDS})
    string(REPLACE "/" "_" dependency ${dependency})
    get_target_property(its_unit ${dependency} ALIASED_TARGET)
    if(NOT its_unit STREQUAL name)
      target_link_libraries(${name} ${scope} ${dependency})
    endif()
  endforeach()
endfunction()

add_subdirectory(common)
add_subdirectory(node)
add_subdirectory(sentinel)

enable_testing()
add_subdirectory(tests)

include(deploy/package/install.cmake)
include(deploy/package/packages.cmake)
