#include "clients/cpp/old_nodes.hpp"

#include "base/cluster_release.hpp"
#include "clients/cpp/connection.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::clients {

namespace control = node::control;

void blame_old_nodes(const Session& session, const std::string& failure, const ClientError& error) {
  // An old node refuses an unknown message as it does a key that lacks a right. A new node passes
  // the message on, perhaps to an actor on an old one. So only the versions tell the cause.
  const actors::AskError& cause = error.cause();
  if (cause.kind != actors::AskError::Kind::not_run ||
      (cause.outcome != base::Outcome::refused && cause.outcome != base::Outcome::undecodable &&
       cause.outcome != base::Outcome::no_such_actor)) {
    return;
  }
  Request request =
      request_of(control::actor_name, control::Status{}, session.timeout, Repeat::always);
  request.stop = session.stop;
  const Answer answer = session.connection->ask(std::move(request));
  const auto status = base::from_wire<control::Status::Reply>(answer.body);
  if (answer.error || !status.ok()) {
    return;
  }
  std::string old;
  for (const control::MemberRow& member : status->members) {
    if (base::is_version_before_0_3(member.version)) {
      old += (old.empty() ? "" : ", ") + member.name + " runs " + member.version;
    }
  }
  if (!old.empty()) {
    throw ClientError{failure, base::Errc::version_mismatch,
                      "that needs nodes of 0.3.0, and " + old + "; upgrade all nodes first"};
  }
}

}  // namespace troupe::clients
