#include "jobs/batch/failure_tally.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "actors/durable/retry.hpp"
#include "actors/state/attempt_log.hpp"
#include "base/text/characters.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t failure_example_bytes_max = 300;
constexpr const char* other_failures = "other failures";

using FailureGroups = std::vector<control::JobFailures>;

std::string pattern_of_group(const control::JobFailures& group) {
  return group.text == group.example ? actors::failure_pattern(group.example) : group.text;
}

FailureGroups::iterator find_failure_group(FailureGroups& groups,
                                           const control::JobFailures& like) {
  const std::string pattern = pattern_of_group(like);
  return std::ranges::find_if(groups, [&](const control::JobFailures& group) {
    return group.to == like.to && group.message == like.message &&
           (group.text == like.text || pattern_of_group(group) == pattern);
  });
}

}  // namespace

void add_node_failures(std::vector<control::NodeFailures>& nodes, const control::NodeFailures& more,
                       std::size_t nodes_max) {
  auto same = std::ranges::find(nodes, more.node, &control::NodeFailures::node);
  const bool is_further = same == nodes.end() && nodes.size() >= nodes_max;
  if (is_further) {
    same = std::ranges::find(nodes, std::string{}, &control::NodeFailures::node);
  }
  if (same == nodes.end()) {
    same = nodes.insert(same, control::NodeFailures{is_further ? std::string{} : more.node});
  }
  same->count += more.count;
  std::ranges::stable_sort(nodes, std::greater{}, &control::NodeFailures::count);
}

void FailureTally::add_job(const control::JobFailures& job, const actors::AttemptLog& log,
                           Bounds bounds) {
  const auto add_text = [&](control::JobFailures one, const std::string& why) {
    one.text = one.example = base::abridged(why, failure_example_bytes_max);
    add(std::move(one), bounds);
  };
  bool is_counted = job.jobs == 0;
  for (const actors::PastAttempt& attempt : log.kept) {
    if (attempt.is_failure() && !attempt.has_operator) {
      control::JobFailures one = job;
      one.attempts = 1;
      one.nodes = {{attempt.node, 1}};
      one.last = base::WallTime{std::chrono::milliseconds{attempt.ended_ms}};
      one.jobs = &attempt == &log.kept.back() ? job.jobs : 0;
      is_counted = is_counted || one.jobs > 0;
      add_text(std::move(one), attempt.why);
    }
  }
  if (!is_counted) {  // no attempt has ended it
    add_text(job, job.example);
  }
}

void FailureTally::add(control::JobFailures more, Bounds bounds) {
  auto same = find_failure_group(groups, more);
  if (same == groups.end() && groups.size() >= bounds.groups) {
    more.text = other_failures;
    same = std::ranges::find(groups, more.text, &control::JobFailures::text);
  }
  if (same == groups.end()) {
    groups.push_back(std::move(more));
  } else {
    if (same->text != more.text) {
      same->text = pattern_of_group(*same);
    }
    // A job that has failed for good is the better example. The text follows it while all are
    // equal.
    if (same->jobs == 0 && more.jobs > 0) {
      same->job = std::move(more.job);
      same->example = std::move(more.example);
    }
    same->attempts += more.attempts;
    same->jobs += more.jobs;
    same->last = std::max(same->last, more.last);
    for (const control::NodeFailures& node : more.nodes) {
      add_node_failures(same->nodes, node, bounds.nodes);
    }
  }
  // Groups whose jobs have since succeeded sort behind those that still have failed jobs.
  const auto weight = [](const control::JobFailures& of) {
    return std::pair{of.jobs > 0, std::max(of.attempts, of.jobs)};
  };
  if (!std::ranges::is_sorted(groups, std::greater{}, weight)) {
    std::ranges::stable_sort(groups, std::greater{}, weight);
  }
}

void FailureTally::note_retry(const std::string& why) {
  const std::string text = base::abridged(why, failure_example_bytes_max);
  auto same = find_failure_group(groups, {.text = text, .example = text});
  if (same == groups.end()) {
    same = std::ranges::find(groups, std::string{other_failures}, &control::JobFailures::text);
  }
  if (same != groups.end() && same->jobs > 0) {
    --same->jobs;
  }
}

void FailureTally::note_retry_of_all() {
  for (control::JobFailures& group : groups) {
    group.jobs = 0;
  }
}

bool FailureTally::has_failed_jobs() const {
  return std::ranges::any_of(groups, [](const auto& group) { return group.jobs > 0; });
}

}  // namespace troupe::node
