#include "node/monitoring/topic_listener.hpp"

#include <utility>

#include "actors/activation.hpp"
#include "actors/message/readable_types.hpp"

namespace troupe::node {

namespace {

/// This bounds the names, and lets an unknown one be asked for again.
constexpr base::Duration type_names_kept = std::chrono::minutes{1};

}  // namespace

TopicListener::TopicListener(actors::Topics* topics, std::string topic, const actors::AnyRef& namer)
    : topics_(*topics),
      topic_(std::move(topic)),
      namer_(namer),
      ring_(random().next() ^ std::hash<base::NodeId>{}(system().node())) {}

void TopicListener::on_start() {
  topics_.subscribe(topic_, {.subscriber = self(),
                             .type = actors::Subscription::any_type,
                             .wants_missed = true,
                             .ready = [this, listener = self()] {
                               (void)listener.sink()->system().handle().call(listener, [this] {
                                 is_subscribed_ = true;
                                 serve();
                               });
                             }});
}

void TopicListener::listen(const control::Listen& request,
                           actors::ReplyTo<control::ListenReply> reply) {
  if (is_subscribed_ && (request.wait_ms == 0 || request.after != ring_.end())) {
    reply.send(ring_.read(request.after));
  } else if (readers_.size() >= readers_max) {
    reply.refuse("limit_exceeded: " + std::to_string(readers_max) +
                     " requests wait for this topic on this node; use another node",
                 base::Errc::limit_exceeded);
  } else {
    readers_.push_back(
        {request.after, now() + std::chrono::milliseconds{request.wait_ms}, std::move(reply)});
    serve_at(readers_.back().until);
  }
}

void TopicListener::serve() {
  if (!is_subscribed_ || readers_.empty()) {
    return;
  }
  const std::string end = ring_.end();
  const base::TimePoint time = now();
  for (Reader& reader : std::exchange(readers_, {})) {
    if (reader.after != end || reader.until <= time) {
      reader.reply.send(ring_.read(reader.after));
    } else {
      serve_at(reader.until);
      readers_.push_back(std::move(reader));
    }
  }
}

void TopicListener::serve_at(base::TimePoint time) {
  if (time < alarm_at_) {
    (void)system().timers().cancel(alarm_);
    alarm_at_ = time;
    alarm_ = actors::Activation{*this}.call_later(time - now(), [this] {
      alarm_at_ = base::time_never;
      serve();
    });
  }
}

void TopicListener::on(const actors::Missed& gap) {
  ring_.skip(gap.count);
  serve();
}

void TopicListener::on_unhandled(actors::Envelope&& message) {
  base::Bytes body;
  if (!actors::encode_by_name(*message, body, actors::Activation{*this}.decode_context())) {
    actors::encode_body(*message, body, true);
  }
  if (system().clock().coarse_now() > forget_names_at_) {
    names_.clear();
    forget_names_at_ = now() + type_names_kept;
  }
  const std::uint32_t type = message->type_id;
  if (message->type != nullptr) {
    names_.try_emplace(type, message->type->name);
  }
  if (names_.contains(type)) {
    add(type, std::move(body));
  } else {
    add_when_named(type, std::move(body));
  }
}

/// Later messages wait in the mailbox.
void TopicListener::add_when_named(std::uint32_t type, base::Bytes body) {
  namer_.ask(NameMessage{type})
      .then([this, listener = self(), type, body = std::move(body),
             release = actors::Activation{*this}.hold_messages()](
                const actors::AskResult<std::string>& told) {
        const auto take = [this, type, body, name = told.value_or("")] {
          names_[type] = name.empty() ? actors::message_name(type) : name;
          add(type, body);
        };
        if (listener) {
          (void)listener.sink()->system().handle().call(listener, take);
          release();
        }
      });
}

void TopicListener::add(std::uint32_t type, base::Bytes body) {
  ring_.add(names_[type], std::move(body));
  serve();
}

}  // namespace troupe::node
