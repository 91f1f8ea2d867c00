#include "node/work/ended_jobs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <iterator>
#include <utility>

#include "actors/durable/retry.hpp"
#include "actors/state/attempt_log.hpp"
#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "node/batch/job_listing.hpp"
#include "node/batch/job_status.hpp"
#include "node/work/job_views.hpp"

namespace troupe::node {

namespace {

constexpr std::uint32_t ended_jobs_default = 100;
constexpr std::uint32_t ended_jobs_max = 1'000;
constexpr std::size_t notes_a_read_min = 100;
constexpr std::size_t counted_batches_max = 200;
constexpr std::size_t counted_notes_max = 1'000;
constexpr FailureTally::Bounds counted_bounds{.groups = 200, .nodes = 20};
constexpr std::size_t ended_groups_shown = 50;

base::WallTime end_of_note(const actors::FailureNote& note) {
  return base::WallTime{std::chrono::milliseconds{note.ended_ms}};
}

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
  if (colon == std::string::npos || text.find_first_of("ahl") != 0) {
    return std::nullopt;
  }
  Cursor cursor{static_cast<Source>(text.front()), text.substr(colon + 1)};
  if (colon > 1) {
    const auto [end, error] = std::from_chars(&text[1], &text[colon], cursor.within.emplace());
    if (error != std::errc{} || end != &text[colon]) {
      return std::nullopt;
    }
  }
  return cursor;
}

EndedJobsPage::EndedJobsPage(const StoredValues& store, const StoredBatches& batches,
                             base::WallTime now, control::ListEndedJobs request)
    : store_(store),
      batches_(batches),
      now_(now),
      request_(std::move(request)),
      limit_(request_.limit == 0 ? ended_jobs_default : std::min(request_.limit, ended_jobs_max)) {
  const std::string& state = filter_.state;
  if (!state.empty() && state != "succeeded" && state != "failed" && state != "cancelled") {
    throw actors::Refusal{
        "no job ends as '" + base::abridged(state) + "': use succeeded, failed or cancelled",
        base::Errc::invalid_argument};
  }
  const bool begins_with_open = filter_.wants_trouble() || !filter_.batch.empty();
  const std::optional<Cursor> cursor =
      request_.after.empty() ? Cursor{begins_with_open ? Source::open_batches : Source::histories}
                             : Cursor::parse(request_.after);
  if (!cursor) {
    throw actors::Refusal{"`after` is empty for the first page, and else `next` of the page before",
                          base::Errc::invalid_argument};
  }
  cursor_ = *cursor;
}

// What is selected.

bool EndedJobsPage::is_wanted(const BatchFields& batch) const {
  const BatchFields::Status& status = batch.status;
  const base::WallTime last_end = status.expires ? *status.expires - batch.terms.retention : now_;
  return is_wanted_work(filter_, {control::batch_prefix + status.id, status.to, status.message,
                                  batch.terms.key}) &&
         filter_.since.value_or(last_end) <= last_end &&
         filter_.until.value_or(status.created) >= status.created;
}

bool EndedJobsPage::is_too_old(const actors::FailureNote& note) const {
  return filter_.since && end_of_note(note) < *filter_.since;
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

actors::Task<control::EndedJobs> EndedJobsPage::read() {
  base::Result<void> counted;
  if (request_.with_totals) {
    auto counting = count_failures();
    counted = co_await std::move(counting);
    page_.failures = std::move(tally_.groups);
    page_.failures.resize(std::min(page_.failures.size(), ended_groups_shown));
  }
  const std::string start = cursor_.text();
  base::Result<void> listed;
  while (listed.ok() && cursor_.source != Source::none && !is_full()) {
    auto reading = cursor_.source == Source::open_batches ? read_open_batches()
                   : cursor_.source == Source::histories  ? read_histories()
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
  co_return std::move(page_);
}

EndedJobsPage::Step EndedJobsPage::read_open_batches() {
  if (!filter_.batch.empty()) {
    auto reading = store_.batch(filter_.batch);
    auto batch = co_await std::move(reading);
    if (!batch.ok()) {
      co_return batch.error();
    }
    auto listing = list_batch(filter_.batch, std::move(batch).value());
    auto listed = co_await std::move(listing);
    if (listed.ok() && !cursor_.within) {
      cursor_ = {};
    }
    co_return listed;
  }
  auto listing = batches_.busy_ids({});
  const auto ids = co_await std::move(listing);
  if (!ids.ok()) {
    co_return ids.error();
  }
  for (const std::string& id : *ids) {
    if (id < cursor_.key || (id == cursor_.key && !cursor_.within)) {
      continue;
    }
    auto reading = read_batch(id, id, false);
    auto listed = co_await std::move(reading);
    if (!listed.ok() || is_full()) {
      co_return listed;
    }
  }
  cursor_ = {Source::histories};
  co_return base::Result<void>{};
}

EndedJobsPage::Step EndedJobsPage::read_histories() {
  // The order of a batch that is begun has to come again. Orders all have the same length.
  const std::string after =
      cursor_.within ? cursor_.key.substr(0, cursor_.key.size() - 1) + '!' : cursor_.key;
  const StoredHistories histories{store_};
  const StoredHistories::Query query{filter_.receiver, shelves(false), after,
                                     std::max(limit_, notes_a_read_min)};
  auto reading = histories.read(query);
  const auto page = co_await std::move(reading);
  if (!page.ok()) {
    co_return page.error();
  }
  const base::WallTime dropped{std::chrono::milliseconds{page->dropped_ms}};
  if (page->dropped_ms != 0 && filter_.since.value_or(dropped) <= dropped &&
      page_.omitted.empty()) {
    page_.omitted.push_back(fmt::format(
        "a pool lists its last {} failed jobs and as many batches, so some up to {} are missing",
        actors::FailureNote::shelf_notes_max, base::exact_text(dropped)));
  }
  bool has_more = page->has_more;
  for (const StoredHistories::Note& note : page->notes) {
    if (is_too_old(note.content)) {
      has_more = false;
      break;
    }
    if (note.order < cursor_.key) {
      continue;
    }
    if (note.content.is_of_batch()) {
      auto listing = read_batch(note.order, note.content.id, true);
      if (auto listed = co_await std::move(listing); !listed.ok()) {
        co_return listed;
      }
    } else {
      take_job(note.content);
      cursor_ = {Source::histories, note.order};
    }
    if (is_full()) {
      co_return base::Result<void>{};
    }
  }
  if (!has_more) {
    cursor_ = {filter_.wants_trouble() ? Source::none : Source::all_batches};
  }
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
    auto reading = read_batch(cursor_.key, cursor_.key, false);
    co_return co_await std::move(reading);
  }
  const std::string prefix = control::batch_prefix;
  const base::StateStore::PageQuery query{
      .prefix = is_batch_name(filter_.sender) ? filter_.sender : prefix,
      .after = cursor_.key.empty() ? "" : prefix + cursor_.key,
      .with_fields = true};
  auto listing = store_.page(query);
  const auto page = co_await std::move(listing);
  if (!page.ok()) {
    co_return page.error();
  }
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
  auto reading = store_.batch(id);
  auto batch = co_await std::move(reading);
  if (!batch.ok() && batch.error().code == base::Errc::malformed) {
    page_.unknown.push_back("the batch '" + id + "' cannot be read: " + batch.error().context);
  } else if (!batch.ok() && batch.error().code != base::Errc::not_found) {
    co_return batch.error();
  }
  // One that was retried since its note has come with the open ones.
  if (!batch.ok() || (is_noted && batch->status.open() > 0) || !listed_.insert(id).second) {
    cursor_ = {cursor_.source, std::move(key)};
    co_return base::Result<void>{};
  }
  auto listing = list_batch(std::move(key), std::move(batch).value());
  co_return co_await std::move(listing);
}

EndedJobsPage::Step EndedJobsPage::list_batch(std::string key, BatchFields batch) {
  const std::optional<std::uint64_t> from = key == cursor_.key ? cursor_.within : std::nullopt;
  const std::string id = batch.status.id;
  if (id.empty() || !is_wanted(batch)) {
    cursor_ = {cursor_.source, std::move(key)};
    co_return base::Result<void>{};
  }
  JobListing listing{std::move(batch), filter_, from, limit_ - page_.jobs.size()};
  auto serving = store_.serve(id, listing);
  auto served = co_await std::move(serving);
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
    auto counting = count_batch(filter_.batch);
    co_return co_await std::move(counting);
  }
  auto listing = batches_.busy_ids({});
  auto ids = co_await std::move(listing);
  const StoredHistories histories{store_};
  const StoredHistories::Query query{filter_.receiver, shelves(true), {}, counted_notes_max};
  auto reading = histories.read(query);
  const auto page = co_await std::move(reading);
  if (!ids.ok() || !page.ok()) {
    co_return ids.ok() ? page.error() : ids.error();
  }
  // Thousands of batches that only wait must not keep those with failures out.
  bool is_cut = page->has_more || ids->size() > counted_batches_max / 2;
  ids->resize(std::min(ids->size(), counted_batches_max / 2));
  for (const StoredHistories::Note& each : page->notes) {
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
                   .last = end_of_note(note)},
                  actors::AttemptLog::in(note.attempts), {});
      std::ranges::for_each(own.groups, std::bind_front(&EndedJobsPage::count, this));
    }
  }
  is_cut = is_cut || ids->size() > counted_batches_max;
  ids->resize(std::min(ids->size(), counted_batches_max));
  for (const std::string& id : *ids) {
    auto counting = count_batch(id);
    if (auto counted = co_await std::move(counting); !counted.ok()) {
      co_return counted;
    }
  }
  if (is_cut) {
    page_.omitted.emplace_back("the failures are counted for the latest batches and jobs only");
  }
  co_return base::Result<void>{};
}

EndedJobsPage::Step EndedJobsPage::count_batch(std::string id) {
  if (!counted_.insert(id).second) {
    co_return base::Result<void>{};
  }
  auto reading = store_.batch(id);
  const auto batch = co_await std::move(reading);
  if (batch.ok() && is_wanted(*batch)) {
    std::ranges::for_each(batch->failure_groups(), std::bind_front(&EndedJobsPage::count, this));
  }
  if (batch.ok() || batch.error().code == base::Errc::not_found ||
      batch.error().code == base::Errc::malformed) {
    co_return base::Result<void>{};
  }
  co_return batch.error();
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
