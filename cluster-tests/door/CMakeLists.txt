if(NOT TARGET trouped OR NOT TARGET troupe OR TROUPE_SANITIZE)
  return()
endif()

add_executable(desk desk.cpp)
target_link_libraries(desk PRIVATE troupe::troupe)
troupe_warnings(desk)

foreach(name gateway access event_streams scripts released_clients)
  add_test(NAME door.${name}
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.test.py)
  set_tests_properties(door.${name} PROPERTIES TIMEOUT 600 ENVIRONMENT
    "PYTHONPATH=${PROJECT_SOURCE_DIR}/cluster-tests/stores;TROUPE_BIN=$<TARGET_FILE_DIR:trouped>")
endforeach()
