# The programs and stores of each release, against today's library.
if(NOT TARGET troupe_node OR TROUPE_SANITIZE)
  return()
endif()

function(release_test name)
  add_test(NAME release.${name} COMMAND ${ARGN})
  set_tests_properties(release.${name} PROPERTIES LABELS releases TIMEOUT 300)
endfunction()

# Sets VARIABLE to the target that builds a release's example. That is the target of today's example
# or of another release's, as long as the two have the same bytes.
function(release_example variable release name)
  set(frozen ${CMAKE_CURRENT_SOURCE_DIR}/${release}/examples/${name}.cpp)
  set(today ${PROJECT_SOURCE_DIR}/examples/${name}.cpp)
  file(SHA256 ${frozen} frozen_hash)
  if(EXISTS ${today})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${today})
    file(SHA256 ${today} today_hash)
    if(frozen_hash STREQUAL today_hash)
      set(${variable} example-${name} PARENT_SCOPE)
      return()
    endif()
  endif()

  get_property(built DIRECTORY PROPERTY built_${frozen_hash})
  if(built)
    set(${variable} ${built} PARENT_SCOPE)
    return()
  endif()

  set(target release-${release}-${name})
  set_property(DIRECTORY PROPERTY built_${frozen_hash} ${target})
  if(name STREQUAL "plugin")
    add_library(${target} MODULE ${frozen})
  else()
    add_executable(${target} ${frozen})
  endif()
  target_link_libraries(${target} PRIVATE troupe::troupe)
  target_compile_options(${target} PRIVATE -Wno-deprecated-declarations)
  if(name STREQUAL "asio")
    target_link_libraries(${target} PRIVATE troupe::asio)
  endif()
  if(name MATCHES "\\.test$")
    target_link_libraries(${target} PRIVATE troupe::testing GTest::gtest_main)
    release_test(${release}.${name} ${target})
  elseif(NOT name MATCHES "^(bank|chat|jobs|plugin|worker)$")  # these do not end by themselves
    release_test(${release}.${name} ${target} --name ${name} --listen tcp://127.0.0.1:0)
  endif()
  set(${variable} ${target} PARENT_SCOPE)
endfunction()

function(release_stores release folder)
  set(fixture release-${release}-fixture)
  add_executable(${fixture} ${folder}/fixture.cpp)
  target_link_libraries(${fixture} PRIVATE troupe::troupe)
  foreach(store folder postgres)
    release_test(${release}.${store}
      ${CMAKE_CURRENT_SOURCE_DIR}/open_store ${store} ${folder} $<TARGET_FILE:${fixture}>)
  endforeach()
  set_tests_properties(release.${release}.postgres PROPERTIES SKIP_RETURN_CODE 77)

  add_dependencies(release-${release} ${fixture})
endfunction()

# pin_release(FOLDER HASH): HASH is the SHA-256 of the folder's SHA256SUMS.
function(pin_release release hash)
  set(folder ${CMAKE_CURRENT_SOURCE_DIR}/${release})
  release_test(${release}.unchanged ${CMAKE_CURRENT_SOURCE_DIR}/check_unchanged ${folder} ${hash})
  add_custom_target(release-${release})
  if(EXISTS ${folder}/fixture.cpp)
    release_stores(${release} ${folder})
  endif()

  file(STRINGS ${folder}/SHA256SUMS examples REGEX " examples/.*\\.cpp$")
  list(TRANSFORM examples REPLACE ".* examples/(.+)\\.cpp" "\\1")
  foreach(name ${examples})
    release_example(target ${release} ${name})
    add_dependencies(release-${release} ${target})
  endforeach()
  release_test(${release}.programs
    ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target release-${release})
  set_tests_properties(release.${release}.programs PROPERTIES RESOURCE_LOCK build)
endfunction()

pin_release(887ebdd efc4a5a5b85eae266f7de74b650a83823a00029e12a4c1c520c0e6914875025b)
pin_release(1c3d895 0c3732668daea76b74c2234b11b76e6dfe77395f1a14c321b77bb921fa8faae9)
target_compile_definitions(release-1c3d895-pool PRIVATE TROUPE_ROUTING_FUNCTIONS)
release_test(1c3d895.worker ${Python3_EXECUTABLE}
  ${CMAKE_CURRENT_SOURCE_DIR}/registered_pool.test.py
  $<TARGET_FILE:release-1c3d895-worker> $<TARGET_FILE:troupe>)
release_test(887ebdd-clients.unchanged ${CMAKE_CURRENT_SOURCE_DIR}/check_unchanged
  ${CMAKE_CURRENT_SOURCE_DIR}/887ebdd-clients
  91f597d6a58e1e58ee059f76c0cf67235c62227cb87936f0fe918e1148094765)
