add_library(watched_shop STATIC shop.cpp)
target_link_libraries(watched_shop PUBLIC troupe::node)
troupe_warnings(watched_shop)
if(TROUPE_SANITIZE)
  target_compile_options(watched_shop PRIVATE -O0)
endif()

# A program of their own, because a process counts only 256 kinds apart.
troupe_tests(watching-tests
  SOURCES simulated.test.cpp ../../actors/observe/observe.test.cpp ../../node/monitoring/watch.test.cpp
    why.test.cpp work.test.cpp
  LINKS watched_shop troupe_cluster_test_kit)

if(NOT TARGET troupe OR TROUPE_SANITIZE)
  return()
endif()
add_executable(incidents-node shop_main.cpp)
target_link_libraries(incidents-node PRIVATE watched_shop)
troupe_warnings(incidents-node)
add_executable(stages-node stages_node.cpp)
target_link_libraries(stages-node PRIVATE troupe::troupe)
troupe_warnings(stages-node)
foreach(name incidents alerts traces job_traces stacks batches work_alerts)
  add_test(NAME watching.${name}
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.test.py)
  set_tests_properties(watching.${name} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600 ENVIRONMENT
    "PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/../stores;TROUPE_BIN=$<TARGET_FILE_DIR:troupe>")
endforeach()
troupe_cluster_tests(BUSY watching.incidents)
