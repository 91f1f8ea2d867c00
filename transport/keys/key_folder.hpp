#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/errors.hpp"
#include "transport/keys/keys.hpp"

namespace troupe::transport {

/// The public keys of a cluster while one replaces the other.
struct Rotation {
  std::string old_key;
  std::string new_key;
};

/// The folder with the keys of a cluster:
///   cluster.key  the secret key that all nodes share
///   cluster.pub  its public half, for clients
///   allow        the keys that may connect, see AllowList
///   NAME.key     the secret key of one node or client
///
/// While the cluster's key is replaced, it also has:
///   rotation.pub     the old and the new public key, a line each
///   rotation.secret  the new secret key, until it becomes cluster.key
///
/// Files are replaced whole, so a reader never sees half of one. What root writes goes to the owner
/// of the keys. Errors name the file: not_found, malformed, refused (other users can read a secret,
/// or change the list), internal (it cannot be written).
class KeyFolder {
 public:
  explicit KeyFolder(std::string path) : path_(std::move(path)) {}

  /// The entry of the key that all nodes share.
  static constexpr std::string_view cluster = "cluster";
  /// The entry that the command line uses unless another one is named.
  static constexpr std::string_view admin = "admin";

  /// Ends with its last copy, or with the process.
  using Lock = std::shared_ptr<void>;
  /// Waits until no other editor on this machine has the folder. Hold it from before the first read
  /// until after the last write of a change. Readers need none.
  [[nodiscard]] base::Result<Lock> lock() const;
  /// Creates the folder for its owner alone, unless it exists.
  base::Result<void> create() const;
  /// Whether cluster.key belongs to another user, to whom this process cannot give new secrets.
  [[nodiscard]] bool has_other_owner() const;

  [[nodiscard]] bool has_key(std::string_view name) const;
  [[nodiscard]] base::Result<KeyPair> read_key(std::string_view name) const;
  [[nodiscard]] base::Result<std::string> read_cluster_public() const;
  [[nodiscard]] base::Result<AllowList> read_allowed() const;
  /// See AllowList::confirmed_by(). The file's mode does not matter. All of `before` if the file
  /// cannot be read.
  [[nodiscard]] AllowList still_allowed(const AllowList& before) const;

  /// Also writes cluster.pub with the key of the cluster. Creates the folder.
  base::Result<void> write_key(std::string_view name, const KeyPair& key) const;
  base::Result<void> write_allowed(const AllowList& allowed) const;
  void remove_key(std::string_view name) const;
  /// Names only the secrets, because the folder may be a project's own. Adds to a .gitignore
  /// that is there.
  base::Result<void> hide_secrets_from_git() const;

  /// Empty unless the cluster's key is being replaced.
  [[nodiscard]] base::Result<std::optional<Rotation>> read_rotation() const;
  /// The key of a rotation that is not `known`. Empty without a rotation.
  [[nodiscard]] base::Result<std::string> read_other_cluster(const std::string& known) const;
  base::Result<void> begin_rotation(const std::string& old_key, const KeyPair& next) const;
  /// Makes the new key that of the cluster. May be repeated.
  base::Result<void> switch_rotation(const Rotation& rotation) const;
  base::Result<void> end_rotation() const;

  /// The key that the node `name` shows: NAME.key, or else that of the cluster. It ignores the file
  /// of a client that has the same name. `allowed` tells those apart.
  [[nodiscard]] base::Result<KeyPair> key_of_node(const std::string& name,
                                                  const AllowList& allowed) const;
  /// The same, together with the list.
  [[nodiscard]] base::Result<Keys> keys_of_node(const std::string& name) const;

  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  [[nodiscard]] std::string path_of(std::string_view name) const;

  std::string path_;
};

/// The keys of a client. `path` is the folder, with the key `admin`, or the path of a key in it.
[[nodiscard]] base::Result<ConnectionKeys> read_client_keys(const std::string& path);

/// What the user can do about an error of reading keys, or `otherwise`. It goes by the context,
/// because a client reports all these errors with one code.
[[nodiscard]] std::string advice_for_keys(const base::Error& error, const std::string& otherwise);

}  // namespace troupe::transport
