troupe_module(client
  HEADERS
    batch_link.hpp batch_options.hpp call.hpp callback_threads.hpp client.hpp client_ask.hpp client_batch.hpp
    client_error.hpp client_options.hpp client_ref.hpp client_stream.hpp client_subscription.hpp
    client_thread.hpp connection.hpp dialer.hpp exchange.hpp patient_ask.hpp pulling_iterator.hpp
    state_pages.hpp state_scan.hpp stream_link.hpp topic_link.hpp batch_parts.hpp batch_keep_alive.hpp signal_mask.hpp
    enum_check.hpp
    node_check.hpp node_link.hpp
    carried_trace.hpp simulation.hpp
  SOURCES
    batch_link.cpp callback_threads.cpp client_options.cpp client_subscription.cpp client_thread.cpp
    connection.cpp dialer.cpp exchange.cpp patient_ask.cpp state_pages.cpp stream_link.cpp
    topic_link.cpp batch_parts.cpp batch_keep_alive.cpp signal_mask.cpp client.cpp job_client.cpp
    enum_check.cpp
    node_check.cpp node_link.cpp carried_trace.cpp
  TESTS batch_keep_alive.test.cpp batch_parts.test.cpp carried_trace.test.cpp enum_check.test.cpp exchange.test.cpp node_check.test.cpp node_link.test.cpp signal_mask.test.cpp
    state_pages.test.cpp
  LINKS troupe::actors troupe::transport)

if(TROUPE_TESTS AND NOT TROUPE_SANITIZE)
  foreach(case ASK_IS_PRIVATE JOB_IS_PRIVATE)
    add_test(NAME compile-error.client.${case}
      COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/cmake/check_compile_error.py
        ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/compile_errors.cpp ${case} ${CMAKE_CXX_COMPILER})
    set_tests_properties(compile-error.client.${case} PROPERTIES LABELS "house;long" TIMEOUT 300)
  endforeach()
endif()
