# programs.test.py puts this file in the place of the last release's top CMakeLists.txt. That
# release's own files then define its programs and their tests, against an installed Troupe.
cmake_minimum_required(VERSION 4.4)
project(released LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and the search takes time
enable_testing()
find_package(troupe REQUIRED)
find_package(GTest REQUIRED)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
find_package(Boost REQUIRED)
find_package(nlohmann_json REQUIRED)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

# What these files expect of Troupe's own build.
foreach(program troupe trouped)
  add_executable(${program} IMPORTED)
  set_target_properties(${program} PROPERTIES
    IMPORTED_LOCATION ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${program})
endforeach()
add_library(troupe_node ALIAS troupe::node)
add_library(troupe_beast ALIAS Boost::headers)
add_library(troupe_json ALIAS nlohmann_json::nlohmann_json)
function(troupe_warnings)
endfunction()
function(troupe_cluster_tests)
endfunction()

add_subdirectory(examples)
add_subdirectory(docs)

# Of the client's own tests, those that use trouped as a program does.
foreach(name client examples)
  add_test(NAME python.${name} COMMAND /usr/bin/python3 -B -m unittest test_${name}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/clients/python/tests)
  set_tests_properties(python.${name} PROPERTIES TIMEOUT 300 ENVIRONMENT
    "PYTHONPATH=${PROJECT_SOURCE_DIR}/clients/python;TROUPE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()
