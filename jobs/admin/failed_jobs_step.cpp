#include "jobs/admin/failed_jobs_step.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "actors/durable/retry.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/state/job_id.hpp"
#include "base/text/characters.hpp"
#include "jobs/admin/job_views.hpp"
#include "jobs/admin/stored_histories.hpp"
#include "jobs/batch/failure_sifter.hpp"
#include "jobs/batch/job_commands.hpp"
#include "jobs/batch/job_listing.hpp"

namespace troupe::node {

namespace {

/// A step begins nothing new after this, so it fits into the 5 s of a request by HTTP.
constexpr base::Duration failed_step_time = std::chrono::seconds{1};
constexpr base::Duration failed_step_store_time = std::chrono::seconds{4};
constexpr std::uint64_t failed_step_jobs = 1'000;
/// The node of a batch may have died just now.
constexpr base::Duration failed_batch_answer_time = std::chrono::seconds{20};
/// Each command wakes a batch.
constexpr std::size_t failed_batches_at_once = 250;
/// Each goes straight into the memory of its batch.
constexpr std::size_t single_retries_max = 100;

}  // namespace

FailedJobsStep::FailedJobsStep(actors::ActorSystem& system, const WorkDesk::View& view,
                               control::SteerFailedJobs request)
    : system_(system),
      control_(view.own_control),
      request_(std::move(request)),
      began_(system.clock().now()),
      values_(system, view.store, began_ + failed_step_store_time),
      cursor_(cursor_in<Cursor>(request_.after)),
      seen_before_(cursor_.counts.seen),
      is_done_(!view.has_store) {
  const auto require = [](bool holds, const char* why) {
    if (!holds) {
      throw actors::Refusal{why, base::Errc::invalid_argument};
    }
  };
  require(!request_.receiver.empty(), "name a pool, or * for all of them");
  require(!request_.accepts || (request_.failure.empty() && !request_.since && !request_.until),
          "only whole batches are accepted: leave out `failure`, `since` and `until`");
  require(!request_.since || !request_.until || *request_.since <= *request_.until,
          "`since` is later than `until`");
  if (request_.after.empty()) {
    cursor_.began = system.clock().wall_now();
  }
  filter_ = {.failure = request_.failure,
             .state = "failed",
             .since = request_.since,
             .until = std::min(request_.until.value_or(cursor_.began), cursor_.began)};
}

bool FailedJobsStep::has_time() const {
  return system_.clock().now() < began_ + failed_step_time &&
         cursor_.counts.seen < seen_before_ + failed_step_jobs;
}

bool FailedJobsStep::matches_whole(const BatchFields& batch) const {
  const BatchFields::Status& status = batch.status;
  // RetryBatch would also take back cancels, and cover the jobs that fail until it arrives.
  if (status.open() > 0 || batch.failed_jobs() != status.failed || !batch.trouble ||
      filter_.since > std::max(status.created, status.first_failed) ||
      filter_.until < status.last_failed) {
    return false;
  }
  return std::ranges::all_of(batch.trouble->tally.groups, [this](const auto& group) {
    const bool has_text =
        filter_.failure.empty() || filter_.failure == group.text ||
        (group.text == group.example && actors::has_failure(group.example, filter_.failure));
    return group.jobs == 0 || (has_text && group.last <= filter_.until);
  });
}

template <class Message>
auto FailedJobsStep::ask(const std::string& id, const Message& message) const {
  return ask_batch(system_, id, message, failed_batch_answer_time);
}

void FailedJobsStep::note_miss(const std::string& id, const std::string& why) {
  if (cursor_.missed++ == 0) {
    cursor_.miss = "'" + id + "': " + base::abridged(why, 300);
  }
}

void FailedJobsStep::note_miss(const std::string& id, const actors::AskError& error) {
  if (!is_batch_gone(error)) {
    note_miss(id, error.text());
  }
}

void FailedJobsStep::note_seen(std::uint64_t jobs, bool ends_batch) {
  BegunBatch& batch = cursor_.batch;
  jobs = ends_batch ? batch.unseen : std::min(jobs, batch.unseen);
  cursor_.counts.seen += jobs;
  batch.unseen -= jobs;
  if (ends_batch) {
    batch = {};
  }
}

actors::Task<control::FailedJobsSteered> FailedJobsStep::run() {
  if (request_.after.empty() && !is_done_) {
    co_await count_total();
  }
  const base::Bytes start = base::to_wire(cursor_);
  base::Result<void> taken;
  for (bool is_first = true; taken.ok() && !is_done_ && (is_first || has_time());
       is_first = false) {
    auto taking = cursor_.batch.id.empty() ? take_marks() : go_on_with_batch();
    taken = co_await std::move(taking);
    co_await await_commands();
  }
  const base::Bytes end = base::to_wire(cursor_);
  if (!taken.ok() && end == start) {
    throw actors::Refusal{"the store has not told the failed jobs: " + taken.error().context,
                          base::Errc::unavailable};
  }
  control::FailedJobsSteered reply = cursor_.counts;
  // The total may come from an old sum, and batches expire meanwhile.
  reply.total = is_done_ ? reply.seen : std::max(reply.total, reply.seen);
  reply.next = is_done_ ? "" : cursor_text(end);
  if (cursor_.missed > 0) {
    reply.unknown.push_back(fmt::format("batches or jobs that may be unchanged: {}, such as {}",
                                        cursor_.missed, cursor_.miss));
  }
  co_return reply;
}

actors::Task<> FailedJobsStep::count_total() {
  if (!values_.has_all_marks()) {
    cursor_.counts.unknown.emplace_back(
        "not all batches of the earlier release have been read yet");
  }
  const std::string& pool = request_.receiver;
  const control::WorkLoad question{
      .receiver = pool.ends_with('*') ? pool : actors::WorkCounters::group_of(pool, true)};
  const auto told = co_await ask_node(control_, question);
  const control::WorkLoadReply load = told.value_or({});
  for (const control::ReceiverLoad& row : load.receivers) {
    cursor_.counts.total += row.failed;
  }
  const HistoryQuery query{
      pool, {actors::FailureNote::Shelf::failed_jobs}, {}, actors::FailureNote::shelf_notes_max};
  const auto page = co_await read_histories(values_, query);
  const auto is_listed = [&](const HistoryNote& note) {
    return is_wanted_receiver(pool, note.content.receiver, true) &&
           is_selected_end(filter_, status_of(note.content));
  };
  if (page.ok() && std::ranges::any_of(page->notes, is_listed)) {
    cursor_.counts.skipped =
        "the failed jobs of deliver() stay, because their senders got them back as Undelivered";
  }
}

FailedJobsStep::Step FailedJobsStep::take_marks() {
  const MarkWalk walk{values_, request_.receiver, base::JobState::failed};
  const auto marks = co_await walk.read(cursor_.position, failed_batches_at_once);
  TROUPE_CO_RETURN_IF_ERROR(marks);
  is_done_ = marks->empty();
  std::vector<std::string> ids;
  for (const MarkWalk::Found& found : *marks) {
    if (may_have_failed_within(found.mark, filter_)) {
      ids.push_back(found.batch());
    }
  }
  const auto batches = co_await read_batches(values_, std::move(ids));
  TROUPE_CO_RETURN_IF_ERROR(batches);
  const control::WorkFilter before_start{.until = cursor_.began};
  for (const MarkWalk::Found& found : *marks) {
    const auto batch = batches->find(found.batch());
    if (batch == batches->end()) {
      cursor_.counts.seen +=
          may_have_failed_within(found.mark, before_start) ? found.mark.count : 0;
    } else if (batch->second.ok()) {
      take_batch(*batch->second);
    } else {
      note_miss(batch->first, batch->second.error().context);
    }
    const bool is_begun = !cursor_.batch.id.empty();
    // Its other jobs stay failed, so its mark keeps its early time when one fails again.
    const bool is_open =
        batch != batches->end() && batch->second.ok() && batch->second->status.open() > 0;
    cursor_.position.pass(found, is_open || (is_begun && found.mark.count > 1));
    if (is_begun) {
      auto gone_on = co_await go_on_with_batch();
      if (!gone_on.ok() || !cursor_.batch.id.empty() || !has_time()) {
        co_return gone_on;
      }
    }
  }
  // New failures could keep a walk at the end of this pool for ever.
  if (!is_done_ && marks->back().is_last) {
    cursor_.position.pass_pool(marks->back().mark.pool);
  }
  co_return base::Result<void>{};
}

void FailedJobsStep::take_batch(const BatchFields& batch) {
  const BatchFields::Status& status = batch.status;
  const std::uint64_t jobs = batch.failed_jobs();
  if (jobs == 0 || !is_wanted_receiver(request_.receiver, status.to, true)) {
    return;
  }
  if (!request_.accepts && !matches_whole(batch)) {
    cursor_.batch = {status.id, jobs};
    return;
  }
  cursor_.counts.seen += jobs;
  cursor_.counts.matched += jobs;
  if (!request_.is_dry_run) {
    commands_.push_back({status.id, jobs,
                         request_.accepts
                             ? ask(status.id, control::AcceptBatch{status.to, status.message})
                             : ask(status.id, control::RetryBatch{status.to, status.message})});
  } else if (const std::string obstacle =
                 request_.accepts ? obstacle_to_accept(batch) : obstacle_to_retry(batch);
             obstacle.empty()) {
    cursor_.counts.changed += jobs;
  } else {
    note_miss(status.id, obstacle);
  }
}

actors::Task<> FailedJobsStep::await_commands() {
  for (SentCommand& command : commands_) {
    const auto told = co_await std::move(command.answer);
    if (told.ok()) {
      cursor_.counts.changed += command.jobs;
    } else {
      note_miss(command.id, told.error());
    }
  }
  commands_.clear();
}

FailedJobsStep::Step FailedJobsStep::go_on_with_batch() {
  if (request_.accepts || (request_.is_dry_run && cursor_.batch.sifts_until > 0)) {
    refuse_cursor();  // it is that of a retry
  }
  if (cursor_.batch.sifts_until > 0) {
    co_await sift();
    co_return base::Result<void>{};
  }
  auto retried = co_await retry_listed_jobs();
  // One damaged batch must not keep the retry from all others.
  if (!retried.ok() && retried.error().code == base::Errc::malformed) {
    note_miss(cursor_.batch.id, retried.error().context);
  } else if (retried.ok() || retried.error().code != base::Errc::not_found) {
    co_return retried;
  }
  note_seen(0, true);
  co_return base::Result<void>{};
}

FailedJobsStep::Step FailedJobsStep::retry_listed_jobs() {
  BegunBatch& begun = cursor_.batch;
  const auto batch = co_await values_.batch(begun.id);
  TROUPE_CO_RETURN_IF_ERROR(batch);
  JobListing listing{*batch, filter_, begun.from,
                     request_.is_dry_run ? failed_step_jobs : single_retries_max + 1};
  auto served = co_await values_.serve(begun.id, listing);
  const std::vector<control::JobStatus> jobs = listing.take_jobs();
  const std::size_t steered = batch->trouble ? batch->trouble->retried.size() : 0;
  if (!request_.is_dry_run &&
      (jobs.size() > single_retries_max || steered + jobs.size() > BatchTrouble::marks_max)) {
    begun.sifts_until = batch->failures.end;
    co_return served;
  }
  std::vector<actors::Ask<control::JobSteered>> answers;
  for (std::size_t at = 0; at < jobs.size() && !request_.is_dry_run; ++at) {
    const auto id = actors::BatchJobId::parse(jobs[at].id).value_or(actors::BatchJobId{});
    answers.push_back(ask(begun.id, control::SteerJob{jobs[at].to, jobs[at].message, id.index}));
  }
  for (std::size_t at = 0; at < answers.size(); ++at) {
    const auto told = co_await std::move(answers[at]);
    if (told.ok()) {
      cursor_.counts.changed += told->is_changed ? 1 : 0;
    } else {
      note_miss(jobs[at].id, told.error());
    }
  }
  cursor_.counts.matched += jobs.size();
  cursor_.counts.changed += request_.is_dry_run ? jobs.size() : 0;
  begun.from = listing.next();
  note_seen(jobs.size(), !begun.from);
  co_return served;
}

actors::Task<> FailedJobsStep::sift() {
  auto asking = ask(cursor_.batch.id, SiftFailures{filter_, cursor_.batch.sifts_until});
  const auto told = co_await std::move(asking);
  if (!told.ok()) {
    note_miss(cursor_.batch.id, told.error());
  }
  const FailuresSifted sifted = told.value_or({.is_done = true});
  cursor_.counts.matched += sifted.retried;
  cursor_.counts.changed += sifted.retried;
  note_seen(sifted.seen, sifted.is_done);
}

}  // namespace troupe::node
