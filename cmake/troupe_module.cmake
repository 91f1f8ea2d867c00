# troupe_module(NAME [INTERNAL | PART_OF MODULE] [HEADERS …] [SOURCES …] [TESTS …] [LINKS …]
#               [TEST_LINKS …] [PRIVATE_LINKS …])
#
# Declares the library troupe::NAME of the folder that calls it, proves that its headers compile
# alone, and builds its tests into the program NAME-tests, whose cases ctest finds. A header with a
# source of the same name needs no proof of its own, because that source includes it first.
# The library is installed, unless the module is INTERNAL. public_headers.cmake chooses the headers.
# A part has no library file of its own: its objects lie in that of MODULE, which programs link.
include(GoogleTest)
include(test_selection)

# Each batch of tests instantiates the same templates again.
if(TROUPE_ONLY_TESTS MATCHES "\\.cpp$")
  set(troupe_tests_a_batch 1)  # somebody edits these files, and waits for each batch
elseif(TROUPE_PRECOMPILE OR TROUPE_ONLY_TESTS STREQUAL "quick")
  set(troupe_tests_a_batch 32)
else()
  set(troupe_tests_a_batch 8)
endif()

# When it optimises, GCC warns of what the standard library does inside std::string and
# std::vector<std::byte>.
function(troupe_warnings target)
  target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor
    -Woverloaded-virtual -Wno-missing-field-initializers
    $<$<CXX_COMPILER_ID:Clang>:-Werror=thread-safety> $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)
  if(TROUPE_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # In a batch, GCC takes a source's own types for a header's.
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # The higher level suspects each list in braces within a conditional expression.
    target_compile_options(${target} PRIVATE -Wdangling-pointer=1)
    foreach(warning array-bounds stringop-overflow stringop-overread)
      target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-Wno-${warning}>)
    endforeach()
  endif()
  if(TROUPE_WARNINGS_AS_ERRORS)
    target_compile_options(${target} PRIVATE -Werror)
  endif()
endfunction()

function(troupe_module name)
  cmake_parse_arguments(ARG "INTERNAL" "PART_OF"
    "HEADERS;SOURCES;TESTS;LINKS;PRIVATE_LINKS;TEST_LINKS" ${ARGN})
  set(target troupe_${name})
  if(ARG_PART_OF)
    set(library troupe::${ARG_PART_OF})
    add_library(${target} OBJECT ${ARG_SOURCES})
    target_sources(troupe_${ARG_PART_OF} PRIVATE $<TARGET_OBJECTS:${target}>)
  else()
    set(library troupe::${name})
    add_library(${target} STATIC ${ARG_SOURCES})
    add_library(${library} ALIAS ${target})
  endif()
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name} OUTPUT_NAME troupe_${name}
    LINKER_LANGUAGE CXX UNITY_BUILD OFF)  # see units.cmake
  set_property(GLOBAL APPEND PROPERTY TROUPE_MODULES ${name})
  target_sources(${target} PRIVATE ${ARG_HEADERS})
  if(PROJECT_IS_TOP_LEVEL)
    target_include_directories(${target} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  endif()
  if(NOT ARG_INTERNAL AND NOT ARG_PART_OF)
    set_property(GLOBAL APPEND PROPERTY TROUPE_LIBRARIES ${target})
  endif()
  foreach(header ${ARG_HEADERS})
    string(REGEX REPLACE "\\.hpp$" ".cpp" source ${header})
    if(source IN_LIST ARG_SOURCES)
      list(REMOVE_ITEM ARG_HEADERS ${header})
    endif()
  endforeach()
  add_library(${target}_headers INTERFACE)
  target_sources(${target}_headers INTERFACE FILE_SET HEADERS BASE_DIRS ${PROJECT_SOURCE_DIR}
    FILES ${ARG_HEADERS})
  target_link_libraries(${target}_headers INTERFACE ${target})
  set_target_properties(${target}_headers PROPERTIES VERIFY_INTERFACE_HEADER_SETS ON)
  # Not 23, in which GCC 16.2 crashes at a program's `for (auto& each : co_await task)`.
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_link_libraries(${target} PUBLIC ${ARG_LINKS} PRIVATE ${ARG_PRIVATE_LINKS})
  troupe_warnings(${target})
  # The flags of a program that builds Troupe along with itself must not change stored numbers.
  if(NOT TROUPE_PRECOMPILE OR NOT PROJECT_IS_TOP_LEVEL)
    target_compile_options(${target} PRIVATE -fno-fast-math)
  endif()
  # Only these libraries have tests that run long enough to pay for optimisation.
  if(TROUPE_SANITIZE AND NOT name MATCHES "^(base|transport|store)$"
      AND NOT (name STREQUAL "registry" AND TROUPE_TESTS))
    target_compile_options(${target} PRIVATE -O0)  # see troupe_tests()
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # As position-independent as before, but nobody replaces these functions at load time, and what
    # a thread has of its own, some hundred bytes, is found without a call.
    target_compile_options(${target} PRIVATE -fno-semantic-interposition -ftls-model=initial-exec)
  endif()
  if(TROUPE_TESTS AND ARG_TESTS)
    troupe_tests(${name}-tests SOURCES ${ARG_TESTS} LINKS ${library} ${ARG_TEST_LINKS})
  endif()
endfunction()

# troupe_batches(VARIABLE NAME SOURCES…): the sources, with the test files among them in batches.
function(troupe_batches variable name)
  set(tests ${ARGN})
  list(FILTER tests INCLUDE REGEX "\\.test\\.cpp$")
  set(sources ${ARGN})
  list(FILTER sources EXCLUDE REGEX "\\.test\\.cpp$")
  list(TRANSFORM tests PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  set(number 0)
  while(tests)
    list(SUBLIST tests 0 ${troupe_tests_a_batch} batch)
    list(REMOVE_ITEM tests ${batch})
    set(output ${CMAKE_CURRENT_BINARY_DIR}/${name}.batches/${number}.cpp)
    add_custom_command(OUTPUT ${output} VERBATIM WORKING_DIRECTORY ${CMAKE_BINARY_DIR}
      COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/cmake/batch_tests.py ${output} ${batch}
      DEPENDS ${PROJECT_SOURCE_DIR}/cmake/batch_tests.py ${batch})
    list(APPEND sources ${output})
    math(EXPR number "${number} + 1")
  endwhile()
  set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# ctest begins with the highest cost. So tests with real clusters come before those that keep a core
# busy, and not beside them. Most only wait, and get one core each. Those that put load on their
# nodes, or judge by the wall clock, get two.
set(troupe_waiting_cluster COST 10000)
set(troupe_busy_cluster COST 20000 PROCESSORS 2)

# troupe_cluster_tests([BUSY test…]): says that the tests of add_test() so far in this folder start
# real nodes.
function(troupe_cluster_tests)
  cmake_parse_arguments(ARG "" "" "BUSY" ${ARGN})
  get_property(tests DIRECTORY PROPERTY TESTS)
  set_property(TEST ${tests} APPEND PROPERTY LABELS cluster)
  set_tests_properties(${tests} PROPERTIES ${troupe_waiting_cluster})
  if(ARG_BUSY)
    set_tests_properties(${ARG_BUSY} PROPERTIES ${troupe_busy_cluster})
  endif()
endfunction()

# troupe_tests(NAME SOURCES … LINKS …): a GoogleTest program whose cases ctest finds.
# The cases that quick_tests.txt does not list get the label `long`.
function(troupe_tests name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  if(TROUPE_SANITIZE STREQUAL "thread")
    troupe_leave_out_one_thread_tests(ARG_SOURCES)
  elseif(TROUPE_LEAVE_TESTS_TO_ASAN
      AND name MATCHES "^(base|transport|registry|store|cli|work|hosting|node|protocol|jobs|gateway)-tests$")
    # Users compile coroutines and messages with GCC too.
    troupe_leave_tests_to_asan(ARG_SOURCES "co_(await|return|yield)" "TROUPE_(MESSAGE|STATE)")
  elseif(TROUPE_LEAVE_TESTS_TO_ASAN AND name MATCHES "^(sim|lifecycle|durable)-tests$")
    # These test protocols. GCC keeps the random runs, the places, and the test of all features.
    troupe_leave_tests_to_asan(ARG_SOURCES)
  endif()
  if(NOT ARG_SOURCES)
    return()
  endif()
  troupe_chosen_tests(chosen ${ARG_SOURCES})
  if(chosen)
    list(FILTER ARG_SOURCES EXCLUDE REGEX "\\.test\\.cpp$")
    list(APPEND ARG_SOURCES ${chosen})
    set_property(GLOBAL APPEND PROPERTY TROUPE_CHOSEN_PROGRAMS ${name})
  endif()
  troupe_quick_filter(quick ${ARG_SOURCES})
  if(TROUPE_UNITY AND troupe_tests_a_batch GREATER 1)
    troupe_batches(ARG_SOURCES ${name} ${ARG_SOURCES})
  endif()
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE ${ARG_LINKS} GTest::gtest_main)
  if(TARGET troupe_tsan_waits)
    target_link_libraries(${name} PRIVATE troupe_tsan_waits)
  endif()
  set_target_properties(${name} PROPERTIES TROUPE_IS_TEST ON)
  troupe_warnings(${name})
  if(TROUPE_SANITIZE)
    # Optimising what sanitizers add to coroutines takes longer than all tests run.
    target_compile_options(${name} PRIVATE -O0)
  else()
    # The libraries keep -O3. For the tests' own code, it would take longer than all else.
    target_compile_options(${name} PRIVATE $<$<CONFIG:Release>:-O1>)
  endif()
  if(TROUPE_TEST_PREFIX)
    set(prefix TEST_PREFIX ${TROUPE_TEST_PREFIX})
  endif()
  set(options ${prefix} DISCOVERY_TIMEOUT 120 PROPERTIES TIMEOUT 900)
  if(name MATCHES "process-tests$")
    list(APPEND options LABELS cluster ${troupe_busy_cluster})
  elseif(name MATCHES "^(sim|lifecycle|durable|all-features|hosting|registry|model|transactions)-tests$")
    list(APPEND options LABELS simulated)  # with AddressSanitizer, they are a part of CI of their own
  endif()
  if(quick)
    gtest_discover_tests(${name} TEST_FILTER "${quick}" ${options})
    gtest_discover_tests(${name} TEST_FILTER "-${quick}" ${options} LABELS long)
  else()
    gtest_discover_tests(${name} ${options} LABELS long)
    set_target_properties(${name} PROPERTIES LABELS long)
  endif()
endfunction()
