#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "gateway/api/problem.hpp"
#include "transport/transport.hpp"

namespace troupe::node::gateway {

/// The name of each client of the gateway in the log.
inline constexpr std::string_view http_client = "http";

/// Finds out who sends a request, by the node's list of keys. Owned by one HTTP thread.
class Access {
 public:
  /// The keys that may connect now. Null if the node has no keys.
  using Allowed = std::function<std::shared_ptr<const transport::AllowList>()>;

  explicit Access(Allowed allowed) : allowed_(std::move(allowed)) {}

  /// The rights for a header Authorization, valid until the next call. Fails with 401 or 403.
  [[nodiscard]] Checked<const transport::PeerInfo*> identify(std::string_view authorization);
  /// The name of its key, also of one that the gateway refuses. Empty if the node does not know it.
  [[nodiscard]] std::string key_name(std::string_view authorization);

 private:
  [[nodiscard]] Checked<const transport::PeerInfo*> find(std::string_view authorization);

  Allowed allowed_;
  std::shared_ptr<const transport::AllowList> list_;
  /// The tokens that `list_` has let in, because deriving a public key takes longer than a request.
  std::unordered_map<std::string, transport::PeerInfo> clients_;
  transport::PeerInfo anybody_{.id = {std::string{http_client}}};
};

/// Refuses what a foreign web page can make a browser send.
[[nodiscard]] Checked<void> check_browser_rules(const HttpExchange& request);

}  // namespace troupe::node::gateway
