#include "node/names/store_identity.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <sstream>

#include "base/clock.hpp"
#include "base/random.hpp"
#include "base/text/classic_locale.hpp"
#include "store/format/folder_upgrade.hpp"
#include "store/format/format.hpp"
#include "store/local_folder.hpp"

namespace troupe::node {

namespace fs = std::filesystem;

using registry::StoreId;

namespace {

std::string this_machine() {
  std::array<char, 256> name{};
  const bool has_name = ::gethostname(name.data(), name.size() - 1) == 0 && name[0] != '\0';
  return has_name ? name.data() : "localhost";
}

std::string location_text(const StoreId& store) {
  return store.folder + (store.machine.empty() ? "" : " on " + store.machine);
}

/// Empty if the file is missing, or belongs to another user. A failed read must not look like
/// damage, whose cure is to replace the file.
base::Result<std::string> read_identity_file(const std::string& path) {
  return ::access(path.c_str(), R_OK) == 0 ? store::read_small_file(path) : std::string{};
}

/// Each node with --data founds a store, but most join a cluster that has another one.
bool was_used(const StoreId& store) {
  return store::has_names(store.folder);
}

/// The path of format 1 is absolute, and is wrong after --data was copied or moved.
LastStore last_store_of_format_1(const std::string& path, const std::optional<StoreId>& inside) {
  std::optional<StoreId> id = read_store_id(path).value_or(std::nullopt);
  if (inside && (id ? id == inside : was_used(*inside) && path.ends_with("/store"))) {
    id = inside;
  }
  return {.id = id.value_or(StoreId{.folder = path}),
          .folder = id ? id->folder : path,
          .is_format_1 = true};
}

}  // namespace

std::string store_text(const StoreId& store) {
  return fmt::format("the {}store {}({})", is_temporary(store) ? "temporary " : "",
                     store.number == 0 ? "" : std::to_string(store.number) + " ",
                     location_text(store));
}

std::string how_to_change_store(const std::string& data) {
  return data.empty() ? ""
                      : "; to move to another store on purpose, stop this node and delete " + data +
                            "/last-store";
}

base::Result<std::optional<StoreId>> read_store_id(const std::string& folder) {
  const auto text = folder.empty() ? std::string{} : read_identity_file(folder + "/id");
  TROUPE_RETURN_IF_ERROR(text);
  StoreId id{.folder = folder};
  if (base::classic_stream<std::istringstream>(*text) >> id.founded >> id.number >> id.machine) {
    return std::optional{id};
  }
  return std::optional<StoreId>{};
}

base::Result<StoreId> found_store(const std::string& folder, std::uint64_t seed) {
  auto written = store::make_private_folder(folder);
  if (written) {
    const std::string machine = this_machine();
    const std::uint64_t now = base::wall_clock_ms() * 1000;
    const std::uint64_t number = base::Random{seed ^ now ^ base::fnv1a(machine + folder)}.next();
    written = store::upgrade_once({.folder = folder,
                                   .marker = "id",
                                   .text = fmt::format("{} {} {}\n", now, number, machine),
                                   .steps = [] { return base::Result<void>{}; }});
  }
  if (!written) {
    return base::Error{base::Errc::unavailable,
                       "the folder " + folder + " cannot be written: " + written.error().context};
  }
  const auto read = read_store_id(folder);
  TROUPE_RETURN_IF_ERROR(read);
  if (const std::optional<StoreId>& id = *read) {
    return *id;
  }
  return base::Error{base::Errc::malformed,
                     folder +
                         "/id does not give the identity of the store"
                         "\n  why: the file is damaged, or belongs to another user"
                         "\n  try: run the node as its owner, or restore it from a backup"};
}

base::Result<void> check_cluster_of(const StoreId& store, const std::string& cluster) {
  const std::string path = store.folder + "/format";
  const auto text = read_identity_file(path);
  TROUPE_RETURN_IF_ERROR(text);
  auto file = base::classic_stream<std::istringstream>(*text);
  for (std::string key, value; file >> key >> value;) {
    if (key == "cluster" && value != cluster) {
      if (std::error_code ignored; was_used(store) || !fs::remove(path, ignored)) {
        return store::other_cluster(store.folder, value);
      }
    }
  }
  return {};
}

base::Result<std::optional<LastStore>> read_last_store(const std::string& data) {
  const std::string path = data + "/last-store";
  std::error_code ignored;  // a folder that cannot be resolved has no store
  if (data.empty() || !fs::exists(path, ignored)) {
    return std::optional<LastStore>{};
  }
  const fs::path root = fs::canonical(data, ignored);
  const auto text = read_identity_file(path);
  TROUPE_RETURN_IF_ERROR(text);
  auto file = base::classic_stream<std::istringstream>(*text);
  LastStore last;
  std::getline(file, last.folder);
  if (last.folder.starts_with('/') && file.peek() == EOF) {
    last =
        last_store_of_format_1(last.folder, read_store_id(root / "store").value_or(std::nullopt));
    return is_temporary(last.id) ? std::nullopt : std::optional{last};
  }
  if (!std::getline(file >> last.id.founded >> last.id.number >> std::ws, last.id.folder)) {
    return base::Error{base::Errc::malformed,
                       path +
                           " does not say which store this node has used"
                           "\n  why: the file is damaged, or belongs to another user"
                           "\n  try: check --store and --seeds, then delete the file"};
  }
  if (!last.folder.empty()) {
    last.folder = (root / last.folder).lexically_normal();
  }
  return std::optional{last};
}

base::Result<void> write_last_store(const std::string& data, const LastStore& last) {
  if (auto made = store::make_private_folder(data); !made) {
    return made;
  }
  std::error_code ignored;
  const std::string folder = last.folder.empty() ? "" : fs::relative(last.folder, data, ignored);
  return store::write_file_durably(
      data + "/last-store", fmt::format("{}\n{} {} {}\n", folder, last.id.founded, last.id.number,
                                        location_text(last.id)));
}

}  // namespace troupe::node
