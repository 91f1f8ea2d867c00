# Programs that a user would copy. Each links troupe::troupe only, but for what its own lines say,
# checks its own result, and is run as the test examples.NAME.
if(NOT TARGET troupe_node)
  return()
endif()
set_property(DIRECTORY APPEND PROPERTY LABELS long)  # each takes far longer to compile than to run

function(example name)
  add_executable(example-${name} ${name}.cpp)
  set_target_properties(example-${name} PROPERTIES OUTPUT_NAME ${name}
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/examples)
  target_link_libraries(example-${name} PRIVATE troupe::troupe)
  troupe_warnings(example-${name})
endfunction()

function(example_test name)
  add_test(NAME ${TROUPE_TEST_PREFIX}examples.${name} COMMAND ${ARGN})
  set_tests_properties(${TROUPE_TEST_PREFIX}examples.${name} PROPERTIES LABELS examples TIMEOUT 120)
endfunction()

foreach(name counter users requests mailbox streams supervisor pool pipeline rate_limit retry
        circuit_breaker asio two_nodes sensors importer prices)
  example(${name})
  example_test(${name} $<TARGET_FILE:example-${name}> --name ${name} --listen tcp://127.0.0.1:0
    --store temporary:)
endforeach()

target_link_libraries(example-asio PRIVATE troupe::asio)

example(chat)
example_test(chat ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/chat.test.py
  $<TARGET_FILE:example-chat> $<TARGET_FILE:troupe>)
example(rooms)  # cluster-tests/browser runs it
target_link_libraries(example-rooms PRIVATE troupe_beast)
example(bank)
example(bank_v2)  # docs/new-versions.md runs it
example(fleet)
example(jobs)
example(log_pipeline)
example(worker)
foreach(name compute kmeans media senders sql_table tiles)
  example(${name})
endforeach()
target_link_libraries(example-sql_table PRIVATE troupe_sqlite)
if(TARGET troupe)
  example_test(bank ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/bank.test.py
    $<TARGET_FILE:example-bank> $<TARGET_FILE:troupe>)
  example_test(worker ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/worker.test.py
    $<TARGET_FILE:example-worker> $<TARGET_FILE:troupe>)
  # Debian's own Python, for which the packages of the client are.
  example_test(log_pipeline ${CMAKE_COMMAND} -E env TROUPE_BIN=$<TARGET_FILE_DIR:troupe>
    PYTHONPATH=${PROJECT_SOURCE_DIR}/clients/python:${PROJECT_SOURCE_DIR}/cluster-tests/stores
    /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/log_pipeline.test.py)
endif()

find_package(CURL QUIET)  # the example is left out where libcurl is missing
if(TARGET CURL::libcurl)
  add_subdirectory(auction)
  foreach(program auction auction-test)
    set_target_properties(${program} PROPERTIES
      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/examples)
    troupe_warnings(${program})
  endforeach()
  example_test(auction.test $<TARGET_FILE:auction-test>)
  set_tests_properties(${TROUPE_TEST_PREFIX}examples.auction.test PROPERTIES TIMEOUT 600)
  example_test(auction ${CMAKE_COMMAND} -E env TROUPE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
    PYTHONPATH=${PROJECT_SOURCE_DIR}/cluster-tests/stores
    ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/auction/auction.test.py)
endif()

add_subdirectory(twins)

# Tests as a user writes them.
foreach(name counter.test faults.test manual.test encoder.test)
  example(${name})
  target_link_libraries(example-${name} PRIVATE troupe::testing GTest::gtest_main)
  example_test(${name} $<TARGET_FILE:example-${name}>)
endforeach()

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/plugin.cpp)
  # For `trouped --load`.
  add_library(example-plugin MODULE plugin.cpp)
  set_target_properties(example-plugin PROPERTIES PREFIX "" OUTPUT_NAME plugin
    LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/examples)
  target_link_libraries(example-plugin PRIVATE troupe::troupe)
  troupe_warnings(example-plugin)
  # A program without Troupe has little room for the thread-local variables of a library with it.
  example_test(plugin-in-python ${Python3_EXECUTABLE} -c
    "__import__('ctypes').CDLL('$<TARGET_FILE:example-plugin>')")
endif()
troupe_cluster_tests()
