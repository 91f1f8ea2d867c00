#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/scheduler/timers.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/mutex.hpp"
#include "transport/keys/key_folder.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

/// The keys of a node, from their folder. A node without a folder has none.
///
/// Not thread-safe. After watch() it runs on the thread of the timers, and outlives it.
class NodeKeys {
 public:
  /// Changes of the files count at the latest after this time.
  static constexpr base::Duration interval = std::chrono::milliseconds{500};

  NodeKeys(const std::string& folder, std::string node);

  /// Why the node cannot start with these keys.
  [[nodiscard]] const base::Result<void>& usable() const { return usable_; }
  /// The key pair that all nodes share.
  [[nodiscard]] const std::optional<transport::KeyPair>& cluster() const { return cluster_; }
  /// The file of the key that the node shows. Empty if it has no keys. Thread-safe.
  [[nodiscard]] std::string own_file() const;
  /// The keys that may connect now. Null if the node has no keys. Thread-safe.
  [[nodiscard]] std::shared_ptr<const transport::AllowList> allowed() const;
  /// Which of its files the node does not obey, and why. Empty if it obeys all. Thread-safe.
  [[nodiscard]] std::string ignored() const;

  /// Gives the keys to the transport, and again whenever the files change. If a file cannot be used
  /// any more, its last content stays, and the others still count. Call it before
  /// Transport::start().
  void watch(transport::Transport& transport, actors::Timers& timers, const base::Clock& clock);

 private:
  void use(transport::Keys keys);
  [[nodiscard]] base::Result<transport::Keys> read_keys(const transport::KeyPair& listening) const;
  /// Adds to `problems` for each file that it cannot use.
  [[nodiscard]] transport::Keys read_usable_keys(std::vector<std::string>& problems);
  /// Returns the text if others can no longer connect.
  std::string tell_of_new_cluster_key(const transport::Keys& keys);
  void look(transport::Transport& transport, actors::Timers& timers, const base::Clock& clock);

  const transport::KeyFolder folder_;
  const std::string node_;
  std::optional<transport::KeyPair> cluster_;
  transport::Keys keys_;
  base::Result<void> usable_;
  std::string told_problem_;
  std::string told_of_cluster_key_;
  std::string namesake_key_;  ///< the public key of the last client that had this node's name
  mutable base::Mutex mutex_;
  std::shared_ptr<const transport::AllowList> allowed_ TROUPE_GUARDED_BY(mutex_);
  bool has_own_key_ TROUPE_GUARDED_BY(mutex_) = false;
  std::string ignored_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
