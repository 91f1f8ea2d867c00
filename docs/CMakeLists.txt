# The programs of the tutorials, and a test for each page that types the page's commands.
if(NOT TARGET troupe)
  return()
endif()

add_subdirectory(${PROJECT_SOURCE_DIR}/examples/tutorial tutorial)
set(programs bank1 bank2 bank3 bank4 bank5 bank-test wordcount)
set_target_properties(${programs} PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/tutorial)
foreach(program ${programs})
  troupe_warnings(${program})
endforeach()
# The quick tests type only the README, which has real nodes and a kill.
set_target_properties(bank1 bank2 bank4 bank5 bank-test PROPERTIES LABELS long)

# page_test(NAME PAGE [LABEL] [FILES FILE…]): the files are linked into the folder of the commands.
function(page_test name page)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" FILES)
  add_test(NAME ${TROUPE_TEST_PREFIX}manual.${name}
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tools/run_page.py
      ${CMAKE_CURRENT_SOURCE_DIR}/${page} $<TARGET_FILE_DIR:troupe> $<TARGET_FILE_DIR:bank1>
      ${arg_FILES})
  set_tests_properties(${TROUPE_TEST_PREFIX}manual.${name} PROPERTIES
    LABELS "examples;${arg_UNPARSED_ARGUMENTS}" TIMEOUT 180)
endfunction()

page_test(readme ../README.md)
foreach(chapter 1-account 2-durable-state 3-three-nodes 4-transfer 5-background-work 6-testing jobs)
  page_test(${chapter} tutorial/${chapter}.md long)
endforeach()
page_test(bad-jobs bad-jobs.md long)
foreach(page command-pools commands history isolation job-options manage-jobs retries
    schedules stages testing-workers workers)
  page_test(${page} ${page}.md long)
  set_property(TEST ${TROUPE_TEST_PREFIX}manual.${page} APPEND PROPERTY ENVIRONMENT TROUPE_LEASE=1m)
endforeach()
foreach(page new-versions operating overload plugins security troubleshooting upgrade watching)
  page_test(${page} ${page}.md long
    FILES $<TARGET_FILE:example-bank_v2> $<TARGET_FILE:example-plugin>)
  # These pages kill no node. With a long lease, a machine that stalls costs no job its attempt.
  set_property(TEST ${TROUPE_TEST_PREFIX}manual.${page} APPEND PROPERTY ENVIRONMENT TROUPE_LEASE=1m)
endforeach()
foreach(page actor-life clients failure-model gateway guarantees once python state)
  page_test(${page} ${page}.md long)
endforeach()
troupe_cluster_tests()

add_test(NAME ${TROUPE_TEST_PREFIX}manual.tools
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tools/tools.test.py)
set_tests_properties(${TROUPE_TEST_PREFIX}manual.tools PROPERTIES LABELS house TIMEOUT 120)

add_test(NAME ${TROUPE_TEST_PREFIX}manual.glossary
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tools/glossary.test.py)
set_tests_properties(${TROUPE_TEST_PREFIX}manual.glossary PROPERTIES LABELS house TIMEOUT 120)
