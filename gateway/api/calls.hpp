#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/message/block_allocator.hpp"
#include "actors/message/block_function.hpp"
#include "actors/message/envelope.hpp"
#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "gateway/api/access.hpp"
#include "gateway/api/problem.hpp"
#include "gateway/http/http_exchange.hpp"
#include "protocol/audit_log.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::actors {
class SystemCore;
}

namespace troupe::node::gateway {

/// A message to a name.
struct Call {
  std::string name{};
  std::uint32_t type = 0;
  base::Bytes body{};  ///< a map by field name
  base::TimePoint deadline{};
  bool wants_receipt = false;  ///< it ends in the mailbox, with an empty reply
  bool may_repeat = false;     ///< also if nobody knows whether it was handled
  std::string traceparent{};
  std::shared_ptr<HttpExchange> client{};  ///< if the server drops it, the call ends
  /// Set as soon as an answer is there, before the HTTP thread comes to it. May be null.
  std::shared_ptr<std::atomic<bool>> is_answered{};
  std::string key{};  ///< the name of the client's key, for the log of an administrative message
};

/// Asks actors, as a client's connection does, and brings their answers to the HTTP thread. Repeats
/// a call whose node was lost, if that is safe. A node that leaves waits for the open ones.
///
/// Owned by one HTTP thread. No callback runs inside start(), or after the server has stopped.
class Calls {
 public:
  using Answered = std::function<void(Checked<base::Bytes>)>;

  /// The node's way to a name. Both functions are thread-safe.
  struct Names {
    /// Takes the message only if it is accepted.
    std::function<base::Outcome(const std::string& name, actors::Envelope&&)> deliver;
    /// A node that leaves waits while somebody holds the result.
    std::function<std::shared_ptr<void>()> relay;
  };

  Calls(actors::SystemCore& system, Names names, RunAfter run_after);
  ~Calls();
  Calls(const Calls&) = delete;
  Calls& operator=(const Calls&) = delete;

  void start(Call call, Answered answered);

  /// The type and the body of `call` do not count. Nothing is encoded for an actor on this node.
  template <class Message>
  void ask(Call call, Message message,
           actors::BlockFunction<void(Checked<typename Message::Reply>)> answered) {
    using Reply = typename Message::Reply;
    if (const auto type = base::fnv1a(Message::troupe_message_name());
        is_administrative(call.name, type)) {
      AuditLog::note_admitted({call.key, http_client}, call.name, type, base::to_wire(message));
    }
    Open open{.call = std::move(call)};
    open.reply_type = &actors::message_type<Reply>;
    open.make = [message = std::move(message)] {
      return actors::Envelope::of(actors::BlockKind::message, actors::message_type<Message>,
                                  message, actors::Answerable::yes);
    };
    open.take = [answered = std::move(answered)](Checked<Content> got) {
      if (!got.ok()) {
        answered(got.error());
      } else if (got->value) {
        answered(std::move(got->value->template as<Reply>()));
      } else if (auto reply = base::from_wire<Reply>(got->body); reply.ok()) {
        answered(std::move(*reply));
      } else {
        answered(Problem{500, "undecodable", reply.error().context, "may_have_run"});
      }
    };
    begin(std::move(open));
  }

  template <class Message>
  void ask_control(const Message& message, base::Duration timeout,
                   std::function<void(const Checked<typename Message::Reply>&)> answered) {
    ask({.name = control::actor_name, .deadline = now() + timeout}, message, std::move(answered));
  }

  [[nodiscard]] base::TimePoint now() const;

 private:
  /// Of a reply.
  struct Content {
    base::Bytes body{};
    actors::Envelope value{};  ///< instead, if it has Open::reply_type
  };
  using Answer = base::Result<Content, actors::AskError>;
  class Inbox;
  struct Open {
    Call call;
    std::function<actors::Envelope()> make{};  ///< empty: `call` has the message
    actors::BlockFunction<void(Checked<Content>)> take{};
    const actors::MessageType* reply_type = nullptr;
    std::shared_ptr<void> relay{};
    bool may_have_run = false;
    base::ActorId request{};  ///< of the last attempt
  };

  void begin(Open open);
  void send(std::uint64_t number);
  void give_up(std::uint64_t number);
  void finish(std::uint64_t number, Answer answer);

  actors::SystemCore& system_;
  const Names names_;
  const RunAfter run_after_;
  std::shared_ptr<Inbox> inbox_;  ///< shared with the open requests
  actors::BlockHashMap<std::uint64_t, Open> open_;
  std::uint64_t last_number_ = 0;
};

}  // namespace troupe::node::gateway
