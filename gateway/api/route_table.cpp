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
      {ask, "POST", "/v1/ask/{name}/{message}", applies, "", "ask", "Ask any name", "AnyFields"},
      {send, "POST", "/v1/send/{name}/{message}", applies, "", "send", "Send to any name",
       "AnyFields", "Accepted"},
      {publish, "POST", "/v1/topics/{topic}/{message}", refuses, "Publish", "publish",
       "Publish a message", "AnyFields", "Accepted"},
      {listen, "GET", "/v1/topics/{topic}", needless, "Listen", "listen",
       "The messages of a topic, from now on", "", "Events"},
      {events, "GET", "/v1/events", needless, "Events", "events",
       "Failures, dead letters and other events of the cluster", "", "Events"},
      {openapi, "GET", "/openapi.json", needless, "Types"},
      {file, "GET", "/", needless, "Types"},

      {submit_batch, "POST", "/v1/batches", applies, "SubmitBatch", "submitBatch",
       "Give jobs to a pool", "NewBatch", "BatchSubmitted"},
      {list_batches, "GET", "/v1/batches", needless, "ListBatches", "listBatches",
       "A page of the batches, by id", "", "BatchList", "prefix after limit"},
      {show_batch, "GET", "/v1/batches/{id}", needless, "ShowBatch", "showBatch",
       "The progress of a batch", "", "BatchStatus"},
      {read_batch, "GET", "/v1/batches/{id}/results", needless, "ReadBatch", "readBatch",
       "A page of results, as their jobs have ended", "", "BatchResults", "from limit wait job"},
      {read_replies, "GET", "/v1/batches/{id}/replies", needless, "ReadBatchInOrder", "readReplies",
       "A page of results, in the order of the messages", "", "BatchResults",
       "from limit wait job"},
      {follow_batch, "GET", "/v1/batches/{id}/events", needless, "ReadBatch", "followBatch",
       "The events result and status, and then end", "", "Events", "from"},
      {cancel_batch, "POST", "/v1/batches/{id}/cancel", needless, "CancelBatch", "cancelBatch",
       "Cancel the jobs that have not ended", no_fields, "BatchStatus"},
      {cancel_batches, "POST", "/v1/batches/cancel", refuses, "CancelWork", "cancelBatches",
       "Cancel the batches whose ids have a prefix", "BatchesToCancel", "BatchesCancelled"},
      {retry_batch, "POST", "/v1/batches/{id}/retry", refuses, "RetryBatch", "retryBatch",
       "Give failed and cancelled jobs new attempts", no_fields, "BatchStatus"},
      {pause_batch, "POST", "/v1/batches/{id}/pause", needless, "PauseBatch", "pauseBatch",
       "Let no further job of a batch begin", no_fields, "BatchStatus"},
      {resume_batch, "POST", "/v1/batches/{id}/resume", needless, "PauseBatch", "resumeBatch",
       "End the pause of a batch", no_fields, "BatchStatus"},
      {accept_batch, "POST", "/v1/batches/{id}/accept", needless, "AcceptBatch", "acceptBatch",
       "Let the batches behind it begin despite its failed jobs", no_fields, "BatchStatus"},
      {show_job, "GET", "/v1/batches/{id}/jobs/{index}", needless, "ShowJob", "showJob",
       "One job, with its attempts", "", "JobStatus"},
      {read_output, "GET", "/v1/batches/{id}/jobs/{index}/output", needless, "ReadOutput",
       "readJobOutput", "The end of what a job's process prints", "", "JobOutput", "after"},
      {retry_job, "POST", "/v1/batches/{id}/jobs/{index}/retry", refuses, "SteerJob", "retryJob",
       "Give a job new attempts, or end its backoff", no_fields, "JobSteered"},
      {cancel_job, "POST", "/v1/batches/{id}/jobs/{index}/cancel", needless, "SteerJob",
       "cancelJob", "Cancel one job", no_fields, "JobSteered"},

      {pause_pool, "POST", "/v1/pools/{pool}/pause", needless, "SteerPool", "pausePool",
       "Let no further job of a pool begin", no_fields, "PoolSteered"},
      {resume_pool, "POST", "/v1/pools/{pool}/resume", needless, "SteerPool", "resumePool",
       "End the pause of a pool", no_fields, "PoolSteered"},
      {limit_pool, "POST", "/v1/pools/{pool}/limit", needless, "SteerPool", "limitPool",
       "Limit the jobs of a pool", "PoolLimits", "PoolSteered"},
      {list_pools, "GET", "/v1/pools", needless, "WorkLoad", "listPools", "The counts of all pools",
       "", "PoolList"},
      {show_pool, "GET", "/v1/pools/{pool}", needless, "WorkLoad", "showPool",
       "The counts of one pool, or of a pattern such as render/*", "", "PoolCounts"},
      {list_failed_jobs, "GET", "/v1/failed-jobs", needless, "ListEndedJobs", "listFailedJobs",
       "A page of the jobs that have failed for good", "", "FailedJobs",
       "pool failure since until after limit"},
      {retry_pool, "POST", "/v1/pools/{pool}/retry", refuses, "SteerFailedJobs", "retryPool",
       "One step of a retry of all failed jobs", "RetryStep", "FailedJobsSteered"},
      {accept_pool, "POST", "/v1/pools/{pool}/accept", refuses, "SteerFailedJobs", "acceptPool",
       "One step of accepting all batches with failed jobs", "AcceptStep", "FailedJobsSteered"},

      {set_schedule, "POST", "/v1/schedules", needless, "SetSchedule", "setSchedule",
       "Create or change a schedule", "NewSchedule", "ScheduleChanged"},
      {list_schedules, "GET", "/v1/schedules", needless, "ListSchedules", "listSchedules",
       "A page of the schedules, by name", "", "ScheduleList", "prefix after limit"},
      {show_schedule, "GET", "/v1/schedules/{name}", needless, "ShowSchedule", "showSchedule",
       "A schedule, with its runs and messages", "", "ScheduleStatus"},
      {run_schedule, "POST", "/v1/schedules/{name}/run", applies, "RunSchedule", "runSchedule",
       "Submit a batch of the schedule now", no_fields, "ScheduleChanged"},
      {pause_schedule, "POST", "/v1/schedules/{name}/pause", needless, "PauseSchedule",
       "pauseSchedule", "Leave out the next occurrences", no_fields, "ScheduleChanged"},
      {resume_schedule, "POST", "/v1/schedules/{name}/resume", needless, "PauseSchedule",
       "resumeSchedule", "End the pause of a schedule", no_fields, "ScheduleChanged"},
      {remove_schedule, "POST", "/v1/schedules/{name}/remove", needless, "RemoveSchedule",
       "removeSchedule", "Remove a schedule. Its batches stay", no_fields, "ScheduleChanged"},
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
