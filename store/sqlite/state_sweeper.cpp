#include "store/sqlite/state_sweeper.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "store/process_lock.hpp"
#include "store/sqlite/file_list.hpp"

namespace troupe::store {

namespace {

/// Saves wait for a step.
constexpr std::size_t names_in_a_step = 512;
constexpr ValueSweeper::Limits values_in_a_step{.rows_seen = 1'024,
                                                .bytes_removed = std::size_t{1} << 20U};
/// A step comes about each second. An attempt that fails has read all entries of a file.
constexpr std::uint32_t steps_between_indexing = 10;
constexpr std::uint32_t steps_after_failed_indexing = 600;

}  // namespace

StateSweeper::StateSweeper(StateFolder& folder, ValueSweeper& values, const StateCopier& copier,
                           std::string own_file)
    : folder_(folder), values_(values), copier_(copier), own_file_(std::move(own_file)) {}

bool StateSweeper::step() {
  folder_.connect();
  std::set<std::string> names;
  bool has_more = false;
  for (StateFile* const file : folder_.files()) {
    const std::size_t share = names_in_a_step / folder_.files().size() + 1;
    std::string& next = next_names_[file->path()];
    const std::vector<std::string> page = file->names_with_stale_copies(next, share);
    names.insert(page.begin(), page.end());
    has_more = has_more || !next.empty() || page.size() == share;
    next = page.size() == share ? page.back() + '\0' : "";
  }
  RowBudget budget;
  if (!names.empty() && sweep(names, budget) && has_more) {
    return true;
  }
  empty_logs();  // first, so that a damaged page of values does not hinder it
  if (budget.is_spent()) {
    return true;
  }
  if (steps_until_indexing_-- == 0) {
    steps_until_indexing_ = steps_after_failed_indexing;
    add_mark_indexes();
    steps_until_indexing_ = steps_between_indexing;
  }
  return sweep_values();
}

void StateSweeper::add_mark_indexes() {
  for (StateFile* const file : folder_.files()) {
    if (!file->has_queue_mark_index()) {
      if_writable(*file, [&] {
        file->make_durable();
        file->transact([&] { file->create_queue_mark_index(); });
      });
    }
  }
}

/// Returns whether it has removed any.
bool StateSweeper::sweep_values() {
  const std::vector<StateFile*> files = folder_.files();
  if (std::ranges::all_of(files, [](StateFile* file) { return file->values().is_empty(); })) {
    return false;
  }
  bool has_removed = false;
  for (StateFile* const file : files) {
    if (file->is_durable() && file->values().is_empty()) {
      continue;
    }
    if_writable(*file, [&] {
      file->make_durable();
      has_removed = file->transact([&] { values_.sweep(*file, values_in_a_step); }) || has_removed;
    });
  }
  return has_removed;
}

void StateSweeper::sweep_now(const std::string& name) {
  RowBudget budget = RowBudget::unlimited();
  sweep({name}, budget);
  empty_logs();
}

/// Returns whether it has changed anything.
bool StateSweeper::sweep(const std::set<std::string>& names, RowBudget& budget) {
  std::vector<StateFile*> files = folder_.files();
  // The own file comes last, because its tombstones wait for the others.
  std::partition(files.begin(), files.end(),
                 [&](const StateFile* file) { return file->path() != own_file_; });
  for (StateFile* const file : files) {
    if (!file->is_durable()) {
      if_writable(*file, [&] { file->make_durable(); });
    }
  }
  bool has_changed = false;
  for (StateFile* const file : files) {
    const auto sweep_rows = [&] {
      // A row goes because of what other files have. A power cut must not take that back.
      if (!std::ranges::all_of(folder_.files(), &StateFile::is_durable)) {
        return;
      }
      for (const std::string& name : names) {
        sweep_row(*file, name, budget);
      }
    };
    if_writable(*file, [&] {
      has_changed = file->transact([&] { folder_.view(sweep_rows, file); }) || has_changed;
    });
  }
  return has_changed;
}

void StateSweeper::sweep_row(StateFile& file, const std::string& name, RowBudget& budget) {
  try {
    const StateHead head = file.head(name);
    if (head.row == 0) {
      file.note_no_stale_copies(name);  // a set_fields() has ended before its copy
      return;
    }
    if (head.is_bare_claim() && file.path() == own_file_ && copier_.is_copying(name)) {
      return;  // its entries are the beginning of a newer copy, and the copier counts on them
    }
    const NewestCopy newest = folder_.newest(name);
    if (head.rank() < newest.head.rank() || newest.tombstones == newest.rows) {
      if (head.is_tombstone() || file.remove_some_entries(name, budget)) {
        file.remove(name);
      }
    } else if (newest.rows == 1) {
      file.note_no_stale_copies(name);
    }
  } catch (const DamagedState&) {
    return;  // nobody knows which copy is the newest, and the start of its actor says so
  }
}

/// A write-ahead log has earlier versions of the pages, with the rows that were removed.
void StateSweeper::empty_logs() {
  for (StateFile* const file : folder_.files()) {
    const std::uint64_t removals = file->progress().removals;
    if (std::uint64_t& emptied_at = emptied_at_[file->path()]; emptied_at != removals) {
      if_writable(*file, [&] {
        emptied_at = file->connection().try_to_empty_log() ? removals : emptied_at;
      });
    }
  }
}

void StateSweeper::if_writable(const StateFile& file, const std::function<void()>& work) const {
  const auto lock = ProcessLock::take(owner_lock_path(file.path()));
  if (lock || file.path() == own_file_) {
    work();
  }
}

}  // namespace troupe::store
