#include "store/sqlite/file_list.hpp"

#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <ranges>
#include <sstream>
#include <system_error>

#include "store/local_folder.hpp"
#include "store/sqlite/page_checksums.hpp"
#include "store/sqlite/state_file.hpp"

namespace troupe::store {

namespace fs = std::filesystem;

namespace {

std::set<std::string> state_files_among(const fs::path& folder,
                                        const std::vector<std::string>& names) {
  constexpr std::string_view begin = "state.";
  constexpr std::string_view end = ".db";
  std::set<std::string> files;
  for (const std::string& name : names) {
    if (name.starts_with(begin) && name.ends_with(end) &&
        name.find_first_not_of("0123456789", begin.size()) == name.size() - end.size()) {
      files.insert((folder / name).string());
    }
  }
  return files;
}

void require_written(const base::Result<void>& written) {
  if (!written) {
    throw SqliteError{written.error().context};
  }
}

/// A line whose sync has failed must not stay in memory: the next attempt would take it for stored.
void sync_list(const std::string& list) {
  const std::ifstream open{list};
  const base::Result<void> synced = sync_path(list);
  if (!synced) {
    drop_cached_pages(list);
  }
  require_written(synced);
}

/// The file appears when it is complete.
void make_state_file(const std::string& path) {
  const std::string draft = path + ".new";
  require_written(write_file_durably(draft, ""));  // SQLite would let all users read it
  {
    StateFile file{draft};
    static_assert(sqlite_page_bytes == 2'048);
    file.connection().run("PRAGMA page_size=2048");
    file.connection().reserve_checksums();
    file.connection().run("BEGIN");
    file.create_tables();
    file.connection().run("COMMIT");
    file.connection().use_write_ahead_log();
  }
  if (std::rename(draft.c_str(), path.c_str()) != 0) {
    require_written(system_error(path));
  }
  require_written(sync_folder_of(path));
}

}  // namespace

std::string state_file_path(const std::string& folder, int number) {
  return (fs::path{folder} / ("state." + std::to_string(number) + ".db")).string();
}

std::string file_list_path(const std::string& folder) {
  return (fs::path{folder} / "files").string();
}

std::string owner_lock_path(const std::string& file) {
  return fs::path{file}.replace_extension(".owner").string();
}

std::set<std::string> listed_state_files(const std::string& folder) {
  const auto text = read_small_file(file_list_path(folder));
  if (!text && text.error().code != base::Errc::not_found) {
    throw FailedRead{text.error()};
  }
  std::istringstream list{text.value_or("")};
  return state_files_among(folder,
                           std::ranges::to<std::vector>(std::views::istream<std::string>(list)));
}

std::set<std::string> present_state_files(const std::string& folder) {
  const auto names = names_in_folder(folder);
  if (!names) {
    throw SqliteError{names.error().context};
  }
  return state_files_among(folder, *names);
}

bool is_empty_file(const std::string& file) {
  std::error_code ignored;
  return fs::file_size(file, ignored) == 0;
}

void prepare_state_file(const std::string& folder, int number) {
  const std::string path = state_file_path(folder, number);
  const std::string list = file_list_path(folder);
  const auto is_missing = [&] {
    return !present_state_files(folder).contains(path) || is_empty_file(path);
  };
  try {
    if (listed_state_files(folder).contains(path)) {
      sync_list(list);  // the process that listed it may have been killed before its sync
      return;
    }
  } catch (const FailedRead&) {
    // After a failed sync, Linux may fail to read that page until it is written again. A second
    // line does no harm. But a new file must never stand in for a listed one that is lost.
    if (is_missing()) {
      throw;
    }
  }
  if (::access(list.c_str(), R_OK | W_OK) != 0) {
    require_written(system_error(list));
  }
  if (is_missing()) {
    make_state_file(path);
  } else if (StateFile{path}.progress().commits > 0) {
    return;
  }
  // The blank parts it from what a power cut has left of a line.
  const std::string line = " " + fs::path{path}.filename().string() + "\n";
  if (!(std::ofstream{list, std::ios::app} << line << std::flush)) {
    require_written(system_error(list));
  }
  sync_list(list);
  // The failed sync of another process drops this line together with its own.
  if (!listed_state_files(folder).contains(path)) {
    throw SqliteError{list + " could not be synced"};
  }
}

}  // namespace troupe::store
