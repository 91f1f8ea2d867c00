#include "clients/cpp/topic_link.hpp"

#include <algorithm>
#include <utility>

#include "base/log.hpp"
#include "clients/cpp/connection.hpp"
#include "clients/cpp/patient_ask.hpp"
#include "clients/cpp/signal_mask.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::clients {

namespace {

constexpr std::uint32_t listen_wait_ms = 10'000;

/// A node whose program lacks the type knows only its number.
std::uint32_t id_of_heard(std::string_view name) {
  std::uint32_t id = 0;
  return name.starts_with('#') && base::detail::read_key(name.substr(1), id) ? id
                                                                             : base::fnv1a(name);
}

void give_heard(const node::control::ListenReply& reply, const TopicAddress& to,
                const TopicCallbacks& callbacks, const std::stop_token& stop) {
  if (reply.missed != 0) {
    const auto count = static_cast<std::uint64_t>(std::max<std::int64_t>(reply.missed, 0));
    call_back([&] { callbacks.miss(count); });
  }
  for (const node::control::HeardMessage& heard : reply.messages) {
    if (stop.stop_requested() || !to.message.has_id(id_of_heard(heard.message))) {
      continue;
    }
    call_back([&] {
      if (const auto taken = callbacks.take(heard.body); !taken.ok()) {
        base::log(base::LogLevel::warn, "client", "a {} of the topic '{}' cannot be read: {}",
                  to.message.name, to.topic, taken.error().context);
        callbacks.miss(1);
      }
    });
  }
}

}  // namespace

void publish_to(const Session& session, const TopicAddress& to, base::Bytes body,
                base::Bytes with_former_names) {
  base::Bytes for_old_node;
  if (const auto& formers = to.message.former_names;
      !formers.empty() || !with_former_names.empty()) {
    // Each version of the program knows the first name.
    for_old_node = base::to_wire_by_name(node::control::Publish{
        to.topic, std::string{formers.empty() ? to.message.name : formers.front()},
        with_former_names.empty() ? body : std::move(with_former_names)});
  }
  Request request =
      request_of(node::control::actor_name,
                 node::control::Publish{to.topic, std::string{to.message.name}, std::move(body)},
                 session.timeout, Repeat::if_not_run);
  request.body_with_former_names = std::move(for_old_node);
  request.renamed = &to.message;
  session.mark(request);
  const Answer answer = session.connection->ask(std::move(request));
  if (answer.error) {
    throw ClientError{"cannot publish to '" + to.topic + "'", *answer.error};
  }
}

ClientSubscription listen_to(Session session, const TopicAddress& to, TopicCallbacks callbacks) {
  using node::control::ListenReply;
  session.connection->require_threads("subscribe()", "let an actor subscribe, and ask it");
  const auto listen = [to](const Session& with, const std::string& after) {
    const node::control::Listen request{to.topic, after, listen_wait_ms};
    return PatientAsk{with, request_of(node::control::actor_name, request, {}, Repeat::always),
                      "cannot listen to '" + to.topic + "'"};
  };
  session.patience = session.timeout;
  std::string first = listen(session, {}).get<ListenReply>().next;
  // Nobody waits for a subscription, so an end after a long break would go unnoticed.
  session.patience = base::Duration::max();
  return ClientSubscription{[listen, session, to, callbacks = std::move(callbacks),
                             mask = SignalMask::of_this_thread(),
                             after = std::move(first)](const std::stop_token& stop) mutable {
    while (!stop.stop_requested()) {
      if (const auto reply = listen(session, after).wait<ListenReply>(base::time_never, stop)) {
        after = reply->next;
        mask.apply_during([&] { give_heard(*reply, to, callbacks, stop); });
      }
    }
  }};
}

}  // namespace troupe::clients
