#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/bytes.hpp"
#include "clients/cpp/client_options.hpp"
#include "clients/cpp/client_subscription.hpp"

namespace troupe::clients {

struct TopicAddress {
  std::string topic;
  const actors::MessageType& message;
};

struct TopicCallbacks {
  /// Fails, without calling the user, if the body does not fit the type.
  std::function<base::Result<void>(base::ByteView)> take;
  std::function<void(std::uint64_t count)> miss;  ///< 0: nobody knows how many
};

/// Blocks until the topic has numbered the message. Throws ClientError.
void publish_to(const Session& session, const TopicAddress& to, base::Bytes body,
                base::Bytes with_former_names);
/// Blocks until the node has subscribed. Throws ClientError.
[[nodiscard]] ClientSubscription listen_to(Session session, const TopicAddress& to,
                                           TopicCallbacks callbacks);

}  // namespace troupe::clients
