#include "node/names/cluster_store.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <system_error>
#include <utility>

#include "base/log.hpp"
#include "base/random.hpp"
#include "base/wire/message.hpp"
#include "node/names/shared_names.hpp"
#include "registry/options.hpp"
#include "store/commit_thread.hpp"
#include "store/format/folder_upgrade.hpp"
#include "store/postgres/postgres_log.hpp"
#include "store/postgres/postgres_table.hpp"
#include "store/shared_log.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"

namespace troupe::node {

namespace fs = std::filesystem;

using base::Errc;
using base::Error;
using registry::StoreId;

namespace {

constexpr const char* temporary_prefix = "troupe-store-";

std::string host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

/// What the folder says of itself. Nothing if there is no store in it.
std::optional<StoreId> read_id(const fs::path& folder) {
  StoreId id;
  std::ifstream file{folder / "id"};
  if (file >> id.founded >> id.number >> id.machine) {
    id.folder = folder.string();
    return id;
  }
  return std::nullopt;
}

/// Founds a store in the folder, unless there is one. Of several processes, one succeeds.
std::optional<StoreId> found(const fs::path& folder, std::uint64_t seed) {
  std::error_code ignored;
  fs::create_directories(folder, ignored);
  if (const auto there = read_id(folder)) {
    return there;
  }
  const std::string machine = host_name();
  const std::uint64_t number = base::Random{seed ^ base::fnv1a(machine + folder.string())}.next();
  std::string mine = (folder / "id.XXXXXX").string();
  const int file = ::mkstemp(mine.data());  // two nodes may have the same seed
  if (file < 0 || ::fchmod(file, 0644) != 0 || ::close(file) != 0) {
    return std::nullopt;
  }
  std::ofstream{mine} << base::wall_clock_ms() * 1000 << ' ' << number << ' '
                      << (machine.empty() ? "localhost" : machine) << '\n';
  fs::create_hard_link(mine, folder / "id", ignored);  // fails if somebody else was faster
  fs::remove(mine, ignored);
  return read_id(folder);
}

/// The folder that this node used last.
std::string last_folder(const std::string& data) {
  std::string folder;
  std::ifstream file{data + "/last-store"};
  std::getline(file, folder);
  return folder;
}

void remember_folder(const std::string& data, const std::string& folder) {
  if (data.empty() || last_folder(data) == folder) {
    return;
  }
  std::ofstream{data + "/last-store.new"} << folder << '\n';
  std::error_code error;
  fs::rename(data + "/last-store.new", data + "/last-store", error);  // whole, or not at all
  if (error) {
    base::log(base::LogLevel::warn, "node", "{}/last-store cannot be written: {}", data,
              error.message());
  }
}

fs::path temporary(const std::string& name) {
  std::error_code ignored;
  return fs::temp_directory_path(ignored) / name;
}

}  // namespace

bool is_temporary(const StoreId& store) {
  return fs::path{store.folder}.filename().string().starts_with(temporary_prefix);
}

ClusterStore::ClusterStore(Options options, const base::Clock& clock)
    : options_(std::move(options)), clock_(clock) {
  is_database() ? open_database() : open_own();
}

void ClusterStore::open_database() {
  const auto place = store::name_of({options_.where});
  if (!place.ok()) {
    usable_ = place.error();
    return;
  }
  // Nodes whose addresses for the database differ reach it through each other.
  own_ = {.founded = 1,
          .number = base::fnv1a(*place + '/' + options_.cluster),
          .machine = {},
          .folder = "PostgreSQL, " + *place};
}

void ClusterStore::open_own() {
  std::error_code error;
  fs::path folder;
  if (!options_.where.empty()) {
    folder = fs::absolute(options_.where, error) / options_.cluster;
  } else if (!options_.data.empty()) {
    const fs::path last = last_folder(options_.data);
    folder = read_id(last) ? last : fs::absolute(options_.data, error) / "store";
  } else {
    folder = temporary(temporary_prefix + std::to_string(options_.seed));
  }
  if (auto id = found(folder, options_.seed)) {
    own_ = std::move(*id);
    used_.insert(own_.folder);
    usable_ = store::upgrade_store_folder(own_.folder, options_.cluster);
    return;
  }
  fs::create_directories(folder, error);
  usable_ = Error{Errc::unavailable, "the folder " + folder.string() + " cannot be written" +
                                         (error ? ": " + error.message() : "")};
}

ClusterStore::~ClusterStore() {
  for (const std::string& folder : used_) {
    std::error_code ignored;
    if (is_temporary({.folder = folder}) && !store::has_living_owner(folder + "/names")) {
      fs::remove_all(folder, ignored);
    }
  }
}

bool ClusterStore::is_database() const {
  return options_.where.starts_with("postgresql://") || options_.where.starts_with("postgres://");
}

/// The folder of a store as this process sees it. Empty if it does not see it.
std::string ClusterStore::folder_of(const StoreId& store) const {
  for (const std::string& folder : {store.folder, own_.folder}) {
    const auto id = read_id(folder);
    if (id && id->founded == store.founded && id->number == store.number) {
      return folder;
    }
  }
  return {};
}

std::string ClusterStore::locks_of(const StoreId& store) const {
  if (is_database()) {
    return store == own_ ? temporary("troupe-lives-" + std::to_string(store.number)).string() : "";
  }
  const std::string folder = folder_of(store);
  return folder.empty() ? "" : folder + "/names";
}

std::unique_ptr<NamesStore> ClusterStore::open_names(const StoreId& store,
                                                     const base::NodeId& life) {
  base::Random random{options_.seed ^ life.incarnation};
  std::error_code ignored;  // the store tells that it does not work
  if (is_database()) {
    if (store != own_) {
      return nullptr;
    }
    // Here, the processes of this machine prove that they are dead.
    const fs::path locks = locks_of(store);
    fs::create_directories(locks, ignored);
    return std::make_unique<SharedNames>(
        locks.string(), life,
        [place =
             store::PostgresPlace{options_.where, options_.cluster}](store::StateMachine& names) {
          return store::make_postgres_log({.place = place}, names);
        });
  }
  const std::string folder = folder_of(store);
  if (folder.empty()) {
    return nullptr;
  }
  used_.insert(folder);
  remember_folder(options_.data, folder);
  const std::string names_folder = folder + "/names";
  fs::create_directories(names_folder, ignored);
  return std::make_unique<SharedNames>(
      names_folder, life,
      [folder, names_folder, random, cluster = options_.cluster, &clock = clock_](
          store::StateMachine& names) mutable -> base::Result<std::unique_ptr<store::Log>> {
        // Before this machine was started anew, nodes of other machines may have got leases for
        // names that the log has lost.
        if (clock.now().time_since_epoch() < registry::NamesOptions{}.takeover_after) {
          return Error{Errc::unavailable, "this machine has just been started"};
        }
        if (auto upgraded = store::upgrade_store_folder(folder, cluster); !upgraded) {
          return upgraded.error();
        }
        return store::SharedLog::open({.folder = names_folder}, names, random.split());
      });
}

base::Result<std::shared_ptr<base::StateStore>> ClusterStore::open_states(
    const StoreId& store) const {
  std::unique_ptr<store::StateTable> table;
  if (is_database() && store == own_) {
    table = store::make_postgres_table({options_.where, options_.cluster});
  } else {
    const std::string folder = is_database() ? std::string{} : folder_of(store);
    if (folder.empty()) {
      return Error{Errc::unavailable, "this node cannot open the store of its cluster (" +
                                          store.folder +
                                          (store.machine.empty() ? "" : " on " + store.machine) +
                                          "); give all nodes the same --store"};
    }
    if (auto upgraded = store::upgrade_store_folder(folder, options_.cluster); !upgraded) {
      return upgraded.error();
    }
    std::error_code ignored;  // the table tells that the folder is missing
    fs::create_directories(folder + "/states", ignored);
    auto opened = store::open_sqlite_table(folder + "/states");
    if (!opened.ok()) {
      return opened.error();
    }
    table = std::move(opened).value();
  }
  const auto thread = std::make_shared<store::CommitThread>(std::move(table), clock_,
                                                            base::Random{options_.seed ^ 0x57A7E});
  return std::shared_ptr<base::StateStore>{thread, &thread->store()};
}

}  // namespace troupe::node
