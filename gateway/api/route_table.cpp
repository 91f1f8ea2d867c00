
#include <algorithm>
#include <array>
#include <cstddef>

#include "gateway/api/route.hpp"

namespace troupe::node::gateway {

namespace {

constexpr auto all_route_forms = [] {
  using enum Route::What;
  using enum KeyUse;
  return std::to_array<RouteForm>({
      {ask, "POST", "/v1/ask/{name}/{message}", applies, "ask", "Ask any name", "AnyFields"},
      {send, "POST", "/v1/send/{name}/{message}", applies, "send", "Send to any name", "AnyFields",
       "Accepted"},
      {publish, "POST", "/v1/topics/{topic}/{message}", refuses, "publish", "Publish a message",
       "AnyFields", "Accepted"},
      {listen, "GET", "/v1/topics/{topic}", needless, "listen",
       "The messages of a topic, from now on", "", "Events"},
      {events, "GET", "/v1/events", needless, "events",
       "Failures, dead letters and other events of the cluster", "", "Events"},
      {openapi, "GET", "/openapi.json", needless},
      {file, "GET", "/", needless},

      {submit_batch, "POST", "/v1/batches", applies, "submitBatch", "Give jobs to a pool",
       "NewBatch", "BatchSubmitted"},
      {list_batches, "GET", "/v1/batches", needless, "listBatches", "A page of the batches, by id",
       "", "BatchList", "prefix after limit"},
      {show_batch, "GET", "/v1/batches/{id}", needless, "showBatch", "The progress of a batch", "",
       "BatchStatus"},
      {read_batch, "GET", "/v1/batches/{id}/results", needless, "readBatch",
       "A page of results, as their jobs have ended", "", "BatchResults", "from limit wait job"},
      {read_replies, "GET", "/v1/batches/{id}/replies", needless, "readReplies",
       "A page of results, in the order of the messages", "", "BatchResults",
       "from limit wait job"},
      {follow_batch, "GET", "/v1/batches/{id}/events", needless, "followBatch",
       "The events result and status, and then end", "", "Events", "from"},
      {cancel_batch, "POST", "/v1/batches/{id}/cancel", needless, "cancelBatch",
       "Cancel the jobs that have not ended", no_fields, "BatchStatus"},
      {cancel_batches, "POST", "/v1/batches/cancel", refuses, "cancelBatches",
       "Cancel the batches whose ids have a prefix", "BatchesToCancel", "BatchesCancelled"},
      {retry_batch, "POST", "/v1/batches/{id}/retry", refuses, "retryBatch",
       "Give failed and cancelled jobs new attempts", no_fields, "BatchStatus"},
      {pause_batch, "POST", "/v1/batches/{id}/pause", needless, "pauseBatch",
       "Let no further job of a batch begin", no_fields, "BatchStatus"},
      {resume_batch, "POST", "/v1/batches/{id}/resume", needless, "resumeBatch",
       "End the pause of a batch", no_fields, "BatchStatus"},
      {accept_batch, "POST", "/v1/batches/{id}/accept", needless, "acceptBatch",
       "Let the batches behind it begin despite its failed jobs", no_fields, "BatchStatus"},
      {show_job, "GET", "/v1/batches/{id}/jobs/{index}", needless, "showJob",
       "One job, with its attempts", "", "JobStatus"},
      {read_output, "GET", "/v1/batches/{id}/jobs/{index}/output", needless, "readJobOutput",
       "The end of what a job's process prints", "", "JobOutput", "after"},
      {retry_job, "POST", "/v1/batches/{id}/jobs/{index}/retry", refuses, "retryJob",
       "Give a job new attempts, or end its backoff", no_fields, "JobSteered"},
      {cancel_job, "POST", "/v1/batches/{id}/jobs/{index}/cancel", needless, "cancelJob",
       "Cancel one job", no_fields, "JobSteered"},

      {pause_pool, "POST", "/v1/pools/{pool}/pause", needless, "pausePool",
       "Let no further job of a pool begin", no_fields, "PoolSteered"},
      {resume_pool, "POST", "/v1/pools/{pool}/resume", needless, "resumePool",
       "End the pause of a pool", no_fields, "PoolSteered"},
      {limit_pool, "POST", "/v1/pools/{pool}/limit", needless, "limitPool",
       "Limit the jobs of a pool", "PoolLimits", "PoolSteered"},
      {list_pools, "GET", "/v1/pools", needless, "listPools", "The counts of all pools", "",
       "PoolList"},
      {show_pool, "GET", "/v1/pools/{pool}", needless, "showPool",
       "The counts of one pool, or of a pattern such as render/*", "", "PoolCounts"},
      {list_failed_jobs, "GET", "/v1/failed-jobs", needless, "listFailedJobs",
       "A page of the jobs that have failed for good", "", "FailedJobs",
       "pool failure since until after limit"},
      {retry_pool, "POST", "/v1/pools/{pool}/retry", refuses, "retryPool",
       "One step of a retry of all failed jobs", "RetryStep", "FailedJobsSteered"},
      {accept_pool, "POST", "/v1/pools/{pool}/accept", refuses, "acceptPool",
       "One step of accepting all batches with failed jobs", "AcceptStep", "FailedJobsSteered"},

      {set_schedule, "POST", "/v1/schedules", needless, "setSchedule",
       "Create or change a schedule", "NewSchedule", "ScheduleChanged"},
      {list_schedules, "GET", "/v1/schedules", needless, "listSchedules",
       "A page of the schedules, by name", "", "ScheduleList", "prefix after limit"},
      {show_schedule, "GET", "/v1/schedules/{name}", needless, "showSchedule",
       "A schedule, with its runs and messages", "", "ScheduleStatus"},
      {run_schedule, "POST", "/v1/schedules/{name}/run", applies, "runSchedule",
       "Submit a batch of the schedule now", no_fields, "ScheduleChanged"},
      {pause_schedule, "POST", "/v1/schedules/{name}/pause", needless, "pauseSchedule",
       "Leave out the next occurrences", no_fields, "ScheduleChanged"},
      {resume_schedule, "POST", "/v1/schedules/{name}/resume", needless, "resumeSchedule",
       "End the pause of a schedule", no_fields, "ScheduleChanged"},
      {remove_schedule, "POST", "/v1/schedules/{name}/remove", needless, "removeSchedule",
       "Remove a schedule. Its batches stay", no_fields, "ScheduleChanged"},
  });
}();
static_assert(std::ranges::all_of(all_route_forms,
                                  [](const RouteForm& form) {
                                    return &form - all_route_forms.data() ==
                                           static_cast<std::ptrdiff_t>(form.what);
                                  }),
              "the rows have the order of Route::What");

}  // namespace

std::span<const RouteForm> route_forms() {
  return all_route_forms;
}

const RouteForm& form_of(Route::What what) {
  return all_route_forms.at(static_cast<std::size_t>(what));
}

}  // namespace troupe::node::gateway
