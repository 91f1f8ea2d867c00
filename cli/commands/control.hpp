#pragma once

#include <ranges>
#include <vector>

#include "base/wire/whole_floats.hpp"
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

/// The body of the actor's reply, or a problem. Empty for a receipt.
[[nodiscard]] Checked<base::Bytes> body_of(clients::Answer answer, const std::string& actor,
                                           const std::string& servers);

/// As ask_control(), but does not decode the reply, and may ask another of Troupe's own actors.
template <class Message>
[[nodiscard]] Checked<base::Bytes> ask_control_body(
    const Asking& asking, const Message& message, const std::string& target = control::actor_name) {
  const Request request =
      clients::request_of(target, message, asking.timeout, clients::Repeat::never);
  return body_of(asking.cluster.request(request), target, asking.servers);
}

/// Asks the connected node's control service.
template <class Message>
[[nodiscard]] Checked<typename Message::Reply> ask_control(const Asking& asking,
                                                           const Message& message) {
  return reply_in<typename Message::Reply>(ask_control_body(asking, message));
}

/// The names that a mistyped one may stand for.
template <class Row>
[[nodiscard]] std::vector<std::string> names_in(const std::vector<Row>& rows,
                                                std::string Row::* name) {
  return rows | std::views::transform(name) | std::ranges::to<std::vector>();
}

/// A control message as it is printed: its fields by name.
template <class Message>
[[nodiscard]] Value to_value(const Message& message) {
  return decode_value(base::to_compact_by_name(message).bytes).value();
}
template <class Message>
[[nodiscard]] Value::List to_values(const std::vector<Message>& messages) {
  return messages | std::views::transform(to_value<Message>) | std::ranges::to<Value::List>();
}

}  // namespace troupe::cli
