#include "store/shared_log.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <functional>
#include <system_error>
#include <utility>

#include "base/log.hpp"
#include "store/format/folder_upgrade.hpp"
#include "store/format/format.hpp"
#include "store/local_folder.hpp"

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

namespace {

std::string mark_path(const SharedLogOptions& options) {
  return options.folder + "/" + options.name + ".synced";
}

}  // namespace

Result<std::unique_ptr<Log>> SharedLog::open(SharedLogOptions options, StateMachine& machine,
                                             base::Random random) {
  if (auto local = require_local_folder(options.folder); !local && !options.is_read_only) {
    return local.error();
  }
  if (options.boot.empty()) {
    std::getline(std::ifstream{options.boot_path}, options.boot);  // empty if it cannot be read
  }
  std::unique_ptr<Log> log{new SharedLog{std::move(options), machine, random}};
  if (auto read = log->read(); !read) {
    return read.error();
  }
  return log;
}

Result<void> SharedLog::begin_with(const SharedLogOptions& options, base::ByteView snapshot) {
  const std::string path = options.folder + "/" + options.name + ".1";
  const std::uint64_t mark = Checksum{}.add(base::as_text(snapshot)).value();
  Result<void> made = LogFile::make(path, mark, "no boot", snapshot);
  made = made ? sync_path(path) : made;
  made = made ? sync_path(options.folder) : made;
  if (made) {
    ProgressMark{mark_path(options)}.write({.file = 1});
  }
  return made;
}

SharedLog::SharedLog(SharedLogOptions options, StateMachine& machine, base::Random random)
    : options_(std::move(options)),
      machine_(machine),
      random_(random),
      is_in_use_(has_living_owner(options_.folder)),
      boot_(options_.boot),
      synced_(options_.skips_damage ? ProgressMark::Point{}
                                    : ProgressMark{mark_path(options_)}.read()),
      sync_(mark_path(options_), [this](std::uint64_t number) { remove_before(number); }) {}

Result<void> SharedLog::append(base::ByteView entry) {
  if (entry.size() > entry_bytes_max) {
    return Error{Errc::limit_exceeded, "an entry of " + std::to_string(entry.size()) + " bytes"};
  }
  own_.push_back({{entry.begin(), entry.end()}, 0});
  auto appended = append_own();
  if (!appended) {
    own_.pop_back();
  }
  return appended;
}

Result<void> SharedLog::read() {
  if (options_.is_read_only) {
    return follow();
  }
  for (;;) {
    if (auto appended = append_own(); !appended) {
      return appended;
    }
    if (auto applied = apply_loaded(); !applied) {
      return applied;
    }
    // Later syncs of this file would pass over the pages of one that has failed.
    const bool is_spoiled = file_->has_failed_sync();
    if (!is_over_ && !is_spoiled && file_->position() < seal_at_) {
      own_.clear();
      return sync_if_needed();
    }
    if (!is_over_) {
      if (auto sealed = file_->append(EntryKind::sealed, {}); !sealed) {
        return sealed.error();
      }
    }
  }
}

Result<void> SharedLog::sync_if_needed() {
  if (!needs_synced_file_) {
    return {};
  }
  Result<void> synced = sync_.sync_now(*file_, {number_, last_at_});
  needs_synced_file_ = !synced;
  return synced;
}

void SharedLog::sync(const Synced& done) {
  if (is_over_) {
    done(Error{Errc::unavailable, path(number_) + " is sealed, and the next file is not there"});
    return;
  }
  sync_.note(file_, {number_, last_at_}, done);
}

/// Appends what the present file does not have yet: new entries, and those that were too late for
/// the file before.
Result<void> SharedLog::append_own() {
  if (is_over_) {
    if (auto entered = enter_next(); !entered) {
      return entered;
    }
  }
  for (Own& own : own_) {
    if (own.at == 0) {
      const auto at = file_->append(EntryKind::entry, own.entry);
      if (!at) {
        return at.error();
      }
      own.at = *at;
      sync_.note(file_, {number_, own.at});
    }
  }
  return {};
}

Result<void> SharedLog::apply_loaded() {
  if (auto loaded = file_->load(); !loaded) {
    return loaded;
  }
  while (const auto entry = file_->next()) {
    if (auto whole = check_read_part(); !whole) {
      return whole;
    }
    last_at_ = entry->at;
    if (entry->kind == EntryKind::entry) {
      machine_.apply(entry->body);
    } else if (entry->kind == EntryKind::sealed) {
      is_over_ = true;
      knows_next_ = true;
      std::erase_if(own_, [&](const Own& own) { return own.at != 0 && own.at < entry->at; });
      for (Own& late : own_) {
        late.at = 0;
      }
      return {};
    }
  }
  if (file_->is_removed()) {
    return Error{Errc::unavailable, path(number_) + " was deleted; start this node again"};
  }
  if (number_ == synced_.file && file_->position() <= synced_.position) {
    return damaged_file(path(number_),
                        "is cut or damaged at byte " + std::to_string(file_->position()));
  }
  return check_read_part();
}

/// A power cut may leave holes in what was not synced.
Result<void> SharedLog::check_read_part() const {
  const std::uint64_t at = file_->damaged_at();
  if (at == 0 || options_.skips_damage ||
      (!is_of_this_boot_ && synced_ < ProgressMark::Point{number_, at})) {
    return {};
  }
  return damaged_file(path(number_), "is damaged at byte " + std::to_string(at));
}

/// Reads to the end of the newest file.
Result<void> SharedLog::follow() {
  do {
    if (is_over_) {
      const auto all = numbers();
      if (!all) {
        return all.error();
      }
      if (auto entered = enter_newest(*all); !entered || is_over_) {
        return entered;
      }
    }
    if (auto applied = apply_loaded(); !applied) {
      return applied;
    }
  } while (is_over_);
  return {};
}

/// Goes to the newest of these files that has a whole beginning, if it follows the present one.
Result<void> SharedLog::enter_newest(const std::vector<std::uint64_t>& all) {
  if (number_ == 0 && (all.empty() ? 0 : all.front()) < synced_.file) {
    return damaged_file(path(synced_.file), "is missing");
  }
  std::uint64_t broken = 0;
  for (const std::uint64_t number : all) {
    if (number <= number_) {
      break;
    }
    const auto entered = enter(number);
    if (!entered) {
      return entered.error();
    }
    if (*entered) {
      break;
    }
    if (std::error_code ignored; std::filesystem::exists(path(number), ignored)) {
      broken = number;
    }
  }
  const bool may_be_power_cut = broken > synced_.file && (number_ == 0 || !is_of_this_boot_);
  if (broken != 0 && !may_be_power_cut && !options_.skips_damage) {
    return damaged_file(path(broken), "has a damaged beginning");
  }
  return {};
}

/// Goes to the newest file. Makes one if the present file is the newest.
Result<void> SharedLog::enter_next() {
  needs_synced_file_ = needs_synced_file_ || (file_ && file_->has_failed_sync());
  for (;;) {
    const auto all = numbers();
    if (!all) {
      return all.error();
    }
    if (auto entered = enter_newest(*all); !entered) {
      return entered;
    }
    if (!is_over_) {
      return {};
    }
    if (auto made = make(all->empty() ? 1 : all->front() + 1); !made) {
      return made;
    }
  }
}

/// False if the file has no whole beginning.
Result<bool> SharedLog::enter(std::uint64_t number) {
  auto opened = LogFile::open(path(number));
  if (!opened && opened.error().code != Errc::not_found) {
    return opened.error();
  }
  const std::shared_ptr<LogFile> file = opened ? std::move(opened).value() : nullptr;
  const auto boot = file ? file->next() : std::nullopt;
  const auto state = boot ? file->next() : std::nullopt;
  if (!state || state->kind != EntryKind::state) {
    return false;
  }
  const std::string its_boot{base::as_text(boot->body)};
  const bool has_same_boot = !its_boot.empty() && its_boot == boot_;
  // With another boot, the maker of the file may have called reboot() behind the seal.
  if (!(knows_next_ && number == number_ + 1 && has_same_boot) && !machine_.restore(state->body)) {
    return Error{Errc::malformed, path(number) + ": its state cannot be read"};
  }
  // A first file has none before it that could stand in after a power cut.
  needs_synced_file_ = needs_synced_file_ || (number_ == 0 && synced_.file == 0);
  // Another id alone proves no reboot: a container may have its own, or none.
  is_of_this_boot_ = has_same_boot || is_in_use_;
  is_in_use_ = true;
  if (is_of_this_boot_ && std::exchange(boot_, its_boot) != its_boot) {
    base::log(base::LogLevel::info, "store", "{} has another boot id, but is in use", path(number));
  }
  last_at_ = state->at;
  seal_at_ =
      file->position() + std::max<std::uint64_t>(options_.file_bytes_max, state->body.size());
  number_ = number;
  file_ = file;
  is_over_ = false;
  knows_next_ = false;
  if (!is_of_this_boot_ && !options_.is_read_only) {
    if (auto left = leave_earlier_boot(); !left) {
      return left.error();
    }
  }
  return true;
}

Result<void> SharedLog::leave_earlier_boot() {
  if (auto applied = apply_loaded(); !applied) {
    return applied;
  }
  // A process with the file's id may have opened it just now, and have no lock yet. The seal takes
  // that one along to the next file, so the log cannot fork.
  while (!is_over_) {
    if (auto sealed = file_->append(EntryKind::sealed, {}); !sealed) {
      return sealed.error();
    }
    if (auto applied = apply_loaded(); !applied) {
      return applied;
    }
  }
  machine_.reboot();
  knows_next_ = false;
  // If the next power cut lost the new file, reboot() would start from the same state again.
  needs_synced_file_ = true;
  return {};
}

Result<void> SharedLog::make(std::uint64_t number) {
  const base::Bytes state = machine_.snapshot();
  is_in_use_ = true;
  // A disk that goes on failing then leaves no row of spoiled files.
  const bool is_synced = needs_synced_file_ || number_ == 0;
  return LogFile::make(path(number), random_.next(), boot_, state,
                       is_synced ? LogFile::Draft::synced : LogFile::Draft::unsynced);
}

/// A file goes only when a later one is on the disk. The one before that stays, for a process that
/// lists the folder just now. Processes that still read an older file have it open. One that was
/// frozen for long may make an older file again; nobody enters it, because enter_next() takes the
/// newest.
void SharedLog::remove_before(std::uint64_t synced) const {
  std::error_code ignored;
  for (const auto& file : names_in_folder(options_.folder).value_or(std::vector<std::string>{})) {
    const auto [number, rest] = number_of(file);
    if (number != 0 && number + 1 < synced) {
      std::filesystem::remove(options_.folder + "/" + file, ignored);
    }
  }
}

std::string SharedLog::path(std::uint64_t number) const {
  return options_.folder + "/" + options_.name + "." + std::to_string(number);
}

/// The number in a file's name, or 0, and what follows it: nothing, or the ending of a draft.
std::pair<std::uint64_t, std::string> SharedLog::number_of(const std::string& file) const {
  const std::string prefix = options_.name + ".";
  if (!file.starts_with(prefix)) {
    return {};
  }
  std::uint64_t number = 0;
  const char* const end = file.data() + file.size();
  const char* const rest = std::from_chars(file.data() + prefix.size(), end, number).ptr;
  return {number, std::string{rest, end}};
}

Result<std::vector<std::uint64_t>> SharedLog::numbers() const {
  std::vector<std::uint64_t> all;
  const auto files = names_in_folder(options_.folder);
  // A missing folder has no files, and making one fails. One that cannot be read may have any.
  if (!files && files.error().code != Errc::not_found) {
    return files.error();
  }
  for (const auto& file : files.value_or(std::vector<std::string>{})) {
    const auto [number, rest] = number_of(file);
    if (number != 0 && rest.empty()) {
      all.push_back(number);
    }
  }
  std::sort(all.begin(), all.end(), std::greater<>{});
  return all;
}

}  // namespace troupe::store
