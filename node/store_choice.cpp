#include "node/store_choice.hpp"

#include <filesystem>
#include <string>

#include "node/process/seed_watcher.hpp"

namespace troupe::node {

namespace {

bool names_store(const Config& config) {
  return !config.store.empty() || !config.data.empty();
}

}  // namespace

bool lacks_store(const Config& config) {
  return !names_store(config) && config.seeds.empty();
}

ClusterStore::Options choose_store(const Config& config, bool has_work_to_keep, std::uint64_t seed,
                                   const std::filesystem::path& directory) {
  ClusterStore::Options options{.where = config.store,
                                .data = config.data,
                                .cluster = config.cluster,
                                .seed = seed,
                                .directory = directory};
  if (names_store(config) || !has_work_to_keep || config.default_store.empty()) {
    return options;
  }
  const std::string folder = std::filesystem::path{config.default_store} / config.cluster;
  std::error_code ignored;
  // A file or a DNS name may list the node only later, and the node must then find its work.
  const bool may_form = config.seeds.empty() || is_among_seeds(config) ||
                        (has_changing_seeds(config) && exists(directory / folder, ignored));
  if (may_form) {
    options.where = config.default_store;
    // Any seed may form the cluster after a restart, so each must remember which store it joined.
    options.data = folder;
    options.is_default = true;
    options.may_join_other = !config.seeds.empty();
  }
  return options;
}

base::Error explain_store_error(const Config& config, base::Error error) {
  if (!names_store(config) && error.context.find("\n  why: ") == std::string::npos) {
    error.context +=
        "\n  why: the node needs a store, and was given none"
        "\n  try: --store with a folder that this user may write, or with a PostgreSQL URL";
  }
  return error;
}

}  // namespace troupe::node
