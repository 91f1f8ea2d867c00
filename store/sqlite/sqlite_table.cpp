#include "store/sqlite/sqlite_table.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <system_error>
#include <tuple>
#include <utility>

#include "store/format/format.hpp"
#include "store/local_folder.hpp"
#include "store/process_lock.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/sqlite/state_file.hpp"

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

namespace {

constexpr int processes_max = 1'000;
/// So many outdated due times of a file are removed with one list_due().
constexpr std::size_t outdated_max = 256;

/// The newest of what all files know about a name.
struct Newest {
  StateHead head;
  StateFile* file = nullptr;
  std::uint64_t holder = 0;  ///< the highest of all files

  void merge(StateFile& from, const StateHead& other) {
    holder = std::max(holder, other.holder);
    if (file == nullptr || head.rank() < other.rank()) {
      head = other;
      file = &from;
    }
  }
};

/// The process that has this lock may write the file.
std::string lock_of_file(const std::string& path) {
  return std::filesystem::path{path}.replace_extension(".owner").string();
}

std::unique_ptr<StateFile> connect_to(const std::string& path) {
  auto file = std::make_unique<StateFile>(path);
  file->connection().finish_publishing();
  if (const std::uint64_t format = file->format(); format != store_format) {
    throw SqliteError{other_format(path, std::to_string(format)).context};
  }
  file->connection().run("PRAGMA synchronous=FULL");
  return file;
}

Error nothing(const std::string& name) {
  return {Errc::not_found, "no state of '" + name + "'"};
}

/// No two processes write one file. So that none overlooks what another one does at the same
/// moment, each first commits to its own file, and then reads the others: of two that meet, at
/// least one sees the other.
class SqliteTable final : public StateTable {
 public:
  SqliteTable(std::string folder, std::string file, ProcessLock lock)
      : folder_(std::move(folder)), file_(std::move(file)), lock_(std::move(lock)) {}

  Result<void> open(std::span<Open> batch) override {
    return guarded([&] { open_all(batch); });
  }
  Result<void> save(std::span<Save> batch) override {
    return attempt([&] { save_all(batch); });
  }
  Result<State> read(const std::string& name) override;
  Result<void> erase(const std::string& name) override;
  Result<std::vector<StateStore::Row>> list(const std::string& prefix) override;
  Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery& query) override;

 private:
  template <class Work>
  Result<void> guarded(Work work) {
    return attempt([&] {
      connect();
      work();
    });
  }
  /// After an error, all files are opened anew: what SQLite has in memory may differ from the disk.
  template <class Work>
  Result<void> attempt(Work work) {
    Error failure;
    try {
      work();
      return {};
    } catch (const SqliteError& error) {
      failure = {Errc::unavailable, error.what()};
    } catch (const DamagedState& error) {
      failure = {Errc::malformed, error.what()};
    }
    own_.reset();
    others_.clear();
    return failure;
  }
  template <class Work>
  void transact(StateFile& file, Work work) {
    file.connection().run("BEGIN IMMEDIATE");
    work();
    file.connection().run("COMMIT");
  }
  /// Within `work`, each of the other files stays as it is when it is read first.
  template <class Work>
  void read_others(Work work) {
    for (const auto& [path, other] : others_) {
      other->connection().run("BEGIN");
    }
    work();
    for (const auto& [path, other] : others_) {
      other->connection().run("COMMIT");
    }
  }
  template <class Visit>
  void visit_files(Visit visit) {
    visit(*own_);
    for (const auto& [path, other] : others_) {
      visit(*other);
    }
  }

  void connect();
  void open_all(std::span<Open> batch);
  void claim(Open& open);
  void take_over(Open& open);
  void save_all(std::span<Save> batch);
  bool has_successor(const Save& save, std::uint64_t generation);
  Newest newest(const std::string& name);
  bool is_outdated(StateFile& file, const std::string& name);
  void clear_due(StateFile& file, const std::vector<std::string>& names);
  void sweep_own(base::WallTime until);

  const std::string folder_;
  const std::string file_;
  const ProcessLock lock_;
  std::unique_ptr<StateFile> own_;
  std::map<std::string, std::unique_ptr<StateFile>> others_;
  StateStore::Due swept_;  ///< where sweep_own() goes on
};

/// Connects to the own file and to those that are new in the folder, and makes all readable.
void SqliteTable::connect() {
  if (!own_) {
    own_ = connect_to(file_);
  }
  bool is_there = false;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator{folder_, ignored}) {
    const std::string path = entry.path().string();
    if (path == file_) {
      is_there = true;
    } else if (entry.path().extension() == ".db" && !others_.contains(path)) {
      others_.emplace(path, connect_to(path));
    }
  }
  for (const auto& [path, other] : others_) {
    other->connection().finish_publishing();
  }
  if (!is_there) {
    throw SqliteError{file_ + " was deleted; start this node again"};
  }
}

/// The holder of a damaged state is refused. The next open() tells of the damage.
void SqliteTable::save_all(std::span<Save> batch) {
  if (!own_) {
    connect();  // the other files matter only after the commit
  }
  std::vector<std::uint64_t> generations(batch.size());
  transact(*own_, [&] {
    for (std::size_t i = 0; i < batch.size(); ++i) {
      Save& each = batch[i];
      try {
        const StateHead head = own_->head(each.name);
        generations[i] = head.generation;
        each.is_refused = head.row == 0 || head.holder != each.epoch || head.epoch != each.epoch ||
                          head.is_erased || head.version > each.state.version;
        if (!each.is_refused) {
          own_->update(each.name, head, each.state);
        }
      } catch (const DamagedState&) {
        each.is_refused = true;
      }
    }
  });
  connect();
  read_others([&] {
    for (std::size_t i = 0; i < batch.size(); ++i) {
      batch[i].is_refused = batch[i].is_refused || has_successor(batch[i], generations[i]);
    }
  });
}

/// Whether another process has opened the name, or erased its state.
bool SqliteTable::has_successor(const Save& save, std::uint64_t generation) {
  try {
    return std::ranges::any_of(others_, [&](const auto& other) {
      const StateHead head = other.second->head(save.name);
      return head.holder > save.epoch || std::tuple{head.epoch, head.generation, head.is_erased} >
                                             std::tuple{save.epoch, generation, false};
    });
  } catch (const DamagedState&) {
    return true;
  }
}

/// Writes nothing for a name that this file has with the same epoch.
void SqliteTable::open_all(std::span<Open> batch) {
  const auto for_all = [&](void (SqliteTable::*step)(Open&)) {
    for (Open& each : batch) {
      try {
        each.damage.clear();
        (this->*step)(each);
      } catch (const DamagedState& error) {
        each.damage = error.what();
      }
    }
  };
  transact(*own_, [&] { for_all(&SqliteTable::claim); });
  connect();
  transact(*own_, [&] { read_others([&] { for_all(&SqliteTable::take_over); }); });
}

void SqliteTable::claim(Open& open) {
  StateHead head = own_->head(open.name);
  if (head.row == 0 || head.holder < open.epoch) {
    head.holder = open.epoch;
    own_->write_head(open.name, head);
  }
}

void SqliteTable::take_over(Open& open) {
  const Newest found = newest(open.name);
  open.state = {};
  open.is_refused = found.holder > open.epoch;
  if (open.is_refused) {
    return;
  }
  if (!found.head.is_erased) {
    open.state = found.file->read(open.name, found.head);
    open.state.entries = found.file->entries(open.name, found.head);
  }
  const bool is_here = found.file == own_.get();
  StateHead head = is_here ? found.head : own_->head(open.name);
  head.epoch = open.epoch;
  head.generation = found.head.generation + (found.head.is_erased ? 1 : 0);
  head.is_erased = false;
  if (!is_here || found.head.is_erased) {
    own_->replace(open.name, head, open.state);
  } else if (found.head.epoch != open.epoch) {
    own_->write_head(open.name, head);
  }
}

Newest SqliteTable::newest(const std::string& name) {
  Newest found;
  visit_files([&](StateFile& file) { found.merge(file, file.head(name)); });
  return found;
}

Result<State> SqliteTable::read(const std::string& name) {
  Result<State> state = nothing(name);
  const auto done = guarded([&] {
    read_others([&] {
      if (const Newest found = newest(name); found.head.has_state()) {
        state = found.file->read(name, found.head);
      }
    });
  });
  if (!done) {
    return done.error();
  }
  return state;
}

Result<void> SqliteTable::erase(const std::string& name) {
  Newest before;
  Newest after;
  auto erased = guarded([&] {
    before = newest(name);
    if (before.head.has_state()) {
      // Everything that present and earlier holders save is older than this row.
      const StateHead mark{.row = own_->head(name).row,
                           .holder = before.holder,
                           .epoch = before.holder,
                           .generation = before.head.generation,
                           .is_erased = true};
      transact(*own_, [&] { own_->replace(name, mark, {}); });
      connect();
      after = newest(name);
    }
  });
  if (!erased) {
    return erased;
  }
  if (!before.head.has_state()) {
    return nothing(name);
  }
  return after.holder > before.holder
             ? Result<void>{Error{Errc::refused, "'" + name + "' was started at this moment"}}
             : Result<void>{};
}

Result<std::vector<StateStore::Row>> SqliteTable::list(const std::string& prefix) {
  std::map<std::string, Newest> all;
  const auto done = guarded([&] {
    visit_files([&](StateFile& file) {
      file.visit_heads(prefix, [&](const std::string& name, const StateHead& head) {
        all[name].merge(file, head);
      });
    });
  });
  if (!done) {
    return done.error();
  }
  std::vector<StateStore::Row> rows;
  for (const auto& [name, found] : all) {
    if (found.head.has_state()) {
      rows.push_back({name, found.head.epoch, found.head.version, found.head.bytes});
    }
  }
  return rows;
}

Result<std::vector<StateStore::Due>> SqliteTable::list_due(const StateStore::DueQuery& query) {
  std::set<StateStore::Due> page;
  std::map<StateFile*, std::vector<std::string>> outdated;
  const auto add_from = [&](StateFile& file) {
    file.visit_due(query, [&](StateStore::Due due) {
      if (page.size() == query.count_max && (page.empty() || *page.rbegin() < due)) {
        return false;
      }
      if (!is_outdated(file, due.name)) {
        page.insert(std::move(due));
      } else if (outdated[&file].size() < outdated_max) {
        outdated[&file].push_back(std::move(due.name));
      }
      if (page.size() > query.count_max) {
        page.erase(std::prev(page.end()));
      }
      return true;
    });
  };
  const auto done = guarded([&] {
    read_others([&] { visit_files(add_from); });
    sweep_own(query.until);
    for (const auto& [file, names] : outdated) {
      // A file without a process has nobody else to sweep it.
      if (const auto lock = ProcessLock::take(lock_of_file(file->path()))) {
        clear_due(*file, names);
      }
    }
  });
  if (!done) {
    return done.error();
  }
  return std::vector<StateStore::Due>{page.begin(), page.end()};
}

/// Whether another file has a newer row. A damaged state stays due, so that its start reports it.
bool SqliteTable::is_outdated(StateFile& file, const std::string& name) {
  try {
    return !others_.empty() && file.head(name).rank() < newest(name).head.rank();
  } catch (const DamagedState&) {
    return false;
  }
}

/// An actor that moves leaves its due time behind, and each later list would have to skip it.
void SqliteTable::clear_due(StateFile& file, const std::vector<std::string>& names) {
  transact(file, [&] {
    for (const std::string& name : names) {
      if (is_outdated(file, name)) {
        StateHead head = file.head(name);
        head.due = StateStore::never_due;
        file.write_head(name, head);
      }
    }
  });
}

/// Looks at the next few due rows of the own file, in all slots.
void SqliteTable::sweep_own(base::WallTime until) {
  StateStore::DueQuery next{.until = until, .after = std::exchange(swept_, {})};
  next.slots.set();
  std::vector<std::string> names;
  own_->visit_due(next, [&](StateStore::Due due) {
    names.push_back(due.name);
    if (names.size() == outdated_max) {
      swept_ = std::move(due);
    }
    return names.size() < outdated_max;
  });
  read_others([&] { clear_due(*own_, names); });
}

/// Creates a file with its table. It appears when it is complete.
void make_file(const std::string& path) {
  const std::string draft = path + ".new";
  std::filesystem::remove(draft);
  {
    StateFile file{draft, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE};
    file.connection().run("BEGIN");
    file.create_tables();
    file.connection().run("COMMIT");
    auto mode = file.connection().query("PRAGMA journal_mode=WAL");
    if (!mode.next() || mode.text(0) != "wal") {
      throw SqliteError{"this file system has no shared memory for SQLite"};
    }
  }
  std::filesystem::rename(draft, path);
}

}  // namespace

Result<std::unique_ptr<StateTable>> open_sqlite_table(const std::string& folder) {
  if (auto local = require_local_folder(folder); !local) {
    return local.error();
  }
  if (auto upgraded = upgrade_state_files(folder); !upgraded) {
    return upgraded.error();
  }
  for (int number = 1; number <= processes_max; ++number) {
    const std::string path =
        (std::filesystem::path{folder} / ("state." + std::to_string(number))).string();
    auto lock = ProcessLock::take(lock_of_file(path + ".db"));
    if (!lock && lock.error().code == Errc::already_exists) {
      continue;
    }
    if (!lock) {
      return lock.error();
    }
    try {
      if (!std::filesystem::exists(path + ".db")) {
        make_file(path + ".db");
      }
    } catch (const std::exception& error) {
      return Error{Errc::unavailable, path + ".db: " + error.what()};
    }
    return std::unique_ptr<StateTable>{
        std::make_unique<SqliteTable>(folder, path + ".db", std::move(lock).value())};
  }
  return Error{Errc::limit_exceeded, folder + " has too many files"};
}

}  // namespace troupe::store
