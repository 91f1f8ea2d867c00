#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/work_protocol.hpp"

// What nodes ask each other about work.

namespace troupe::node {

enum class WorkVerb : std::uint8_t { list, retry, cancel };

struct ScanResult {
  /// With a change: the first of the changed rows.
  control::WorkPage page{};
  std::uint64_t matched = 0;
  std::uint64_t changed = 0;
  std::uint64_t untimed = 0;  ///< running jobs of which the filter needs a time that nobody knows
  base::Bytes body{};         ///< of the message, if the filter has one id
  /// The senders whose work is in this result: sender_hash() of each, in 8 bytes.
  base::Bytes visited{};
  TROUPE_MESSAGE(ScanResult, page, matched, changed, untimed, body, visited)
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
  TROUPE_MESSAGE(ScanWork, filter, verb, is_dry_run, after, limit, with_totals, wait_ms, runs,
                 senders, skipped)
};

/// FNV-1a with 64 bits. A million names would not fit into a message.
[[nodiscard]] constexpr std::uint64_t sender_hash(std::string_view name) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char c : name) {
    hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  }
  return hash;
}

}  // namespace troupe::node
