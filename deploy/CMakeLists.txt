# systemd looks in lib/, also where libraries go to lib64/ or lib/ARCHITECTURE/.
include(GNUInstallDirs)
install(FILES systemd/trouped.service DESTINATION lib/systemd/system COMPONENT programs)
install(FILES systemd/sysusers.conf DESTINATION lib/sysusers.d RENAME troupe.conf COMPONENT programs)
install(FILES systemd/trouped.toml DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe COMPONENT programs)
install(DIRECTORY helm/troupe/ DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/chart COMPONENT programs)
install(FILES helm/prometheus-adapter.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe COMPONENT programs)

if(TROUPE_TESTS)
  # Debian's own Python, for which its packages are.
  add_test(NAME deploy.chart-values
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/helm/values.test.py)
endif()
if(TROUPE_TESTS AND TARGET trouped AND TARGET troupe)
  add_test(NAME deploy.systemd COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check systemd Configuration)
  set_tests_properties(deploy.systemd PROPERTIES TIMEOUT 120
    ENVIRONMENT TROUPE_BIN=$<TARGET_FILE_DIR:trouped>)
endif()
