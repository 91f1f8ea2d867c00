# Only with -DTROUPE_BENCH=ON. A peer whose package is not installed is left out, and troupe-bench
# says so.
set_property(DIRECTORY APPEND PROPERTY LABELS long)  # ./bootstrap test does not build these
add_executable(troupe-bench main.cpp compare.cpp contests.cpp child.cpp flood.cpp ring.cpp ask.cpp
  lives.cpp savina_fork_join.cpp savina_chameneos.cpp savina_waiting.cpp tail.cpp channel.cpp
  floor.cpp)
target_link_libraries(troupe-bench PRIVATE troupe::actors)
troupe_warnings(troupe-bench)
set_property(SOURCE main.cpp PROPERTY COMPILE_DEFINITIONS SCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/")
# An optimised build keeps these sources apart, so that no work changes the code of another one.
set(is_batched OFF)
if(TROUPE_UNITY AND CMAKE_BUILD_TYPE STREQUAL "Debug")
  set(is_batched ON)
endif()
set_target_properties(troupe-bench PROPERTIES UNITY_BUILD ${is_batched} UNITY_BUILD_BATCH_SIZE 0)
if(TARGET troupe_node)
  add_executable(bench-remote remote/main.cpp remote/two_nodes.cpp remote/flood.cpp remote/ask.cpp
    remote/tail.cpp remote/cores.cpp)
  target_link_libraries(bench-remote PRIVATE troupe::troupe)
  troupe_warnings(bench-remote)
  set_target_properties(bench-remote PROPERTIES UNITY_BUILD ${is_batched})
  add_executable(bench-app app/node.cpp app/backlog.cpp)
  target_link_libraries(bench-app PRIVATE troupe::troupe troupe::client)
  troupe_warnings(bench-app)
  add_executable(bench-isolation app/isolation.cpp)
  target_link_libraries(bench-isolation PRIVATE troupe::troupe)
  add_dependencies(bench-isolation troupe trouped)
  troupe_warnings(bench-isolation)
  add_executable(bench-saturation app/saturation.cpp)
  target_link_libraries(bench-saturation PRIVATE troupe::troupe)
  add_dependencies(bench-saturation troupe)
  troupe_warnings(bench-saturation)
  add_executable(bench-records app/records.cpp)
  target_link_libraries(bench-records PRIVATE troupe::troupe troupe::client)
  add_dependencies(bench-records troupe)
  troupe_warnings(bench-records)
  add_executable(bench-peers peers/durable/troupe.cpp)
  target_link_libraries(bench-peers PRIVATE troupe::troupe troupe::client)
  add_dependencies(bench-peers troupe)
  troupe_warnings(bench-peers)
  # Figures of a debug build would mean nothing beside the peers, so only the linter sees it there.
  set_target_properties(bench-peers PROPERTIES EXCLUDE_FROM_ALL $<CONFIG:Debug>)
  add_executable(bench-nodes nodes/main.cpp nodes/forked_cluster.cpp nodes/running_command.cpp
    nodes/batches.cpp nodes/client.cpp nodes/durable.cpp nodes/names.cpp nodes/saves.cpp
    nodes/stalls.cpp nodes/steering.cpp nodes/later_work.cpp nodes/growth.cpp)
  target_link_libraries(bench-nodes PRIVATE troupe::troupe troupe::client)
  add_dependencies(bench-nodes troupe)
  troupe_warnings(bench-nodes)
  set_target_properties(bench-nodes PROPERTIES UNITY_BUILD ${is_batched} UNITY_BUILD_BATCH_SIZE 0)
endif()

# app/callgrind.py compiles it for itself. The target tells the linter how.
add_library(bench-slow-clock MODULE EXCLUDE_FROM_ALL app/slow_clock.cpp)
target_compile_features(bench-slow-clock PRIVATE cxx_std_23)

# So does app/count.py.
add_executable(bench-awaits EXCLUDE_FROM_ALL app/awaits.cpp)
target_link_libraries(bench-awaits PRIVATE troupe::actors)

# bench_peer(NAME SOURCES … LINKS …): a peer's program, bench-NAME.
function(bench_peer name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  list(TRANSFORM ARG_SOURCES PREPEND peers/)
  add_executable(bench-${name} ${ARG_SOURCES})
  target_link_libraries(bench-${name} PRIVATE ${ARG_LINKS})
  target_include_directories(bench-${name} PRIVATE ${PROJECT_SOURCE_DIR})
endfunction()

bench_peer(zmq_flood SOURCES zmq_flood.cpp LINKS troupe_zmq)
bench_peer(zmq_ask SOURCES zmq_ask.cpp LINKS troupe_zmq)
foreach(name asio_channel nats_topics)
  bench_peer(${name} SOURCES ${name}.cpp LINKS Threads::Threads)
  target_compile_features(bench-${name} PRIVATE cxx_std_23)
  target_compile_definitions(bench-${name} PRIVATE ASIO_STANDALONE)
endforeach()

# Debian's CAF brings no CMake package.
find_library(CAF_CORE_LIBRARY caf_core)
find_library(CAF_IO_LIBRARY caf_io)
find_path(CAF_INCLUDE caf/all.hpp)
if(CAF_CORE_LIBRARY AND CAF_IO_LIBRARY AND CAF_INCLUDE)
  bench_peer(caf_local LINKS ${CAF_CORE_LIBRARY} Threads::Threads
    SOURCES caf_local.cpp caf_messages.cpp caf_lives.cpp caf_savina.cpp)
  bench_peer(caf_remote LINKS ${CAF_IO_LIBRARY} ${CAF_CORE_LIBRARY} Threads::Threads
    SOURCES caf_remote.cpp)
  foreach(name caf_local caf_remote)
    target_include_directories(bench-${name} SYSTEM PRIVATE ${CAF_INCLUDE})
    set_target_properties(bench-${name} PROPERTIES CXX_STANDARD 17)
  endforeach()
endif()

# The peers in Erlang are compiled beside the programs.
find_program(TROUPE_ERLC erlc)
if(TROUPE_ERLC)
  set(beams)
  foreach(module bench_local bench_savina bench_remote bench_names)
    add_custom_command(OUTPUT ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${module}.beam
      COMMAND ${TROUPE_ERLC} -o ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
        ${CMAKE_CURRENT_SOURCE_DIR}/peers/${module}.erl
      DEPENDS peers/${module}.erl peers/bench.hrl VERBATIM)
    list(APPEND beams ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${module}.beam)
  endforeach()
  add_custom_target(bench-erlang ALL DEPENDS ${beams})
endif()
