#include "node/process/node_keys.hpp"

#include <filesystem>
#include <utility>

#include "base/log.hpp"

namespace troupe::node {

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
  if (!keys.ok()) {
    return keys;
  }
  auto other = folder_.read_other_cluster(listening.public_key);
  if (!other.ok()) {
    return other.error();
  }
  keys->other_cluster = std::move(*other);
  return keys;
}

/// A socket listens with the key that it had when it was bound.
void NodeKeys::tell_of_new_cluster_key(const transport::Keys& keys) {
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
}

std::string NodeKeys::own_file() const {
  if (!cluster_) {
    return {};
  }
  const std::string name = folder_.has_key(node_) ? node_ : std::string{transport::KeyFolder::cluster};
  std::error_code ignored;  // the witness may have another working folder
  return std::filesystem::absolute(folder_.path(), ignored) / (name + ".key");
}

void NodeKeys::use(transport::Keys keys) {
  keys_ = std::move(keys);
  const base::MutexLock lock{mutex_};
  allowed_ = std::make_shared<const transport::AllowList>(keys_.allowed);
}

std::shared_ptr<const transport::AllowList> NodeKeys::allowed() const {
  const base::MutexLock lock{mutex_};
  return allowed_;
}

void NodeKeys::watch(transport::Transport& transport, actors::Timers& timers,
                     const base::Clock& clock) {
  if (cluster_) {
    transport.set_keys(keys_);
    (void)timers.add(clock.now() + interval, [&, this] { look(transport, timers, clock); });
  }
}

void NodeKeys::look(transport::Transport& transport, actors::Timers& timers,
                    const base::Clock& clock) {
  if (!cluster_) {
    return;
  }
  auto keys = read_keys(*cluster_);
  if (keys.ok() && keys->allowed.keys().empty()) {
    keys = base::Error{base::Errc::malformed, folder_.path() + "/allow has no key"};
  }
  const std::string problem = keys.ok() ? "" : keys.error().context;
  if (!keys.ok() && problem != told_problem_) {
    base::log(base::LogLevel::error, "node",
              "the old keys stay: {}; only removed keys are refused until that is corrected",
              problem);
  }
  told_problem_ = problem;
  if (!keys.ok()) {
    keys = transport::Keys{keys_.own, folder_.still_allowed(keys_.allowed), keys_.other_cluster};
  }
  tell_of_new_cluster_key(*keys);
  if (!(*keys == keys_)) {
    use(std::move(*keys));
    base::log(base::LogLevel::info, "node", "the keys have changed; {} may connect",
              keys_.allowed.keys().size());
    transport.set_keys(keys_);
  }
  (void)timers.add(clock.now() + interval, [&, this] { look(transport, timers, clock); });
}

}  // namespace troupe::node
