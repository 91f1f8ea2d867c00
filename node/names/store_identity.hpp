#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/errors.hpp"
#include "registry/store.hpp"

/// The files that say which store lies in a folder, and which store a node has used.
namespace troupe::node {

/// "the store 17 (/var/lib/troupe/store on m1)"
[[nodiscard]] std::string store_text(const registry::StoreId& store);
/// How an operator lets a node with this --data take another store. Empty if it has no --data.
[[nodiscard]] std::string how_to_change_store(const std::string& data);

/// Empty if the folder has no store. Fails if the disk does: the folder may then have any store.
[[nodiscard]] base::Result<std::optional<registry::StoreId>> read_store_id(
    const std::string& folder);
/// Founds a store in the folder, unless there is one. Of several processes, one succeeds.
[[nodiscard]] base::Result<registry::StoreId> found_store(const std::string& folder,
                                                          std::uint64_t seed);
/// Fails if another cluster has used the folder.
[[nodiscard]] base::Result<void> check_cluster_of(const registry::StoreId& store,
                                                  const std::string& cluster);

struct LastStore {
  registry::StoreId id{};
  std::string folder{};      ///< where this node has opened it; empty: a database, or not at all
  bool is_format_1 = false;  ///< that kept only a path; `id` has no identity if the path is gone
};
/// Empty if the node with this --data has not used a lasting store.
[[nodiscard]] base::Result<std::optional<LastStore>> read_last_store(const std::string& data);
/// Keeps the folder relative to `data`, so that a copy of both does not lead to the original.
[[nodiscard]] base::Result<void> write_last_store(const std::string& data, const LastStore& last);

}  // namespace troupe::node
