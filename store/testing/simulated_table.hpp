#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/random.hpp"
#include "store/state_table.hpp"

namespace troupe::store::testing {

/// A database in memory that several simulated processes share. What it does is what every
/// StateTable has to do. Not thread-safe.
class SimulatedDatabase {
 public:
  explicit SimulatedDatabase(base::Random random) : random_(random) {}

  /// A process's connection. The database must outlive it.
  [[nodiscard]] std::unique_ptr<StateTable> connect();
  /// Whether anything of the name is left.
  [[nodiscard]] bool has_row(const std::string& name) const { return rows_.contains(name); }
  /// The earliest State::due that is later than `time`.
  [[nodiscard]] base::WallTime due_after(base::WallTime time) const;

  bool is_away = false;         ///< every request fails
  double failing = 0;           ///< the part of the requests that fail and change nothing
  double losing_answers = 0;    ///< the part that is carried out and fails nevertheless
  base::Duration time_a_save{};  ///< for each state in a commit; see SimulatedStore
  bool ignores_epochs = false;  ///< breaks the rule, so that a test can see whether it is noticed
  std::string old_snapshot;     ///< see StateStore::Health
  /// Set it before the processes start. From 2 ms on their commits overlap; see CommitPipeline.
  base::Duration round_trip{};
  std::uint64_t epoch_min = 0;   ///< lower ones are refused, as after a loss of commits
  /// Unless it is 0, a holder gets so many items of its maps at a time, so that small tests page.
  std::size_t items_a_page = 0;
  std::uint64_t item_pages = 0;  ///< that holders have read behind their opens
  std::uint64_t entry_reads = 0;
  std::uint64_t saved_bytes = 0;  ///< of fields and entries
  std::uint64_t saves_of_same_fields = 0;
  std::uint64_t overlapped = 0;  ///< batches that were sent while another was under way

 private:
  friend class SimulatedStore;
  friend class SimulatedTable;
  struct Row {
    std::uint64_t epoch = 0;
    State state;
    bool is_erased = false;  ///< or set: saves are refused until the name is opened
  };

  std::map<std::string, Row> rows_;
  base::Random random_;
  base::Duration worked_{};  ///< in the present commit
};

}  // namespace troupe::store::testing
