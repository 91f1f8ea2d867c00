# The libraries that a program needs to link Troupe. This file is also installed, for
# find_package(troupe). build_dependencies.cmake has those that only Troupe's own sources include.
# Nothing is downloaded.

# troupe_dependency(NAME HEADER header DEBIAN package [LIBRARY library] [OPTIONAL]
#                   [PACKAGES name… TARGETS target…] [DEFINITIONS …] [LINKS …])
#
# Makes the target NAME from the library's own CMake package; PACKAGES and TARGETS list the names that
# its versions use. Where there is no package, it looks for HEADER and LIBRARY. An exported Troupe
# refers to NAME, and so carries no path of the machine it was built on. What is not found is added
# to the list troupe_missing.
function(troupe_dependency name)
  cmake_parse_arguments(ARG "OPTIONAL" "HEADER;DEBIAN;LIBRARY" "PACKAGES;TARGETS;DEFINITIONS;LINKS" ${ARGN})
  if(TARGET ${name})
    return()
  endif()
  set(found "")
  set(CMAKE_FIND_PACKAGE_PREFER_CONFIG ON)
  foreach(package IN LISTS ARG_PACKAGES)
    if(NOT found)
      find_package(${package} QUIET)
    endif()
    foreach(target IN LISTS ARG_TARGETS)
      if(NOT found AND TARGET ${target})
        set(found ${target})
      endif()
    endforeach()
  endforeach()

  set(folder "")
  if(NOT found)
    string(TOUPPER ${name} variable)
    find_path(${variable}_INCLUDE ${ARG_HEADER})
    mark_as_advanced(${variable}_INCLUDE)
    if(ARG_LIBRARY)
      find_library(${variable}_LIBRARY ${ARG_LIBRARY})
      mark_as_advanced(${variable}_LIBRARY)
      set(found ${${variable}_LIBRARY})
    endif()
    if(${variable}_INCLUDE AND (found OR NOT ARG_LIBRARY))
      set(folder ${${variable}_INCLUDE})
    elseif(ARG_OPTIONAL)
      set(found "")
    else()
      set(troupe_missing ${troupe_missing} "${ARG_HEADER} (Debian: ${ARG_DEBIAN})" PARENT_SCOPE)
      return()
    endif()
  endif()

  add_library(${name} INTERFACE IMPORTED GLOBAL)
  target_include_directories(${name} INTERFACE ${folder})
  target_compile_definitions(${name} INTERFACE ${ARG_DEFINITIONS})
  target_link_libraries(${name} INTERFACE ${found} ${ARG_LINKS})
endfunction()

# Sets VARIABLE to the advice for those who lack the libraries in troupe_missing.
function(troupe_advice_on_missing variable)
  list(JOIN troupe_missing "\n  " lines)
  string(CONCAT text "Troupe needs these libraries, which were not found:\n  ${lines}\n"
    "Install them, or add the folder they are installed in to CMAKE_PREFIX_PATH.")
  set(${variable} "${text}" PARENT_SCOPE)
endfunction()

set(troupe_missing "")
find_package(Threads REQUIRED)
foreach(troupe_package fmt spdlog)
  if(NOT TARGET ${troupe_package}::${troupe_package})
    find_package(${troupe_package} QUIET)
  endif()
  if(NOT TARGET ${troupe_package}::${troupe_package})
    list(APPEND troupe_missing "${troupe_package} (Debian: lib${troupe_package}-dev)")
  endif()
endforeach()

# Debian has no CMake package of libzmq.
troupe_dependency(troupe_libzmq PACKAGES ZeroMQ TARGETS libzmq libzmq-static
  HEADER zmq.h LIBRARY zmq DEBIAN libzmq3-dev)
troupe_dependency(troupe_toml PACKAGES tomlplusplus TARGETS tomlplusplus::tomlplusplus
  HEADER toml++/toml.h DEBIAN libtomlplusplus-dev)
troupe_dependency(troupe_sqlite PACKAGES SQLite3 TARGETS SQLite3::SQLite3 SQLite::SQLite3
  HEADER sqlite3.h LIBRARY sqlite3 DEBIAN libsqlite3-dev)
troupe_dependency(troupe_postgres PACKAGES PostgreSQL TARGETS PostgreSQL::PostgreSQL
  HEADER libpq-fe.h LIBRARY pq DEBIAN libpq-dev)

# Time zones come from cctz. Where that is missing, the standard library of GCC will do.
set(troupe_cctz_need "")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(troupe_cctz_need OPTIONAL)
endif()
troupe_dependency(troupe_cctz ${troupe_cctz_need} HEADER cctz/time_zone.h LIBRARY cctz
  DEBIAN libcctz-dev)
set(troupe_has_cctz OFF)
if(TROUPE_CCTZ_INCLUDE AND TROUPE_CCTZ_LIBRARY)
  set(troupe_has_cctz ON)
endif()

# Only troupe::asio and the command line include Asio, which brings no CMake package itself.
if(CMAKE_PROJECT_NAME STREQUAL "troupe")
  set(troupe_asio_need "")
else()
  set(troupe_asio_need OPTIONAL)
endif()
troupe_dependency(troupe_asio ${troupe_asio_need} HEADER asio/io_context.hpp DEBIAN libasio-dev
  DEFINITIONS ASIO_STANDALONE LINKS Threads::Threads)
