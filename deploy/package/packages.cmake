# The Debian packages: `cmake --build --preset release --target deb` puts them into build/release/packages.
set(CPACK_GENERATOR DEB)
set(CPACK_COMPONENTS_ALL holdfast redis)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
    OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
# Whoever builds the packages maintains them: cmake --preset release -D CPACK_PACKAGE_CONTACT='A Name <name@host>'
if(NOT CPACK_PACKAGE_CONTACT)
  set(CPACK_PACKAGE_CONTACT "Holdfast <root@localhost>")
endif()
# A later commit is a later version. An exported tree has the release's number.
set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
if(HOLDFAST_COMMIT_TIME)
  string(APPEND CPACK_PACKAGE_VERSION +git${HOLDFAST_COMMIT_TIME})
endif()
# CI packs a development build to test the units and maintainer scripts. Any real package of the same commit replaces it.
if(HOLDFAST_DEVELOPMENT)
  string(APPEND CPACK_PACKAGE_VERSION ~development)
endif()

set(CPACK_DEBIAN_HOLDFAST_PACKAGE_NAME holdfast)
set(CPACK_DEBIAN_HOLDFAST_PACKAGE_SECTION database)
set(CPACK_DEBIAN_HOLDFAST_PACKAGE_SHLIBDEPS ON)
# Before OpenSSL 3.0.14, SSL_free_buffers() can free memory that is in use (CVE-2024-4741). Debian 13 and Ubuntu 24.04 call the
# library libssl3t64, and Ubuntu has backported the fix to 3.0.13.
set(CPACK_DEBIAN_HOLDFAST_PACKAGE_DEPENDS "adduser, libssl3 (>= 3.0.14) | libssl3t64 (>= 3.0.13-0ubuntu3.2)")
set(CPACK_DEBIAN_HOLDFAST_PACKAGE_RECOMMENDS "redis-tools, rclone, ca-certificates")
set(CPACK_DEBIAN_HOLDFAST_PACKAGE_SUGGESTS logrotate)
set(CPACK_COMPONENT_HOLDFAST_DESCRIPTION "high-availability data store that speaks Redis
holdfast-node and holdfast-sentinel take the place of redis-server and
redis-sentinel 7.0, with the same config files, data and client libraries.")
set(control ${CMAKE_CURRENT_LIST_DIR}/holdfast)
set(CPACK_DEBIAN_HOLDFAST_PACKAGE_CONTROL_EXTRA ${control}/conffiles ${control}/preinst ${control}/postinst
    ${control}/prerm ${control}/postrm)

set(control ${CMAKE_CURRENT_LIST_DIR}/holdfast-redis)
set(CPACK_DEBIAN_REDIS_PACKAGE_NAME holdfast-redis)
set(CPACK_DEBIAN_REDIS_PACKAGE_SECTION database)
set(CPACK_DEBIAN_REDIS_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_REDIS_PACKAGE_DEPENDS holdfast)  # of any version: these are links, and an upgrade of holdfast alone keeps them
set(CPACK_DEBIAN_REDIS_PACKAGE_PROVIDES "redis-server (= 5:7.4.0), redis-sentinel (= 5:7.4.0)")
set(CPACK_DEBIAN_REDIS_PACKAGE_CONFLICTS "redis-server, redis-sentinel, valkey-redis-compat")
set(CPACK_DEBIAN_REDIS_PACKAGE_REPLACES "redis-server, redis-sentinel")
set(CPACK_COMPONENT_REDIS_DESCRIPTION "names of Redis's programs for those of Holdfast
redis-server, redis-sentinel, redis-check-rdb and redis-check-aof, for scripts
that call them.")
set(CPACK_DEBIAN_REDIS_PACKAGE_CONTROL_EXTRA ${control}/preinst ${control}/postrm)

include(CPack)
add_custom_target(deb COMMAND ${CMAKE_COMMAND} -E rm -rf packages
                  COMMAND ${CMAKE_CPACK_COMMAND} -B packages
                  DEPENDS holdfast-node holdfast-sentinel WORKING_DIRECTORY ${CMAKE_BINARY_DIR} USES_TERMINAL)
