#include "store/testing/simulated_table.hpp"

#include <algorithm>
#include <utility>

#include "base/name_hash.hpp"

namespace troupe::store::testing {

using base::Errc;
using base::Error;
using base::Result;

class SimulatedTable final : public StateTable {
 public:
  explicit SimulatedTable(SimulatedDatabase& database) : database_(database) {}

  Result<void> open(std::span<Open> batch) override {
    return transact([&] {
      for (Open& each : batch) {
        auto& row = database_.rows_[each.name];
        each.is_refused = each.epoch < row.epoch;
        if (!each.is_refused) {
          row.state = row.is_erased ? State{} : row.state;
          row.is_erased = false;
          row.epoch = each.epoch;
          each.state = row.state;
        }
      }
      return Result<void>{};
    });
  }

  Result<void> save(std::span<Save> batch) override {
    return transact([&] {
      for (Save& each : batch) {
        auto& row = database_.rows_[each.name];
        each.is_refused = !database_.ignores_epochs && (each.epoch != row.epoch || row.is_erased ||
                                                        each.state.version < row.state.version);
        if (!each.is_refused) {
          row.state.apply(each.state);
          for (const auto& [key, value] : each.state.entries) {
            if (value.empty()) {
              row.state.entries.erase(key);
            }
          }
        }
      }
      return Result<void>{};
    });
  }

  Result<State> read(const std::string& name) override {
    return transact([&] {
      const auto at = database_.rows_.find(name);
      if (!has_state(at)) {
        return Result<State>{nothing(name)};
      }
      const State& state = at->second.state;
      return Result<State>{State{state.version, state.fields, {}, state.due}};
    });
  }

  Result<void> erase(const std::string& name) override {
    return transact([&] {
      const auto at = database_.rows_.find(name);
      if (!has_state(at)) {
        return Result<void>{nothing(name)};
      }
      at->second.state = {};
      at->second.is_erased = true;
      return Result<void>{};
    });
  }

  Result<std::vector<StateStore::Row>> list(const std::string& prefix) override {
    return transact([&] {
      std::vector<StateStore::Row> rows;
      for (auto at = database_.rows_.lower_bound(prefix);
           at != database_.rows_.end() && at->first.starts_with(prefix); ++at) {
        if (has_state(at)) {
          const auto& [name, row] = *at;
          rows.push_back({name, row.epoch, row.state.version, row.state.fields.size()});
        }
      }
      return Result<std::vector<StateStore::Row>>{std::move(rows)};
    });
  }

  Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery& query) override {
    return transact([&] {
      std::vector<StateStore::Due> page;
      for (const auto& [name, row] : database_.rows_) {
        const base::WallTime time = row.state.due;
        if (time != StateStore::never_due && time <= query.until &&
            query.slots[base::slot_of_name(name)] && query.after < StateStore::Due{time, name}) {
          page.push_back({time, name});
        }
      }
      std::ranges::sort(page);
      page.resize(std::min(page.size(), query.count_max));
      return Result<std::vector<StateStore::Due>>{std::move(page)};
    });
  }

 private:
  template <class Iterator>
  [[nodiscard]] bool has_state(Iterator at) const {
    return at != database_.rows_.end() && !at->second.is_erased && at->second.state.version > 0;
  }

  template <class Work>
  std::invoke_result_t<Work> transact(Work work) {
    if (database_.is_away || database_.random_.chance(database_.failing)) {
      return Error{Errc::unavailable, "the database does not answer"};
    }
    auto result = work();
    if (database_.random_.chance(database_.losing_answers)) {
      return Error{Errc::unavailable, "the connection broke before the answer came"};
    }
    return result;
  }

  static Error nothing(const std::string& name) { return {Errc::not_found, "no state of " + name}; }

  SimulatedDatabase& database_;
};

std::unique_ptr<StateTable> SimulatedDatabase::connect() {
  return std::make_unique<SimulatedTable>(*this);
}

}  // namespace troupe::store::testing
