#include "store/entry_reads.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/check.hpp"

namespace troupe::store {

namespace {

/// Small reads reach no bound of bytes, and the first one should not wait for thousands.
constexpr std::size_t reads_together_max = 256;

}  // namespace

bool EntryReads::add(Read read) {
  const base::MutexLock lock{mutex_};
  reads_.push_back(std::move(read));
  return reads_.size() == 1;
}

CommitRequests::Answer EntryReads::serve(StateTable* table, bool& has_more) {
  std::vector<StateStore::EntryQuery> queries;
  {
    const base::MutexLock lock{mutex_};
    const std::size_t count =
        table == nullptr ? reads_.size() : std::min(reads_.size(), reads_together_max);
    for (std::size_t i = 0; i < count; ++i) {
      queries.push_back(reads_[i].query);
    }
  }
  base::Result<StateTable::EntryPages> read =
      base::Error{base::Errc::closed, "the store was closed"};
  if (table != nullptr) {
    read = table->read_many_entries(queries);
    // A server may have closed an idle connection. The table then makes a new one.
    if (!read && read.error().code == base::Errc::unavailable) {
      read = table->read_many_entries(queries);
    }
  }
  const auto pages = std::make_shared<StateTable::EntryPages>(
      read ? std::move(read).value() : StateTable::EntryPages(queries.size(), read.error()));
  TROUPE_CHECK(!pages->empty(), "a table answers at least one read");
  std::vector<StateStore::Callback<StateStore::EntryPage>> callbacks;
  const base::MutexLock lock{mutex_};
  while (callbacks.size() < pages->size()) {
    callbacks.push_back(std::move(reads_.front().done));
    reads_.pop_front();
  }
  has_more = !reads_.empty();
  return [pages, callbacks = std::move(callbacks)] {
    for (std::size_t i = 0; i < callbacks.size(); ++i) {
      callbacks[i](std::move((*pages)[i]));
    }
  };
}

}  // namespace troupe::store
