#include "node/process/node_keys.hpp"

#include <fmt/ranges.h>

#include <filesystem>
#include <set>
#include <utility>

#include "base/log.hpp"
#include "base/text/characters.hpp"

namespace troupe::node {

namespace {

/// The names of the keys that `other` lacks, or has with other rights.
std::string names_missing_in(const transport::AllowList& other, const transport::AllowList& list) {
  constexpr std::size_t bytes_max = 2'000;
  std::set<std::string_view> names;
  for (const transport::AllowedKey& key : list.keys()) {
    const transport::AllowedKey* const found = other.find(key.key);
    if (found == nullptr || *found != *list.find(key.key)) {
      names.insert(key.name == transport::any_name ? transport::KeyFolder::cluster
                                                   : std::string_view{key.name});
    }
  }
  return base::abridged(fmt::format("{}", fmt::join(names, " ")), bytes_max);
}

}  // namespace

NodeKeys::NodeKeys(const std::string& folder, std::string node)
    : folder_(folder), node_(std::move(node)) {
  if (folder.empty()) {
    return;
  }
  auto cluster = folder_.read_key(transport::KeyFolder::cluster);
  auto keys = cluster.ok() ? read_keys(*cluster) : cluster.error();
  if (!keys.ok()) {
    const std::string todo = transport::advice_for_keys(
        keys.error(), keys.error().code == base::Errc::not_found
                          ? "copy the cluster's keys there; for a new cluster, 'troupe keys init "
                            "--keys " + folder + "' makes new keys"
                          : "correct that file, or copy it again from where the keys were made");
    usable_ = base::Error{base::Errc::invalid_argument,
                          "the keys in " + folder + " cannot be used\n  why: " +
                              keys.error().context + "\n  try: " + todo};
    return;
  }
  cluster_ = std::move(*cluster);
  use(std::move(*keys));
}

base::Result<transport::Keys> NodeKeys::read_keys(const transport::KeyPair& listening) const {
  auto keys = folder_.keys_of_node(node_);
  TROUPE_RETURN_IF_ERROR(keys);
  auto other = folder_.read_other_cluster(listening.public_key);
  TROUPE_RETURN_IF_ERROR(other);
  keys->other_cluster = std::move(*other);
  return keys;
}

/// A socket listens with the key that it had when it was bound.
std::string NodeKeys::tell_of_new_cluster_key(const transport::Keys& keys) {
  const auto in_file = folder_.read_key(transport::KeyFolder::cluster);
  const bool is_late = keys.other_cluster.empty();
  std::string text;
  if (in_file.ok() && in_file.value() != cluster_) {
    text = "cluster.key has changed, but this node still listens with the old key; restart it";
    text += is_late ? " now, because others can no longer connect to it"
                    : " before the rotation is finished";
  }
  if (std::exchange(told_of_cluster_key_, text) != text && !text.empty()) {
    base::log(is_late ? base::LogLevel::error : base::LogLevel::warn, "node", "{}", text);
  }
  return is_late ? text : "";
}

std::string NodeKeys::own_file() const {
  if (!cluster_) {
    return {};
  }
  const base::MutexLock lock{mutex_};
  const std::string name = has_own_key_ ? node_ : std::string{transport::KeyFolder::cluster};
  std::error_code ignored;  // the witness may have another working folder
  return std::filesystem::absolute(folder_.path(), ignored) / (name + ".key");
}

void NodeKeys::use(transport::Keys keys) {
  keys_ = std::move(keys);
  const auto named = folder_.read_key(node_);
  const base::MutexLock lock{mutex_};
  has_own_key_ = named.ok() && *named == keys_.own;
  allowed_ = std::make_shared<const transport::AllowList>(keys_.allowed);
}

std::shared_ptr<const transport::AllowList> NodeKeys::allowed() const {
  const base::MutexLock lock{mutex_};
  return allowed_;
}

std::string NodeKeys::ignored() const {
  const base::MutexLock lock{mutex_};
  return ignored_;
}

void NodeKeys::watch(transport::Transport& transport, actors::Timers& timers,
                     const base::Clock& clock) {
  if (cluster_) {
    transport.set_keys(keys_);
    (void)timers.add(clock.now() + interval, [&, this] { look(transport, timers, clock); });
  }
}

/// Each file counts by itself, so that a fault in another one keeps no revoked key valid.
transport::Keys NodeKeys::read_usable_keys(std::vector<std::string>& problems) {
  for (const transport::AllowedKey& key : keys_.allowed.keys()) {
    if (key.name == node_ && key.role != transport::Role::member) {
      namesake_key_ = key.key;
    }
  }
  transport::Keys keys = keys_;
  auto allowed = folder_.read_allowed();
  if (allowed.ok() && !allowed->keys().empty()) {
    keys.allowed = std::move(*allowed);
  } else {
    problems.push_back(allowed.ok() ? folder_.path() + "/allow has no key"
                                    : allowed.error().context);
    keys.allowed = folder_.still_allowed(keys_.allowed);
  }
  if (auto own = folder_.key_of_node(node_, keys.allowed); !own.ok()) {
    problems.push_back(own.error().context);
  } else if (own->public_key != namesake_key_ || keys.allowed.binds(node_)) {
    // The file of that client may outlast its line, and is still no key for this node.
    keys.own = std::move(*own);
  }
  if (auto other = folder_.read_other_cluster(cluster_.value_or(keys.own).public_key); other.ok()) {
    keys.other_cluster = std::move(*other);
  } else {
    problems.push_back(other.error().context);
  }
  return keys;
}

void NodeKeys::look(transport::Transport& transport, actors::Timers& timers,
                    const base::Clock& clock) {
  std::vector<std::string> problems;
  transport::Keys keys = read_usable_keys(problems);
  const std::string problem =
      problems.empty() ? ""
                       : fmt::format("the old keys stay: {}; nothing new in such a file counts "
                                     "until that is corrected",
                                     fmt::join(problems, "; "));
  if (std::exchange(told_problem_, problem) != problem && !problem.empty()) {
    base::log(base::LogLevel::error, "node", "{}", problem);
  }
  const std::string late = tell_of_new_cluster_key(keys);
  {
    const base::MutexLock lock{mutex_};
    ignored_ = problem + (problem.empty() || late.empty() ? "" : "; ") + late;
  }
  if (keys != keys_) {
    const std::string added = names_missing_in(keys_.allowed, keys.allowed);
    const std::string removed = names_missing_in(keys.allowed, keys_.allowed);
    use(std::move(keys));
    if (base::Log::enabled(base::LogLevel::info)) {
      base::Log::write(
          base::LogLevel::info, "node",
          fmt::format("the keys have changed; {} may connect", keys_.allowed.keys().size()),
          {{"added", added}, {"removed", removed}});
    }
    transport.set_keys(keys_);
  }
  (void)timers.add(clock.now() + interval, [&, this] { look(transport, timers, clock); });
}

}  // namespace troupe::node
