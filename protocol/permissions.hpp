#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/limited_request.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

/// The least role that a client needs to send a message to "system/control".
struct Permission {
  std::string_view message;
  transport::Role role;
};

/// docs/security.md has the same table. All messages that are missing here are for nodes.
[[nodiscard]] const std::vector<Permission>& control_permissions();

/// Why a client may not send a message of this type to `name`. Empty if it may. The `body` of
/// Listen and Publish names the topic, which the patterns of a key may allow. That of Work
/// has the name to work for, and that of a message to a batch or a schedule names its pool.
[[nodiscard]] std::optional<std::string> refusal_for(const transport::PeerInfo& client,
                                                     std::string_view name, std::uint32_t type,
                                                     base::ByteView body = {});

/// The same before the body is known. Empty if some body may be allowed.
[[nodiscard]] std::optional<std::string> refusal_before_body(const transport::PeerInfo& client,
                                                             std::string_view name,
                                                             std::uint32_t type);

/// At most one of the two is set. With neither, the request is delivered as it is.
struct Verdict {
  std::optional<std::string> refusal{};
  std::optional<LimitedRequest> limited{};  ///< deliver this in its place
};
/// Decides a request of any client, on the wire or by HTTP. It is refusal_for(), except that a key
/// with patterns may use its own jobs and streams. That needs an ask, because only its
/// answer can tell of a refusal after the lookup.
[[nodiscard]] Verdict verdict_for(const transport::PeerInfo& client, std::string_view name,
                                  std::uint32_t type, base::ByteView body, bool is_ask);

/// Whether the key of this request may use the batches that give `message` to `pool`.
[[nodiscard]] bool may_use_batches(const LimitedRequest& request, std::string_view pool,
                                   std::string_view message);
/// For a request that its patterns do not allow.
[[nodiscard]] std::string refusal_of_patterns(const std::vector<std::string>& patterns);

}  // namespace troupe::node
