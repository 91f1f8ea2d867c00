# The programs and stores of each release, against today's library.
if(NOT TARGET troupe_node OR TROUPE_SANITIZE)
  return()
endif()

find_package(Protobuf QUIET)
find_package(Eigen3 QUIET NO_MODULE)

function(release_test name)
  add_test(NAME release.${name} COMMAND ${ARGN})
  set_tests_properties(release.${name} PROPERTIES LABELS releases TIMEOUT 300)
endfunction()

# gather_release(RELEASE HASH): makes the folder RELEASE in the build, with a link for each file of
# its SHA256SUMS. A file that the release's own folder lacks comes from an earlier call, by its hash.
# HASH is the SHA-256 of SHA256SUMS.
function(gather_release release hash)
  set(own ${CMAKE_CURRENT_SOURCE_DIR}/${release})
  set(whole ${CMAKE_CURRENT_BINARY_DIR}/${release})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${own}/SHA256SUMS)
  file(STRINGS ${own}/SHA256SUMS lines)
  foreach(line ${lines} "${hash}  SHA256SUMS")
    string(REGEX REPLACE " .*" "" sum "${line}")
    string(REGEX REPLACE "^[^ ]+  " "" name "${line}")
    get_property(kept DIRECTORY PROPERTY kept_${sum})
    if(EXISTS ${own}/${name})
      set(kept ${own}/${name})
      set_property(DIRECTORY PROPERTY kept_${sum} ${kept})
    elseif(NOT kept)
      message(FATAL_ERROR "${own}/${name} is missing, and no earlier release has its bytes. "
        "Restore it: the folder is frozen.")
    endif()
    cmake_path(GET name PARENT_PATH inner)
    file(MAKE_DIRECTORY ${whole}/${inner})
    file(CREATE_LINK ${kept} ${whole}/${name} SYMBOLIC)
  endforeach()
  release_test(${release}.unchanged ${CMAKE_CURRENT_SOURCE_DIR}/check_unchanged ${whole} ${hash})
endfunction()

# A program of the tutorial includes the header beside it.
function(example_hash variable source)
  file(STRINGS ${source} headers REGEX "^#include \"[^/]+\"")
  list(TRANSFORM headers REPLACE "^#include \"([^\"]+)\".*" "\\1")
  cmake_path(GET source PARENT_PATH folder)
  list(TRANSFORM headers PREPEND ${folder}/)
  set(hashes "")
  foreach(path ${source} ${headers})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${path})
    file(SHA256 ${path} hash)
    string(APPEND hashes ${hash})
  endforeach()
  set(${variable} ${hashes} PARENT_SCOPE)
endfunction()

function(link_released_program target source)
  target_link_libraries(${target} PRIVATE troupe::troupe)
  file(STRINGS ${source} is_client REGEX "^#include <troupe/client.hpp>")
  if(is_client)
    target_link_libraries(${target} PRIVATE troupe::client)
  endif()
endfunction()

# Sets VARIABLE to the target that builds a release's example. That is the target of today's example
# or of another release's, as long as the two have the same bytes.
function(release_example variable release name)
  set(frozen ${CMAKE_CURRENT_BINARY_DIR}/${release}/examples/${name}.cpp)
  set(today ${PROJECT_SOURCE_DIR}/examples/${name}.cpp)
  example_hash(frozen_hash ${frozen})
  if(EXISTS ${today})
    example_hash(today_hash ${today})
    if(frozen_hash STREQUAL today_hash)
      string(REPLACE "example-tutorial/bank.test" "bank-test" target example-${name})
      string(REPLACE "example-tutorial/" "" target ${target})
      set(${variable} ${target} PARENT_SCOPE)
      return()
    endif()
  endif()

  get_property(built DIRECTORY PROPERTY built_${frozen_hash})
  if(built)
    set(${variable} ${built} PARENT_SCOPE)
    return()
  endif()

  string(REPLACE "/" "-" name ${name})
  set(target release-${release}-${name})
  set_property(DIRECTORY PROPERTY built_${frozen_hash} ${target})
  if(name STREQUAL "plugin")
    add_library(${target} MODULE ${frozen})
  else()
    add_executable(${target} ${frozen})
  endif()
  link_released_program(${target} ${frozen})
  target_compile_options(${target} PRIVATE -Wno-deprecated-declarations)
  if(name STREQUAL "asio")
    target_link_libraries(${target} PRIVATE troupe::asio)
  elseif(name STREQUAL "rooms")
    target_link_libraries(${target} PRIVATE troupe_beast)
  elseif(name STREQUAL "sql_table")
    target_link_libraries(${target} PRIVATE troupe_sqlite)
  endif()
  if(name MATCHES "\\.test$")
    target_link_libraries(${target} PRIVATE troupe::testing GTest::gtest_main)
    release_test(${release}.${name} ${target})
  elseif(NOT name MATCHES
      "^(auction|bank|bank_v2|chat|compute|fleet|jobs|kmeans|log_pipeline|media|orders|plugin|rooms|senders|sql_table|tiles|worker|tutorial-.*)$")
    # The others do not end by themselves.
    release_test(${release}.${name} ${target} --name ${name} --listen tcp://127.0.0.1:0)
  endif()
  set(${variable} ${target} PARENT_SCOPE)
endfunction()

# The same for the example twins, which has several files. Like today's, it is left out where
# protobuf or Eigen is missing.
function(release_twins release)
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/${release})
  file(STRINGS ${folder}/SHA256SUMS frozen_sums REGEX " examples/twins/")
  if(NOT frozen_sums OR NOT TARGET protobuf::libprotobuf-lite
      OR NOT EXISTS "${Protobuf_PROTOC_EXECUTABLE}" OR NOT TARGET Eigen3::Eigen)
    return()
  endif()
  list(TRANSFORM frozen_sums REPLACE "^[^ ]+  " "" OUTPUT_VARIABLE names)
  set(today_sums "")
  foreach(name ${names})
    if(EXISTS ${PROJECT_SOURCE_DIR}/${name})
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${name})
      file(SHA256 ${PROJECT_SOURCE_DIR}/${name} hash)
      list(APPEND today_sums "${hash}  ${name}")
    endif()
  endforeach()

  string(SHA256 frozen_hash "${frozen_sums}")
  get_property(target DIRECTORY PROPERTY built_${frozen_hash})
  if(frozen_sums STREQUAL today_sums)
    set(target example-twins)
  elseif(NOT target)
    set(target release-${release}-twins)
    set_property(DIRECTORY PROPERTY built_${frozen_hash} ${target})
    set(twins ${folder}/examples/twins)
    add_custom_command(OUTPUT ${twins}/telemetry.pb.cc ${twins}/telemetry.pb.h
      COMMAND ${Protobuf_PROTOC_EXECUTABLE} --cpp_out=. telemetry.proto WORKING_DIRECTORY ${twins}
      DEPENDS ${Protobuf_PROTOC_EXECUTABLE})
    list(TRANSFORM names PREPEND ${folder}/)
    add_executable(${target} ${names} ${twins}/telemetry.pb.cc)
    target_include_directories(${target} PRIVATE ${twins})
    target_compile_options(${target} PRIVATE -Wno-deprecated-declarations)
    target_link_libraries(${target} PRIVATE troupe::troupe protobuf::libprotobuf-lite Eigen3::Eigen
      spdlog::spdlog troupe_json troupe_sqlite)
  endif()
  add_dependencies(release-${release} ${target})
endfunction()

# The lists fixture_RELEASE_STORE have what a fixture takes behind its word `check`.
function(release_stores release folder)
  file(STRINGS ${folder}/fixture.cpp needs_protobuf REGEX "^#include <troupe/protobuf.hpp>")
  if(needs_protobuf AND NOT TARGET protobuf::libprotobuf)
    release_test(${release}.stores ${CMAKE_COMMAND} -E echo "skipped: protobuf is not installed")
    set_tests_properties(release.${release}.stores PROPERTIES SKIP_REGULAR_EXPRESSION skipped)
    return()
  endif()

  set(fixture release-${release}-fixture)
  add_executable(${fixture} ${folder}/fixture.cpp)
  link_released_program(${fixture} ${folder}/fixture.cpp)
  target_link_libraries(${fixture} PRIVATE troupe::testing)
  set(stores folder postgres)
  if(EXISTS ${folder}/export.jsonl OR EXISTS ${folder}/export.jsonl.gz)
    list(APPEND stores export)
  endif()
  foreach(store ${stores})
    release_test(${release}.${store} ${CMAKE_CURRENT_SOURCE_DIR}/open_store ${store} ${folder}
      $<TARGET_FILE:${fixture}> $<TARGET_FILE:troupe> ${fixture_${release}_${store}})
  endforeach()
  set_tests_properties(release.${release}.postgres PROPERTIES SKIP_RETURN_CODE 77)

  add_dependencies(release-${release} ${fixture})
  add_dependencies(release-fixtures ${fixture})
endfunction()

# pin_release(FOLDER HASH): gathers the release, and tests its programs and stores.
function(pin_release release hash)
  gather_release(${release} ${hash})
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/${release})
  add_custom_target(release-${release})
  if(EXISTS ${folder}/fixture.cpp)
    release_stores(${release} ${folder})
  endif()
  if(EXISTS ${folder}/surface.txt)
    release_test(${release}.surface ${CMAKE_CURRENT_SOURCE_DIR}/check_surface ${folder}
      ${PROJECT_BINARY_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/exceptions.txt)
  endif()

  file(STRINGS ${folder}/SHA256SUMS examples REGEX " examples/.*\\.cpp$")
  list(FILTER examples EXCLUDE REGEX " examples/twins/")
  list(TRANSFORM examples REPLACE ".* examples/(.+)\\.cpp" "\\1")
  foreach(name ${examples})
    release_example(target ${release} ${name})
    add_dependencies(release-${release} ${target})
  endforeach()
  release_twins(${release})
  release_test(${release}.programs
    ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target release-${release})
  set_tests_properties(release.${release}.programs PROPERTIES RESOURCE_LOCK build)
endfunction()

add_custom_target(release-fixtures)
release_test(surface-check ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_surface.test.py)

pin_release(887ebdd efc4a5a5b85eae266f7de74b650a83823a00029e12a4c1c520c0e6914875025b)

set(fixture_bb915d7_export imported)
pin_release(bb915d7 f5852688657137aa507e0b75332cda32d88306f553677d57860150d8b7660d44)
release_test(bb915d7.interface release-bb915d7-fixture interface)

pin_release(1c3d895 0c3732668daea76b74c2234b11b76e6dfe77395f1a14c321b77bb921fa8faae9)
target_compile_definitions(release-1c3d895-pool PRIVATE TROUPE_ROUTING_FUNCTIONS)
release_test(1c3d895.worker ${Python3_EXECUTABLE}
  ${CMAKE_CURRENT_SOURCE_DIR}/registered_pool.test.py
  $<TARGET_FILE:release-1c3d895-worker> $<TARGET_FILE:troupe>)
gather_release(887ebdd-clients 91f597d6a58e1e58ee059f76c0cf67235c62227cb87936f0fe918e1148094765)

# These fixtures call their node's gateway. Each has a port of its own, so that they can run at once.
set(fixture_40a0e1f_folder answers --http 127.0.0.1:23931)
set(fixture_40a0e1f_postgres jobs --http 127.0.0.1:23932)
set(fixture_40a0e1f_export jobs --http 127.0.0.1:23933)
pin_release(40a0e1f 94f5d57a218c07da1de3eb3041d1d5b5b9f616b0f6381be0d3cce228b0d7bb28)
release_test(40a0e1f.interface release-40a0e1f-fixture interface --name reader
  --listen tcp://127.0.0.1:0)
set_tests_properties(release.40a0e1f.interface PROPERTIES
  ENVIRONMENT_MODIFICATION PATH=path_list_prepend:$<TARGET_FILE_DIR:troupe>)

pin_release(dc6bdce 2ba9d4eab46b705a9cb1e831eb4111f2ff36d67a4218c07ec38a3c18b9b38cf7)
release_test(dc6bdce.interface ${CMAKE_CURRENT_SOURCE_DIR}/open_store empty
  ${CMAKE_CURRENT_BINARY_DIR}/dc6bdce $<TARGET_FILE:release-dc6bdce-fixture> $<TARGET_FILE:troupe>)

pin_release(63890d6 8f90f4438a1dfdf48edbb490a888921438d3e87b51824e17508917201d34601b)
if(TARGET release-63890d6-fixture)
  target_link_libraries(release-63890d6-fixture PRIVATE troupe_json protobuf::libprotobuf)
  set_tests_properties(release.63890d6.folder release.63890d6.postgres release.63890d6.export
    PROPERTIES ENVIRONMENT SECOND_TASK=again)
  release_test(63890d6.interface ${CMAKE_CURRENT_SOURCE_DIR}/open_store empty
    ${CMAKE_CURRENT_BINARY_DIR}/63890d6 $<TARGET_FILE:release-63890d6-fixture> $<TARGET_FILE:troupe>)
endif()

pin_release(d4872a0 da1d57f0d9babdf700c1dd1e3049b2654bf56f9bccc17b0719a6b75036f19f09)
set_tests_properties(release.d4872a0.folder release.d4872a0.postgres release.d4872a0.export
  PROPERTIES ENVIRONMENT "SECOND_TASK=again;CHECKS_STATES=1")
release_test(d4872a0.interface ${CMAKE_CURRENT_SOURCE_DIR}/open_store empty
  ${CMAKE_CURRENT_BINARY_DIR}/d4872a0 $<TARGET_FILE:release-d4872a0-fixture> $<TARGET_FILE:troupe>)

function(release_python name package program)
  release_test(${name} /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/python_package.test.py
    ${package} ${program})
  set_tests_properties(release.${name} PROPERTIES ENVIRONMENT
    "PYTHONPATH=${PROJECT_SOURCE_DIR}/cluster-tests/stores;TROUPE_BIN=$<TARGET_FILE_DIR:trouped>")
endfunction()
foreach(release 40a0e1f dc6bdce 63890d6 d4872a0)
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/${release})
  release_python(${release}.python ${PROJECT_SOURCE_DIR}/clients/python ${folder}/fixture.py)
  release_python(${release}.python-client ${folder}/python ${folder}/fixture.py)
endforeach()

# For `./bootstrap roll`.
add_executable(roll-node roll_node.cpp)
target_link_libraries(roll-node PRIVATE troupe::troupe)
troupe_warnings(roll-node)
troupe_cluster_tests()
