#include "node/names/cluster_store.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "base/log.hpp"
#include "base/random.hpp"
#include "node/names/shared_names.hpp"
#include "registry/options.hpp"
#include "store/commit_thread.hpp"
#include "store/format/folder_upgrade.hpp"
#include "store/local_folder.hpp"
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

constexpr std::string_view temporary_setting = "temporary:";
/// Marks a temporary store that a user has asked for. One that 0.6.0 has made by default lacks it.
constexpr const char* wanted_file = "/wanted";

bool is_for_names_only(const std::string& folder) {
  std::error_code ignored;
  return registry::is_temporary({.folder = folder}) && !fs::exists(folder + wanted_file, ignored);
}

fs::path temporary(const std::string& name) {
  std::error_code ignored;
  return fs::temp_directory_path(ignored) / name;
}

bool is_own_folder(const std::string& path) {
  struct stat about {};
  return ::lstat(path.c_str(), &about) == 0 && S_ISDIR(about.st_mode) && about.st_uid == ::geteuid();
}

void remove_if_unused(const std::string& folder) {
  if (!store::has_living_owner(folder) && !store::has_living_owner(folder + "/names")) {
    std::error_code ignored;
    fs::remove_all(folder, ignored);
  }
}

/// Removes the temporary stores of nodes that were killed. A founder takes its lock before it
/// writes `format`. Nodes of format 1 do neither.
void remove_abandoned_stores() {
  std::error_code ignored;
  for (const auto& each : fs::directory_iterator{temporary(""), ignored}) {
    if (registry::is_temporary({.folder = each.path()}) && is_own_folder(each.path()) &&
        fs::exists(each.path() / "format", ignored) &&
        fs::exists(each.path() / "founder.lock", ignored)) {
      remove_if_unused(each.path());
    }
  }
}

/// A power cut costs the log its last entries, and these may have granted a lease. So each long lease
/// has an empty file, such as `lease-10000` for 10 s, which is on the disk before.
constexpr std::string_view lease_file_prefix = "lease-";

base::Result<void> note_lease(const std::string& folder, base::Duration lease) {
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(lease).count();
  return store::write_file_durably(fmt::format("{}/{}{}", folder, lease_file_prefix, ms), "");
}

base::Duration longest_lease(const std::string& folder) {
  base::Duration longest = registry::lease_default;
  std::error_code ignored;
  for (const auto& each : fs::directory_iterator{folder, ignored}) {
    if (const std::string name = each.path().filename(); name.starts_with(lease_file_prefix)) {
      std::uint32_t ms = 0;
      std::from_chars(name.data() + lease_file_prefix.size(), name.data() + name.size(), ms);
      longest = std::max<base::Duration>(longest, std::chrono::milliseconds{ms});
    }
  }
  return std::min(longest, registry::lease_max);
}

}  // namespace

ClusterStore::ClusterStore(Options options, const base::Clock& clock)
    : options_(std::move(options)), clock_(clock) {
  usable_ = open_own();
}

ClusterStore::~ClusterStore() {
  while (!temporary_folders_.empty()) {
    const std::string folder = temporary_folders_.begin()->first;
    temporary_folders_.erase(folder);
    remove_if_unused(folder);
  }
}

base::Result<void> ClusterStore::open_own() {
  const bool wants_temporary = options_.where == temporary_setting;
  if (auto checked = store::check_store_text(options_.where); !checked && !wants_temporary) {
    return checked;
  }
  auto last = read_last_store(absolute(options_.data));
  if (!last) {
    return last.error();
  }
  last_ = std::move(last).value();
  // With --store, the path of format 1 proves nothing: the store may have moved long ago.
  if (last_ && last_->is_format_1 &&
      (is_database() || (!options_.where.empty() && last_->id == StoreId{}))) {
    last_.reset();
  }
  if (is_database()) {
    own_.folder = "PostgreSQL, " + store::name_of({options_.where}).value();
    tie_ = registry::StoreTie::joins_only;
    return {};
  }
  if (wants_temporary) {
    const auto opened = open_temporary();
    return opened ? store::write_file_durably(own_.folder + wanted_file, "") : opened;
  }
  if (!options_.where.empty()) {
    const std::string folder = fs::path{absolute(options_.where)} / options_.cluster;
    const bool is_used = store::has_names(folder);
    // An unused default yields to the store that the node has joined instead.
    if (!options_.is_default || is_used || !last_) {
      // Another store would hide what the node has confirmed in this one.
      if (is_used || !options_.may_join_other) {
        tie_ = registry::StoreTie::bound;
      }
      return open_folder(folder);
    }
  }
  if (last_) {
    own_ = last_->id;
    tie_ = last_->folder.empty() ? registry::StoreTie::joins_only : registry::StoreTie::bound;
    return last_->folder.empty() ? base::Result<void>{} : open_folder(last_->folder);
  }
  if (!options_.data.empty()) {
    return open_folder(fs::path{absolute(options_.data)} / "store");
  }
  return open_temporary();
}

std::string ClusterStore::absolute(const std::string& path) const {
  std::error_code ignored;
  return path.empty() ? path : fs::absolute(options_.directory / path, ignored).string();
}

std::string ClusterStore::memory() const {
  return options_.is_default && !last_ ? "" : options_.data;
}

base::Result<void> ClusterStore::open_temporary() {
  remove_abandoned_stores();
  return open_folder(temporary(registry::temporary_store_prefix + std::to_string(options_.seed)));
}

base::Result<void> ClusterStore::open_folder(const std::string& folder) {
  const auto read = read_store_id(folder);
  if (!read) {
    return read.error();
  }
  if (const std::optional<StoreId>& there = *read; last_ && there != last_->id) {
    return Error{Errc::refused,
                 "this node has used " + store_text(last_->id) + ", but finds " +
                     (there                      ? store_text(*there)
                      : store::has_names(folder) ? "a store without " + folder + "/id, as after an import"
                                                 : "none: " + folder + "/id cannot be read") +
                     "\n  why: another store would hide the state that this node has acknowledged"
                     "\n  try: correct --store, or bring the folder back" +
                     how_to_change_store(options_.data)};
  }
  auto id = found_store(folder, options_.seed);
  if (!id) {
    return id.error();
  }
  own_ = std::move(id).value();
  is_own_new_ = !store::has_names(folder);
  use_folder(folder);
  if (auto checked = check_cluster_of(own_, options_.cluster); !checked) {
    return checked;
  }
  return store::upgrade_store_folder(folder, options_.cluster);
}

/// The lock keeps other processes from removing a temporary store, also between two lives.
void ClusterStore::use_folder(const std::string& folder) {
  if (tie_ == registry::StoreTie::none && registry::is_temporary({.folder = folder}) &&
      !temporary_folders_.contains(folder)) {
    const std::string user = folder == own_.folder ? "founder" : std::to_string(options_.seed);
    temporary_folders_.emplace(folder, store::ProcessLock::take(folder + "/" + user + ".lock"));
  }
}

std::unique_ptr<store::PostgresFinder> ClusterStore::find_database(
    std::function<void(base::Result<StoreId>)> found) {
  if (!is_database()) {
    return nullptr;
  }
  const std::string advice =
      last_ ? ". This node has used " + store_text(last_->id) + how_to_change_store(options_.data)
            : "";
  return std::make_unique<store::PostgresFinder>(
      store::PostgresPlace{options_.where, options_.cluster, last_ ? last_->id.number : 0, server_},
      spare_,
      [this, advice, found = std::move(found)](const base::Result<store::PostgresIdentity>& id) {
        if (id) {
          is_own_new_ = id->is_new;
          found(StoreId{.founded = id->founded, .number = id->number, .folder = own_.folder});
        } else {
          const Error& error = id.error();
          found(Error{error.code, error.context + (error.code == Errc::refused ? advice : "")});
        }
      });
}

bool ClusterStore::is_database() const {
  return store::is_database_url(options_.where);
}

/// The folder of a store as this process sees it. Empty if it does not see it.
std::string ClusterStore::folder_of(const StoreId& store) const {
  for (const std::string& folder : {store.folder, own_.folder}) {
    // The log of names is opened once in a life. A failed read must not take it from this node.
    if (const auto id = read_store_id(folder);
        id ? *id == store : folder == own_.folder && store == own_) {
      return folder;
    }
  }
  return {};
}

std::string ClusterStore::locks_of(const StoreId& store) const {
  if (is_database()) {
    const std::string locks = temporary("troupe-lives-" + std::to_string(store.number));
    const bool is_usable = locks.starts_with('/') && store::make_private_folder(locks) &&
                           is_own_folder(locks) && ::access(locks.c_str(), W_OK) == 0;
    return is_usable ? locks : "";
  }
  const std::string folder = folder_of(store);
  return folder.empty() ? "" : folder + "/names";
}

void ClusterStore::remember(const StoreId& id) {
  const LastStore store{id, is_database() ? "" : folder_of(id)};
  if (std::exchange(has_entered_, true) && last_->id == store.id) {
    return;
  }
  last_ = store;
  const bool is_new = is_own_new_ && (is_database() || id == own_);
  base::log(base::LogLevel::info, "node", "using {}{}", store_text(store.id),
            is_for_names_only(store.folder) ? ", for names only"
            : is_new                        ? ", which is new"
                                            : "");
  if (options_.data.empty() || is_temporary(id) || (options_.is_default && id == own_)) {
    return;
  }
  if (const auto written = write_last_store(absolute(options_.data), store); !written) {
    base::log(base::LogLevel::warn, "node", "this node cannot remember its store: {}",
              written.error().context);
  }
}

std::unique_ptr<NamesStore> ClusterStore::open_names(const StoreId& store,
                                                     const base::NodeId& life) {
  base::Random random{options_.seed ^ life.incarnation};
  const std::string folder = is_database() ? "" : folder_of(store);
  if (is_database()) {
    // Here, the processes of this machine prove that they are dead.
    const std::string locks = locks_of(store);
    if (locks.empty()) {
      base::log(base::LogLevel::info, "node",
                "no lock can be made in the temporary folder; if this node dies, the others wait "
                "for the end of its lease");
    }
    // The last life may have ended because the other nodes have gone on to another server.
    if (has_entered_) {
      server_->reconsider();
    }
    const store::PostgresLogOptions log{
        .place = {options_.where, options_.cluster, store.number, server_}, .spare = spare_};
    return std::make_unique<SharedNames>(
        locks, life,
        [log](store::StateMachine& names) { return store::make_postgres_log(log, names); }, nullptr,
        losses_);
  }
  if (folder.empty()) {
    return nullptr;
  }
  use_folder(folder);
  const std::string names_folder = folder + "/names";
  (void)store::make_private_folder(names_folder);  // the log tells that it is missing
  return std::make_unique<SharedNames>(
      names_folder, life,
      [folder, names_folder, random, cluster = options_.cluster, &clock = clock_](
          store::StateMachine& names) mutable -> base::Result<std::unique_ptr<store::Log>> {
        // Before this machine was started anew, nodes of other machines may have got leases for
        // names that the log has lost.
        if (clock.now().time_since_epoch() <
            registry::NamesOptions{}.with_lease(longest_lease(names_folder)).takeover_after) {
          return Error{Errc::unavailable, "this machine has just been started"};
        }
        if (auto upgraded = store::upgrade_store_folder(folder, cluster); !upgraded) {
          return upgraded.error();
        }
        return store::SharedLog::open({.folder = names_folder}, names, random.split());
      },
      [names_folder](base::Duration lease) { return note_lease(names_folder, lease); });
}

base::Result<std::shared_ptr<base::StateStore>> ClusterStore::open_states(
    const StoreId& store) const {
  std::unique_ptr<store::StateTable> table;
  if (is_database()) {
    if (store.number == 0) {
      return Error{Errc::unavailable, "this node has not joined its cluster yet"};
    }
    table = store::make_postgres_table({options_.where, options_.cluster, store.number, server_,
                                        store::PostgresPlace::Use::states});
  } else {
    const std::string folder = folder_of(store);
    if (folder.empty()) {
      return Error{Errc::unavailable, "this node cannot open the store of its cluster (" +
                                          store.folder +
                                          (store.machine.empty() ? "" : " on " + store.machine) +
                                          "); give all nodes the same --store"};
    }
    // A node confirms nothing that ends with the last node, unless a user has asked for that.
    if (is_for_names_only(folder) && options_.where != temporary_setting) {
      return Error{Errc::refused,
                   "the node that formed this cluster was given no store; start the nodes with "
                   "--store DIR, or with --store temporary: if their work may end with them"};
    }
    if (auto upgraded = store::upgrade_store_folder(folder, options_.cluster); !upgraded) {
      return upgraded.error();
    }
    (void)store::make_private_folder(folder + "/states");  // the table tells that it is missing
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
