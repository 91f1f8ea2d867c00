#pragma once

#include <deque>

#include "base/mutex.hpp"
#include "store/commit_requests.hpp"

namespace troupe::store {

/// The calls of StateStore::read_entries() that wait for nothing but the table. They go to it
/// together, and are answered in their order.
///
/// Thread-safe, but one thread calls serve().
class EntryReads {
 public:
  struct Read {
    StateStore::EntryQuery query;
    StateStore::Callback<StateStore::EntryPage> done;
  };

  /// Returns true if none was waiting. Then the caller has to see to it that serve() is called.
  [[nodiscard]] bool add(Read read);
  /// Serves the first ones with one request. Without a table, all fail.
  [[nodiscard]] CommitRequests::Answer serve(StateTable* table, bool& has_more);

 private:
  base::Mutex mutex_;
  std::deque<Read> reads_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::store
