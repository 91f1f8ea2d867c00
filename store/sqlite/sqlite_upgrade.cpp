#include "store/sqlite/sqlite_upgrade.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <sstream>

#include "base/log.hpp"
#include "base/text/classic_locale.hpp"
#include "store/format/folder_upgrade.hpp"
#include "store/format/format.hpp"
#include "store/local_folder.hpp"
#include "store/log_file.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/state_file.hpp"

namespace troupe::store {

namespace {

/// A node of format 1 locks this file before it touches any state. It cannot lock a folder.
constexpr const char* first_old_lock = "state.1.lock";
constexpr const char* names_mark = "/names/names.synced";

base::Result<void> make_unless_there(const std::string& path, const std::string& text) {
  return ::access(path.c_str(), F_OK) == 0 ? base::Result<void>{} : write_file_durably(path, text);
}

void copy_old_rows(StateFile& file) {
  auto rows = file.connection().query(
      "SELECT name, holder, epoch, is_erased, version, fields FROM old_state");
  while (rows.next()) {
    const std::string name = rows.text(0);
    State state{.version = rows.number(4), .fields = rows.bytes(5)};
    auto entries = file.connection().query(
        "SELECT key, value FROM old_entry WHERE name=?1 AND length(value)>0", name);
    while (entries.next()) {
      state.entries.emplace(entries.text(0), entries.bytes(1));
      if (entries.text(0).starts_with("to/")) {  // a delivery that waits
        state.due = StateStore::due_at_once;
      }
    }
    file.write(
        name, {.holder = rows.number(1), .epoch = rows.number(2), .is_erased = rows.number(3) != 0},
        rows.number(3) != 0 ? State{} : state);
    file.note_stale_copies(name);
  }
}

void upgrade_file(const std::string& path) {
  for (const char* const ending : {"", "-wal", "-shm"}) {
    (void)::chmod((path + ending).c_str(), 0600);
  }
  StateFile file{path};
  if (file.format() != 1) {
    return;
  }
  base::log(base::LogLevel::info, "store", "upgrading {} to store format {}", path, store_format);
  SqliteConnection& connection = file.connection();
  connection.run("PRAGMA synchronous=FULL");
  connection.run("PRAGMA secure_delete=ON");
  if (!connection.has_checksums()) {
    connection.reserve_checksums();
    connection.run("VACUUM");
  }
  file.transact([&] {
    connection.run("ALTER TABLE state RENAME TO old_state");
    connection.run("ALTER TABLE entry RENAME TO old_entry");
    file.create_tables();
    copy_old_rows(file);
    connection.run("DROP TABLE old_state");
    connection.run("DROP TABLE old_entry");
  });
}

base::Result<void> upgrade_all_files(const std::string& folder) {
  if (has_living_owner(folder)) {
    return used_by_old_node(folder);
  }
  const std::string fence = folder + "/" + first_old_lock;
  (void)::unlink(fence.c_str());
  TROUPE_RETURN_IF_ERROR(make_private_folder(fence));
  std::string list;
  try {
    for (const std::string& file : present_state_files(folder)) {
      if (!is_empty_file(file)) {
        upgrade_file(file);
        list += " " + std::filesystem::path{file}.filename().string() + "\n";
      }
    }
  } catch (const std::exception& error) {
    return base::Error{base::Errc::unavailable, error.what()};
  }
  return make_unless_there(file_list_path(folder), list);
}

base::Result<void> upgrade_names_and_states(const std::string& folder) {
  const std::string names = folder + "/names";
  const std::string states = folder + "/states";
  if (has_living_owner(names) || has_living_owner(states)) {
    return used_by_old_node(folder);
  }
  for (const std::string& part : {names, states}) {
    TROUPE_RETURN_IF_ERROR(make_private_folder(part));
  }
  std::error_code ignored;  // then the next file cannot be made either
  for (const auto& file : std::filesystem::directory_iterator{names, ignored}) {
    TROUPE_RETURN_IF_ERROR(LogFile::upgrade(file.path().string()));
  }
  // An old node takes its lock before it opens the log. So it is seen here, or it is refused there.
  if (has_living_owner(names)) {
    return used_by_old_node(folder);
  }
  TROUPE_RETURN_IF_ERROR(make_unless_there(folder + names_mark, ""));
  return upgrade_state_files(states);
}

}  // namespace

base::Result<void> upgrade_state_files(const std::string& folder) {
  return upgrade_once({.folder = folder,
                       .marker = std::string{first_old_lock} + "/README",
                       .text = "This folder keeps nodes of store format 1 away. Leave it here.\n",
                       .steps = [&] { return upgrade_all_files(folder); }});
}

base::Result<void> upgrade_store_folder(const std::string& folder, const std::string& cluster) {
  const std::string present = std::to_string(store_format);
  TROUPE_RETURN_IF_ERROR(upgrade_once({.folder = folder,
                                       .marker = "format",
                                       .text = "format " + present + "\ncluster " + cluster + "\n",
                                       .steps = [&] { return upgrade_names_and_states(folder); }}));
  return check_store_folder(folder);
}

base::Result<void> check_store_folder(const std::string& folder) {
  std::string key;
  std::string format;
  const auto text = read_small_file(folder + "/format");
  if (!text && text.error().code != base::Errc::not_found) {
    return text.error();
  }
  if (!(base::classic_stream<std::istringstream>(text.value_or("")) >> key >> format) ||
      key != "format") {
    return base::Error{base::Errc::malformed,
                       folder + "/format does not name a format; restore it from a backup"};
  }
  if (format != std::to_string(store_format)) {
    return other_format(folder, format);
  }
  for (const std::string& part : {folder + names_mark, file_list_path(folder + "/states")}) {
    if (::access(part.c_str(), R_OK) != 0) {
      return errno == ENOENT ? damaged_file(part, "is missing") : system_error(part);
    }
  }
  return {};
}

}  // namespace troupe::store
