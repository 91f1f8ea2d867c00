#include "jobs/admin/work_findings.hpp"

#include <algorithm>
#include <functional>

#include "actors/durable/retry.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/state/large_body.hpp"
#include "jobs/batch/failure_tally.hpp"

namespace troupe::node {

namespace {

/// About, with the names of its fields.
std::size_t encoded_bytes(const control::WorkRow& row) {
  return 400 + row.id.size() + row.sender.size() + row.receiver.size() + row.message.size() +
         row.key.size() + row.failure.size() + row.schedule.size() + row.job.size() +
         row.failed_on.size() + row.last_why.size() + row.worker.size();
}

constexpr std::size_t group_nodes_max = 20;

/// For so many entries that are like this one.
control::WorkTotal total_of(const std::string& receiver, const control::WorkRow& row,
                            std::uint64_t count) {
  const JobState phase = phase_of(row);
  const auto all_if = [count](bool is_so) { return is_so ? count : 0; };
  return {receiver,
          row.kind,
          all_if(phase == JobState::waiting),
          all_if(phase == JobState::running),
          all_if(phase == JobState::failing),
          all_if(row.is_overdue),
          row.age_ms,
          all_if(row.is_batch_paused && is_queued(phase)),
          all_if(phase == JobState::scheduled),
          all_if(phase == JobState::blocked)};
}

}  // namespace

WorkFindings WorkFindings::fork() const {
  WorkFindings part{*selection_};
  part.end_ = end_;
  return part;
}

bool WorkFindings::needs_all() const {
  return selection_->request().with_totals || selection_->request().verb != WorkVerb::list;
}

bool WorkFindings::is_behind(const WorkId& id) const {
  return !needs_all() && end_ && id > *end_;
}

bool WorkFindings::wants(const WorkId& id) const {
  return !is_behind(id) && selection_->wants(id);
}

bool WorkFindings::wants_sender(const std::string& sender) const {
  return needs_all() || !end_ || sender <= end_->sender;
}

bool WorkFindings::offer(const WorkId& id, control::WorkRow row) {
  const WorkSelection::Match match = selection_->test(row);
  counts_.untimed += match == WorkSelection::Match::untimed ? 1 : 0;
  if (match != WorkSelection::Match::yes) {
    return false;
  }
  ++counts_.matched;
  if (selection_->request().with_totals) {
    count(id, row);
  }
  if (selection_->request().verb != WorkVerb::list) {
    if (!selection_->would_change(row)) {
      return true;
    }
    count_change(id, row);
  }
  keep(id, std::move(row));
  return true;
}

void WorkFindings::count_change(const WorkId& id, const control::WorkRow& row) {
  ++counts_.changed;
  if (!row.schedule.empty()) {
    counts_.kinds.add({.schedules = 1, .schedule_ids = {id.text()}});
  } else if (row.kind == "reminder") {
    ++counts_.kinds.reminders;
  } else {
    ++(row.kind == "job" ? counts_.kinds.jobs : counts_.kinds.deliveries);
  }
}

void WorkFindings::set_body(base::ByteView body, base::Bytes attempts) {
  counts_.body = actors::LargeBody::readable_part(body);
  counts_.is_body_cut = actors::LargeBody::is_wrapped_in(body);
  counts_.attempts = std::move(attempts);
}

// Rows.

void WorkFindings::end_at(const WorkId& id) {
  if (!end_ || id < *end_) {
    end_ = id;
  }
}

void WorkFindings::keep(WorkId id, control::WorkRow row) {
  if (end_ && id > *end_) {
    return;
  }
  rows_.emplace_back(std::move(id), std::move(row));
  // The first cut comes early, so that senders learn where the page ends.
  if (rows_.size() > selection_->request().limit * std::size_t{end_ ? 2U : 1U}) {
    cut_rows();
  }
}

void WorkFindings::cut_rows() {
  std::erase_if(rows_, [this](const Found& found) { return end_ && found.first > *end_; });
  if (!std::ranges::is_sorted(rows_, {}, &Found::first)) {
    // A row is large, so only pointers are swapped.
    std::vector<Found*> order;
    order.reserve(rows_.size());
    for (Found& found : rows_) {
      order.push_back(&found);
    }
    std::ranges::sort(order, {}, &Found::first);
    std::vector<Found> sorted;
    sorted.reserve(rows_.size());
    for (Found* found : order) {
      sorted.push_back(std::move(*found));
    }
    rows_ = std::move(sorted);
  }
  // A sender that moves may be seen twice.
  rows_.erase(std::ranges::unique(rows_, {}, &Found::first).begin(), rows_.end());
  if (const std::size_t limit = std::max(selection_->request().limit, 1U); rows_.size() > limit) {
    rows_.resize(limit);
    end_at(rows_.back().first);
  }
}

// Totals.

void WorkFindings::count(const WorkId& id, const control::WorkRow& row) {
  const std::string receiver = actors::WorkCounters::group_of(row.receiver, row.kind == "job");
  add_total(total_of(receiver, row, 1));
  if (!row.failure.empty()) {
    control::FailureGroup group{receiver, row.message, row.failure, row.failure,
                                1,        id.text(),   row.job};
    if (!row.failed_on.empty()) {
      group.nodes.push_back({row.failed_on, 1});
    }
    add_group(std::move(group));
  } else if (row.last_outcome == "refused") {
    // Such a schedule waits like a healthy one, and its row may be on any page.
    const std::string text = "its last run was refused: " + row.last_why;
    add_group({receiver, row.message, text, text, 1, id.text()});
  }
  if (phase_of(row) == JobState::running && row.kind == "job") {
    control::WorkRow running = row;
    running.id = id.text();
    add_running(std::move(running));
  }
}

void WorkFindings::count_stored(const control::WorkRow& row, std::uint64_t count) {
  const std::string receiver = actors::WorkCounters::group_of(row.receiver, true);
  counts_.matched += count;
  add_total(total_of(receiver, row, count));
  if (!row.failure.empty()) {
    add_group({receiver, row.message, row.failure, row.failure, count});
  }
}

void WorkFindings::add_total(const control::WorkTotal& total) {
  std::pair key{total.receiver, total.kind};
  if (totals_.size() >= groups_max && !totals_.contains(key)) {
    key.first = actors::kind_name(actors::other_kind);
  }
  control::WorkTotal& sum = totals_[key];
  std::tie(sum.receiver, sum.kind) = std::move(key);
  sum.waiting += total.waiting;
  sum.running += total.running;
  sum.failing += total.failing;
  sum.overdue += total.overdue;
  sum.paused += total.paused;
  sum.scheduled += total.scheduled;
  sum.blocked += total.blocked;
  sum.oldest_ms = std::max(sum.oldest_ms, total.oldest_ms);
}

void WorkFindings::add_group(control::FailureGroup group) {
  const auto [at, is_new] =
      groups_.try_emplace({group.receiver, group.message, actors::failure_pattern(group.example)});
  if (!is_new) {
    at->second.count += group.count;
    for (const control::NodeFailures& node : group.nodes) {
      add_node_failures(at->second.nodes, node, group_nodes_max);
    }
    if (at->second.text != group.text) {
      at->second.text = std::get<2>(at->first);
    }
    return;
  }
  at->second = std::move(group);
  if (groups_.size() > 2 * groups_max) {
    for (control::FailureGroup& large : take_groups()) {
      std::tuple key{large.receiver, large.message, actors::failure_pattern(large.example)};
      groups_.emplace(std::move(key), std::move(large));
    }
  }
}

std::vector<control::FailureGroup> WorkFindings::take_groups() {
  std::vector<control::FailureGroup> all;
  for (auto& [key, group] : std::exchange(groups_, {})) {
    all.push_back(std::move(group));
  }
  std::ranges::stable_sort(all, std::greater{}, &control::FailureGroup::count);
  all.resize(std::min(all.size(), groups_max));
  return all;
}

void WorkFindings::add_running(control::WorkRow row) {
  std::vector<control::WorkRow>& longest = counts_.page.longest;
  const auto found_at = std::ranges::upper_bound(longest, row.running_ms, std::greater{},
                                                 &control::WorkRow::running_ms);
  longest.insert(found_at, std::move(row));
  longest.resize(std::min(longest.size(), longest_max));
}

// Adding up.

void WorkFindings::add_counts(ScanResult& other) {
  counts_.matched += other.matched;
  counts_.changed += other.changed;
  counts_.untimed += other.untimed;
  counts_.kinds.add(other.kinds);
  for (control::WorkRow& row : other.page.longest) {
    add_running(std::move(row));
  }
  if (!other.body.empty() || !other.attempts.empty()) {
    counts_.body = std::move(other.body);
    counts_.is_body_cut = other.is_body_cut;
    counts_.attempts = std::move(other.attempts);
  }
}

void WorkFindings::add(WorkFindings&& other) {
  add_counts(other.counts_);
  if (other.end_) {
    end_at(*other.end_);
  }
  for (auto& [id, row] : other.rows_) {
    keep(std::move(id), std::move(row));
  }
  for (const auto& [key, total] : other.totals_) {
    add_total(total);
  }
  for (auto& [key, group] : other.groups_) {
    add_group(std::move(group));
  }
}

void WorkFindings::add(ScanResult other) {
  add_counts(other);
  if (const auto end = WorkId::parse(other.page.next)) {
    end_at(*end);
  }
  for (control::WorkRow& row : other.page.rows) {
    if (auto id = WorkId::parse(row.id)) {
      keep(std::move(*id), std::move(row));
    }
  }
  for (const control::WorkTotal& total : other.page.receivers) {
    add_total(total);
  }
  for (control::FailureGroup& group : other.page.failures) {
    add_group(std::move(group));
  }
}

ScanResult WorkFindings::take_result() {
  cut_rows();
  ScanResult result = std::move(counts_);
  control::WorkPage& page = result.page;
  page.next = end_ ? end_->text() : "";
  page.rows.reserve(rows_.size());
  std::size_t bytes = 0;
  for (auto& [id, row] : rows_) {
    if (bytes > page_bytes_max) {
      page.next = page.rows.back().id;
      break;
    }
    if (row.id.empty()) {
      row.id = id.text();
    }
    bytes += encoded_bytes(row);
    page.rows.push_back(std::move(row));
  }
  page.total = selection_->request().with_totals ? static_cast<std::int64_t>(result.matched) : -1;
  for (auto& [key, total] : totals_) {
    page.receivers.push_back(std::move(total));
  }
  page.failures = take_groups();
  return result;
}

}  // namespace troupe::node
