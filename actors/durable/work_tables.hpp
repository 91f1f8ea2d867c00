#pragma once

#include <array>
#include <memory>

#include "actors/durable/open_requests.hpp"
#include "actors/durable/work_table.hpp"
#include "base/packed_entries.hpp"

namespace troupe::actors {

/// The tables of one actor, each made on first use. Its source is the only list of their kinds.
///
/// Belongs to the actor's turn.
class WorkTables {
 public:
  WorkTables(WorkOwner& owner, Committer& committer)
      : requests_(owner.id()), context_{owner, committer, requests_} {}

  /// The caller may change it.
  template <class Table>
  [[nodiscard]] Table& get() {
    std::unique_ptr<WorkTable>& table = std::get<Table::table_number>(tables_);
    if (!table) {
      table = std::make_unique<Table>(context_);
    }
    touch();
    return static_cast<Table&>(*table);
  }
  /// Null if it was never used.
  template <class Table>
  [[nodiscard]] const Table* find() const {
    return static_cast<const Table*>(std::get<Table::table_number>(tables_).get());
  }
  template <class Function>
  void for_each(const Function& function) {
    touch();
    for (const std::unique_ptr<WorkTable>& table : tables_) {
      if (table) {
        function(*table);
      }
    }
  }
  [[nodiscard]] OpenRequests& requests() { return requests_; }

  /// Gives each entry to its table, and takes the reminder out of the fields. Entries of a later
  /// release stay in the store.
  [[nodiscard]] base::Result<void> load(base::StateStore::State& opened);
  /// Adds all changes to the save, or without `commits_handler` only the book-keeping.
  void write(base::StateStore::State& save, bool commits_handler);

  /// The sum over all tables. Most messages touch none, so it is kept from rest() to touch().
  [[nodiscard]] const WorkNeeds& needs() {
    if (is_touched_) {
      add_up_needs();
    }
    return needs_;
  }
  /// A table may change from now on.
  void touch() { is_touched_ = true; }
  [[nodiscard]] bool is_touched() const { return is_touched_; }
  void rest() {
    (void)needs();
    is_touched_ = false;
  }

 private:
  void add_up_needs();
  template <class... Tables>
  [[nodiscard]] base::Result<void> load_into(std::string_view key, const base::Bytes& entry);

  OpenRequests requests_;
  const WorkContext context_;
  std::array<std::unique_ptr<WorkTable>, 7> tables_;
  base::PackedEntries packed_;
  WorkNeeds needs_;
  bool is_touched_ = true;
};

}  // namespace troupe::actors
