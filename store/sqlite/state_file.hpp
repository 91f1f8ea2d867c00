#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "store/format/progress_mark.hpp"
#include "store/sqlite/recent_heads.hpp"
#include "store/sqlite/slot_claims.hpp"
#include "store/sqlite/sqlite_connection.hpp"
#include "store/sqlite/state_head.hpp"
#include "store/sqlite/value_rows.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// One state does not match its checksum. The other states of its file can still be used.
class DamagedState : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// How many entries one step of a long task may still write or remove. Saves wait for such a step,
/// which takes some milliseconds.
struct RowBudget {
  std::size_t rows = 4'096;
  std::size_t bytes = std::size_t{1} << 20U;  ///< the last row may exceed it

  [[nodiscard]] static RowBudget unlimited() { return {SIZE_MAX, SIZE_MAX}; }
  [[nodiscard]] bool is_spent() const { return rows == 0 || bytes == 0; }
  /// Call it only while it is not spent.
  void take_row(std::size_t its_bytes) {
    --rows;
    bytes -= std::min(bytes, its_bytes);
  }
};

/// The tables of one SQLite file, with their checksums. It knows nothing of the other files.
/// A state is a row of `state`, with a head and the fields, and any number of rows of `entry`.
/// For an entry with StateStore::value_prefix, it takes and gives the ValueReference.
///
/// Not thread-safe. Functions throw SqliteError, and those that read also DamagedState.
class StateFile {
 public:
  struct Progress {
    std::uint64_t commits = 0;
    std::uint64_t removals = 0;  ///< commits that have removed a row
  };
  /// Returns whether to go on.
  using VisitEntry = std::function<bool(std::string key, base::Bytes value)>;

  explicit StateFile(std::string path, Pages pages = Pages::checked);

  void create_tables();
  /// The index for queue_marks_after(), which a file of 0.3.0 lacks. Reads all entries.
  void create_queue_mark_index();
  void begin();
  /// These two return whether anything was written.
  bool commit();
  bool transact(const std::function<void()>& work);
  /// Since begin().
  [[nodiscard]] bool has_changes() { return connection_.total_changes() != changes_at_begin_; }
  /// Brings all commits that a reader sees onto the disk. After a failed sync, it writes them anew
  /// and empties the log. Call it with the owner's lock, before the first transaction.
  void make_durable();
  /// Notes beside the file that a sync has failed, also for the next process that writes it.
  void note_failed_sync();
  /// Changes all of a row but its fields and packed entries. Adds the row if `head.row` is 0.
  void write_head(const std::string& name, const StateHead& head);
  /// Stores a save. The entries that it does not name stay. A receipt is written in the place of
  /// its value.
  void write(const std::string& name, StateHead head, const State& state,
             const StateTable::Receipts& ahead = {});
  /// A cheaper write() for a row that exists. `head` must be just as head() has returned it.
  void update(const std::string& name, StateHead head, const State& state,
              const StateTable::Receipts& ahead = {});
  /// Stores a whole state in place of what the file has.
  void replace(const std::string& name, StateHead head, const State& state);
  /// The same with the rows of entries that `from` has, one at a time. `from` may be this file.
  /// Changes nothing if one is damaged. The entries of `state` are ignored.
  void copy(const std::string& name, StateHead head, const State& state, StateFile& from,
            const StateHead& from_head);
  /// The end of copy(), for a file that has those rows already.
  void adopt(const std::string& name, StateHead head, const State& state,
             const StateHead& from_head);
  /// Leaves only the claim of a copy that another file outranks. The rows of its entries stay.
  void strip_to_claim(const std::string& name, const StateHead& head);
  /// For a copy that another file outranks, because its head then counts too many. Returns whether
  /// none is left.
  bool remove_some_entries(const std::string& name, RowBudget& budget);
  /// Returns false if the key exists. The caller counts the entry in its head.
  bool add_entry(const std::string& name, const std::string& key, base::ByteView value);
  /// Removes all of a name but its values.
  void remove(const std::string& name);
  void remove_value(std::uint64_t id);
  /// See StateSweeper.
  void note_stale_copies(const std::string& name);
  void note_no_stale_copies(const std::string& name);

  [[nodiscard]] std::uint64_t format();
  [[nodiscard]] Progress progress();
  /// At least so many commits have reached the disk. A file that has fewer has lost its end.
  [[nodiscard]] std::uint64_t synced_commits() const { return synced_commits_.read().position; }
  /// Whether all commits that this connection sees are on the disk for certain.
  [[nodiscard]] bool is_durable();
  [[nodiscard]] std::vector<std::string> names_with_stale_copies(const std::string& from,
                                                                 std::size_t count);
  [[nodiscard]] bool has_stale_copies(const std::string& name);
  /// Empty if the entry has no row.
  [[nodiscard]] base::Bytes entry_row(const std::string& name, const std::string& key);
  [[nodiscard]] StateHead head(const std::string& name);
  /// Call the next six in the transaction that has read `head`. read() leaves the entries out.
  [[nodiscard]] State read(const std::string& name, const StateHead& head);
  [[nodiscard]] base::Bytes packed(const std::string& name, const StateHead& head);
  /// With the entries as StateStore::open() gives them.
  [[nodiscard]] State read_opened(const std::string& name, const StateHead& head);
  void visit_entries(const std::string& name, const StateHead& head, const std::string& from,
                     const VisitEntry& visit);
  /// The entries that are not packed.
  void visit_rows(const std::string& name, const StateHead& head, const std::string& from,
                  const VisitEntry& visit);
  /// Finds a missing row, which a visit does only if it goes from the first one to the last.
  void check_row_count(const std::string& name, const StateHead& head);
  /// In the order of the names. The next two functions read these rows. `from` must outlive them.
  [[nodiscard]] SqliteRows heads_from(const std::string& from);
  [[nodiscard]] static std::string name_in(const SqliteRows& row);
  [[nodiscard]] StateHead checked_head(const std::string& name, const SqliteRows& row) const;
  /// Goes on until `visit` returns false, whatever `count_max` says.
  void visit_due(const StateStore::DueQuery& query,
                 const std::function<bool(StateStore::Due)>& visit);
  [[nodiscard]] bool has_queue_mark_index();
  /// The entries that are a base::QueueMark, as rows of key and sender, sorted by both.
  /// `after` must outlive the rows.
  [[nodiscard]] SqliteRows queue_marks_after(const base::MarkRow& after);

  [[nodiscard]] SlotClaims& claims() { return claims_; }
  [[nodiscard]] ValueRows& values() { return values_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  /// Whether it had lost its end when it was opened.
  [[nodiscard]] bool is_cut() const { return is_cut_; }
  [[nodiscard]] SqliteConnection& connection() { return connection_; }

 private:
  void write_entries(const std::string& name, StateHead& head, const State& state,
                     const StateTable::Receipts& ahead);
  /// Returns false if the key has no row.
  bool change_entry(const std::string& name, const std::string& key, base::ByteView value);
  void write_row(const std::string& name, StateHead head, const State& state);
  void end_transaction();
  void require(bool is_whole, const std::string& name) const;

  const std::string path_;
  SqliteConnection connection_;
  const bool is_cut_;
  SlotClaims claims_{connection_};
  ValueRows values_{connection_, path_};
  ProgressMark synced_commits_;  ///< in the file "PATH-commits"
  base::Bytes column_;           ///< of packed entries; kept for its memory
  RecentHeads recent_;
  /// Of the file after the last commit. Empty from begin() until the next one has succeeded.
  std::optional<std::uint32_t> data_version_;
  bool is_writing_ = false;
  int changes_at_begin_ = 0;
  bool has_removed_ = false;  ///< in this transaction
};

}  // namespace troupe::store
