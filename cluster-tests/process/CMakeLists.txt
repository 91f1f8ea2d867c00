# Real nodes and the real command line, driven from outside like a user would.
if(NOT TARGET trouped OR NOT TARGET troupe OR TROUPE_SANITIZE)
  return()
endif()
add_library(process-harness STATIC EXCLUDE_FROM_ALL
  harness/acts.cpp harness/asker.cpp harness/cluster.cpp harness/frames.cpp harness/network.cpp
  harness/process.cpp
  harness/requests.cpp harness/tcp.cpp harness/word_pipe.cpp)
target_link_libraries(process-harness PUBLIC troupe::cli GTest::gmock)
troupe_warnings(process-harness)

foreach(plugin stream witness)
  add_library(${plugin} MODULE harness/${plugin}.cpp)
  set_target_properties(${plugin} PROPERTIES PREFIX "")
  target_link_libraries(${plugin} PRIVATE troupe::troupe)
  troupe_warnings(${plugin})
endforeach()

add_executable(word_jobs word_jobs.cpp)
target_link_libraries(word_jobs PRIVATE troupe::troupe)
troupe_warnings(word_jobs)

target_compile_definitions(process-harness PUBLIC
  TROUPE_TEST_TROUPED="$<TARGET_FILE:trouped>" TROUPE_TEST_TROUPE="$<TARGET_FILE:troupe>"
  TROUPE_TEST_PLUGIN="$<TARGET_FILE:example-plugin>" TROUPE_TEST_WITNESS="$<TARGET_FILE:witness>"
  TROUPE_TEST_STREAM="$<TARGET_FILE:stream>"
  TROUPE_TEST_BANK="$<TARGET_FILE:example-bank>" TROUPE_TEST_JOBS="$<TARGET_FILE:word_jobs>")
add_dependencies(process-harness trouped troupe example-plugin example-bank word_jobs stream witness)

troupe_tests(process-tests
  SOURCES bad_bytes.test.cpp bad_input.test.cpp bank.test.cpp commands.test.cpp crash.test.cpp
          fatal_handlers.test.cpp
          freeze.test.cpp jobs.test.cpp keys.test.cpp leave.test.cpp partition.test.cpp
          programs.test.cpp reset.test.cpp
          stored_state.test.cpp strangers.test.cpp wire.test.cpp harness/word_pipe.test.cpp
  LINKS process-harness)

add_test(NAME operating-commands COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/operating_test.py $<TARGET_FILE_DIR:trouped>)

add_executable(fatal-node EXCLUDE_FROM_ALL harness/fatal_node.cpp)
target_link_libraries(fatal-node PRIVATE troupe::troupe)
troupe_warnings(fatal-node)
add_dependencies(process-tests fatal-node)
target_compile_definitions(process-tests PRIVATE TROUPE_TEST_FATAL="$<TARGET_FILE:fatal-node>"
  TROUPE_TEST_PYTHON_CLIENT="${PROJECT_SOURCE_DIR}/clients/python")

add_test(NAME key-rotation COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/key_rotation_test.py $<TARGET_FILE_DIR:trouped>)
set_tests_properties(key-rotation PROPERTIES TIMEOUT 300
  ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/clients/python;PYTHONDONTWRITEBYTECODE=1")

# One source serves as a program and as a plugin.
add_library(isolated-workers OBJECT harness/isolated_workers.cpp)
set_target_properties(isolated-workers PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_link_libraries(isolated-workers PUBLIC troupe::troupe)
troupe_warnings(isolated-workers)
add_executable(isolated-node)
target_link_libraries(isolated-node PRIVATE isolated-workers)
add_library(isolated-plugin MODULE $<TARGET_OBJECTS:isolated-workers>)
set_target_properties(isolated-plugin PROPERTIES PREFIX "" LINKER_LANGUAGE CXX
  LIBRARY_OUTPUT_DIRECTORY $<TARGET_FILE_DIR:trouped>)
target_link_libraries(isolated-plugin PRIVATE fmt::fmt)
foreach(name own_process command_pools job_output shell_scripts service)
  add_test(NAME isolation.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(isolation.${name} PROPERTIES TIMEOUT 600 ENVIRONMENT
    "PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/../stores;TROUPE_BIN=$<TARGET_FILE_DIR:troupe>")
endforeach()

# Takes minutes, so only `ctest -C endurance` runs it. The bank sleeps while the others run.
add_executable(endurance-tests endurance.test.cpp
  ${PROJECT_SOURCE_DIR}/store/testing/postgres_server.cpp)
target_link_libraries(endurance-tests PRIVATE process-harness GTest::gtest_main)
troupe_warnings(endurance-tests)
add_test(NAME endurance.bank CONFIGURATIONS endurance
  COMMAND endurance-tests --gtest_filter=*.TheBank*)
add_test(NAME endurance.others CONFIGURATIONS endurance
  COMMAND endurance-tests --gtest_filter=-*.TheBank*)
set_tests_properties(endurance.bank endurance.others PROPERTIES TIMEOUT 1500)

# It is its own node, so it has a main().
add_executable(cpp-client-tests client.test.cpp harness/process.cpp)
target_link_libraries(cpp-client-tests PRIVATE troupe::troupe GTest::gmock)
target_compile_definitions(cpp-client-tests PRIVATE TROUPE_TEST_TROUPE="$<TARGET_FILE:troupe>")
add_dependencies(cpp-client-tests troupe)
troupe_warnings(cpp-client-tests)
gtest_discover_tests(cpp-client-tests DISCOVERY_TIMEOUT 120 PROPERTIES TIMEOUT 300
  LABELS cluster ${troupe_waiting_cluster})
troupe_cluster_tests()
