cmake_minimum_required(VERSION 4.4)
project(@NAME@ LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and the search takes time

# Debug information, for gdb and for the stack of a crash. A release keeps only the line numbers.
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Debug)
endif()
add_compile_options($<$<CONFIG:Release>:-g1>)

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

# Troupe's header is compiled once for each of these, and not again after an edit.
# After an upgrade of Troupe, delete the build folder.
troupe_precompile_headers(@NAME@ <troupe/troupe.hpp>)
troupe_precompile_headers(@NAME@-test <troupe/troupe.hpp>)
