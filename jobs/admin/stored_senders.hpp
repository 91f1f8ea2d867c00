#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "jobs/admin/stored_values.hpp"
#include "jobs/admin/work_findings.hpp"

// Reads the work of senders from the store, and wakes none of them. The references outlive the
// coroutines.

namespace troupe::node {

struct StoredSender {
  std::string name;
  bool may_have_outbox = false;
  base::WallTime due{};
};
using StoredSenders = std::vector<StoredSender>;

/// By name. Of several with one name, the first stays.
void sort_senders(StoredSenders& senders);
/// The names with this prefix that have something to do by `until`, sorted. Unless `count_max` is
/// 0, it ends when it has so many. It never passes over the states that only expire.
[[nodiscard]] actors::Task<base::Result<StoredSenders>> list_stored_senders(
    const StoredValues& store, base::WallTime until, std::string prefix, std::size_t count_max = 0);

struct SendersRead {
  std::size_t ended = 0;  ///< so many of the first senders were read or have failed
  std::size_t failed = 0;
  std::string failure{};  ///< of the first one
  bool is_late = false;
};
/// `take` gets all selected work of one sender. Ends early when `findings` want no further sender.
[[nodiscard]] actors::Task<SendersRead> read_stored_senders(
    const StoredValues& store, const StoredSenders& senders, const WorkFindings& findings,
    std::function<void(const StoredSender& sender, WorkFindings&& found)> take);

}  // namespace troupe::node
