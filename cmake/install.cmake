# find_package(troupe), pkg-config, and the programs. public_headers.cmake describes the headers.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(TROUPE_INCLUDE ${CMAKE_INSTALL_INCLUDEDIR}/troupe-${PROJECT_VERSION_MAJOR})
set(TROUPE_CMAKE ${CMAKE_INSTALL_LIBDIR}/cmake/troupe)

if(TARGET troupe_troupe)
  get_property(libraries GLOBAL PROPERTY TROUPE_LIBRARIES)
  get_property(faces GLOBAL PROPERTY TROUPE_FACES)
  install(TARGETS ${libraries} ${faces} EXPORT troupe-targets
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library
    INCLUDES DESTINATION ${TROUPE_INCLUDE})
  add_custom_target(installed-libraries)
  add_dependencies(installed-libraries ${libraries})
  get_property(face_headers GLOBAL PROPERTY TROUPE_FACE_HEADERS)
  configure_file(cmake/install_headers.cmake.in ${PROJECT_BINARY_DIR}/install_headers.cmake @ONLY)
  install(SCRIPT ${PROJECT_BINARY_DIR}/install_headers.cmake COMPONENT library)
  install(EXPORT troupe-targets NAMESPACE troupe:: DESTINATION ${TROUPE_CMAKE} COMPONENT library)
  configure_package_config_file(cmake/troupe-config.cmake.in
    ${PROJECT_BINARY_DIR}/troupe-config.cmake INSTALL_DESTINATION ${TROUPE_CMAKE})
  # A program that asks for one release accepts every later one (docs/compatibility.md).
  write_basic_package_version_file(${PROJECT_BINARY_DIR}/troupe-config-version.cmake
    COMPATIBILITY AnyNewerVersion)
  install(FILES cmake/dependencies.cmake cmake/precompile.cmake cmake/precompile_stamp.cmake
    ${PROJECT_BINARY_DIR}/troupe-config.cmake
    ${PROJECT_BINARY_DIR}/troupe-config-version.cmake
    DESTINATION ${TROUPE_CMAKE} COMPONENT library)
  file(RELATIVE_PATH TROUPE_PREFIX_FROM_PC /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
  # A module is declared after those that it links, and a linker wants it before them.
  list(REVERSE libraries)
  list(REMOVE_ITEM libraries troupe_cluster_test_kit troupe_node)
  list(PREPEND libraries troupe_cluster_test_kit troupe_node)
  list(JOIN libraries " -l" TROUPE_PC_LIBRARIES)
  # Programs may use spdlog with these flags alone. Its own file for pkg-config would define
  # SPDLOG_COMPILED_LIB for any headers, and so bind a program's newer ones to the older library.
  set(TROUPE_PC_SPDLOG_CFLAGS -DSPDLOG_FMT_EXTERNAL)
  get_target_property(definitions spdlog::spdlog INTERFACE_COMPILE_DEFINITIONS)
  list(FILTER definitions INCLUDE REGEX "^SPDLOG_(COMPILED|SHARED)_LIB$")
  if(spdlog_VERSION MATCHES "^([0-9]+)\\.([0-9]+)\\.([0-9]+)")
    math(EXPR TROUPE_SPDLOG_VERSION "${CMAKE_MATCH_1} * 10000 + ${CMAKE_MATCH_2} * 100 + ${CMAKE_MATCH_3}")
    list(TRANSFORM definitions REPLACE ".+" "#ifndef \\0\n#define \\0 1\n#endif\n")
    list(JOIN definitions "" TROUPE_SPDLOG_DEFINITIONS)
    configure_file(cmake/spdlog_tweakme.h.in ${PROJECT_BINARY_DIR}/tweakme.h @ONLY)
    install(FILES ${PROJECT_BINARY_DIR}/tweakme.h
      DESTINATION ${CMAKE_INSTALL_LIBDIR}/troupe/spdlog COMPONENT library)
    string(APPEND TROUPE_PC_SPDLOG_CFLAGS " -I\${libdir}/troupe")
  endif()
  set(TROUPE_PC_SPDLOG -lspdlog)
  get_target_property(spdlog_headers spdlog::spdlog INTERFACE_INCLUDE_DIRECTORIES)
  get_target_property(fmt_headers fmt::fmt INTERFACE_INCLUDE_DIRECTORIES)
  if(NOT spdlog_headers STREQUAL fmt_headers)  # or fmt's flags lead to it
    get_target_property(TROUPE_PC_SPDLOG spdlog::spdlog LOCATION)
    list(JOIN spdlog_headers " -I" spdlog_headers)
    string(APPEND TROUPE_PC_SPDLOG_CFLAGS " -I${spdlog_headers}")
  endif()
  # It is linked even if nothing calls it, so that the libraries that the program loads share it.
  set(TROUPE_PC_SPDLOG -Wl,--push-state,--no-as-needed,${TROUPE_PC_SPDLOG},--pop-state)
  if(troupe_has_cctz)
    set(TROUPE_PC_CCTZ -lcctz)  # it has no file for pkg-config
  endif()
  configure_file(cmake/troupe.pc.in ${PROJECT_BINARY_DIR}/troupe.pc @ONLY)
  configure_file(cmake/troupe-client.pc.in ${PROJECT_BINARY_DIR}/troupe-client.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/troupe.pc ${PROJECT_BINARY_DIR}/troupe-client.pc
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT library)
endif()
install(FILES gateway/dashboard/notices.txt
  DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT programs)
install(FILES node/monitoring/alerts.yml DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe COMPONENT programs)
# The site of the manual, if docs/build has made it.
install(DIRECTORY ${PROJECT_SOURCE_DIR}/build/site/ DESTINATION ${CMAKE_INSTALL_DOCDIR}/html
  COMPONENT programs OPTIONAL PATTERN "*.map" EXCLUDE)
foreach(program trouped troupe)
  if(TARGET ${program})
    install(TARGETS ${program} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT programs)
  endif()
endforeach()
