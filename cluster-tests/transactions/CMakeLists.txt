# The model of "a handler is a transaction", in the simulation and on real nodes.
add_library(transactions_model STATIC actors.cpp judge.cpp round.cpp)
target_link_libraries(transactions_model PUBLIC troupe::troupe)
set_target_properties(transactions_model PROPERTIES UNITY_BUILD "${TROUPE_UNITY}")
troupe_warnings(transactions_model)
if(TROUPE_SANITIZE)
  target_compile_options(transactions_model PRIVATE -O0)  # see troupe_tests()
elseif(TARGET troupe)
  add_executable(transactions-node node_main.cpp)
  target_link_libraries(transactions-node PRIVATE transactions_model)
  troupe_warnings(transactions-node)
  add_test(NAME transactions.postgres
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/processes.test.py)
  set_tests_properties(transactions.postgres PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600 ENVIRONMENT
    "PYTHONPATH=${PROJECT_SOURCE_DIR}/cluster-tests/stores;TROUPE_BIN=$<TARGET_FILE_DIR:troupe>")
  troupe_cluster_tests(BUSY transactions.postgres)
endif()

troupe_tests(transactions-tests SOURCES simulated.test.cpp LINKS transactions_model cluster_harness)
