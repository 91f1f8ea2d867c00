cmake_minimum_required(VERSION 3.25)
project(@NAME@ LANGUAGES CXX)

find_package(troupe @VERSION@ REQUIRED)

add_executable(@NAME@ main.cpp)
target_link_libraries(@NAME@ PRIVATE troupe::troupe)

add_executable(@NAME@-client client.cpp)
target_link_libraries(@NAME@-client PRIVATE troupe::client)

# To use GoogleTest, link GTest::gtest_main and remove TROUPE_NO_GOOGLETEST.
enable_testing()
add_executable(@NAME@-test actors.test.cpp)
target_link_libraries(@NAME@-test PRIVATE troupe::troupe troupe::testing)
target_compile_definitions(@NAME@-test PRIVATE TROUPE_NO_GOOGLETEST)
add_test(NAME actors COMMAND @NAME@-test)

# The program and its test share Troupe's precompiled header, so they need the same compiler options.
# Set those for all targets, with add_compile_options() or add_compile_definitions() at the top.
file(CONFIGURE OUTPUT header.cpp CONTENT "")
add_library(@NAME@-header OBJECT ${PROJECT_BINARY_DIR}/header.cpp)
target_link_libraries(@NAME@-header PRIVATE troupe::troupe)
target_precompile_headers(@NAME@-header PRIVATE <troupe/troupe.hpp>)
target_precompile_headers(@NAME@ REUSE_FROM @NAME@-header)
target_precompile_headers(@NAME@-test REUSE_FROM @NAME@-header)
