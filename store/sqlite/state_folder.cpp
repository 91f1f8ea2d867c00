#include "store/sqlite/state_folder.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <list>
#include <utility>

#include "store/format/format.hpp"
#include "store/sqlite/file_list.hpp"

namespace troupe::store {

namespace {

constexpr int view_attempts_max = 1'000;

}  // namespace

/// Goes through the rows of one file.
struct StateFolder::HeadCursor {
  HeadCursor(StateFile& its_file, const std::string& from)
      : file(its_file), rows(its_file.heads_from(from)) {}

  StateFile& file;
  SqliteRows rows;
  std::string name;
  StateHead head;
  std::string damage;
};

void NewestCopy::merge(StateFile& from, const StateHead& other) {
  if (other.row == 0) {
    return;
  }
  ++rows;
  tombstones += other.is_tombstone() ? 1 : 0;
  holder = std::max(holder, other.holder);
  if (file == nullptr || head.rank() < other.rank()) {
    head = other;
    file = &from;
  }
}

StateFolder::StateFolder(std::string folder, Complain salvage, bool skips_unreadable)
    : folder_(std::move(folder)),
      salvage_(std::move(salvage)),
      skips_unreadable_(skips_unreadable),
      list_(file_list_path(folder_)) {}

void StateFolder::connect() {
  std::error_code missing;
  list_bytes_ = std::filesystem::file_size(list_, missing);
  if (connected_.empty()) {
    for (const std::string& path : listed_state_files(folder_)) {
      add(path);
    }
  }
  const std::set<std::string> present = present_state_files(folder_);
  for (const std::string& path : present) {
    if (!connected_.contains(path) && !is_empty_file(path)) {
      add(path);
    }
  }
  for (StateFile* const each : files_) {
    if (!present.contains(each->path())) {
      throw SqliteError{damaged_file(each->path(), "was deleted").context};
    }
    each->connection().finish_publishing();
  }
}

void StateFolder::add(const std::string& path) {
  Connected& connected = connected_[path];
  std::error_code error;
  const std::uintmax_t bytes = std::filesystem::file_size(path, error);
  if (error && error != std::errc::no_such_file_or_directory) {
    skip_or_throw(SqliteError{path + ": " + error.message()});
    return;
  }
  if (error || bytes == 0) {
    complain(damaged_file(path, error ? "is missing" : "is empty").context);
    return;
  }
  try {
    auto opened = std::make_unique<StateFile>(path, salvage_ ? Pages::unchecked : Pages::checked);
    if (opened->is_cut()) {
      complain(damaged_file(path, "was cut").context);
    }
    opened->connection().finish_publishing();
    check(*opened);
    opened->connection().run("PRAGMA synchronous=FULL");
    opened->connection().run("PRAGMA secure_delete=ON");
    // After most commits that have split a page, SQLite visits its whole cache. That takes longer
    // than a larger cache saves. But a large commit has to stay in memory; see GatheredFrames.
    opened->connection().run("PRAGMA cache_size=-2000");
    opened->connection().run("PRAGMA cache_spill=-8000");
    opened->connection().run("PRAGMA wal_autocheckpoint=16000");
    files_.push_back(opened.get());
    connected.file = std::move(opened);
  } catch (const FailedRead& failure) {
    skip_or_throw(failure);
  } catch (const SqliteError& failure) {
    complain(failure.what());
  }
}

void StateFolder::check(StateFile& file) const {
  const std::string& path = file.path();
  const std::uint64_t marked = file.synced_commits();
  if (const std::uint64_t format = file.format(); format != store_format) {
    throw SqliteError{other_format(path, std::to_string(format)).context};
  }
  const std::uint64_t commits = file.progress().commits;
  if (!file.connection().has_checksums()) {
    complain(damaged_file(path, "has no checksums").context);
  }
  if (commits < marked) {
    const std::string lost = std::to_string(marked - commits);
    complain(damaged_file(path, "or its -wal file has lost the last " + lost + " commits").context);
  }
  if (commits > 0 && !listed_state_files(folder_).contains(path)) {
    complain(path + " is not listed in " + file_list_path(folder_) +
             ". Move it away, or add its name there if it belongs to this store");
  }
}

void StateFolder::complain(const std::string& damage) const {
  if (!salvage_) {
    throw SqliteError{damage};
  }
  salvage_(damage);
}

void StateFolder::skip_or_throw(const SqliteError& failed_read) const {
  if (!skips_unreadable_) {
    throw SqliteError{failed_read.what()};
  }
  complain(failed_read.what());
}

void StateFolder::close() {
  files_.clear();
  connected_.clear();
}

void StateFolder::view(const std::function<void()>& work, const StateFile* written) {
  for (int attempt = 0; attempt < view_attempts_max; ++attempt) {
    connect();
    if (try_view(work, written)) {
      return;
    }
  }
  throw SqliteError{folder_ + ": its files change too fast to be read"};
}

void StateFolder::view_listed(const std::function<void()>& work, const StateFile& written) {
  for (StateFile* const each : files_) {
    each->connection().finish_publishing();
  }
  if (!has_same_files() || !try_view(work, &written)) {
    view(work, &written);
  }
}

/// A process lists its file before its first commit, and the list only grows.
bool StateFolder::has_same_files() const {
  std::error_code missing;
  return std::filesystem::file_size(list_, missing) == list_bytes_ && !missing &&
         std::ranges::all_of(files_, [](const StateFile* each) {
           return ::access(each->path().c_str(), F_OK) == 0;
         });
}

/// The files are read one after the other. Meanwhile a state may be copied to one that was read,
/// and removed from one that was not. So a view counts only if nothing was removed since the last.
bool StateFolder::try_view(const std::function<void()>& work, const StateFile* written) {
  bool is_whole = true;
  for (auto& [path, each] : connected_) {
    if (each.file && each.file.get() != written) {
      each.file->connection().run("BEGIN");
      const std::uint64_t removals = each.file->progress().removals;
      is_whole = std::exchange(each.removals, removals) == removals && is_whole;
    }
  }
  if (is_whole) {
    work();
  }
  for (StateFile* const each : files_) {
    if (each != written) {
      // SQLite refuses to commit once it has met damage, and a salvage goes on behind that.
      each->connection().run(salvage_ ? "ROLLBACK" : "COMMIT");
    }
  }
  return is_whole;
}

NewestCopy StateFolder::newest(const std::string& name) {
  NewestCopy found;
  for (StateFile* const each : files_) {
    found.merge(*each, each->head(name));
  }
  return found;
}

base::Bytes StateFolder::value_of(const std::string& name, const std::string& key,
                                  base::Bytes entry) {
  if (!key.starts_with(StateStore::value_prefix)) {
    return entry;
  }
  const auto reference = ValueReference::in(entry);
  for (StateFile* const each : files_) {
    if (each->values().file() != reference.file) {
      continue;
    }
    if (auto value = each->values().read(name, key, reference)) {
      return std::move(*value);
    }
  }
  throw DamagedState{damaged_state(folder_ + ", table value", name).context};
}

bool StateFolder::advance(HeadCursor& cursor) const {
  for (;;) {
    cursor.head = {};
    cursor.damage.clear();
    try {
      if (!cursor.rows.next()) {
        return false;
      }
      cursor.name = StateFile::name_in(cursor.rows);
      cursor.head = cursor.file.checked_head(cursor.name, cursor.rows);
      return true;
    } catch (const FailedRead& failure) {
      skip_or_throw(failure);
      return false;
    } catch (const DamagedPage&) {
      const std::string what = "cannot be read after the name '" + cursor.name + "'";
      complain(damaged_file(cursor.file.path(), what).context);
      return false;
    } catch (const DamagedState& error) {
      cursor.damage = error.what();
    }
    if (!salvage_) {
      return true;
    }
    salvage_(cursor.damage);
  }
}

void StateFolder::visit_names(const std::string& from, const VisitName& visit) {
  std::list<HeadCursor> cursors;
  for (StateFile* const each : files_) {
    if (!advance(cursors.emplace_back(*each, from))) {
      cursors.pop_back();
    }
  }
  while (!cursors.empty()) {
    const std::string name = std::ranges::min_element(cursors, {}, &HeadCursor::name)->name;
    NewestCopy found;
    std::string damage;
    for (HeadCursor& cursor : cursors) {
      if (cursor.name == name) {
        found.merge(cursor.file, cursor.head);
        damage = damage.empty() ? cursor.damage : damage;
      }
    }
    if (!visit(name, found, damage)) {
      return;
    }
    for (auto at = cursors.begin(); at != cursors.end();) {
      at = at->name != name || advance(*at) ? std::next(at) : cursors.erase(at);
    }
  }
}

bool StateFolder::has_new_file() const {
  return std::ranges::any_of(present_state_files(folder_), [this](const std::string& path) {
    return !connected_.contains(path) && !is_empty_file(path);
  });
}

StateFile& StateFolder::file(const std::string& path) {
  if (connected_.empty()) {
    connect();
  }
  const auto found = connected_.find(path);
  if (found == connected_.end()) {
    throw SqliteError{damaged_file(path, "was deleted").context};
  }
  return *found->second.file;
}

}  // namespace troupe::store
