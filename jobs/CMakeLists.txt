troupe_module(jobs PART_OF node
  HEADERS
    admin/awake_senders.hpp admin/batch_changes.hpp admin/batch_match.hpp
    admin/ended_jobs.hpp admin/failed_jobs_step.hpp admin/job_output.hpp admin/job_views.hpp
    admin/mark_walk.hpp admin/named_jobs.hpp admin/output_cursor.hpp
    admin/queue_counts.hpp admin/stored_batches.hpp
    admin/stored_histories.hpp admin/stored_senders.hpp
    admin/stored_values.hpp admin/scatter_gather.hpp admin/work_actor.hpp admin/work_desk.hpp
    admin/work_findings.hpp admin/work_id.hpp admin/work_scan.hpp admin/work_selection.hpp
    batch/arrival_times.hpp batch/backoff_jobs.hpp batch/batch_actor.hpp
    batch/batch_fences.hpp batch/batch_fields.hpp batch/batch_gate.hpp batch/batch_phase.hpp
    batch/batch_reading.hpp batch/batch_standing.hpp batch/batch_window.hpp batch/end_recorder.hpp
    batch/failure_sifter.hpp batch/failure_tally.hpp batch/followers.hpp batch/job_ends.hpp
    batch/job_feeder.hpp batch/job_listing.hpp batch/job_lookup.hpp batch/job_commands.hpp
    batch/job_phase.hpp batch/job_status.hpp batch/job_story.hpp batch/mark_repair.hpp
    batch/paged_log.hpp batch/pause_tally.hpp
    batch/result_readers.hpp batch/spare_memory.hpp
    batch/stranded_batches.hpp batch/submission.hpp batch/submitter.hpp batch/batch_turns.hpp
    external/job_queue.hpp external/worker_slot_index.hpp external/unheard_runs.hpp
    external/worker_roster.hpp external/worker_runs.hpp external/worker_sites.hpp
    history/history_actor.hpp
    schedule/schedule_actor.hpp schedule/schedule_checker.hpp schedule/schedule_fields.hpp
    schedule/schedule_sweep.hpp schedule/schedule_watch.hpp
  SOURCES
    admin/awake_senders.cpp admin/batch_changes.cpp admin/batch_match.cpp
    admin/ended_jobs.cpp admin/failed_jobs_step.cpp admin/job_output.cpp admin/job_views.cpp
    admin/mark_walk.cpp admin/named_jobs.cpp admin/output_cursor.cpp
    admin/queue_counts.cpp admin/stored_batches.cpp admin/stored_histories.cpp
    admin/stored_senders.cpp admin/stored_values.cpp admin/scatter_gather.cpp
    admin/work_actor.cpp admin/work_findings.cpp admin/work_id.cpp admin/work_selection.cpp
    batch/arrival_times.cpp batch/backoff_jobs.cpp batch/batch_actor.cpp
    batch/batch_fields.cpp batch/batch_gate.cpp batch/batch_phase.cpp batch/batch_reading.cpp
    batch/batch_window.cpp batch/end_recorder.cpp batch/failure_sifter.cpp batch/failure_tally.cpp
    batch/followers.cpp batch/job_ends.cpp batch/job_feeder.cpp batch/job_listing.cpp
    batch/job_lookup.cpp batch/job_commands.cpp batch/job_status.cpp batch/mark_repair.cpp
    batch/paged_log.cpp batch/pause_tally.cpp batch/result_readers.cpp
    batch/stranded_batches.cpp batch/submission.cpp batch/submitter.cpp batch/batch_turns.cpp
    external/job_queue.cpp external/unheard_runs.cpp external/worker_roster.cpp
    external/worker_runs.cpp external/worker_sites.cpp
    history/history_actor.cpp
    schedule/schedule_actor.cpp schedule/schedule_checker.cpp schedule/schedule_fields.cpp
    schedule/schedule_sweep.cpp schedule/schedule_watch.cpp
  TESTS
    admin/output_cursor.test.cpp admin/work_scan.test.cpp admin/work_selection.test.cpp
    batch/arrival_times.test.cpp batch/backoff_jobs.test.cpp batch/batch_fences.test.cpp
    batch/batch_gate.test.cpp batch/batch_phase.test.cpp batch/batch_reading.test.cpp
    batch/batch_turns.test.cpp
    batch/batch_window.test.cpp batch/failure_tally.test.cpp batch/followers.test.cpp
    batch/job_phase.test.cpp batch/paged_log.test.cpp batch/pause_tally.test.cpp
    batch/spare_memory.test.cpp batch/sparse_codec.test.cpp batch/submission.test.cpp
    external/worker_slot_index.test.cpp external/unheard_runs.test.cpp external/worker_roster.test.cpp
    external/worker_runs.test.cpp external/worker_sites.test.cpp
    history/history_actor.test.cpp
    schedule/schedule_checker.test.cpp schedule/schedule_fields.test.cpp
    schedule/schedule_sweep.test.cpp schedule/schedule_watch.test.cpp
  LINKS troupe::actors
  TEST_LINKS troupe::test_kit)
