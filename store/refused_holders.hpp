#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "store/commit_requests.hpp"

namespace troupe::store {

/// Keeps a holder's saves from the table once one of them was refused. A save has only its own
/// changes of entries, so a later one would tear the state (G15). The table cannot tell: the cause
/// of a refusal may pass, or concern only the rows of that one save.
///
/// Not thread-safe. It remembers a holder until its name is opened here again. No time limit would
/// be safe, because a handler that runs during the refusal may save hours later.
class RefusedHolders {
 public:
  void note_refused(const StateTable::Save& save);
  /// Call it for each open that has its answer.
  void note_opened(const StateTable::Open& open);
  /// Takes the saves of these holders out of `requests`, and marks them as refused.
  [[nodiscard]] CommitRequests take_saves(CommitRequests& requests) const;

  [[nodiscard]] bool is_empty() const { return holders_.empty(); }

 private:
  /// By name and epoch: whether the cause was damage.
  std::map<std::string, std::map<std::uint64_t, bool>> holders_;
};

}  // namespace troupe::store
