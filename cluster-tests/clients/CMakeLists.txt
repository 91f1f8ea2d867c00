# Like the other tests of real processes, these run without sanitizers.
if(NOT TARGET trouped OR NOT TARGET troupe OR TROUPE_SANITIZE)
  return()
endif()

foreach(part node client)
  add_executable(till-${part} till_${part}.cpp)
  troupe_warnings(till-${part})
endforeach()
target_link_libraries(till-node PRIVATE troupe::troupe)
target_link_libraries(till-client PRIVATE troupe::client)

add_executable(private-messages-node private_messages_node.cpp)
troupe_warnings(private-messages-node)
target_link_libraries(private-messages-node PRIVATE troupe::troupe)

set(folders cluster-tests/stores cluster-tests/gateway clients/python)
list(TRANSFORM folders PREPEND ${PROJECT_SOURCE_DIR}/)
list(JOIN folders : path)
foreach(name deployment differences draining gaps namesakes private_messages rights sizes stalls)
  add_test(NAME clients.${name}
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.test.py)
  set_tests_properties(clients.${name} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600
    ENVIRONMENT "PYTHONPATH=${path};TROUPE_BIN=$<TARGET_FILE_DIR:trouped>")
endforeach()
find_file(TROUPE_MSGPACK_VERSION_FILE msgpack/version_master.hpp)
mark_as_advanced(TROUPE_MSGPACK_VERSION_FILE)
if(TROUPE_MSGPACK_VERSION_FILE)
  file(STRINGS ${TROUPE_MSGPACK_VERSION_FILE} major REGEX MSGPACK_VERSION_MAJOR)
  string(REGEX MATCH [0-9]+ major "${major}")
  set_property(TEST clients.differences APPEND PROPERTY ENVIRONMENT TROUPE_MSGPACK_MAJOR=${major})
endif()
troupe_cluster_tests(BUSY clients.deployment)
