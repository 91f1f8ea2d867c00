#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "base/mutex.hpp"
#include "store/commit_requests.hpp"

namespace troupe::store {

/// Gathers the calls of StateStore::keep_due_at_once(), so that one request serves many.
/// Thread-safe.
class DueLookups {
 public:
  using Names = std::vector<std::string>;
  /// A request ends with the call that reaches so many names.
  static constexpr std::size_t names_max = 1'000;

  /// Returns true if no other call waits. Then the caller has to see to a call of serve().
  [[nodiscard]] bool add(Names names, StateStore::Callback<Names> done);
  /// Makes one request, and returns what calls back. Without a table all calls fail. If
  /// `has_more` is set, the caller has to see to another call.
  [[nodiscard]] CommitRequests::Answer serve(StateTable* table, bool& has_more);

 private:
  struct Call {
    Names names;
    StateStore::Callback<Names> done;
  };

  base::Mutex mutex_;
  std::deque<Call> calls_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::store
