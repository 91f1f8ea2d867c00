# ./roll gives this file to the build of an earlier release, which then has the target old-bank.
add_executable(old-bank EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/examples/bank.cpp)
target_link_libraries(old-bank PRIVATE troupe::troupe)
set_target_properties(old-bank PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
