troupe_module(node
  HEADERS
    asio.hpp demo_actors.hpp hosting.hpp node.hpp node_core.hpp program.hpp
    node_drain.hpp rule_keeper.hpp store_choice.hpp troupe.hpp
    check/check_report.hpp check/state_check.hpp check/state_trial.hpp
    check/batch_jobs.hpp check/work_trial.hpp
    child/child_process.hpp child/command_template.hpp child/command_worker.hpp
    child/environment.hpp child/group_keeper.hpp child/launch.hpp child/output_end.hpp
    child/own_program.hpp child/process_tree.hpp child/process_worker.hpp child/worker_channel.hpp
    child/worker_loop.hpp
    config/config.hpp config/config_sources.hpp config/pool_settings.hpp
    control/conditions.hpp control/control_actor.hpp control/outbox_control.hpp control/overload.hpp
    control/why.hpp
    hosting/activator.hpp hosting/catalog.hpp hosting/claims.hpp hosting/crews.hpp
    hosting/enum_registry.hpp hosting/hosting_parts.hpp
    hosting/hosted_kinds.hpp hosting/kinds.hpp hosting/locator.hpp hosting/name_options.hpp
    hosting/name_commands.hpp hosting/pools.hpp hosting/run_after.hpp
    hosting/supervision.hpp hosting/tree_supervisor.hpp
    hosting/child_lists.hpp hosting/down_names.hpp hosting/kind_changes.hpp
    hosting/root_retries.hpp hosting/start_order.hpp hosting/stop_order.hpp
    loop/cluster_loop.hpp loop/cluster_tasks.hpp loop/cluster_thread.hpp
    migration/actor_drain.hpp migration/drain_pacer.hpp migration/drainer.hpp migration/handover.hpp
    migration/load_balancer.hpp migration/pinned_slots.hpp
    migration/rebalancer.hpp migration/offload_plan.hpp
    migration/failing_slots.hpp migration/silent_peers.hpp
    monitoring/busy_sampler.hpp monitoring/event_watch.hpp monitoring/job_watch.hpp
    monitoring/load_rates.hpp
    migration/drain_phase.hpp migration/open_handlers.hpp migration/successors.hpp migration/last_mail.hpp
    migration/mail_rule.hpp migration/slot_keeper.hpp
    monitoring/metrics.hpp monitoring/node_watch.hpp
    monitoring/pool_health.hpp monitoring/queues.hpp monitoring/topic_clients.hpp
    monitoring/topic_listener.hpp monitoring/topic_ring.hpp monitoring/watch_actor.hpp
    monitoring/worker_load.hpp
    names/cluster_store.hpp names/death_registry.hpp names/join_report.hpp names/names_access.hpp
    names/loss_watch.hpp
    names/names_store.hpp names/shared_names.hpp names/steadiness.hpp names/store_identity.hpp
    process/build_id.hpp process/incarnation.hpp process/job_access.hpp process/node_keys.hpp
    process/plugin.hpp process/process_memory.hpp process/seed_watcher.hpp process/signals.hpp
    process/start_failure.hpp process/stop_signals.hpp process/witness_link.hpp
    process/crash_stack.hpp process/symbol_table.hpp process/worker_stack.hpp
    routing/client_gate.hpp routing/envelope_codec.hpp routing/fresh_starts.hpp
    routing/name_directory.hpp routing/name_index.hpp routing/name_sink.hpp
    routing/options_codec.hpp routing/peer_sink.hpp routing/peer_table.hpp routing/remote_sink.hpp
    routing/link_breaks.hpp routing/router.hpp routing/unknown_names.hpp
    routing/peer/brief_flows.hpp routing/peer/client_asks.hpp routing/peer/given_up_requests.hpp
    routing/peer/inflow.hpp routing/peer/known_types.hpp routing/peer/late_messages.hpp
    routing/peer/open_asks.hpp routing/peer/peer_replies.hpp routing/peer/peer_watches.hpp
    routing/peer/room_waits.hpp routing/peer/rounded_values.hpp
    routing/peer/stream_grants.hpp
    sleep/evictor.hpp sleep/expirer.hpp sleep/memory_meter.hpp sleep/queued_senders.hpp
    sleep/sleeper_queues.hpp sleep/waiting_lists.hpp sleep/wake_pacer.hpp sleep/waker.hpp
    sleep/page_pacer.hpp control/ledger_audit.hpp control/lost_nodes.hpp
  SOURCES
    demo_actors.cpp hosting.cpp node.cpp node_core.cpp program.cpp
    node_drain.cpp rejoining.cpp rule_keeper.cpp store_choice.cpp
    check/check_report.cpp check/state_check.cpp check/state_trial.cpp
    check/batch_jobs.cpp check/work_trial.cpp
    child/child_process.cpp child/command_template.cpp child/command_worker.cpp
    child/environment.cpp child/group_keeper.cpp child/launch.cpp child/output_end.cpp
    child/own_program.cpp child/process_tree.cpp child/process_worker.cpp child/worker_channel.cpp
    child/worker_loop.cpp
    config/config.cpp config/config_file.cpp config/config_flags.cpp config/config_settings.cpp
    config/pool_settings.cpp
    control/conditions.cpp control/control_actor.cpp control/health.cpp control/outbox_control.cpp
    control/handler_why.cpp
    control/overload.cpp control/pool_why.cpp
    control/state_control.cpp control/stream_relay.cpp control/tree_control.cpp control/why.cpp
    control/lost_nodes.cpp control/work.cpp
    hosting/activator.cpp hosting/catalog.cpp hosting/claims.cpp hosting/crews.cpp
    hosting/enum_registry.cpp
    hosting/hosted_kinds.cpp hosting/kinds.cpp hosting/locator.cpp hosting/name_commands.cpp
    hosting/pools.cpp hosting/tree_supervisor.cpp
    hosting/child_lists.cpp hosting/down_names.cpp hosting/kind_changes.cpp
    hosting/root_retries.cpp hosting/start_order.cpp hosting/stop_order.cpp
    loop/cluster_loop.cpp loop/cluster_tasks.cpp loop/cluster_thread.cpp
    migration/actor_drain.cpp migration/drain_pacer.cpp migration/drainer.cpp migration/handover.cpp
    migration/load_balancer.cpp migration/pinned_slots.cpp
    migration/rebalancer.cpp migration/offload_plan.cpp
    migration/failing_slots.cpp migration/last_mail.cpp
    migration/mail_rule.cpp migration/open_handlers.cpp migration/slot_keeper.cpp
    monitoring/busy_sampler.cpp monitoring/job_watch.cpp monitoring/load_rates.cpp
    monitoring/metrics.cpp monitoring/node_watch.cpp
    monitoring/otlp_settings.cpp monitoring/otlp_verdict.cpp monitoring/pool_health.cpp
    monitoring/queues.cpp monitoring/span_exporter.cpp monitoring/topic_clients.cpp
    monitoring/topic_listener.cpp monitoring/topic_ring.cpp monitoring/watch_actor.cpp
    monitoring/worker_load.cpp monitoring/event_watch.cpp
    names/cluster_store.cpp names/death_registry.cpp names/join_report.cpp
    names/loss_watch.cpp
    names/names_access.cpp names/shared_names.cpp names/steadiness.cpp names/store_identity.cpp
    process/build_id.cpp process/death_watch.cpp process/fatal_signals.cpp process/heap.cpp
    process/incarnation.cpp process/job_access.cpp process/node_keys.cpp process/plugin.cpp
    process/process_memory.cpp process/seed_watcher.cpp process/signals.cpp process/stop_signals.cpp
    process/witness_link.cpp process/crash_stack.cpp process/symbol_table.cpp
    process/worker_stack.cpp
    routing/client_gate.cpp routing/envelope_codec.cpp routing/fresh_starts.cpp routing/link_breaks.cpp
    routing/name_directory.cpp routing/name_sink.cpp routing/options_codec.cpp routing/peer_sink.cpp
    routing/peer_table.cpp routing/remote_sink.cpp routing/router.cpp routing/unknown_names.cpp
    routing/peer/brief_flows.cpp routing/peer/client_asks.cpp routing/peer/inflow.cpp
    routing/peer/late_messages.cpp routing/peer/open_asks.cpp routing/peer/peer_replies.cpp
    routing/peer/peer_watches.cpp routing/peer/room_waits.cpp
    routing/peer/rounded_values.cpp routing/peer/stream_grants.cpp
    sleep/evictor.cpp sleep/expirer.cpp sleep/queued_senders.cpp sleep/sleeper_queues.cpp
    sleep/waiting_lists.cpp sleep/wake_pacer.cpp sleep/waker.cpp sleep/page_pacer.cpp
    control/ledger_audit.cpp
  TESTS
    demo_actors.test.cpp embedding.test.cpp node.test.cpp node_core.test.cpp store_choice.test.cpp program.test.cpp
    saturation.test.cpp
    check/check_report.test.cpp check/state_trial.test.cpp
    check/batch_jobs.test.cpp check/work_trial.test.cpp
    child/child_process.test.cpp child/command_template.test.cpp child/worker_channel.test.cpp
    config/config.test.cpp config/pool_settings.test.cpp config/config_flags.test.cpp
    control/conditions.test.cpp control/lost_nodes.test.cpp control/overload.test.cpp control/why.test.cpp
    hosting/enum_registry.test.cpp hosting/hosted_kinds.test.cpp hosting/kinds.test.cpp
    loop/cluster_thread.test.cpp
    migration/failing_slots.test.cpp migration/pinned_slots.test.cpp
    migration/rebalancer.test.cpp migration/offload_plan.test.cpp
    migration/drain_phase.test.cpp migration/mail_rule.test.cpp
    monitoring/metrics.test.cpp monitoring/otlp_settings.test.cpp monitoring/otlp_verdict.test.cpp
    monitoring/pool_health.test.cpp monitoring/worker_load.test.cpp monitoring/event_watch.test.cpp
    names/cluster_store.test.cpp names/join_report.test.cpp names/names_access.test.cpp
    names/loss_watch.test.cpp names/shared_names.test.cpp names/steadiness.test.cpp
    process/heap.test.cpp process/incarnation.test.cpp process/job_access.test.cpp
    process/node_keys.test.cpp process/plugin.test.cpp process/process_memory.test.cpp
    process/seed_watcher.test.cpp process/signals.test.cpp process/stop_signals.test.cpp
    process/witness_link.test.cpp process/crash_stack.test.cpp
    routing/link_breaks.test.cpp
    routing/client_gate.test.cpp routing/fresh_starts.test.cpp routing/name_index.test.cpp
    routing/name_sink.test.cpp routing/options_codec.test.cpp routing/peer_table.test.cpp
    routing/remote_sink.test.cpp routing/unknown_names.test.cpp
    routing/peer/client_asks.test.cpp routing/peer/inflow.test.cpp
    routing/peer/late_messages.test.cpp routing/peer/peer_replies.test.cpp
    routing/peer/peer_watches.test.cpp routing/peer/room_waits.test.cpp
    routing/peer/rounded_values.test.cpp routing/peer/stream_grants.test.cpp
    sleep/sleeping.test.cpp control/ledger_audit.test.cpp
  LINKS troupe::actors troupe::transport troupe::registry
    troupe::store
  PRIVATE_LINKS troupe_toml ${CMAKE_DL_LIBS})

# A plugin finds the whole library in the program that loads it.
function(troupe_loads_plugins target)
  set_target_properties(${target} PROPERTIES ENABLE_EXPORTS ON
    LINK_LIBRARY_OVERRIDE_troupe_base WHOLE_ARCHIVE
    LINK_LIBRARY_OVERRIDE_troupe_actors WHOLE_ARCHIVE
    LINK_LIBRARY_OVERRIDE_troupe_node WHOLE_ARCHIVE)
  # The system's spdlog, if it were loaded, would replace the functions of a plugin's own version.
  target_link_options(${target} PRIVATE LINKER:--as-needed)
endfunction()

# For users' tests as well as our own: a part of troupe::testing.
troupe_module(cluster_test_kit
  HEADERS testing/cluster.hpp
  SOURCES
    testing/cluster.cpp
    testing/fault_injector.cpp
    testing/recorder.cpp
    testing/journal.cpp
    testing/simulated_clients.cpp
    testing/simulated_names.cpp
    testing/world.cpp
    ${PROJECT_SOURCE_DIR}/store/testing/simulated_store.cpp
    ${PROJECT_SOURCE_DIR}/store/testing/simulated_table.cpp
  LINKS troupe::node troupe::client troupe::test_kit)
# The user's test chooses its framework.
target_compile_definitions(troupe_cluster_test_kit PRIVATE TROUPE_NO_GOOGLETEST)

add_executable(trouped main.cpp)
target_link_libraries(trouped PRIVATE troupe::node)
troupe_warnings(trouped)
troupe_loads_plugins(trouped)
# For JobContext::client() in a plugin.
target_link_libraries(trouped PRIVATE troupe::client)
set_target_properties(trouped PROPERTIES LINK_LIBRARY_OVERRIDE_troupe_client WHOLE_ARCHIVE)

if(TARGET node-tests)
  troupe_tests(hosting-tests
    SOURCES
      hosting.test.cpp
      hosting/activator.test.cpp hosting/catalog.test.cpp hosting/claims.test.cpp
      hosting/locator.test.cpp hosting/name_commands.test.cpp hosting/tree_supervisor.test.cpp
      migration/last_mail.test.cpp migration/slot_keeper.test.cpp
      loop/cluster_tasks.test.cpp migration/actor_drain.test.cpp migration/open_handlers.test.cpp
      migration/successors.test.cpp
      hosting/child_lists.test.cpp hosting/down_names.test.cpp hosting/kind_changes.test.cpp
      hosting/root_retries.test.cpp hosting/start_order.test.cpp hosting/stop_order.test.cpp
      migration/drainer.test.cpp migration/handover.test.cpp migration/silent_peers.test.cpp
      sleep/evictor.test.cpp sleep/expirer.test.cpp sleep/queued_senders.test.cpp
      sleep/sleeper_queues.test.cpp sleep/waiting_lists.test.cpp sleep/wake_pacer.test.cpp
      sleep/waker.test.cpp sleep/page_pacer.test.cpp
      testing/cluster.test.cpp testing/fault_injector.test.cpp testing/recorder.test.cpp
      testing/simulated_clients.test.cpp testing/private_messages.test.cpp
      testing/planted_bugs.test.cpp
    LINKS troupe::cluster_test_kit)
  target_link_libraries(node-tests PRIVATE troupe::test_kit)
  add_library(greeter MODULE ${PROJECT_SOURCE_DIR}/examples/plugin.cpp)
  foreach(plugin empty_library old_plugin throwing_plugin unlinked_plugin)
    add_library(${plugin} MODULE testing/${plugin}.cpp)
  endforeach()
  foreach(plugin greeter empty_library old_plugin throwing_plugin unlinked_plugin)
    target_link_libraries(${plugin} PRIVATE fmt::fmt)
    # The second one has the forwarding header <troupe/troupe.hpp>.
    target_include_directories(${plugin} PRIVATE ${PROJECT_SOURCE_DIR}
    ${PROJECT_BINARY_DIR}/include)
    set_target_properties(${plugin} PROPERTIES PREFIX ""
      LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins)
    add_dependencies(node-tests ${plugin})
  endforeach()
  target_compile_definitions(node-tests PRIVATE
    TROUPE_TEST_PLUGINS="${PROJECT_BINARY_DIR}/plugins")
  troupe_loads_plugins(node-tests)
endif()
