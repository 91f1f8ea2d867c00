#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/expiry_store.hpp"
#include "base/queue_mark.hpp"
#include "base/state_store.hpp"

namespace troupe::store {

using base::StateStore;
using State = StateStore::State;

/// What a database does for a StateStore, one batch at a time. Its functions mean the same as those
/// of StateStore. They wait for the database, and one thread calls them.
/// Each table keeps packed entries, defers entries, and reads marks. testing/simulated_table.hpp is
/// the simplest one.
///
/// A function that fails may have done its work nevertheless; the caller repeats it. To do it twice
/// changes nothing.
class StateTable {
 public:
  struct Open {
    std::string name;
    std::uint64_t epoch = 0;
    State state;              ///< the answer
    bool is_refused = false;  ///< the other answer
    std::string damage{};     ///< not empty: why this one state cannot be read
    bool is_unfinished = false;  ///< it has no answer yet; see open_in_turns()
    StateStore::Callback<State> done{};  ///< the caller's; a table leaves it alone
  };
  /// Says where a value was written ahead. Only the table understands it, and may keep a weak_ptr
  /// to learn that the save was given up.
  using Receipt = std::shared_ptr<const base::Bytes>;
  using Receipts = std::map<std::string, Receipt>;  ///< by the key of the entry
  struct Save {
    std::string name;
    std::uint64_t epoch = 0;
    State state;
    bool is_refused = false;  ///< the answer
    Receipts ahead{};         ///< `state` has these entries too
    bool is_damaged = false;  ///< it was refused for damage, and not for another holder
    /// The callbacks of this save, and of those that have joined it. A table leaves them alone.
    StateStore::Callback<void> done{};
    std::vector<StateStore::Callback<void>> joined{};
  };
  /// An entry with StateStore::value_prefix. It points into its save.
  struct Value {
    Save* save = nullptr;
    const std::string* key = nullptr;
    base::ByteView bytes;
  };

  /// Appends the values that the save brings, unless they were written ahead.
  static void add_values_left(Save& save, std::vector<Value>& values) {
    for (const auto& [key, bytes] : save.state.entries) {
      if (key.starts_with(StateStore::value_prefix) && !bytes.empty() && !save.state.is_gone &&
          !save.ahead.contains(key)) {
        values.push_back({&save, &key, bytes});
      }
    }
  }

  virtual ~StateTable() = default;
  virtual base::Result<void> open(std::span<Open> batch) = 0;
  /// As open(), but it leaves work unfinished that would keep saves waiting. The caller repeats
  /// such opens until they have answers, and lets no later open of their names pass them.
  virtual base::Result<void> open_in_turns(std::span<Open> batch) { return open(batch); }
  /// All of the batch is stored, or nothing. A refused save does not hinder the others.
  /// After a refusal, the caller gives no save of that holder until it has opened the name again.
  /// A save with `is_gone` that has failed may be repeated, although its state is gone by then.
  /// After a failure, the receipts of the batch are void.
  virtual base::Result<void> save(std::span<Save> batch) = 0;
  /// As save(), and open() follows for `next`, if this succeeds. A table may begin that within this
  /// commit.
  virtual base::Result<void> save_before(std::span<Save> batch, std::span<const Open> /*next*/) {
    return save(batch);
  }
  /// Writes values where no reader sees them, so that their save has little left to write. On
  /// success their saves have receipts. The table removes the values whose save never succeeds.
  virtual base::Result<void> write_ahead(std::span<const Value> values) {
    for (const Value& each : values) {
      each.save->ahead[*each.key] = nullptr;
    }
    return {};
  }
  virtual base::Result<State> read(const std::string& name) = 0;
  virtual base::Result<void> erase(const std::string& name) = 0;
  virtual base::Result<std::vector<StateStore::Row>> list(const std::string& prefix) = 0;
  virtual base::Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery&) {
    return std::vector<StateStore::Due>{};
  }
  virtual base::Result<StateStore::Page> list_page(const StateStore::PageQuery&) {
    return base::Error{base::Errc::unavailable, "this table cannot list in pages"};
  }
  virtual base::Result<StateStore::EntryPage> read_entries(const StateStore::EntryQuery& query) {
    auto state = read(query.name);
    if (!state) {
      return state.error();
    }
    return StateStore::EntryPage{std::move(state).value()};
  }
  using EntryPages = std::vector<base::Result<StateStore::EntryPage>>;
  /// read_many_entries() begins no further page once it has so many bytes.
  static constexpr std::size_t read_bytes_max = std::size_t{8} << 20U;
  /// Answers the first queries, and at least one.
  virtual base::Result<EntryPages> read_many_entries(
      std::span<const StateStore::EntryQuery> queries) {
    EntryPages pages;
    for (std::size_t bytes = 0; pages.size() < queries.size() && bytes < read_bytes_max;) {
      auto page = read_entries(queries[pages.size()]);
      if (page) {
        bytes += page->state.fields.size();
        for (const auto& [key, value] : page->state.entries) {
          bytes += key.size() + value.size();
        }
      } else if (page.error().code == base::Errc::unavailable) {
        return page.error();
      }
      pages.push_back(std::move(page));
    }
    return pages;
  }
  virtual base::Result<void> set_fields(const std::string&, const base::Bytes&) {
    return base::Error{base::Errc::unavailable, "this table cannot set fields"};
  }

  /// In any order.
  virtual base::Result<std::vector<std::string>> keep_due_at_once(std::vector<std::string> names) {
    return names;
  }

  /// See base::ExpiryStore. A table without these two leaves each state to its actor.
  using ExpiredStates = std::vector<base::ExpiredState>;
  virtual base::Result<ExpiredStates> list_expired(const StateStore::DueQuery& query) {
    auto page = list_due(query);
    if (!page) {
      return page.error();
    }
    ExpiredStates all;
    for (StateStore::Due& due : page.value()) {
      all.push_back({std::move(due)});
    }
    return all;
  }
  /// The removals are sorted by name.
  virtual base::Result<std::size_t> remove_unchanged(std::span<const base::StateRemoval>) {
    return std::size_t{0};
  }

  /// The sums of the marks whose keys are below `next`.
  struct MarkCount {
    base::MarkSums sums{};
    std::string next{base::QueueMark::key_prefix};  ///< empty: all are counted
  };
  /// Counts on, for some milliseconds.
  virtual base::Result<MarkCount> count_marks(MarkCount so_far) {
    so_far.next.clear();
    return so_far;
  }
  virtual base::Result<base::MarkPage> list_marks(const base::MarkQuery&) {
    return base::MarkPage{};
  }

  /// A round trip without work. False if it fails, or if the table is in this process.
  virtual bool ping() { return false; }
  /// Whether begin_open() and begin_save() may be called while a batch is under way.
  [[nodiscard]] virtual bool can_overlap() const { return true; }
  /// Waits for the answer. Call these in the order of their batches, and before any other function
  /// that asks the database. If one fails, drop the later ones.
  using Finish = std::function<base::Result<void>()>;
  /// As open() and save(), but they only send the batch.
  virtual Finish begin_open(std::span<Open> batch) {
    return [this, batch] { return open(batch); };
  }
  virtual Finish begin_save(std::span<Save> batch) {
    return [this, batch] { return save(batch); };
  }

  [[nodiscard]] virtual bool skips_same_fields() const { return false; }
  /// About so many bytes of values go into one commit.
  [[nodiscard]] virtual std::size_t ahead_bytes() const { return std::size_t{1} << 20U; }
  /// A second connection, on which another thread calls list(), list_page() and read_entries().
  /// It connects at its first request. Null: this table does that work too.
  [[nodiscard]] virtual std::unique_ptr<StateTable> make_reader() { return nullptr; }
  /// Does a little of the work that no request waits for. Returns whether more is left.
  virtual bool tidy() { return false; }
  /// See StateStore::Health. tidy() finds it out.
  [[nodiscard]] virtual std::string old_snapshot() const { return {}; }
};

}  // namespace troupe::store
