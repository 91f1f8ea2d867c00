#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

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

}  // namespace troupe::node
