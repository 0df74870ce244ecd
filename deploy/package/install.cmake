# What `cmake --install` puts where. The component `redis` has the names of Redis's programs; packages.cmake makes a
# package of each.
include(GNUInstallDirs)
set(package deploy/package)
set(completions ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
set(overrides ${CMAKE_INSTALL_DATADIR}/lintian/overrides)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME holdfast)
set(redis COMPONENT redis EXCLUDE_FROM_ALL)  # only where it is asked for

foreach(binary holdfast-node holdfast-sentinel)
  target_link_options(${binary} PRIVATE LINKER:-z,now)
  install(TARGETS ${binary})
endforeach()
install(FILES ${HOLDFAST_LIBSTDCXX} DESTINATION lib/holdfast)
# Nothing looks into /usr/local/etc. A user who installs to a folder of their own may not write to /etc.
install(CODE "set(etc /etc)
  if(NOT CMAKE_INSTALL_PREFIX MATCHES \"^/usr(/local)?/?\$\")
    set(etc \"\${CMAKE_INSTALL_PREFIX}/etc\")
  endif()
  file(INSTALL DESTINATION \"\${etc}/logrotate.d\" TYPE FILE RENAME holdfast FILES ${CMAKE_SOURCE_DIR}/${package}/logrotate)")
# Samples. The instances' own files are copies, made by postinst: dpkg would ask about each that an instance has rewritten.
install(FILES configs/node.conf configs/replica.conf configs/sentinel.conf configs/proxy.conf
        DESTINATION ${CMAKE_INSTALL_DATADIR}/holdfast)
install(DIRECTORY configs/recommended DESTINATION ${CMAKE_INSTALL_DATADIR}/holdfast)
install(DIRECTORY deploy/systemd/ DESTINATION lib/systemd/system)
install(FILES ${package}/holdfast/lintian-overrides DESTINATION ${overrides} RENAME holdfast)
install(FILES ${package}/holdfast-redis/lintian-overrides DESTINATION ${overrides} RENAME holdfast-redis ${redis})
install(FILES ${package}/completion DESTINATION ${completions} RENAME holdfast-node)
install(FILES ${package}/copyright ${package}/sysctl.conf DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(CODE "execute_process(COMMAND ${CMAKE_SOURCE_DIR}/${package}/pages
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DOCDIR}\" COMMAND_ERROR_IS_FATAL ANY)")
# The alert rules and the dashboard are in the chart, because Helm packs no file outside it. The other directories have links.
install(FILES deploy/prometheus/prometheus.yml deploy/helm/files/alerts.yml DESTINATION ${CMAKE_INSTALL_DOCDIR}/prometheus)
install(FILES deploy/helm/files/holdfast.json DESTINATION ${CMAKE_INSTALL_DOCDIR}/grafana)
install(DIRECTORY deploy/grafana/provisioning DESTINATION ${CMAKE_INSTALL_DOCDIR}/grafana)
install(CODE "execute_process(COMMAND ${CMAKE_SOURCE_DIR}/${package}/manuals $<TARGET_FILE_DIR:holdfast-node>
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_MANDIR}/man1\" COMMAND_ERROR_IS_FATAL ANY)")

# links(<folder> <target> <names> [option of install()...])
function(links folder target names)
  set(made ${CMAKE_BINARY_DIR}/links/${folder})
  file(MAKE_DIRECTORY ${made})
  foreach(name ${names})
    file(CREATE_LINK ${target} ${made}/${name} SYMBOLIC)
    install(FILES ${made}/${name} DESTINATION ${folder} ${ARGN})
  endforeach()
endfunction()
links(${CMAKE_INSTALL_BINDIR} holdfast-sentinel "holdfast;holdfast-proxy")
links(${completions} holdfast-node "holdfast;holdfast-sentinel;holdfast-proxy")
links(${completions} holdfast-node "redis-server;redis-sentinel" ${redis})
links(${CMAKE_INSTALL_BINDIR} holdfast-node "redis-server;redis-check-rdb;redis-check-aof" ${redis})
links(${CMAKE_INSTALL_BINDIR} holdfast-sentinel redis-sentinel ${redis})
links(${CMAKE_INSTALL_MANDIR}/man1 holdfast-node.1.gz redis-server.1.gz ${redis})
links(${CMAKE_INSTALL_MANDIR}/man1 holdfast-sentinel.1.gz redis-sentinel.1.gz ${redis})
links(${CMAKE_INSTALL_DATADIR}/doc holdfast holdfast-redis ${redis})
