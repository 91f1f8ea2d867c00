#include "jobs/admin/ended_jobs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "actors/durable/retry.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/state/attempt_log.hpp"
#include "base/text/characters.hpp"
#include "base/text/classic_locale.hpp"
#include "base/text/time_text.hpp"
#include "jobs/admin/job_views.hpp"
#include "jobs/admin/work_desk.hpp"
#include "jobs/batch/job_listing.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

namespace {

constexpr std::uint32_t ended_jobs_default = 100;
constexpr std::uint32_t ended_jobs_max = 1'000;
constexpr std::size_t notes_a_read_min = 100;
/// Of the open ones, of those in the histories, and of the failed ones of each pool.
constexpr std::size_t sampled_batches_max = 200;
constexpr std::size_t failed_marks_a_read = 200;
/// Stands before the cursor; see EndedJobsPage::skips_open_.
constexpr char skips_open_prefix = 's';
constexpr std::size_t counted_notes_max = 1'000;
constexpr FailureTally::Bounds counted_bounds{.groups = 200, .nodes = 20};
constexpr std::size_t ended_groups_shown = 50;

}  // namespace

std::string EndedJobsPage::Cursor::text() const {
  if (source == Source::none) {
    return {};
  }
  return fmt::format("{}{}:{}", static_cast<char>(source), within ? std::to_string(*within) : "",
                     key);
}

std::optional<EndedJobsPage::Cursor> EndedJobsPage::Cursor::parse(const std::string& text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string::npos || text.find_first_of("ahlm") != 0) {
    return std::nullopt;
  }
  const auto within = base::parse_number<std::uint64_t>(text.substr(1, colon - 1));
  if (colon > 1 && !within) {
    return std::nullopt;
  }
  return Cursor{static_cast<Source>(text.front()), text.substr(colon + 1), within};
}

EndedJobsPage::EndedJobsPage(const StoredValues& store, base::WallTime now,
                             control::ListEndedJobs request)
    : store_(store),
      now_(now),
      request_(std::move(request)),
      limit_(request_.limit == 0 ? ended_jobs_default : std::min(request_.limit, ended_jobs_max)) {
  const std::string& state = filter_.state;
  if (!state.empty() && state != "succeeded" && state != "failed" && state != "cancelled") {
    throw actors::Refusal{
        "no job ends as '" + base::abridged(state) + "': use succeeded, failed or cancelled",
        base::Errc::invalid_argument};
  }
  if (filter_.needs_open_work()) {
    throw actors::Refusal{
        "ended jobs are not selected by ids, kind, waiting, running, overdue or an age: use "
        "`since` and `until`, or ListWork",
        base::Errc::invalid_argument};
  }
  const bool begins_with_open = filter_.wants_trouble() || !filter_.batch.empty();
  skips_open_ = request_.after.starts_with(skips_open_prefix);
  const std::optional<Cursor> cursor =
      request_.after.empty() ? Cursor{begins_with_open ? Source::open_batches : Source::histories}
                             : Cursor::parse(request_.after.substr(skips_open_ ? 1 : 0));
  if (!cursor) {
    refuse_cursor();
  }
  cursor_ = *cursor;
}

// What is selected.

bool EndedJobsPage::is_wanted(const BatchFields& batch) const {
  const BatchFields::Status& status = batch.status;
  const base::WallTime last_end = status.expires ? *status.expires - batch.terms.retention : now_;
  // The failures of an accepted or cancelled batch are settled. Counts and retries skip them too.
  if (filter_.state == "failed" && filter_.batch.empty() &&
      (status.is_accepted || status.is_cancelled)) {
    return false;
  }
  return is_wanted_work(filter_, {control::batch_prefix + status.id, status.to, status.message,
                                  batch.terms.key}) &&
         filter_.since.value_or(last_end) <= last_end &&
         filter_.until.value_or(status.created) >= status.created;
}

bool EndedJobsPage::is_too_old(const actors::FailureNote& note) const {
  return filter_.since && time_at_ms(note.ended_ms) < *filter_.since;
}

std::vector<actors::FailureNote::Shelf> EndedJobsPage::shelves(bool for_totals) const {
  using Shelf = actors::FailureNote::Shelf;
  const std::string state = for_totals ? "" : filter_.state;
  std::vector<Shelf> all;
  if (state.empty() || state == "failed") {
    all.push_back(Shelf::failed_jobs);
  }
  if (state.empty() || state == "cancelled") {
    all.push_back(Shelf::cancelled_jobs);
  }
  // Otherwise all batches are read anyway.
  if (for_totals || filter_.wants_trouble()) {
    all.push_back(Shelf::failed_batches);
    if (state != "failed") {
      all.push_back(Shelf::other_batches);
    }
  }
  return all;
}

// The page.

actors::Task<control::EndedJobs> EndedJobsPage::read(actors::AnyRef own_control) {
  base::Result<void> counted;
  if (request_.with_totals) {
    counted = co_await count_failures();
    page_.failures = std::move(tally_.groups);
    page_.failures.resize(std::min(page_.failures.size(), ended_groups_shown));
  }
  const std::string start = cursor_.text();
  base::Result<void> listed;
  while (listed.ok() && cursor_.source != Source::none && !is_full()) {
    auto reading = cursor_.source == Source::open_batches ? read_open_batches()
                   : cursor_.source == Source::histories  ? read_notes()
                   : cursor_.source == Source::marks      ? read_marks()
                                                          : read_all_batches();
    listed = co_await std::move(reading);
  }
  if (!listed.ok() && listed.error().code == base::Errc::not_found) {
    throw actors::Refusal{listed.error().context, base::Errc::not_found};
  }
  page_.next = cursor_.text();
  if (!counted.ok()) {
    page_.unknown.push_back("the store has not told all failures: " + counted.error().context);
  }
  // A page that has advanced is only short. Any other one would be asked for again and again.
  if (!listed.ok() && (listed.error().code != base::Errc::timed_out || page_.next == start)) {
    page_.unknown.push_back("the store has not told all ended jobs: " + listed.error().context);
    page_.next.clear();
  }
  if (skips_open_ && !page_.next.empty()) {
    page_.next.insert(0, 1, skips_open_prefix);
  }
  if (sampled_marks_ >= sampled_batches_max &&
      filter_ == control::WorkFilter{.receiver = filter_.receiver, .state = filter_.state}) {
    const control::WorkLoad question{.receiver = filter_.receiver};
    const auto load = co_await ask_node(own_control, question);
    add_unread_jobs(load.value_or({}));
  }
  co_return std::move(page_);
}

EndedJobsPage::Step EndedJobsPage::read_open_batches() {
  if (!filter_.batch.empty()) {
    auto batch = co_await store_.batch(filter_.batch);
    TROUPE_CO_RETURN_IF_ERROR(batch);
    auto listed = co_await list_batch(filter_.batch, std::move(batch).value());
    if (listed.ok() && !cursor_.within) {
      cursor_ = {};
    }
    co_return listed;
  }
  const bool may_skip = filter_.state == "failed" && cursor_.key.empty() && store_.has_all_marks();
  const std::size_t count_max = may_skip ? sampled_batches_max : 0;
  auto ids = co_await busy_batch_ids(store_, "", may_skip, count_max);
  TROUPE_CO_RETURN_IF_ERROR(ids);
  std::ranges::sort(*ids);
  skips_open_ = may_skip && ids->size() >= sampled_batches_max;
  for (const std::string& id : *ids) {
    if (skips_open_ || id < cursor_.key || (id == cursor_.key && !cursor_.within)) {
      continue;
    }
    auto listed = co_await read_batch(id, id, false);
    if (!listed.ok() || is_full()) {
      co_return listed;
    }
  }
  cursor_ = {Source::histories};
  co_return base::Result<void>{};
}

EndedJobsPage::Step EndedJobsPage::read_notes() {
  // A half-listed batch is read again. All sort keys have one length, so this is just before it.
  const std::string after =
      cursor_.within ? cursor_.key.substr(0, cursor_.key.size() - 1) + '!' : cursor_.key;
  const HistoryQuery query{filter_.receiver, shelves(false), after,
                           std::max(limit_, notes_a_read_min)};
  const auto page = co_await read_histories(store_, query);
  TROUPE_CO_RETURN_IF_ERROR(page);
  const std::int64_t dropped_ms =
      filter_.state == "failed" && store_.has_all_marks() ? page->dropped_job_ms : page->dropped_ms;
  const base::WallTime dropped{std::chrono::milliseconds{dropped_ms}};
  if (dropped_ms != 0 && filter_.since.value_or(dropped) <= dropped && page_.omitted.empty()) {
    page_.omitted.push_back(fmt::format(
        "a pool lists its last {} failed jobs and as many batches, so some up to {} are missing",
        actors::FailureNote::shelf_notes_max, base::exact_text(dropped)));
  }
  bool has_more = page->has_more;
  for (const HistoryNote& note : page->notes) {
    if (is_too_old(note.content)) {
      has_more = false;
      break;
    }
    if (note.order < cursor_.key) {
      continue;
    }
    if (note.content.is_of_batch()) {
      const auto listed = co_await read_batch(note.order, note.content.id, true);
      TROUPE_CO_RETURN_IF_ERROR(listed);
    } else {
      take_job(note.content);
      cursor_ = {Source::histories, note.order};
    }
    if (is_full()) {
      co_return base::Result<void>{};
    }
  }
  if (!has_more && filter_.wants_trouble() &&
      (filter_.state.empty() || filter_.state == "failed")) {
    cursor_ = {Source::marks};
  } else if (!has_more) {
    cursor_ = {filter_.wants_trouble() ? Source::none : Source::all_batches};
  }
  co_return base::Result<void>{};
}

/// The failed batches that the two sources before have not had.
EndedJobsPage::Step EndedJobsPage::read_marks() {
  auto position = cursor_in<MarkWalk::Position>(cursor_.key);
  if (cursor_.within) {
    const MarkWalk::Found begun{{position.key, position.sender}, {}};
    co_return co_await read_batch(cursor_.key, begun.batch(), false);
  }
  const MarkWalk walk{store_, filter_.receiver, base::JobState::failed};
  const auto marks = co_await walk.read(position, failed_marks_a_read);
  TROUPE_CO_RETURN_IF_ERROR(marks);
  if (marks->empty()) {
    cursor_ = {};
    co_return base::Result<void>{};
  }
  if (const std::string& pool = marks->front().mark.pool; pool != noted_pool_) {
    const HistoryQuery query{pool,
                             {actors::FailureNote::Shelf::failed_batches},
                             {},
                             actors::FailureNote::shelf_notes_max};
    const auto noted = co_await read_histories(store_, query);
    TROUPE_CO_RETURN_IF_ERROR(noted);
    noted_pool_ = pool;
    noted_ids_.clear();
    for (const HistoryNote& note : noted->notes) {
      noted_ids_.insert(note.content.id);
    }
  }
  std::vector<std::string> ids;
  for (const MarkWalk::Found& found : *marks) {
    if (may_have_failed_within(found.mark, filter_) &&
        (skips_open_ || !noted_ids_.contains(found.batch()))) {
      ids.push_back(found.batch());
    }
  }
  auto batches = co_await read_batches(store_, std::move(ids));
  TROUPE_CO_RETURN_IF_ERROR(batches);
  for (const MarkWalk::Found& found : *marks) {
    const std::string id = found.batch();
    const auto at = batches->find(id);
    if (at != batches->end() && !at->second.ok()) {
      page_.unknown.push_back("the batch '" + id +
                              "' cannot be read: " + at->second.error().context);
    }
    const bool is_read = at != batches->end() && at->second.ok();
    const bool is_open = is_read && at->second->status.open() > 0;
    position.pass(found, is_open);
    if (is_read && (is_open ? skips_open_ : !noted_ids_.contains(id)) &&
        listed_.insert(id).second) {
      auto listed =
          co_await list_batch(cursor_text(base::to_wire(position)), std::move(at->second).value());
      if (!listed.ok() || is_full()) {
        co_return listed;
      }
    }
  }
  if (marks->back().is_last) {
    position.pass_pool(noted_pool_);
  }
  cursor_ = {Source::marks, cursor_text(base::to_wire(position))};
  co_return base::Result<void>{};
}

void EndedJobsPage::take_job(const actors::FailureNote& note) {
  control::JobStatus job = status_of(note);
  if (is_wanted_work(filter_, {note.sender, note.receiver, note.message, note.key}) &&
      is_selected_end(filter_, job)) {
    hide_contents(job);
    page_.jobs.push_back(std::move(job));
  }
}

EndedJobsPage::Step EndedJobsPage::read_all_batches() {
  if (cursor_.within) {
    co_return co_await read_batch(cursor_.key, cursor_.key, false);
  }
  const std::string prefix = control::batch_prefix;
  const base::StateStore::PageQuery query{
      .prefix = is_batch_name(filter_.sender_prefix()) ? filter_.sender_prefix() : prefix,
      .after = cursor_.key.empty() ? "" : prefix + cursor_.key,
      .with_fields = true};
  const auto page = co_await store_.page(query);
  TROUPE_CO_RETURN_IF_ERROR(page);
  for (const base::StateStore::Row& row : page->rows) {
    auto reading = list_batch(row.name.substr(prefix.size()),
                              base::from_wire<BatchFields>(row.fields).value_or({}));
    auto listed = co_await std::move(reading);
    if (!listed.ok() || is_full()) {
      co_return listed;
    }
  }
  cursor_ = page->next.size() <= prefix.size()
                ? Cursor{}
                : Cursor{Source::all_batches, page->next.substr(prefix.size())};
  co_return base::Result<void>{};
}

EndedJobsPage::Step EndedJobsPage::read_batch(std::string key, std::string id, bool is_noted) {
  auto batch = co_await store_.batch(id);
  if (!batch.ok() && batch.error().code == base::Errc::malformed) {
    page_.unknown.push_back("the batch '" + id + "' cannot be read: " + batch.error().context);
  } else if (!batch.ok() && batch.error().code != base::Errc::not_found) {
    co_return batch.error();
  }
  // One that was retried since its note has come with the open ones.
  if (!batch.ok() || (is_noted && batch->status.open() > 0) || !listed_.insert(id).second) {
    batch = BatchFields{};  // the cursor only passes it
  }
  co_return co_await list_batch(std::move(key), std::move(batch).value());
}

EndedJobsPage::Step EndedJobsPage::list_batch(std::string key, BatchFields batch) {
  const std::optional<std::uint64_t> from = key == cursor_.key ? cursor_.within : std::nullopt;
  const std::string id = batch.status.id;
  if (id.empty() || !is_wanted(batch)) {
    cursor_ = {cursor_.source, std::move(key)};
    co_return base::Result<void>{};
  }
  JobListing listing{std::move(batch), filter_, from, limit_ - page_.jobs.size()};
  auto served = co_await store_.serve(id, listing);
  std::ranges::move(listing.take_jobs(), std::back_inserter(page_.jobs));
  cursor_ = {cursor_.source, std::move(key), listing.next()};
  if (!served.ok() &&
      served.error().code == base::Errc::malformed) {  // the others are still listed
    page_.unknown.push_back("the batch '" + id + "' cannot be read: " + served.error().context);
    cursor_.within.reset();
    co_return base::Result<void>{};
  }
  co_return served;
}

// The totals.

EndedJobsPage::Step EndedJobsPage::count_failures() {
  if (!filter_.batch.empty()) {
    auto counting = count_batches({filter_.batch});
    co_return co_await std::move(counting);
  }
  auto ids = co_await busy_batch_ids(store_, "", false, sampled_batches_max + 1);
  const HistoryQuery query{filter_.receiver, shelves(true), {}, counted_notes_max};
  const auto page = co_await read_histories(store_, query);
  if (!ids.ok() || !page.ok()) {
    co_return ids.ok() ? page.error() : ids.error();
  }
  // Thousands of batches that only wait must not keep those with failures out.
  bool is_cut = page->has_more || ids->size() > sampled_batches_max;
  ids->resize(std::min(ids->size(), sampled_batches_max));
  const std::size_t ids_max = ids->size() + sampled_batches_max;
  for (const HistoryNote& each : page->notes) {
    const actors::FailureNote& note = each.content;
    if (is_too_old(note) || !is_wanted_receiver(filter_.receiver, note.receiver, true)) {
      continue;
    }
    if (note.is_of_batch()) {
      ids->push_back(note.id);
    } else if (is_wanted_work(filter_, {note.sender, note.receiver, note.message, note.key})) {
      FailureTally own;
      own.add_job({.to = note.receiver,
                   .message = note.message,
                   .example = note.why,
                   .job = note.id,
                   .jobs = note.shelf == actors::FailureNote::Shelf::failed_jobs ? 1U : 0U,
                   .last = time_at_ms(note.ended_ms)},
                  actors::AttemptLog::in(note.attempts), {});
      std::ranges::for_each(own.groups, std::bind_front(&EndedJobsPage::count, this));
    }
  }
  is_cut = is_cut || ids->size() > ids_max;
  ids->resize(std::min(ids->size(), ids_max));
  const MarkWalk walk{store_, filter_.receiver, base::JobState::failed};
  auto sampling = walk.sample({sampled_batches_max, counted_notes_max});
  const auto marks = co_await std::move(sampling);
  TROUPE_CO_RETURN_IF_ERROR(marks);
  for (const MarkWalk::Found& found : *marks) {
    ids->push_back(found.batch());
    if (found.is_last) {
      whole_pools_.insert(found.mark.pool);
    }
  }
  sampled_marks_ = marks->size();
  if (is_cut || sampled_marks_ >= sampled_batches_max) {
    page_.omitted.emplace_back(
        "the failures are grouped for a sample of the batches and jobs only");
  }
  co_return co_await count_batches(std::move(ids).value());
}

EndedJobsPage::Step EndedJobsPage::count_batches(std::vector<std::string> ids) {
  std::set<std::string> known;
  std::erase_if(ids, [&known](const std::string& id) { return !known.insert(id).second; });
  const auto batches = co_await read_batches(store_, ids);
  TROUPE_CO_RETURN_IF_ERROR(batches);
  for (const std::string& id : ids) {  // the latest one is the example
    const auto at = batches->find(id);
    if (at != batches->end() && at->second.ok() && is_wanted(*at->second)) {
      const BatchFields& batch = *at->second;
      counted_[actors::WorkCounters::group_of(batch.status.to, true)] += batch.failed_jobs();
      std::ranges::for_each(batch.failure_groups(), std::bind_front(&EndedJobsPage::count, this));
    }
  }
  co_return base::Result<void>{};
}

void EndedJobsPage::add_unread_jobs(const control::WorkLoadReply& load) {
  std::vector<control::JobFailures>& groups = page_.failures;
  for (const control::ReceiverLoad& pool : load.receivers) {
    const std::uint64_t counted = counted_[pool.receiver];
    if (pool.failed <= counted || whole_pools_.contains(pool.receiver)) {
      continue;
    }
    std::set<std::string> messages;
    for (const control::JobFailures& group : groups) {
      if (actors::WorkCounters::group_of(group.to, true) == pool.receiver) {
        messages.insert(group.message);
      }
    }
    control::JobFailures rest{.to = pool.receiver,
                              .message = messages.size() == 1 ? *messages.begin() : "",
                              .text = "not read",
                              .jobs = pool.failed - counted};
    const auto smaller =
        std::ranges::find_if(groups, [&](auto& group) { return group.jobs < rest.jobs; });
    groups.insert(smaller, std::move(rest));
  }
}

void EndedJobsPage::count(control::JobFailures group) {
  const bool has_node =
      filter_.node.empty() ||
      std::ranges::count(group.nodes, filter_.node, &control::NodeFailures::node) > 0;
  if (has_node && filter_.since.value_or(group.last) <= group.last &&
      (actors::has_failure(group.example, filter_.failure) || group.text == filter_.failure)) {
    tally_.add(std::move(group), counted_bounds);
  }
}

}  // namespace troupe::node
