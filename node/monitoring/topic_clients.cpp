#include "node/monitoring/topic_clients.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/activation.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/runtime_requests.hpp"
#include "node/monitoring/topic_listener.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t published_types_max = 4'096;

[[noreturn]] void refuse_topic_request(base::Errc code, const std::string& text) {
  throw actors::Refusal{base::Error{code, text}.text(), code};
}

void check_topic(const std::string& topic) {
  if (const std::string rule = actors::broken_topic_rule(topic); !rule.empty()) {
    refuse_topic_request(base::Errc::invalid_argument, rule);
  }
}

/// The topic, or its subscribers, would take these as coming from the runtime.
bool is_reserved_type(std::uint32_t type) {
  using namespace actors;
  using Reserved = Protocol<TopicRelayHere, TopicBefore, Missed, StoredDelivery, UrgentDelivery,
                            JobOffer, RunStep>;
  return type == Subscription::any_type ||
         actors::detail::has_message(type, std::type_identity<Reserved>{});
}

std::string broken_message_rule(std::string name) {
  // The gateway's own events have these names.
  if (name == "missed" || name == "error" || name == "end" || is_reserved_type(base::fnv1a(name))) {
    return "Troupe uses this name itself; give the name of a message of your program";
  }
  const bool is_short = name.size() <= base::record_name_bytes_max;
  for (auto at = name.find("::"); is_short && at != std::string::npos; at = name.find("::")) {
    name.replace(at, 2, "_");
  }
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto fits = [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_digit(c) || c == '_';
  };
  if (name.empty() || !is_short || is_digit(name.front()) || !std::ranges::all_of(name, fits)) {
    return "give the name of a message of your program, such as Said, and then its fields";
  }
  return {};
}

void check_publish(const control::Publish& request, const base::Bytes& body) {
  check_topic(request.topic);
  if (request.topic.starts_with(actors::node_topics)) {
    refuse_topic_request(base::Errc::invalid_argument,
                         "only nodes publish to topics below system/");
  }
  if (const std::string rule = broken_message_rule(request.message); !rule.empty()) {
    refuse_topic_request(base::Errc::invalid_argument,
                         "'" + request.message.substr(0, base::record_name_bytes_max) +
                             "' cannot be published: " + rule);
  }
  if (base::WireReader in{body};
      in.peek() != base::WireReader::Kind::map || !in.skip() || !in.at_end()) {
    refuse_topic_request(base::Errc::invalid_argument, "the body must be a map of fields");
  }
}

}  // namespace

void TopicClients::listen(control::Listen request, const actors::AnyRef& namer,
                          actors::ReplyTo<control::ListenReply>& reply) {
  check_topic(request.topic);
  if (listeners_.size() >= topics_max && !listeners_.contains(request.topic)) {
    refuse_topic_request(base::Errc::limit_exceeded, "the clients of this node listen to " +
                                                         std::to_string(topics_max) +
                                                         " topics already; use another node");
  }
  Listener& listener = listeners_[request.topic];
  listener.used_at = system_.clock().now();
  if (!listener.actor || !system_.activation_of(listener.actor.id())) {
    const auto spawned = system_.spawn<TopicListener>(
        {.name = "system/listener", .restart = {.restart = actors::Restart::temporary}}, &topics_,
        request.topic, namer);
    if (!spawned.ok()) {
      refuse_topic_request(base::Errc::unavailable, spawned.error().context);
    }
    listener.actor = spawned.value();
  }
  request.wait_ms = std::min(request.wait_ms, control::wait_ms_max);
  const auto asker = std::make_shared<actors::ReplyTo<control::ListenReply>>(std::move(reply));
  (void)system_.call(listener.actor, [request = std::move(request), asker] {
    static_cast<TopicListener&>(*actors::Activation::current().object())
        .listen(request, std::move(*asker));
  });
}

void TopicClients::publish(const control::Publish& request,
                           actors::ReplyTo<control::Published>& reply) {
  const base::Bytes body =
      request.body.empty() ? base::to_wire_by_name(actors::Done{}) : request.body;
  check_publish(request, body);
  const std::uint32_t type = base::fnv1a(request.message);
  if (published_.size() >= published_types_max) {
    published_.erase(published_.begin());
  }
  published_[type] = request.message;
  const base::Duration timeout =
      std::min<base::Duration>(reply.deadline() - system_.clock().now(), unused_max);
  const auto asker = std::make_shared<actors::ReplyTo<control::Published>>(std::move(reply));
  actors::Envelope message = actors::Envelope::encoded(actors::BlockKind::message, type, 0, body);
  message->sender = actors::MessageBlock::client_sender;
  actors::send_request(topics_.actor_of(request.topic), std::move(message), timeout,
                       [asker, topic = request.topic](actors::Envelope&& end) {
                         if (end->kind == actors::BlockKind::reply) {
                           asker->send({topic});
                         } else {
                           asker->fail(actors::detail::error_of(end));
                         }
                       });
}

void TopicClients::drop_unused() {
  const base::TimePoint now = system_.clock().now();
  std::erase_if(listeners_, [&](const auto& entry) {
    const bool is_unused = now - entry.second.used_at > unused_max;
    if (is_unused) {
      actors::SystemCore::stop(entry.second.actor);
    }
    return is_unused;
  });
}

std::string TopicClients::name_of(std::uint32_t type) const {
  const auto published = published_.find(type);
  const std::string name =
      published != published_.end() ? published->second : actors::message_name(type);
  return name.starts_with('#') ? "" : name;
}

}  // namespace troupe::node
