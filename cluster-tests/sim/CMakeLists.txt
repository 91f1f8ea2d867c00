# Which parts of the random runs ctest may do at once is said in random.test.cpp.
troupe_tests(sim-tests
  SOURCES bad_input.test.cpp broken_link.test.cpp sick_nodes.test.cpp changed_versions.test.cpp
          cluster.test.cpp crash.test.cpp credit.test.cpp deadlines.test.cpp
          accepted_work.test.cpp entities.test.cpp
          epochs.test.cpp full_link.test.cpp full_link_replies.test.cpp healing.test.cpp
          hosted_names.test.cpp keys.test.cpp leave.test.cpp many_names.test.cpp names.test.cpp pool.test.cpp
          changed_trees.test.cpp
          random.test.cpp random_tree.test.cpp rebalancing.test.cpp repeated_asks.test.cpp
          stored_state.test.cpp topics.test.cpp workers.test.cpp tree.test.cpp
          batch_model.test.cpp keyed_jobs.test.cpp long_jobs.test.cpp one_queue.test.cpp
          expiry.test.cpp slow_drains.test.cpp open_runs.test.cpp one_store.test.cpp aging.test.cpp
          lost_commits.test.cpp old_nodes.test.cpp
  LINKS cluster_harness)
troupe_tests(lifecycle-tests
  SOURCES draining.test.cpp lifecycle.test.cpp operating.test.cpp waking.test.cpp capacity.test.cpp
          bad_callers.test.cpp sessions.test.cpp stops.test.cpp subscribers.test.cpp
          failing_nodes.test.cpp shares.test.cpp last_mail.test.cpp lasting_work.test.cpp
  LINKS cluster_harness)
troupe_tests(durable-tests SOURCES durable_work.test.cpp steered_jobs.test.cpp batches.test.cpp
  backlog.test.cpp bad_jobs.test.cpp history.test.cpp planned_work.test.cpp
  # These lie beside their classes, which need a node.
  ../../jobs/batch/job_commands.test.cpp ../../jobs/batch/submitter.test.cpp
  ../../jobs/batch/stranded_batches.test.cpp
  ../../jobs/admin/queue_counts.test.cpp ../../jobs/admin/failed_jobs_step.test.cpp
  ../../jobs/admin/batch_changes.test.cpp ../../jobs/admin/scatter_gather.test.cpp
  LINKS cluster_harness)
