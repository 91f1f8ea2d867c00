#include <filesystem>
#include <map>
#include <memory>
#include <utility>

#include "store/copy/store_copy.hpp"
#include "store/format/format.hpp"
#include "store/shared_log.hpp"
#include "store/sqlite/page_checksums.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/sqlite/state_folder.hpp"

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

namespace {

/// A view reads the files one after the other. It shows one moment if none of them has changed by
/// its end. A file that has changed is locked for the next attempt. That of a frozen node does not
/// change, so nobody waits for its lock.
class FolderExport {
 public:
  FolderExport(const std::string& folder, StateMachine& names, StoreVisitor& visitor,
               bool skips_unreadable)
      : path_(folder),
        names_(names),
        visitor_(visitor),
        states_(
            folder + "/states", [&visitor](const auto& text) { visitor.on_damage(text); },
            skips_unreadable) {}

  Result<void> run();

 private:
  static constexpr int attempts_max = 100'000;

  /// A second connection, which sees the present, and verifies the checksums of pages.
  struct Probe {
    std::unique_ptr<StateFile> file;  ///< null: it is too damaged for any node to write it
    bool is_locked = false;
  };

  Probe& probe_of(const StateFile& file);
  void check_pages(const StateFile& file);
  Result<void> open_names();
  bool is_one_moment();
  void unlock();
  void visit_all();
  void visit_state(const std::string& name, const NewestCopy& found);

  const std::string path_;
  StateMachine& names_;
  StoreVisitor& visitor_;
  std::unique_ptr<Log> log_;
  /// Closed last, because the last connection to a file may write its pages.
  std::map<std::string, Probe> probes_;
  StateFolder states_;
  std::uint64_t rows_ = 0;
};

Result<void> FolderExport::run() {
  states_.connect();
  for (const StateFile* const file : states_.files()) {
    check_pages(*file);
  }
  Result<void> names = open_names();
  bool is_done = false;
  for (int attempt = 0; names && !is_done && attempt < attempts_max; ++attempt) {
    states_.view([&] {
      names = log_->read();
      is_done = names && is_one_moment();
      if (is_done) {
        unlock();
        visit_all();
      }
    });
  }
  return is_done || !names ? names : Error{Errc::timed_out, path_ + " never stood still"};
}

FolderExport::Probe& FolderExport::probe_of(const StateFile& file) {
  const auto [at, is_new] = probes_.try_emplace(file.path());
  if (is_new) {
    try {
      auto opened = std::make_unique<StateFile>(file.path());
      (void)opened->progress();
      at->second.file = std::move(opened);
    } catch (const FailedRead& error) {
      states_.skip_or_throw(error);
    } catch (const DamagedPage& error) {
      visitor_.on_damage(error.what());
    }
  }
  return at->second;
}

void FolderExport::check_pages(const StateFile& file) {
  try {
    if (StateFile* const probe = probe_of(file).file.get()) {
      probe->values().accept_rows();
      if (auto rows = probe->connection().query("PRAGMA quick_check(1)");
          !rows.next() || rows.text(0) != "ok") {
        if (take_failed_read()) {
          throw FailedRead{file.path()};
        }
        throw DamagedPage{damaged_file(file.path(), "has a damaged page").context};
      }
      auto count = probe->connection().query("SELECT count(*) FROM state");
      rows_ += count.next() ? count.number(0) : 0;
    }
  } catch (const FailedRead& error) {
    states_.skip_or_throw(error);
  } catch (const DamagedPage& error) {
    visitor_.on_damage(error.what());
  }
}

Result<void> FolderExport::open_names() {
  SharedLogOptions options{.folder = path_ + "/names", .boot = {}, .is_read_only = true};
  auto log = SharedLog::open(options, names_, base::Random{0});
  if (!log && log.error().code == Errc::malformed) {
    visitor_.on_damage(log.error().context);
    options.skips_damage = true;
    log = SharedLog::open(options, names_, base::Random{0});
  }
  TROUPE_RETURN_IF_ERROR(log);
  log_ = std::move(log).value();
  return {};
}

bool FolderExport::is_one_moment() {
  bool is_unchanged = true;
  for (StateFile* const file : states_.files()) {
    Probe& probe = probe_of(*file);
    if (probe.file && probe.file->progress().commits != file->progress().commits) {
      is_unchanged = false;
      probe.is_locked = probe.is_locked || probe.file->connection().try_to_begin_writing();
    }
  }
  return is_unchanged && !states_.has_new_file();
}

void FolderExport::unlock() {
  for (auto& [path, probe] : probes_) {
    if (std::exchange(probe.is_locked, false)) {
      probe.file->connection().run("ROLLBACK");
    }
  }
}

void FolderExport::visit_all() {
  visitor_.on_begin(rows_);
  states_.visit_names("", [this](const auto& name, const auto& found, const auto& /*damage*/) {
    if (found.head.has_state()) {
      visit_state(name, found);
    }
    return true;
  });
}

void FolderExport::visit_state(const std::string& name, const NewestCopy& found) {
  try {
    visitor_.on_state({name, found.head.epoch, found.file->read(name, found.head)});
    found.file->visit_entries(name, found.head, "", [&](const auto& key, base::Bytes entry) {
      visitor_.on_entry(key, states_.value_of(name, key, std::move(entry)));
      return true;
    });
  } catch (const FailedRead& error) {
    states_.skip_or_throw(SqliteError{"the state of '" + name + "' in " + error.what()});
  } catch (const DamagedState& error) {
    visitor_.on_damage(error.what());
  } catch (const DamagedPage&) {
    visitor_.on_damage(damaged_state(found.file->path(), name).context);
  }
}

}  // namespace

Result<void> export_folder(const std::string& folder, StateMachine& names, StoreVisitor& visitor,
                           bool skips_unreadable) {
  std::error_code error;
  if (!std::filesystem::exists(folder + "/format", error)) {
    if (error) {
      return Error{Errc::unavailable, folder + ": " + error.message()};
    }
    return std::filesystem::exists(folder + "/names", error)
               ? not_upgraded(folder)
               : Error{Errc::not_found, "there is no store in " + folder};
  }
  if (auto whole = check_store_folder(folder); !whole) {
    if (whole.error().code != Errc::malformed) {
      return whole;
    }
    visitor.on_damage(whole.error().context);
  }
  try {
    return FolderExport{folder, names, visitor, skips_unreadable}.run();
  } catch (const SqliteError& failure) {
    return Error{Errc::unavailable, failure.what()};
  }
}

}  // namespace troupe::store
