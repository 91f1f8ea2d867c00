#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "jobs/admin/stored_values.hpp"
#include "jobs/admin/work_findings.hpp"

namespace troupe::node {

/// Reads the work of senders from the store, and wakes none of them. Belongs to one coroutine.
class StoredSenders {
 public:
  struct Sender {
    std::string name;
    bool may_have_outbox = false;
    base::WallTime due{};
  };
  /// Gets all selected work of one sender.
  using Take = std::function<void(const Sender& sender, WorkFindings&& found)>;
  struct Outcome {
    std::size_t ended = 0;  ///< so many of the first senders were read or have failed
    std::size_t failed = 0;
    std::string failure{};  ///< of the first one
    bool is_late = false;
  };

  explicit StoredSenders(StoredValues store) : store_(std::move(store)) {}

  /// The names with this prefix that have something to do by `until`, sorted. Unless `count_max` is
  /// 0, it ends when it has so many. It never passes over the states that only expire.
  [[nodiscard]] actors::Task<base::Result<std::vector<Sender>>> list(
      base::WallTime until, std::string prefix = {}, std::size_t count_max = 0) const;
  /// Ends early when `findings` want no further sender. The arguments outlive the coroutine.
  [[nodiscard]] actors::Task<Outcome> read(const std::vector<Sender>& senders,
                                           const WorkSelection& selection,
                                           const WorkFindings& findings, Take take) const;

 private:
  const StoredValues store_;
};

}  // namespace troupe::node
