#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/errors.hpp"

namespace troupe::transport {

/// What the holder of a key may do. From observe on, each role includes those before it.
enum class Role : std::uint8_t {
  work,     ///< only handle the messages to given names, which admin may as well
  observe,  ///< look at the cluster
  operate,  ///< send messages to actors
  admin,    ///< start and stop actors and nodes
  member,   ///< be a node
};

[[nodiscard]] std::string_view to_string(Role role);
[[nodiscard]] std::optional<Role> parse_role(std::string_view text);

/// A key pair of Curve25519. Each half has 40 letters, in the encoding Z85 of ZeroMQ.
struct KeyPair {
  std::string public_key;
  std::string secret_key;
  bool operator==(const KeyPair&) const = default;
};
[[nodiscard]] KeyPair make_key_pair();
/// The pair that a secret key belongs to. Fails with malformed.
[[nodiscard]] base::Result<KeyPair> pair_of_secret(const std::string& secret_key);

/// The secret key in base64url, for HTTP's `Authorization: Bearer`.
[[nodiscard]] std::string token_of(const KeyPair& key);
/// The pair that a token belongs to. Fails with malformed.
[[nodiscard]] base::Result<KeyPair> pair_of_token(std::string_view token);

/// Whether the text has the form NAMES:MESSAGE, such as "account/*:Transfer". NAMES may end in `*`,
/// and MESSAGE may be `*`.
[[nodiscard]] bool is_key_pattern(std::string_view text);
/// Whether the text is a name, or the beginning of names followed by `*`.
[[nodiscard]] bool is_work_pattern(std::string_view text);

/// Releases up to 0.6.0 have written it before each line with the role work.
inline constexpr std::string_view work_line_mark = "#+";

/// Stands before the patterns of a client, so that a line whose last one was deleted does not give
/// all rights of its role. Nodes of 0.6.0 take it for a pattern, which allows nothing of use.
inline constexpr std::string_view patterns_mark = "limited:to";

/// A public key that may connect.
struct AllowedKey {
  std::string key;
  Role role = Role::observe;
  /// The node that the key belongs to. No other key may say its name. "*": any node without a key
  /// of its own. For clients it only tells them apart.
  std::string name;
  /// If there are any, a client may do only these of the things beyond the role observe. With
  /// the role work: the names that it may work for.
  std::vector<std::string> patterns{};
  bool operator==(const AllowedKey&) const = default;
};
inline constexpr std::string_view any_name = "*";

/// The public keys that may connect to a cluster. Not thread-safe.
class AllowList {
 public:
  AllowList() = default;
  explicit AllowList(std::vector<AllowedKey> keys);

  /// Reads lines of the form "PUBLIC-KEY ROLE NAME [PATTERN…]". "#" begins a comment, unless it
  /// is the work_line_mark before a key. Fails with malformed, and the context names the line.
  [[nodiscard]] static base::Result<AllowList> parse(std::string_view text);

  /// What stays of this list when its file cannot be used: no key or right is added, but those that
  /// were commented out or removed are gone. If the text has a mistake or no key, a node's key must
  /// be commented out, because the file may be half written.
  [[nodiscard]] AllowList confirmed_by(std::string_view text) const;

  /// Null for an unknown key.
  [[nodiscard]] const AllowedKey* find(std::string_view key) const;
  /// Why the holder of a key may not connect as the node `name`. Empty if it may.
  [[nodiscard]] std::optional<base::Error> check_node(std::string_view key,
                                                      std::string_view name) const;
  /// Whether a node's name belongs to a key of its own.
  [[nodiscard]] bool binds(std::string_view name) const;

  [[nodiscard]] const std::vector<AllowedKey>& keys() const { return keys_; }
  bool operator==(const AllowList&) const = default;

 private:
  std::vector<AllowedKey> keys_;  // sorted by key
};

/// For connections to a cluster with keys.
struct ConnectionKeys {
  std::string cluster;  ///< the cluster's public key, which proves that its nodes are genuine
  KeyPair own;          ///< proves who connects
  /// While the cluster's key is replaced: the one to try if a node does not have `cluster`.
  std::string other_cluster{};
};

/// The keys that a node uses at the moment.
struct Keys {
  KeyPair own;        ///< new connections show it
  AllowList allowed;  ///< others may show these
  /// While the cluster's key is replaced: the public key that some other nodes listen with.
  std::string other_cluster{};
  bool operator==(const Keys&) const = default;
};

}  // namespace troupe::transport
