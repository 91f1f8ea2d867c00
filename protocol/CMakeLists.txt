troupe_module(protocol PART_OF node
  HEADERS
    batch_protocol.hpp control_protocol.hpp repetition.hpp
    permissions.hpp stream_protocol.hpp watch_protocol.hpp witness_protocol.hpp
    work_protocol.hpp batch_messages.hpp audit_log.hpp limited_request.hpp operation.hpp
    job_options.hpp
  SOURCES
    audit_log.cpp operation.cpp permissions.cpp
  TESTS
    audit_log.test.cpp repetition.test.cpp operation.test.cpp
    job_options.test.cpp permissions.test.cpp
  LINKS troupe::actors troupe::transport)

if(TARGET protocol-tests)
  target_compile_definitions(protocol-tests PRIVATE TROUPE_DOCS="${PROJECT_SOURCE_DIR}/docs"
    TROUPE_REPEAT_VECTORS="${PROJECT_SOURCE_DIR}/docs/repeat-vectors.txt")
endif()
