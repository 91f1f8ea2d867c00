# cmake -DSOURCE=… -DBUILD=… -DWORK=… -DCXX=… -DPYTHON=… -P run.cmake: installs a build into an empty
# folder, moves that, and makes the programs of a user in each of the ways of docs/install.md.
set(prefix ${WORK}/prefix)
set(user ${SOURCE}/cmake/package_test)

function(must_run)
  execute_process(COMMAND ${ARGN} RESULT_VARIABLE result OUTPUT_VARIABLE output ERROR_VARIABLE output
    OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(NOT result EQUAL 0)
    list(JOIN ARGN " " command)
    message(FATAL_ERROR "${command}\nended with ${result}:\n${output}")
  endif()
  set(output "${output}" PARENT_SCOPE)
endfunction()

function(must_answer program)
  execute_process(COMMAND ${program} --listen tcp://127.0.0.1:0 RESULT_VARIABLE result
    OUTPUT_VARIABLE output ERROR_VARIABLE errors OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(NOT result EQUAL 0 OR NOT output STREQUAL "42")
    message(FATAL_ERROR "${program} ended with ${result} and printed '${output}'\n${errors}")
  endif()
endfunction()

function(must_say pattern)
  if(NOT output MATCHES "${pattern}")
    message(FATAL_ERROR "expected '${pattern}' in:\n${output}")
  endif()
endfunction()

function(must_be_client command program)
  if(command MATCHES "sqlite|libpq|-lpq|troupe_(node|store)")
    message(FATAL_ERROR "a client links ${CMAKE_MATCH_0}:\n${command}")
  endif()
  must_run(${PYTHON} ${user}/with_node.py ${prefix}/bin/trouped ${program})
  must_say("^42$")
endfunction()

file(REMOVE_RECURSE ${WORK})
must_run(${CMAKE_COMMAND} --install ${BUILD} --prefix ${WORK}/first-prefix)
file(RENAME ${WORK}/first-prefix ${prefix})
must_run(${prefix}/bin/trouped --version)
must_run(${prefix}/bin/troupe --version)
if(EXISTS ${SOURCE}/deploy AND NOT EXISTS ${prefix}/lib/systemd/system/trouped.service)
  message(FATAL_ERROR "the installation has no unit for systemd")
endif()

# Only what a public header reaches is installed. Users compile these files, so they stay few.
file(GLOB_RECURSE installed ${prefix}/include/*.hpp)
list(FILTER installed INCLUDE REGEX "/include/troupe-[0-9]+/troupe/")
# Only a user who asks for one of these compiles it. That is checked below.
string(JOIN "|" optional "(codec|json|protobuf|boost_asio|log_hook|spdlog)"
  "actors/codec/(codec|json|protobuf)" "actors/patterns/asio_(operation|boost)"
  "base/log_(hook|to_spdlog)" "node/(actor|batch_protocol|control_protocol)")
set(optional "/troupe/(${optional})\\.hpp")
list(FILTER installed EXCLUDE REGEX "${optional}$")
list(LENGTH installed count)
if(count GREATER 180)
  message(FATAL_ERROR "${count} headers are installed below troupe/, and at most 180 may be. "
    "Include a private header in a source, not in a header that a public one reaches.")
endif()

file(COPY ${SOURCE}/examples/bank.cpp DESTINATION ${WORK})
set(configure ${CMAKE_COMMAND} -S ${user} -G Ninja -DCMAKE_CXX_COMPILER=${CXX})

# By find_package, which does not ask for what only Troupe's own sources include.
must_run(${configure} -B ${WORK}/package -DCMAKE_PREFIX_PATH=${prefix} -DBANK=${WORK}/bank.cpp)
file(STRINGS ${WORK}/package/CMakeCache.txt searched
  REGEX "^(CLI11|nlohmann_json|cppzmq|Boost|msgpack|TROUPE_(CLI11|JSON|ZMQ|BEAST|MSGPACK))")
if(searched)
  message(FATAL_ERROR "find_package(troupe) looked for more than it needs: ${searched}")
endif()
must_run(${CMAKE_COMMAND} --build ${WORK}/package -j 1)
must_answer(${WORK}/package/user)
must_run(${WORK}/package/user-test)
must_run(ninja -C ${WORK}/package -t commands -s user-client)
must_be_client("${output}" ${WORK}/package/user-client)
must_run(${PYTHON} ${SOURCE}/examples/bank.test.py ${WORK}/package/bank ${prefix}/bin/troupe)

# Without the libraries' own packages, their files are enough. What is missing is named.
set(without)
foreach(package ZeroMQ tomlplusplus SQLite3)
  list(APPEND without -DCMAKE_DISABLE_FIND_PACKAGE_${package}=ON)
endforeach()
must_run(${configure} -B ${WORK}/files -DCMAKE_PREFIX_PATH=${prefix} ${without})
execute_process(COMMAND ${configure} -B ${WORK}/missing -DCMAKE_PREFIX_PATH=${prefix}
  -DCMAKE_DISABLE_FIND_PACKAGE_spdlog=ON OUTPUT_QUIET ERROR_VARIABLE output)
must_say("were not found:.*libspdlog-dev")

# By pkg-config, with the user's folder after and before Troupe's flags.
find_program(pkg_config NAMES pkg-config pkgconf REQUIRED)
file(GLOB_RECURSE pc ${prefix}/*/troupe.pc)
get_filename_component(pc_folder ${pc} DIRECTORY)
must_run(${CMAKE_COMMAND} -E env PKG_CONFIG_PATH=${pc_folder} ${pkg_config} --cflags --libs troupe)
separate_arguments(flags UNIX_COMMAND "${output}")
must_run(${CXX} ${user}/main.cpp ${flags} -I${user}/own -o ${WORK}/by-pkg-config)
must_answer(${WORK}/by-pkg-config)
must_run(${CXX} -fsyntax-only -I${user}/own ${user}/main.cpp ${flags})
must_run(${CXX} -fsyntax-only ${user}/qt_keywords.cpp ${flags})
must_run(${CMAKE_COMMAND} -E env PKG_CONFIG_PATH=${pc_folder} ${pkg_config} --libs troupe-client)
separate_arguments(flags UNIX_COMMAND "${output}")
must_run(${CXX} ${WORK}/package/CMakeFiles/user-client.dir/client.cpp.o ${flags}
  -o ${WORK}/client-by-pkg-config)
must_be_client("${flags}" ${WORK}/client-by-pkg-config)

# With a plain -I the compiler shows warnings in the headers. There is none.
file(GLOB headers ${prefix}/include/troupe-*)
must_run(${CXX} -std=c++20 -fsyntax-only -Wall -Wextra -Wconversion -Wshadow -Werror
  -I${user}/own -I${headers} ${user}/main.cpp)

must_run(${CXX} -std=c++20 -M -I${user}/own -I${headers} ${user}/main.cpp)
must_say("/troupe/actors/actor\\.hpp")
if(output MATCHES "${optional}")
  message(FATAL_ERROR "<troupe/troupe.hpp> reaches the optional header ${CMAKE_MATCH_0}")
endif()

# By add_subdirectory: the library alone is built, and each side gets its own base/clock.hpp.
# `./bootstrap current` builds and runs all of it.
set(whole ${WORK}/subdirectory)
must_run(${configure} -B ${whole} -DTROUPE_SOURCE=${SOURCE} -DTROUPE_UNITY=OFF)
must_run(${CMAKE_COMMAND} --build ${whole} -- -n)
must_say("libtroupe_node")
must_say("libtroupe_client")
if(output MATCHES "troupe/(cli|bin)/[^\n]*")
  message(FATAL_ERROR "a user of the library builds ${CMAKE_MATCH_0}")
endif()
must_run(${CMAKE_COMMAND} --build ${whole} --target trouped troupe -- -n)
foreach(object CMakeFiles/user.dir/main.cpp.o troupe/base/CMakeFiles/troupe_base.dir/clock.cpp.o)
  # Ninja itself would build the libraries first.
  must_run(ninja -C ${whole} -t commands -s ${object})
  must_run(${CMAKE_COMMAND} -E chdir ${whole} sh -c "${output} -fsyntax-only")
endforeach()

# The Debian packages have what Debian's tools demand.
find_program(dpkg dpkg-deb)
if(dpkg)
  must_run(${CMAKE_CPACK_COMMAND} --config ${BUILD}/CPackConfig.cmake -B ${WORK}/deb)
  foreach(package troupe libtroupe-dev)
    file(GLOB deb ${WORK}/deb/${package}_*.deb)
    must_run(${dpkg} --contents ${deb})
    must_say("/usr/share/doc/${package}/changelog.gz")
  endforeach()
  must_say("/usr/include/troupe-[0-9]+/troupe/base/clock.hpp")
endif()
