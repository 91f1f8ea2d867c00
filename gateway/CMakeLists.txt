troupe_module(gateway PART_OF node
  HEADERS
    http/http.hpp http/http_exchange.hpp
  SOURCES
    api/access.cpp api/answer_json.cpp api/answer_queue.cpp api/answer_room.cpp api/batch_reads.cpp
    api/batch_routes.cpp api/calls.cpp api/converter.cpp api/event_source.cpp
    api/event_text.cpp api/feed.cpp api/gateway.cpp api/http_port.cpp api/identifiers.cpp
    api/json_fields.cpp api/json_schemas.cpp api/json_thread.cpp
    api/message_body.cpp api/openapi.cpp api/pages.cpp api/pool_routes.cpp api/problem.cpp
    api/request.cpp api/request_json.cpp
    api/route.cpp api/route_table.cpp api/schedule_routes.cpp
    api/schemas.cpp
    http/connection_table.cpp
  TESTS
    api/access.test.cpp api/answer_room.test.cpp api/converter.test.cpp api/event_text.test.cpp
    api/json_fields.test.cpp api/openapi.test.cpp api/route.test.cpp api/shared_asks.test.cpp
    http/connection_table.test.cpp http/http.test.cpp
  LINKS troupe::actors troupe::transport
  PRIVATE_LINKS troupe_beast
  TEST_LINKS troupe::test_kit)

set(boost_sources http/http.cpp http/http_client.cpp http/http_connection.cpp
  http/http_responder.cpp http/http_thread.cpp)
if(TROUPE_UNITY)
  # A batch of their own: Boost is read once, and stays apart from the other Asio.
  list(TRANSFORM boost_sources REPLACE "(.+)" "#include \"gateway/\\1\"\n")
  list(JOIN boost_sources "" boost_batch)
  set(boost_sources ${CMAKE_CURRENT_BINARY_DIR}/boost_batch.cpp)
  file(CONFIGURE OUTPUT ${boost_sources} CONTENT "${boost_batch}")
endif()
target_sources(troupe_gateway PRIVATE ${boost_sources})
set_source_files_properties(${boost_sources} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
if(TROUPE_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # Asio's fences: GCC warns that it cannot follow them.
  set_source_files_properties(${boost_sources} PROPERTIES COMPILE_OPTIONS -Wno-tsan)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  # Beast uses std::aligned_storage, and Clang reports that also from a system header.
  set_source_files_properties(${boost_sources} PROPERTIES COMPILE_OPTIONS -Wno-deprecated-declarations)
endif()

include(${CMAKE_CURRENT_LIST_DIR}/dashboard/files.cmake)
list(TRANSFORM TROUPE_DASHBOARD_FILES REPLACE "^[^=]+=(.+)" "\\1" OUTPUT_VARIABLE dashboard_paths)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/dashboard_files.cpp)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_files.cmake)
add_custom_command(OUTPUT ${embedded} DEPENDS ${embed} ${dashboard_paths} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} "-DFILES=${TROUPE_DASHBOARD_FILES}"
    -DHEADER=gateway/api/pages.hpp -DNAMESPACE=troupe::node::gateway -DFUNCTION=dashboard_files
    -P ${embed})
set_source_files_properties(${embedded} PROPERTIES COMPILE_OPTIONS -Wno-overlength-strings
  SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(troupe_gateway PRIVATE ${embedded})
