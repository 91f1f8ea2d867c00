#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <tuple>

#include "store/sqlite/sqlite_connection.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// One state does not match its checksum. The other states of its file can still be used.
class DamagedState : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// A file's row for a name, without the fields. The default stands for a missing row.
struct StateHead {
  std::uint64_t row = 0;         ///< SQLite's rowid
  std::uint64_t holder = 0;      ///< the highest epoch that has begun to open the name here
  std::uint64_t epoch = 0;       ///< of the holder that has the state
  std::uint64_t generation = 0;  ///< grows when an erased name is opened
  bool is_erased = false;
  std::uint64_t version = 0;
  base::WallTime due = StateStore::never_due;
  std::uint64_t entries = 0;   ///< how many
  std::uint64_t checksum = 0;  ///< of the fields
  std::uint64_t bytes = 0;     ///< of the fields

  [[nodiscard]] bool has_state() const { return !is_erased && version > 0; }
  /// Of the rows of several files, the one with the highest rank counts.
  [[nodiscard]] auto rank() const { return std::tuple{epoch, generation, is_erased, version}; }
};

/// The tables of one SQLite file, with their checksums. It knows nothing of the other files.
///
/// Not thread-safe. Functions throw SqliteError, and those that read also DamagedState.
class StateFile {
 public:
  explicit StateFile(std::string path, int flags = SQLITE_OPEN_READWRITE);

  void create_tables();
  /// Changes all of a row but its fields. Adds the row if `head.row` is 0.
  void write_head(const std::string& name, const StateHead& head);
  /// Stores a save. The entries that it does not name stay.
  void write(const std::string& name, StateHead head, const State& state);
  /// A cheaper write() for a row that exists. `head` must be just as head() has returned it.
  void update(const std::string& name, StateHead head, const State& state);
  /// Stores a whole state in place of what the file has.
  void replace(const std::string& name, StateHead head, const State& state);

  [[nodiscard]] std::uint64_t format();
  [[nodiscard]] StateHead head(const std::string& name);
  /// Call these two in the transaction that has read `head`. read() leaves the entries out.
  [[nodiscard]] State read(const std::string& name, const StateHead& head);
  [[nodiscard]] StateStore::Entries entries(const std::string& name, const StateHead& head);
  void visit_heads(const std::string& prefix,
                   const std::function<void(const std::string&, const StateHead&)>& visit);
  /// Goes on until `visit` returns false, whatever `count_max` says.
  void visit_due(const StateStore::DueQuery& query,
                 const std::function<bool(StateStore::Due)>& visit);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] SqliteConnection& connection() { return connection_; }

 private:
  void write_entries(const std::string& name, StateHead& head, const State& state);
  void write_row(const std::string& name, const StateHead& head, const base::Bytes& fields);
  [[nodiscard]] StateHead checked_head(const std::string& name, const SqliteRows& row) const;
  void require(bool is_whole, const std::string& name) const;

  const std::string path_;
  SqliteConnection connection_;
};

}  // namespace troupe::store
