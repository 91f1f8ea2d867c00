troupe_module(transport
  HEADERS
    address.hpp lane/chunks.hpp client.hpp client_session.hpp lane/clock_offset.hpp engine.hpp lane/flow_table.hpp
    frame.hpp lane/frame_memory.hpp
    hello_rules.hpp lane/outbox.hpp peer_link.hpp own_address.hpp resolve.hpp lane/session.hpp transport.hpp
    keys/key_folder.hpp keys/keys.hpp keys/refusal_budget.hpp
    memory/memory_client.hpp memory/memory_network.hpp
    zmq/zmq_transport.hpp
  SOURCES
    address.cpp lane/chunks.cpp client_session.cpp
    engine.cpp engine_dial.cpp engine_inbound.cpp engine_keys.cpp
    lane/flow_table.cpp frame.cpp lane/frame_memory.cpp hello_rules.cpp lane/outbox.cpp peer_link.cpp resolve.cpp
    lane/session.cpp
    keys/key_folder.cpp keys/keys.cpp
    memory/memory_client.cpp memory/memory_network.cpp memory/memory_transport.cpp
    zmq/spinner.cpp
    zmq/zmq_client.cpp zmq/zmq_dealer.cpp zmq/zmq_duty.cpp zmq/zmq_gate.cpp zmq/zmq_keys.cpp
    zmq/zmq_listener.cpp zmq/zmq_outbounds.cpp zmq/zmq_strangers.cpp zmq/zmq_transport.cpp
  TESTS
    lane/chunks.test.cpp lane/clock_offset.test.cpp engine.test.cpp lane/flow_table.test.cpp
    frame.test.cpp lane/frame_memory.test.cpp
    hello_rules.test.cpp
    lane/outbox.test.cpp lane/session.test.cpp
    keys/key_folder.test.cpp keys/keys.test.cpp keys/refusal_budget.test.cpp
    memory/memory_client.test.cpp memory/memory_keys.test.cpp memory/memory_network.test.cpp
    testing/tcp_relay.cpp
    zmq/zmq_calls.test.cpp zmq/zmq_client.test.cpp zmq/zmq_dealer.test.cpp zmq/zmq_keys.test.cpp
    zmq/zmq_strange_frames.test.cpp zmq/zmq_strangers.test.cpp
    zmq/spinner.test.cpp zmq/zmq_duty.test.cpp zmq/zmq_transport.test.cpp
  LINKS troupe::base
  PRIVATE_LINKS $<BUILD_INTERFACE:troupe_zmq> troupe_libzmq
  TEST_LINKS troupe_zmq)
if(TARGET transport-tests)
  target_compile_definitions(transport-tests PRIVATE
    TROUPE_WIRE_VECTORS="${PROJECT_SOURCE_DIR}/docs/wire-vectors.txt")
endif()
