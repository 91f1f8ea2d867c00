# This folder also builds alone, against an installed Troupe.
cmake_minimum_required(VERSION 4.4)
project(auction LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and the search takes time
if(PROJECT_IS_TOP_LEVEL)
  find_package(troupe REQUIRED)
  find_package(GTest REQUIRED)
endif()
find_package(CURL REQUIRED)

add_executable(auction main.cpp)
target_link_libraries(auction PRIVATE troupe::troupe CURL::libcurl)

add_executable(auction-test auction.test.cpp)
target_link_libraries(auction-test PRIVATE troupe::troupe troupe::testing GTest::gtest_main)
