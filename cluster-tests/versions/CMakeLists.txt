# Like the other tests of real processes, these run without sanitizers.
if(NOT TARGET trouped OR NOT TARGET troupe OR TROUPE_SANITIZE)
  return()
endif()

foreach(version old new renumbered)
  add_executable(versions-${version} ${version}.cpp)
  target_include_directories(versions-${version} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(versions-${version} PRIVATE troupe::troupe)
  troupe_warnings(versions-${version})
endforeach()

set(path ${PROJECT_SOURCE_DIR}/cluster-tests/stores:${PROJECT_SOURCE_DIR}/clients/python)
foreach(name table stranded)
  add_test(NAME versions.${name}
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.test.py)
  set_tests_properties(versions.${name} PROPERTIES TIMEOUT 600
    ENVIRONMENT "PYTHONPATH=${path};TROUPE_BIN=$<TARGET_FILE_DIR:trouped>")
endforeach()
