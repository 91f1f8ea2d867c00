# Clang compiles what reads foreign bytes once more, because GCC has no libFuzzer.
find_program(TROUPE_CLANG clang++-22)
mark_as_advanced(TROUPE_CLANG)
if(NOT TROUPE_CLANG OR TROUPE_SANITIZE)
  return()
endif()
set(flags -std=c++23 -O1 -g1 -fsanitize=address,undefined -fno-sanitize-recover=undefined
  -I${PROJECT_SOURCE_DIR} -DMSGPACK_NO_BOOST -DFMT_SHARED
  -DSPDLOG_COMPILED_LIB -DSPDLOG_FMT_EXTERNAL -DSPDLOG_SHARED_LIB)

set(objects)
function(fuzz_object name source)
  set(object ${CMAKE_CURRENT_BINARY_DIR}/${name}.o)
  add_custom_command(OUTPUT ${object} DEPENDS ${source} DEPFILE ${object}.d VERBATIM
    COMMAND ${CMAKE_CXX_COMPILER_LAUNCHER} ${TROUPE_CLANG} ${flags} -fsanitize=fuzzer-no-link
      -MMD -MF ${object}.d -MT ${object} -c ${source} -o ${object})
  set(objects ${objects} ${object} PARENT_SCOPE)
endfunction()

fuzz_object(main ${CMAKE_CURRENT_SOURCE_DIR}/fuzz.cpp)
foreach(module base transport registry)
  get_target_property(sources troupe_${module} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cpp$")
  list(FILTER sources EXCLUDE REGEX "zmq/|memory/|key_folder")
  list(TRANSFORM sources REPLACE "(.+)" "#include \"${module}/\\1\"")
  list(JOIN sources "\n" text)
  file(CONFIGURE OUTPUT ${module}.cpp CONTENT "${text}\n" @ONLY)
  fuzz_object(${module} ${CMAKE_CURRENT_BINARY_DIR}/${module}.cpp)
endforeach()

set(sources gateway/api/message_body gateway/api/problem gateway/api/route
  gateway/api/route_table cluster-tests/fuzz/gateway)
list(TRANSFORM sources REPLACE "(.+)" "#include \"\\1.cpp\"")
list(JOIN sources "\n" text)
file(CONFIGURE OUTPUT gateway.cpp CONTENT "${text}\n" @ONLY)
fuzz_object(gateway ${CMAKE_CURRENT_BINARY_DIR}/gateway.cpp)

set(program ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/fuzz)
add_custom_command(OUTPUT ${program} DEPENDS ${objects} VERBATIM
  COMMAND ${TROUPE_CLANG} ${flags} -fsanitize=fuzzer ${objects} -lspdlog -lfmt -o ${program})
add_custom_target(fuzz ALL DEPENDS ${program})

add_test(NAME fuzz COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${program} 5)
# A test must not fail by chance for a change that has nothing to do with it.
set_tests_properties(fuzz PROPERTIES ENVIRONMENT TROUPE_FUZZ_SEED=1)
