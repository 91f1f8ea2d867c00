#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/mutex.hpp"
#include "store/commit_requests.hpp"

namespace troupe::store {

/// A server may have closed an idle connection. The table then makes a new one.
template <class Call>
auto with_second_try(Call call) {
  return [call = std::move(call)](StateTable& table) {
    auto result = call(table);
    if (!result && result.error().code == base::Errc::unavailable) {
      return call(table);
    }
    return result;
  };
}

/// The calls of StateStore::read_entries() that wait for nothing but the table.
struct EntryReads {
  using Query = StateStore::EntryQuery;
  using Value = StateStore::EntryPage;

  /// Small reads reach no bound of bytes, and the first one should not wait for thousands.
  static constexpr std::size_t weight_max = 256;
  static std::size_t weight_of(const Query&) { return 1; }
  static base::Result<StateTable::EntryPages> ask(StateTable& table,
                                                  std::span<const Query> queries);
};

/// The calls of StateStore::keep_due_at_once().
struct DueLookups {
  using Query = std::vector<std::string>;
  using Value = Query;

  static constexpr std::size_t weight_max = 1'000;
  static std::size_t weight_of(const Query& names) { return names.size(); }
  static base::Result<std::vector<base::Result<Value>>> ask(StateTable& table,
                                                            std::span<Query> queries);
};

/// Gathers calls of one kind, so that one request serves many. They are answered in their order.
/// A request ends with the call that reaches `Kind::weight_max`, and `Kind::ask()` answers its
/// first calls, at least one.
///
/// Thread-safe, but one thread calls serve().
template <class Kind>
class GatheredCalls {
 public:
  struct Call {
    Kind::Query query;
    StateStore::Callback<typename Kind::Value> done;
  };

  /// Returns true if none was waiting. Then the caller has to see to it that serve() is called.
  [[nodiscard]] bool add(Call call) {
    const base::MutexLock lock{mutex_};
    calls_.push_back(std::move(call));
    return calls_.size() == 1;
  }

  /// Makes one request, and returns what calls back. Without a table, all calls fail. If `has_more`
  /// is set, the caller has to see to another call.
  [[nodiscard]] CommitRequests::Answer serve(StateTable* table, bool& has_more) {
    using Results = std::vector<base::Result<typename Kind::Value>>;
    auto queries = first_queries(table != nullptr ? Kind::weight_max : SIZE_MAX);
    auto asked = table != nullptr ? Kind::ask(*table, queries)
                                  : base::Error{base::Errc::closed, "the store was closed"};
    const auto results = std::make_shared<Results>(asked ? std::move(asked).value()
                                                         : Results(queries.size(), asked.error()));
    TROUPE_CHECK(!results->empty(), "a table answers at least one call");
    std::vector<decltype(Call::done)> callbacks;
    const base::MutexLock lock{mutex_};
    for (; callbacks.size() < results->size(); calls_.pop_front()) {
      callbacks.push_back(std::move(calls_.front().done));
    }
    has_more = !calls_.empty();
    return [results, callbacks = std::move(callbacks)] {
      for (std::size_t i = 0; i < callbacks.size(); ++i) {
        callbacks[i](std::move((*results)[i]));
      }
    };
  }

 private:
  std::vector<typename Kind::Query> first_queries(std::size_t weight_max) {
    std::vector<typename Kind::Query> queries;
    const base::MutexLock lock{mutex_};
    for (std::size_t weight = 0; queries.size() < calls_.size() && weight < weight_max;) {
      weight += Kind::weight_of(queries.emplace_back(calls_[queries.size()].query));
    }
    return queries;
  }

  base::Mutex mutex_;
  std::deque<Call> calls_ TROUPE_GUARDED_BY(mutex_);
};

using EntryRead = GatheredCalls<EntryReads>::Call;

}  // namespace troupe::store
