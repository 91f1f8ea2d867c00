if(TARGET troupe_node)
  add_executable(python-job-sender tests/sender.cpp)
  target_link_libraries(python-job-sender PRIVATE troupe::troupe)
  troupe_warnings(python-job-sender)
endif()

# Debian's own Python, for which its packages are.
add_test(NAME python-client COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/tests)
set_tests_properties(python-client PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 1200
  ENVIRONMENT "PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR};PYTHONDONTWRITEBYTECODE=1;TROUPE_BIN=$<TARGET_FILE_DIR:trouped>")

add_test(NAME python-package COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/package.test.py)
set_tests_properties(python-package PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 300)
set_property(DIRECTORY APPEND PROPERTY LABELS long)
troupe_cluster_tests()
