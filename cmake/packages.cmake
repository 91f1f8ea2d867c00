# Debian packages, made by cpack in a build folder: `troupe` has the programs, `libtroupe-dev` the
# library, headers and CMake package.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME troupe)
# Debian demands an address, and Troupe has none. Whoever distributes the packages sets their own.
set(CPACK_PACKAGE_CONTACT "The maintainers of Troupe <nobody@troupe.invalid>"
  CACHE STRING "The maintainer of the Debian packages")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "${PROJECT_DESCRIPTION}")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_COMPONENTS_ALL programs library)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/debian_documents.cmake)

set(CPACK_DEBIAN_PROGRAMS_PACKAGE_NAME troupe)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SHLIBDEPS ON)
# Schedules read it. The images of nodes install this package, and get it from here.
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_DEPENDS tzdata)
set(CPACK_DEBIAN_PROGRAMS_DESCRIPTION
  "trouped runs a node of a cluster of actors. troupe is the command line that\nshows a cluster and sends messages to its actors.")

set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME libtroupe-dev)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_LIBRARY_DESCRIPTION
  "The static C++ libraries, headers, test kit, CMake package and pkg-config\nfile for programs that run their own actors.")
# What dependencies.cmake looks for.
set(CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS libzmq3-dev libasio-dev libfmt-dev libspdlog-dev
  libtomlplusplus-dev libsqlite3-dev libpq-dev libcctz-dev tzdata)
list(JOIN CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS ", " CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS)
include(CPack)
