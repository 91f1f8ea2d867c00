if(NOT TARGET trouped OR NOT TARGET troupe)
  return()
endif()

add_executable(desk desk.cpp)
target_link_libraries(desk PRIVATE troupe::troupe)
troupe_warnings(desk)

set(names gateway access event_streams batches)
set(environment PYTHONPATH=${PROJECT_SOURCE_DIR}/cluster-tests/stores
  TROUPE_BIN=$<TARGET_FILE_DIR:trouped>)
if(TROUPE_SANITIZE)
  # The other examples are not built with sanitizers.
  find_package(CURL REQUIRED)
  add_executable(auction ${PROJECT_SOURCE_DIR}/examples/auction/main.cpp)
  target_link_libraries(auction PRIVATE troupe::troupe CURL::libcurl)
  set_target_properties(auction PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/examples)
  foreach(program desk auction)
    target_compile_options(${program} PRIVATE -O0)  # see troupe_tests()
  endforeach()
  list(APPEND environment TROUPE_SANITIZED=1)
else()
  list(APPEND names scripts proxy dashboard_types)
endif()
foreach(name ${names})
  add_test(NAME ${TROUPE_TEST_PREFIX}gateway.${name}
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.test.py)
  set_tests_properties(${TROUPE_TEST_PREFIX}gateway.${name} PROPERTIES TIMEOUT 600
    ENVIRONMENT "${environment}")
endforeach()
troupe_cluster_tests(BUSY ${TROUPE_TEST_PREFIX}gateway.event_streams)
