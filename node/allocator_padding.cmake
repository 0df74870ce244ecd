# Chooses how holdfast-node turns off jemalloc's padding of large blocks (allocator_options.cc), by trying the ways in turn.
# Sets HOLDFAST_JEMALLOC_UNPADDED_BY to OPTION, VARIABLE or NOTHING, and jemalloc_libraries to what that way must link.
# A cross build without an emulator must set the first variable itself.
set(jemalloc_for_OPTION jemalloc)
set(jemalloc_for_NOTHING jemalloc)
set(jemalloc_for_VARIABLE -Wl,--whole-archive,-l:libjemalloc_pic.a,--no-whole-archive)

if(NOT HOLDFAST_JEMALLOC_UNPADDED_BY)
  set(chosen_way NOTHING)
  foreach(way OPTION VARIABLE)
    try_run(padding_probe_status padding_probe_built SOURCES ${CMAKE_CURRENT_LIST_DIR}/allocator_options.cc
            SOURCE_FROM_CONTENT padding.cc [[
      #include <jemalloc/jemalloc.h>
      #include <stdint.h>
      int main() {
        for (int i = 0; i < 64; ++i) {
          if ((uintptr_t)mallocx(4 * HOLDFAST_JEMALLOC_PAGE, 0) % HOLDFAST_JEMALLOC_PAGE != 0) return 1;
        }
      }]] NO_CACHE LINK_LIBRARIES ${jemalloc_for_${way}}
      COMPILE_DEFINITIONS -DHOLDFAST_JEMALLOC_PAGE=${HOLDFAST_JEMALLOC_PAGE} -DHOLDFAST_JEMALLOC_UNPADDED_BY_${way}
      RUN_OUTPUT_VARIABLE complaint)
    if(padding_probe_built AND padding_probe_status EQUAL 0 AND NOT complaint)
      set(chosen_way ${way})
      break()
    endif()
  endforeach()
  if(chosen_way STREQUAL NOTHING)
    message(WARNING "This jemalloc may add a page to each large block, so values of 15 to 100 KB may take more memory "
                    "than in Redis. Install jemalloc 5.3.1 or later, or the static library of 5.3.0.")
  endif()
  set(HOLDFAST_JEMALLOC_UNPADDED_BY ${chosen_way} CACHE STRING "How jemalloc's padding is turned off: OPTION, VARIABLE or NOTHING")
endif()
set(jemalloc_libraries ${jemalloc_for_${HOLDFAST_JEMALLOC_UNPADDED_BY}})
