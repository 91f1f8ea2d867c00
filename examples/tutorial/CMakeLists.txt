# The programs of the tutorials. This folder also builds alone, against an installed Troupe.
cmake_minimum_required(VERSION 4.4)
project(bank LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and the search takes time
if(PROJECT_IS_TOP_LEVEL)
  find_package(troupe REQUIRED)
  find_package(GTest)
endif()

foreach(program bank1 bank2 bank3 bank4 bank5 wordcount)
  add_executable(${program} ${program}.cpp)
  target_link_libraries(${program} PRIVATE troupe::troupe)
endforeach()

if(TARGET GTest::gtest_main)
  add_executable(bank-test bank.test.cpp)
  target_link_libraries(bank-test PRIVATE troupe::troupe troupe::testing GTest::gtest_main)
endif()

# All programs share one precompiled header. Troupe's own build brings its own.
if(PROJECT_IS_TOP_LEVEL)
  get_directory_property(programs BUILDSYSTEM_TARGETS)
  file(CONFIGURE OUTPUT header.cpp CONTENT "")
  add_library(header OBJECT ${PROJECT_BINARY_DIR}/header.cpp)
  target_link_libraries(header PRIVATE troupe::troupe)
  troupe_precompile_headers(header <troupe/troupe.hpp>)
  foreach(program ${programs})
    target_precompile_headers(${program} REUSE_FROM header)
  endforeach()
endif()
