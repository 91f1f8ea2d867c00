#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/wire/message.hpp"

namespace troupe::node {

/// From a node to its own control service: the request of a key with patterns, whose body does not
/// show whether they allow it. It names jobs by their ids, or a stream. The service looks those up,
/// and then refuses or serves the request. The reply is that of the request.
struct LimitedRequest {
  std::string key{};     ///< its name
  std::string client{};  ///< for the log
  std::vector<std::string> patterns{};
  std::uint32_t type = 0;
  base::Bytes body{};

  /// Empty if it is another message, or cannot be read.
  template <class Message>
  [[nodiscard]] std::optional<Message> as() const {
    if (type != base::fnv1a(Message::troupe_message_name())) {
      return std::nullopt;
    }
    auto message = base::from_wire<Message>(body);
    return message.ok() ? std::optional{std::move(*message)} : std::nullopt;
  }
  TROUPE_MESSAGE(LimitedRequest, key, client, patterns, type, body)
};

}  // namespace troupe::node
