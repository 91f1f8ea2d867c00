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

ClusterStore::Options choose_store(const Config& config, bool has_work_to_keep,
                                   std::uint64_t seed) {
  ClusterStore::Options options{
      .where = config.store, .data = config.data, .cluster = config.cluster, .seed = seed};
  if (names_store(config) || !has_work_to_keep || config.default_store.empty()) {
    return options;
  }
  if (config.seeds.empty()) {
    options.where = config.default_store;
  } else if (is_among_seeds(config)) {
    // Any seed may form the cluster after a restart, so each must remember which store it joined.
    options.where = config.default_store;
    options.data = std::filesystem::path{config.default_store} / config.cluster;
    options.may_join_other = true;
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
