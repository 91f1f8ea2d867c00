#include "store/due_lookups.hpp"

#include <algorithm>
#include <utility>

namespace troupe::store {

bool DueLookups::add(Names names, StateStore::Callback<Names> done) {
  const base::MutexLock lock{mutex_};
  calls_.push_back({std::move(names), std::move(done)});
  return calls_.size() == 1;
}

CommitRequests::Answer DueLookups::serve(StateTable* table, bool& has_more) {
  std::vector<Call> calls;
  Names names;
  {
    const base::MutexLock lock{mutex_};
    for (; !calls_.empty() && (table == nullptr || names.size() < names_max); calls_.pop_front()) {
      const Call& call = calls.emplace_back(std::move(calls_.front()));
      names.insert(names.end(), call.names.begin(), call.names.end());
    }
    has_more = !calls_.empty();
  }
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  base::Result<Names> due = base::Error{base::Errc::closed, "the store was closed"};
  if (table != nullptr) {
    due = table->keep_due_at_once(std::move(names));
  }
  if (due) {
    std::ranges::sort(due.value());
  }
  return [calls = std::move(calls), due = std::move(due)]() mutable {
    for (Call& each : calls) {
      if (due) {
        std::erase_if(each.names, [&](const std::string& name) {
          return !std::ranges::binary_search(due.value(), name);
        });
      }
      each.done(due ? base::Result<Names>{std::move(each.names)} : due.error());
    }
  };
}

}  // namespace troupe::store
