if(TROUPE_SANITIZE STREQUAL "thread")
  set(TROUPE_TESTS OFF)  # of this folder: they have one thread
endif()

troupe_module(registry
  HEADERS
    cluster.hpp effects.hpp member.hpp messages.hpp options.hpp outbox.hpp placement.hpp
    record.hpp slots.hpp store.hpp tree.hpp tree_order.hpp names/stored_tree.hpp names/settings.hpp
    unjoined_node.hpp membership/detours.hpp membership/membership.hpp membership/unjoined_nodes.hpp
    membership/leavers.hpp membership/old_nodes.hpp membership/store_pace.hpp
    names/lives.hpp names/name_table.hpp names/names.hpp names/quiet_time.hpp names/store_state.hpp
    names/version_guard.hpp names/copy_check.hpp
  SOURCES
    record.cpp cluster.cpp member.cpp messages.cpp placement.cpp slots.cpp tree.cpp names/stored_tree.cpp names/settings.cpp
    tree_order.cpp
    membership/detours.cpp membership/membership.cpp membership/membership_news.cpp
    membership/membership_probe.cpp membership/unjoined_nodes.cpp
    membership/leavers.cpp membership/old_nodes.cpp membership/store_pace.cpp names/copy_check.cpp
    names/lives.cpp names/name_table.cpp names/names.cpp names/names_claims.cpp
    names/names_tree.cpp names/names_write.cpp names/quiet_time.cpp names/store_state.cpp
    names/version_guard.cpp
  TESTS
    cluster.test.cpp failover.test.cpp lease.test.cpp messages.test.cpp placement.test.cpp slots.test.cpp
    member.test.cpp tree.test.cpp tree.model.test.cpp tree_order.test.cpp
    membership/membership.test.cpp membership/unjoined_nodes.test.cpp
    membership/detours.test.cpp membership/leavers.test.cpp membership/store_pace.test.cpp
    names/names.test.cpp names/quiet_time.test.cpp names/store_state.test.cpp names/settings.test.cpp
    membership/old_nodes.test.cpp names/version_guard.test.cpp names/stored_tree.test.cpp
    testing/simulation.cpp testing/simulation_actors.cpp testing/simulation_links.cpp
    testing/simulation_random.cpp
  LINKS troupe::base)
