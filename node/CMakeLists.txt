troupe_module(node
  HEADERS
    actor.hpp asio.hpp cluster_loop.hpp cluster_thread.hpp control_protocol.hpp watch_protocol.hpp demo_actors.hpp
    node.hpp node_core.hpp troupe.hpp
    config/config.hpp config/config_sources.hpp
    names/cluster_store.hpp names/names_access.hpp names/names_store.hpp names/shared_names.hpp
    control/control_actor.hpp control/past_ends.hpp control/outbox_control.hpp control/why.hpp
    hosting/hosted_kinds.hpp external/job_queue.hpp hosting/kinds.hpp
    hosting/name_options.hpp
    hosting/activator.hpp hosting/catalog.hpp hosting/claims.hpp hosting/drainer.hpp
    hosting/child_work.hpp hosting/crews.hpp hosting/drain_pacer.hpp hosting/name_pages.hpp
    control/conditions.hpp process/build_id.hpp
    hosting/handover.hpp hosting/hosting.hpp hosting/locator.hpp hosting/orders.hpp
    hosting/pools.hpp hosting/rebalancer.hpp hosting/run_after.hpp hosting/silent_peers.hpp
    hosting/supervision.hpp
    hosting/tree_supervisor.hpp hosting/waker.hpp hosting/waiting_lists.hpp
    hosting/queued_senders.hpp hosting/sleeper_queues.hpp
    external/count_frames.hpp
    external/place_index.hpp external/unheard_runs.hpp external/worker_roster.hpp external/worker_runs.hpp
    external/worker_sites.hpp
    names/death_book.hpp names/join_report.hpp names/store_identity.hpp
    process/http.hpp process/incarnation.hpp process/metrics.hpp process/node_keys.hpp
    process/http_exchange.hpp process/plugin.hpp stream_protocol.hpp
    process/seed_watcher.hpp process/signals.hpp process/start_failure.hpp
    routing/client_gate.hpp routing/turned_away.hpp routing/peer/late_messages.hpp routing/peer/request_use.hpp
    routing/envelope_codec.hpp routing/peer/client_asks.hpp routing/peer/brief_flows.hpp routing/peer/inflow.hpp
    routing/peer/known_types.hpp routing/lost_ask.hpp routing/failed_request.hpp
    routing/name_directory.hpp routing/name_index.hpp
    routing/name_sink.hpp routing/peer/open_asks.hpp routing/options_codec.hpp
    routing/peer/given_up_requests.hpp routing/peer/peer_replies.hpp routing/peer/rounded_values.hpp
    routing/permissions.hpp routing/fresh_starts.hpp routing/unknown_names.hpp
    routing/peer/peer_watches.hpp routing/remote_sink.hpp routing/peer/room_waits.hpp
    routing/peer_sink.hpp routing/peer_table.hpp
    routing/router.hpp
    watch/busy_sampler.hpp watch/load_book.hpp watch/merging.hpp
    watch/node_watch.hpp watch/queues.hpp watch/topic_clients.hpp
    watch/topic_listener.hpp watch/topic_ring.hpp watch/watch_actor.hpp
    work_protocol.hpp control/pool_why.hpp control/stash_why.hpp watch/job_watch.hpp
    work/awake_senders.hpp work/stored_senders.hpp work/work_actor.hpp work/work_findings.hpp
    batch_protocol.hpp batch/batch_actor.hpp batch/paged_log.hpp batch/submission.hpp
    batch/batch_window.hpp batch/pause_tally.hpp batch/backoff_jobs.hpp batch/steer_paused_jobs.hpp batch/part_labels.hpp
    batch/spare_memory.hpp batch/batch_phase.hpp batch/job_phase.hpp batch/job_orders.hpp batch/submitter.hpp
    work/batch_changes.hpp work/survey.hpp work/work_desk.hpp
    work/work_id.hpp work/work_scan.hpp work/work_selection.hpp
    work/queue_counts.hpp work/mark_walk.hpp work/blocked_batches.hpp work/failed_jobs_step.hpp
    batch/failure_sifter.hpp control/pool_workers.hpp
    work/store_answers.hpp work/stored_batches.hpp work/batch_match.hpp batch/arrival_times.hpp watch/pool_health.hpp
    batch/batch_fields.hpp batch/batch_reading.hpp batch/end_recorder.hpp batch/failure_tally.hpp
    batch/job_ends.hpp batch/job_listing.hpp batch/job_lookup.hpp batch/job_status.hpp
    batch/job_story.hpp batch/result_readers.hpp history/history_actor.hpp hosting/rule_keeper.hpp
    work/ended_jobs.hpp work/job_views.hpp work/named_jobs.hpp work/stored_histories.hpp
    work/stored_values.hpp work/stored_schedules.hpp
    batch/batch_fences.hpp batch/batch_gate.hpp batch/batch_standing.hpp batch/followers.hpp batch/job_feeder.hpp
    batch/ordered_results.hpp schedule/schedule_actor.hpp schedule/schedule_fields.hpp schedule/schedule_sweep.hpp
    batch/stranded_batches.hpp batch/mark_repair.hpp batch/batch_expiry.hpp hosting/expirer.hpp
    memory_meter.hpp witness_protocol.hpp control/overload.hpp watch/worker_load.hpp
    hosting/evictor.hpp hosting/load_balancer.hpp hosting/relief_plan.hpp hosting/wake_pacer.hpp
    process/process_memory.hpp process/witness_link.hpp process/stop_signals.hpp
    program.hpp config/pool_settings.hpp child/child_process.hpp child/command_template.hpp
    child/command_worker.hpp child/descriptor.hpp child/environment.hpp child/group_keeper.hpp
    child/launch.hpp child/process_tree.hpp child/output_end.hpp child/own_program.hpp
    child/process_worker.hpp child/worker_channel.hpp child/worker_loop.hpp
    child/worker_numbers.hpp schedule/schedule_checker.hpp schedule/schedule_watch.hpp
    work/job_output.hpp work/output_cursor.hpp work/output_text.hpp
    check/check_report.hpp check/state_check.hpp check/state_trial.hpp
    process/job_access.hpp
  SOURCES
    cluster_loop.cpp cluster_thread.cpp demo_actors.cpp leaving.cpp node.cpp node_core.cpp
    rejoining.cpp
    config/config.cpp config/config_file.cpp config/config_flags.cpp config/config_settings.cpp
    control/control_actor.cpp control/health.cpp control/tree_control.cpp control/why.cpp
    control/outbox_control.cpp control/state_control.cpp control/work.cpp
    hosting/hosted_kinds.cpp external/job_queue.cpp hosting/kinds.cpp
    hosting/activator.cpp hosting/catalog.cpp hosting/claims.cpp hosting/drainer.cpp
    hosting/child_work.cpp hosting/crews.cpp hosting/drain_pacer.cpp hosting/name_pages.cpp
    control/conditions.cpp process/build_id.cpp
    hosting/handover.cpp hosting/hosting.cpp hosting/locator.cpp hosting/orders.cpp
    hosting/pools.cpp hosting/rebalancer.cpp hosting/tree_supervisor.cpp hosting/waker.cpp
    external/unheard_runs.cpp external/worker_roster.cpp external/worker_runs.cpp external/worker_sites.cpp
    names/cluster_store.cpp names/names_access.cpp names/shared_names.cpp names/store_identity.cpp
    names/join_report.cpp
    names/death_book.cpp names/death_note.cpp process/death_watch.cpp process/fatal_signals.cpp
    process/incarnation.cpp process/metrics.cpp process/node_keys.cpp
    process/plugin.cpp
    process/seed_watcher.cpp process/signals.cpp
    routing/client_gate.cpp routing/peer/late_messages.cpp routing/peer/request_use.cpp
    routing/envelope_codec.cpp routing/peer/client_asks.cpp routing/peer/brief_flows.cpp routing/peer/inflow.cpp
    routing/name_directory.cpp
    routing/name_sink.cpp routing/peer/open_asks.cpp
    routing/peer/rounded_values.cpp
    routing/options_codec.cpp routing/peer/peer_replies.cpp routing/peer/peer_watches.cpp
    routing/permissions.cpp routing/fresh_starts.cpp routing/unknown_names.cpp
    routing/remote_sink.cpp routing/peer/room_waits.cpp routing/router.cpp
    routing/peer_sink.cpp routing/peer_table.cpp
    control/stream_relay.cpp
    watch/busy_sampler.cpp watch/load_book.cpp watch/merging.cpp
    watch/node_watch.cpp watch/queues.cpp watch/topic_clients.cpp
    watch/topic_listener.cpp watch/topic_ring.cpp watch/watch_actor.cpp watch/span_exporter.cpp
    config/shared_flags.cpp
    control/pool_why.cpp control/stash_why.cpp watch/job_watch.cpp
    work/awake_senders.cpp work/stored_senders.cpp work/work_actor.cpp work/work_findings.cpp
    work/work_id.cpp work/work_selection.cpp work/batch_changes.cpp work/survey.cpp
    batch/batch_phase.cpp batch/job_orders.cpp batch/submitter.cpp
    batch/batch_actor.cpp batch/paged_log.cpp batch/submission.cpp
    batch/batch_window.cpp batch/pause_tally.cpp batch/backoff_jobs.cpp hosting/waiting_lists.cpp
    work/stored_batches.cpp control/overload.cpp watch/worker_load.cpp
    work/batch_match.cpp batch/arrival_times.cpp watch/pool_health.cpp
    hosting/evictor.cpp hosting/load_balancer.cpp hosting/relief_plan.cpp hosting/wake_pacer.cpp
    process/process_memory.cpp process/witness_link.cpp process/stop_signals.cpp process/heap.cpp
    program.cpp config/pool_settings.cpp child/child_process.cpp child/command_template.cpp
    child/command_worker.cpp child/environment.cpp child/group_keeper.cpp child/launch.cpp
    child/process_tree.cpp child/output_end.cpp child/own_program.cpp child/process_worker.cpp
    child/worker_channel.cpp child/worker_loop.cpp process/job_access.cpp
    schedule/schedule_checker.cpp schedule/schedule_watch.cpp
    work/job_output.cpp work/output_cursor.cpp work/output_text.cpp
    batch/batch_fields.cpp batch/batch_reading.cpp batch/end_recorder.cpp batch/failure_tally.cpp
    batch/job_ends.cpp batch/job_listing.cpp batch/job_lookup.cpp batch/job_status.cpp
    batch/result_readers.cpp history/history_actor.cpp hosting/rule_keeper.cpp
    work/ended_jobs.cpp work/job_views.cpp work/named_jobs.cpp work/stored_histories.cpp
    work/queue_counts.cpp work/mark_walk.cpp work/blocked_batches.cpp work/failed_jobs_step.cpp
    batch/failure_sifter.cpp control/pool_workers.cpp
    work/stored_values.cpp work/stored_schedules.cpp
    batch/batch_gate.cpp batch/followers.cpp batch/job_feeder.cpp batch/ordered_results.cpp
    schedule/schedule_actor.cpp schedule/schedule_fields.cpp schedule/schedule_sweep.cpp
    batch/stranded_batches.cpp batch/mark_repair.cpp batch/batch_expiry.cpp hosting/expirer.cpp
    hosting/queued_senders.cpp hosting/sleeper_queues.cpp
    check/check_report.cpp check/state_check.cpp check/state_trial.cpp
  TESTS
    cluster_thread.test.cpp demo_actors.test.cpp embedding.test.cpp node.test.cpp
    config/config.test.cpp node_core.test.cpp
    control/conditions.test.cpp control/why.test.cpp
    hosting/sleeping.test.cpp
    names/join_report.test.cpp
    names/cluster_store.test.cpp names/names_access.test.cpp names/shared_names.test.cpp
    process/http.test.cpp process/incarnation.test.cpp process/metrics.test.cpp
    process/node_keys.test.cpp
    process/plugin.test.cpp process/seed_watcher.test.cpp process/signals.test.cpp
    routing/client_gate.test.cpp routing/peer/late_messages.test.cpp routing/peer/client_asks.test.cpp
    routing/peer/inflow.test.cpp routing/name_index.test.cpp routing/name_sink.test.cpp
    routing/options_codec.test.cpp routing/lost_ask.test.cpp routing/failed_request.test.cpp
    routing/peer/rounded_values.test.cpp
    routing/peer/peer_replies.test.cpp routing/peer/peer_watches.test.cpp
    routing/fresh_starts.test.cpp routing/unknown_names.test.cpp routing/permissions.test.cpp routing/remote_sink.test.cpp
    routing/peer_table.test.cpp
    routing/peer/room_waits.test.cpp config/shared_flags.test.cpp
    batch/paged_log.test.cpp batch/sparse_codec.test.cpp batch/submission.test.cpp
    batch/batch_window.test.cpp batch/pause_tally.test.cpp batch/backoff_jobs.test.cpp
    batch/batch_fences.test.cpp batch/batch_gate.test.cpp batch/followers.test.cpp schedule/schedule_fields.test.cpp
    schedule/schedule_sweep.test.cpp
    schedule/schedule_checker.test.cpp schedule/schedule_watch.test.cpp work/output_cursor.test.cpp
    batch/batch_reading.test.cpp batch/failure_tally.test.cpp batch/spare_memory.test.cpp
    batch/batch_phase.test.cpp batch/job_phase.test.cpp work/work_selection.test.cpp
    control/overload.test.cpp hosting/relief_plan.test.cpp watch/worker_load.test.cpp
    batch/arrival_times.test.cpp watch/pool_health.test.cpp
    process/process_memory.test.cpp process/witness_link.test.cpp process/stop_signals.test.cpp
    process/heap.test.cpp
    gateway/access.test.cpp gateway/event_text.test.cpp gateway/openapi.test.cpp
    gateway/answer_room.test.cpp gateway/converter.test.cpp gateway/shared_asks.test.cpp
    process/connection_table.test.cpp hosting/hosted_kinds.test.cpp
    gateway/route.test.cpp watch/otlp_settings.test.cpp watch/otlp_verdict.test.cpp
    program.test.cpp config/pool_settings.test.cpp child/child_process.test.cpp
    child/command_template.test.cpp child/worker_channel.test.cpp process/job_access.test.cpp
    check/check_report.test.cpp check/state_trial.test.cpp
  LINKS troupe::actors troupe::transport troupe::registry
    troupe::store
  PRIVATE_LINKS $<BUILD_INTERFACE:troupe_beast> troupe_prometheus troupe_toml
    $<BUILD_INTERFACE:troupe_cli11> ${CMAKE_DL_LIBS})
include(gateway/sources.cmake)
target_sources(troupe_node PRIVATE watch/otlp_settings.cpp watch/otlp_verdict.cpp)
set(boost_sources process/http.cpp process/http_client.cpp process/http_connection.cpp
  process/http_responder.cpp process/http_thread.cpp)
if(TROUPE_UNITY)
  # A batch of their own: Boost is read once, and stays apart from the other Asio.
  list(TRANSFORM boost_sources REPLACE "(.+)" "#include \"node/\\1\"\n")
  list(JOIN boost_sources "" boost_batch)
  set(boost_sources ${CMAKE_CURRENT_BINARY_DIR}/boost_batch.cpp)
  file(CONFIGURE OUTPUT ${boost_sources} CONTENT "${boost_batch}")
endif()
target_sources(troupe_node PRIVATE ${boost_sources} process/connection_table.cpp)
set_source_files_properties(${boost_sources} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
if(TROUPE_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # Asio's fences: GCC warns that it cannot follow them.
  set_source_files_properties(${boost_sources} PROPERTIES COMPILE_OPTIONS -Wno-tsan)
endif()

# A plugin finds the whole library in the program that loads it.
function(troupe_loads_plugins target)
  set_target_properties(${target} PROPERTIES ENABLE_EXPORTS ON
    LINK_LIBRARY_OVERRIDE_troupe_base WHOLE_ARCHIVE
    LINK_LIBRARY_OVERRIDE_troupe_actors WHOLE_ARCHIVE
    LINK_LIBRARY_OVERRIDE_troupe_node WHOLE_ARCHIVE)
endfunction()

# For users' tests as well as our own: a part of troupe::testing.
troupe_module(cluster_test_kit
  HEADERS testing/cluster.hpp
  SOURCES
    testing/cluster.cpp
    ${PROJECT_SOURCE_DIR}/cluster-tests/harness/journal.cpp
    ${PROJECT_SOURCE_DIR}/cluster-tests/harness/simulated_names.cpp
    ${PROJECT_SOURCE_DIR}/cluster-tests/harness/world.cpp
    ${PROJECT_SOURCE_DIR}/store/testing/simulated_store.cpp
    ${PROJECT_SOURCE_DIR}/store/testing/simulated_table.cpp
  LINKS troupe::node troupe::test_kit)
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
      hosting/activator.test.cpp hosting/catalog.test.cpp hosting/claims.test.cpp
      hosting/drainer.test.cpp hosting/handover.test.cpp hosting/silent_peers.test.cpp hosting/hosting.test.cpp
      hosting/locator.test.cpp hosting/orders.test.cpp hosting/tree_supervisor.test.cpp
      hosting/waiting_lists.test.cpp hosting/queued_senders.test.cpp hosting/sleeper_queues.test.cpp
      hosting/expirer.test.cpp
      hosting/waker.test.cpp external/worker_roster.test.cpp external/worker_runs.test.cpp
      external/place_index.test.cpp external/unheard_runs.test.cpp external/worker_sites.test.cpp
      hosting/evictor.test.cpp hosting/wake_pacer.test.cpp
    LINKS troupe::cluster_test_kit)
  target_link_libraries(node-tests PRIVATE troupe::test_kit)
  target_compile_definitions(node-tests PRIVATE
    TROUPE_REPEAT_VECTORS="${PROJECT_SOURCE_DIR}/docs/repeat-vectors.txt")
  add_library(greeter MODULE ${PROJECT_SOURCE_DIR}/examples/plugin.cpp)
  foreach(plugin empty_library old_plugin throwing_plugin)
    add_library(${plugin} MODULE testing/${plugin}.cpp)
  endforeach()
  foreach(plugin greeter empty_library old_plugin throwing_plugin)
    target_link_libraries(${plugin} PRIVATE fmt::fmt)
    # The second one has the forwarding header <troupe/troupe.hpp>.
    target_include_directories(${plugin} PRIVATE ${PROJECT_SOURCE_DIR}
    ${PROJECT_BINARY_DIR}/include)
    set_target_properties(${plugin} PROPERTIES PREFIX ""
      LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins)
    add_dependencies(node-tests ${plugin})
  endforeach()
  target_compile_definitions(node-tests PRIVATE
    TROUPE_TEST_PLUGINS="${PROJECT_BINARY_DIR}/plugins" TROUPE_DOCS="${PROJECT_SOURCE_DIR}/docs")
  troupe_loads_plugins(node-tests)
endif()
