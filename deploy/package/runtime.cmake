# The programs need the libstdc++ of the compiler that built them, which is newer than that of the systems on which they run.
# They find it in ../lib/holdfast, both in the build directory and after installation. It cannot be linked statically, because
# the system's C++ libraries would then load a second copy.
set(CMAKE_INSTALL_RPATH $ORIGIN/../lib/holdfast)
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)  # This adds the directories of libraries that are not in the system's search path.

set(HOLDFAST_LIBSTDCXX ${CMAKE_BINARY_DIR}/lib/holdfast/libstdc++.so.6)
block()
  # This is the name that the linker uses. A search for libstdc++.so.6 could find the system's library first.
  find_file(original libstdc++.so PATHS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES} NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH NO_CACHE REQUIRED)
  set(stripped ${CMAKE_BINARY_DIR}/lib/stripped)
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/lib/holdfast)
  execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded --remove-section=.comment -o ${stripped} ${original} COMMAND_ERROR_IS_FATAL ANY)
  file(RENAME ${stripped} ${HOLDFAST_LIBSTDCXX})  # Programs that are running keep the earlier file.
endblock()
