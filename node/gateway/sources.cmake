# The gateway is a part of the library troupe::node. Its headers are not installed.
set(gateway_sources access calls event_source feed gateway message_body openapi pages problem route
  schemas batch_json batch_routes event_text identifiers json_schemas answer_room batch_reads
  converter job_json job_routes event_cursor schedule_json schedule_routes pool_json
  answer_queue http_port json_thread)
list(TRANSFORM gateway_sources REPLACE "(.+)" "gateway/\\1.cpp")

include(${CMAKE_CURRENT_LIST_DIR}/dashboard/files.cmake)
list(TRANSFORM TROUPE_DASHBOARD_FILES REPLACE "^[^=]+=(.+)" "\\1" OUTPUT_VARIABLE dashboard_paths)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/dashboard_files.cpp)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_files.cmake)
add_custom_command(OUTPUT ${embedded} DEPENDS ${embed} ${dashboard_paths} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} "-DFILES=${TROUPE_DASHBOARD_FILES}"
    -DHEADER=node/gateway/pages.hpp -DNAMESPACE=troupe::node::gateway -DFUNCTION=dashboard_files
    -P ${embed})
set_source_files_properties(${embedded} PROPERTIES COMPILE_OPTIONS -Wno-overlength-strings)

target_sources(troupe_node PRIVATE ${gateway_sources} ${embedded})
