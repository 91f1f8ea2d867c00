#pragma once

#include <cstdint>
#include <filesystem>

#include "base/errors.hpp"
#include "node/config/config.hpp"
#include "node/names/cluster_store.hpp"

namespace troupe::node {

/// Whether the settings neither name a store, nor lead to a cluster that may have one.
[[nodiscard]] bool lacks_store(const Config& config);

/// The store of a node that starts now. It is Config::default_store if the node has work to keep,
/// was given no store, and may form a cluster. May wait for DNS; see is_among_seeds().
/// Relative paths begin in `directory`.
[[nodiscard]] ClusterStore::Options choose_store(const Config& config, bool has_work_to_keep,
                                                 std::uint64_t seed,
                                                 const std::filesystem::path& directory = {});

/// Adds the cure to the error of a store that the user has not named.
[[nodiscard]] base::Error explain_store_error(const Config& config, base::Error error);

}  // namespace troupe::node
