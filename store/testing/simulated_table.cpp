#include "store/testing/simulated_table.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/expiry_list.hpp"
#include "base/name_hash.hpp"
#include "base/waiting_list.hpp"
#include "store/format/entry_merger.hpp"
#include "store/format/format.hpp"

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
        each.is_refused = each.epoch < std::max(row.epoch, database_.epoch_min);
        if (!each.is_refused) {
          row.is_erased = false;
          row.epoch = each.epoch;
          each.state = row.state;
          leave_out_entries(each.state);
          leave_out_items(each.state);
        }
      }
      return Result<void>{};
    });
  }

  Result<void> save(std::span<Save> batch) override {
    database_.worked_ += database_.time_a_save * std::ssize(batch);
    const Result<void> saved = transact([&] {
      for (Save& each : batch) {
        if (each.epoch < database_.epoch_min) {
          each.is_refused = true;
          continue;
        }
        if (!database_.ignores_epochs && !database_.rows_.contains(each.name)) {
          each.is_refused = !each.state.is_gone || !removed_.contains({each.name, each.epoch});
          continue;
        }
        auto& row = database_.rows_[each.name];
        each.is_refused = !database_.ignores_epochs && (each.epoch != row.epoch || row.is_erased ||
                                                        each.state.version < row.state.version);
        if (!each.is_refused && each.state.is_gone) {
          database_.rows_.erase(each.name);
          removed_.emplace(each.name, each.epoch);
        } else if (!each.is_refused) {
          check_same_fields(each.state, row.state);
          row.state.apply(each.state);
          take_values(each, row.state);
          database_.saved_bytes += each.state.fields.size();
          for (const auto& [key, value] : each.state.entries) {
            database_.saved_bytes += key.size() + value.size();
            if (value.empty()) {
              row.state.entries.erase(key);
            }
          }
        }
      }
      return Result<void>{};
    });
    for (const Save& each : batch.first(saved ? batch.size() : 0)) {
      removed_.erase({each.name, each.epoch});
    }
    return saved;
  }

  bool ping() override {
    database_.worked_ += database_.round_trip;
    return database_.round_trip > base::Duration{} && !database_.is_away;
  }
  Finish begin_open(std::span<Open> batch) override { return answer_later(open(batch)); }
  Finish begin_save(std::span<Save> batch) override { return answer_later(save(batch)); }

  Result<void> write_ahead(std::span<const Value> values) override {
    std::erase_if(ahead_, [](const auto& each) { return each.first.expired(); });
    std::vector<Receipt> receipts;
    const Result<void> written = transact([&] {
      for (const Value& each : values) {
        receipts.push_back(std::make_shared<const base::Bytes>());
        ahead_[receipts.back()].assign(each.bytes.begin(), each.bytes.end());
      }
      return Result<void>{};
    });
    for (std::size_t i = 0; written && i < values.size(); ++i) {
      values[i].save->ahead[*values[i].key] = receipts[i];
    }
    return written;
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

  Result<StateStore::Page> list_page(const StateStore::PageQuery& query) override {
    return transact([&] {
      StateStore::Page page;
      std::size_t bytes = 0;
      for (auto at = database_.rows_.lower_bound(std::max(query.prefix, query.after + '\0'));
           at != database_.rows_.end() && at->first.starts_with(query.prefix); ++at) {
        const auto& [name, row] = *at;
        if (row.state.fields.empty()) {
          continue;
        }
        page.rows.push_back({name, row.epoch, row.state.version, row.state.fields.size(),
                             query.with_fields ? row.state.fields : base::Bytes{}});
        bytes += page.rows.back().fields.size();
        if (page.rows.size() >= query.count_max || bytes >= StateStore::page_bytes_max) {
          page.next = name;
          break;
        }
      }
      return Result<StateStore::Page>{std::move(page)};
    });
  }

  Result<StateStore::EntryPage> read_entries(const StateStore::EntryQuery& query) override {
    return transact([&]() -> Result<StateStore::EntryPage> {
      const auto row = database_.rows_.find(query.name);
      if (!has_state(row)) {
        return nothing(query.name);
      }
      const State& state = row->second.state;
      StateStore::EntryQuery cut = query;
      ++database_.entry_reads;
      if (query.epoch != 0) {
        if (query.epoch != row->second.epoch || row->second.is_erased) {
          return other_holder(query.name);
        }
        ++database_.item_pages;
        cut.count_max = items_at_a_time(query.count_max);
      }
      StateStore::EntryPage page{{state.version, state.fields, {}, state.due}};
      const std::string& from = std::max(query.prefix, query.from);
      EntryMerger merger{state.packed, from, page_filler(page, cut)};
      auto at = state.entries.lower_bound(from);
      while (at != state.entries.end() && merger.add_row(at->first, at->second)) {
        ++at;
      }
      merger.finish();
      return page;
    });
  }

  Result<void> set_fields(const std::string& name, const base::Bytes& fields) override {
    return transact([&] {
      auto& row = database_.rows_[name];
      row.state.fields = fields;
      ++row.state.version;
      row.is_erased = true;
      return Result<void>{};
    });
  }

  Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery& query) override {
    return transact([&] {
      std::vector<StateStore::Due> page;
      for (const auto& [name, row] : database_.rows_) {
        const base::WallTime time =
            row.state.version == 0 && !row.is_erased ? StateStore::unsaved_due : row.state.due;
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

  Result<std::vector<std::string>> keep_due_at_once(std::vector<std::string> names) override {
    return transact([&] {
      std::erase_if(names, [this](const std::string& name) {
        const auto at = database_.rows_.find(name);
        return !has_state(at) || !base::may_have_outbox(at->second.state.due);
      });
      return Result<std::vector<std::string>>{std::move(names)};
    });
  }

  Result<ExpiredStates> list_expired(const StateStore::DueQuery& query) override {
    auto page = StateTable::list_expired(query);
    if (!page) {
      return page;
    }
    for (base::ExpiredState& each : page.value()) {
      const auto& row = database_.rows_.at(each.due.name);
      bool is_plain = !row.is_erased && row.state.packed.empty() &&
                      row.state.fields.size() <= base::ExpiredState::field_bytes_max &&
                      row.state.entries.size() <= base::ExpiredState::entries_max;
      for (const auto& [key, value] : row.state.entries) {
        const bool is_mark = key.starts_with(base::QueueMark::key_prefix);
        each.has_marks = each.has_marks || is_mark;
        is_plain = is_plain && (is_mark || key.starts_with(StateStore::value_prefix));
      }
      each.version = row.state.version;
      each.fields = is_plain ? row.state.fields : base::Bytes{};
    }
    return page;
  }

  Result<std::size_t> remove_unchanged(std::span<const base::StateRemoval> removals) override {
    return transact([&] {
      std::size_t count = 0;
      for (const base::StateRemoval& each : removals) {
        const auto at = database_.rows_.find(each.due.name);
        if (has_state(at) && !at->second.is_erased && at->second.epoch <= each.epoch &&
            at->second.state.version == each.version && at->second.state.due == each.due.time) {
          database_.rows_.erase(at);
          ++count;
        }
      }
      return Result<std::size_t>{count};
    });
  }

  Result<MarkCount> count_marks(MarkCount so_far) override {
    return transact([&] {
      for (const base::MarkRow& row : marks({})) {
        so_far.sums.add(base::QueueMark::parse(row.key).value());
      }
      so_far.next.clear();
      return Result<MarkCount>{std::move(so_far)};
    });
  }

  Result<base::MarkPage> list_marks(const base::MarkQuery& query) override {
    return transact([&] {
      base::MarkPage page{marks(query)};
      std::ranges::sort(page.rows);
      if (page.rows.size() >= query.count_max) {
        page.rows.resize(query.count_max);
        page.next = page.rows.back();
      }
      return Result<base::MarkPage>{std::move(page)};
    });
  }

  [[nodiscard]] std::string old_snapshot() const override { return database_.old_snapshot; }
  [[nodiscard]] bool skips_same_fields() const override { return true; }
  /// Little, so that small tests write ahead.
  [[nodiscard]] std::size_t ahead_bytes() const override { return std::size_t{128} << 10U; }

 private:
  [[nodiscard]] std::vector<base::MarkRow> marks(const base::MarkQuery& query) const {
    std::vector<base::MarkRow> found;
    for (const auto& [name, row] : database_.rows_) {
      for (auto at = row.state.entries.lower_bound(query.prefix);
           at != row.state.entries.end() && at->first.starts_with(query.prefix); ++at) {
        base::MarkRow mark{at->first, name};
        if (query.slots[base::slot_of_name(name)] && query.after < mark) {
          found.push_back(std::move(mark));
        }
      }
    }
    return found;
  }

  /// The batch is carried out, also if one before it has failed. A pipeline waits for the last
  /// eighth of a round trip.
  Finish answer_later(const Result<void>& result) {
    database_.overlapped += under_way_.use_count() > 1 ? 1 : 0;
    return [this, result, counted = under_way_] {
      database_.worked_ += database_.round_trip / 8;
      return result;
    };
  }

  /// A receipt serves once.
  void take_values(const Save& save, State& state) {
    for (const auto& [key, receipt] : save.ahead) {
      auto value = ahead_.extract(receipt);
      TROUPE_CHECK(!value.empty(), "a save has a receipt that is void");
      state.entries[key] = std::move(value.mapped());
    }
  }

  /// Much sooner than a real table, so that small tests meet it.
  static void leave_out_entries(State& state) {
    state.entries.erase(state.entries.lower_bound(StateStore::deferred_prefix), state.entries.end());
    const auto first = state.entries.lower_bound(StateStore::sender_prefix);
    const auto end = state.entries.lower_bound(StateStore::behind_senders);
    state.lacks_senders = std::distance(first, end) > 2;
    if (state.lacks_senders) {
      state.entries.erase(std::next(first, 2), end);
    }
  }

  [[nodiscard]] std::size_t items_at_a_time(std::size_t bound) const {
    return database_.items_a_page == 0 ? bound : std::min(bound, database_.items_a_page);
  }

  void leave_out_items(State& state) const {
    auto at = state.entries.lower_bound(StateStore::item_prefix);
    const auto end = state.entries.lower_bound(StateStore::behind_items);
    std::size_t bytes = 0;
    for (std::size_t left = items_at_a_time(StateStore::items_opened_max); at != end; ++at) {
      bytes += at->first.size() + at->second.size();
      if (left-- == 0 || bytes > StateStore::item_bytes_opened_max) {
        break;
      }
    }
    state.lacks_items = at != end;
    state.entries.erase(at, end);
  }

  /// A real table would keep the stored fields, under the checksum of the others.
  void check_same_fields(const State& save, const State& stored) {
    if (save.has_same_fields && !database_.ignores_epochs) {
      TROUPE_CHECK(save.fields == stored.fields, "a save takes other fields for the stored ones");
      ++database_.saves_of_same_fields;
    }
  }

  template <class Iterator>
  [[nodiscard]] bool has_state(Iterator at) const {
    return at != database_.rows_.end() && at->second.state.version > 0;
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
  std::shared_ptr<int> under_way_ = std::make_shared<int>();  ///< each such batch has a share
  std::set<std::pair<std::string, std::uint64_t>> removed_;  ///< without an answer; name and epoch
  std::map<std::weak_ptr<const base::Bytes>, base::Bytes, std::owner_less<>> ahead_;  ///< by receipt
};

base::WallTime SimulatedDatabase::due_after(base::WallTime time) const {
  base::WallTime next = StateStore::never_due;
  for (const auto& [name, row] : rows_) {
    const base::WallTime due = base::WaitingList::holds(row.state.due)
                                   ? base::WaitingList::at(row.state.due).time
                                   : base::ExpiryList::time_of(row.state.due);
    if (due > time) {
      next = std::min(next, due);
    }
  }
  return next;
}

std::unique_ptr<StateTable> SimulatedDatabase::connect() {
  return std::make_unique<SimulatedTable>(*this);
}

}  // namespace troupe::store::testing
