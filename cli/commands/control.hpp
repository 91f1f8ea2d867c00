#pragma once

#include "cli/cluster/cluster.hpp"
#include "cli/payload/json.hpp"
#include "cli/problem.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/watch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::cli {

namespace control = node::control;

/// Where and for how long to ask.
struct Asking {
  Cluster& cluster;
  std::string servers;  ///< as -s says, for messages
  base::Duration timeout{};
};

[[nodiscard]] inline Problem problem_of_unreadable_reply(const std::string& why) {
  return {ExitCode::internal, "the node's reply cannot be read", why,
          "use the troupe program of the cluster's release"};
}

/// Decodes the body of a reply of one of Troupe's own actors.
template <class Reply>
[[nodiscard]] Checked<Reply> reply_in(const Checked<base::Bytes>& body) {
  if (!body.ok()) {
    return body.error();
  }
  auto reply = base::from_wire<Reply>(*body);
  if (!reply.ok()) {
    return problem_of_unreadable_reply(reply.error().context);
  }
  return std::move(*reply);
}

/// As ask_control(), but does not decode the reply.
template <class Message>
[[nodiscard]] Checked<base::Bytes> ask_control_body(const Asking& asking, const Message& message);

/// Asks the connected node's control service. Defined for the messages of node::control.
template <class Message>
[[nodiscard]] Checked<typename Message::Reply> ask_control(const Asking& asking,
                                                           const Message& message);

/// A control message as it is printed: its fields by name. Defined for the replies of
/// node::control.
template <class Message>
[[nodiscard]] Value to_value(const Message& message);

}  // namespace troupe::cli
