#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/work_protocol.hpp"

// What nodes ask each other about work.

namespace troupe::node {

/// An overview reads so many batches on each node, and as many in the store. The totals of their
/// jobs then come from control::WorkLoad.
inline constexpr std::size_t overview_batch_senders_max = 500;

enum class WorkVerb : std::uint8_t { list, retry, cancel, run };

/// See control::WorkChanged.
struct ChangedKinds {
  static constexpr std::size_t schedule_ids_max = 100;

  std::uint64_t jobs = 0;
  std::uint64_t deliveries = 0;
  std::uint64_t reminders = 0;
  std::uint64_t schedules = 0;
  std::vector<std::string> schedule_ids{};
  TROUPE_MESSAGE(ChangedKinds, jobs, deliveries, reminders, schedules, schedule_ids)

  void add(const ChangedKinds& more) {
    jobs += more.jobs;
    deliveries += more.deliveries;
    reminders += more.reminders;
    schedules += more.schedules;
    for (const std::string& id : more.schedule_ids) {
      if (schedule_ids.size() < schedule_ids_max) {
        schedule_ids.push_back(id);
      }
    }
  }
};

struct ScanResult {
  /// With a change: the first of the changed rows.
  control::WorkPage page{};
  std::uint64_t matched = 0;
  std::uint64_t changed = 0;
  std::uint64_t untimed = 0;  ///< running jobs of which the filter needs a time that nobody knows
  base::Bytes body{};         ///< of the message, if the filter has one id
  /// The senders whose work is in this result: sender_hash() of each, in 8 bytes.
  base::Bytes visited{};
  base::Bytes attempts{};  ///< with `body`: the AttemptLog of a job or a schedule
  bool is_body_cut = false;
  ChangedKinds kinds{};
  TROUPE_MESSAGE(ScanResult, page, matched, changed, untimed, body, visited, attempts, is_body_cut,
                 kinds)
};
/// Lists or changes the work of the senders that run on one node.
struct ScanWork {
  using Reply = ScanResult;
  control::WorkFilter filter{};
  WorkVerb verb = WorkVerb::list;
  bool is_dry_run = false;
  std::string after{};
  std::uint32_t limit = 0;
  bool with_totals = false;
  std::uint32_t wait_ms = 0;
  std::vector<control::RunningJob> runs{};  ///< of all nodes
  /// Not empty: only these, sorted. The node wakes those that it may hold.
  std::vector<std::string> senders{};
  std::vector<std::string> skipped{};  ///< senders, sorted
  std::uint32_t sleeping_max = 0;
  /// Only 0.6.0 reads it, and would otherwise cancel whole batches. It also sends it.
  bool only_matching = true;
  bool ends_batches = false;  ///< the cancel is for whole batches, and so reaches no other node
  TROUPE_MESSAGE(ScanWork, filter, verb, is_dry_run, after, limit, with_totals, wait_ms, runs,
                 senders, skipped, sleeping_max, only_matching, ends_batches)
};

/// Stands for the name, because a million names would not fit into a message.
[[nodiscard]] constexpr std::uint64_t sender_hash(std::string_view name) {
  return base::fnv1a_64(name);
}

}  // namespace troupe::node
