#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "node/control_protocol.hpp"
#include "node/gateway/problem.hpp"
#include "node/process/http.hpp"

namespace troupe::actors {
class SystemCore;
}
namespace troupe::node {
class NameDirectory;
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
};

/// Asks actors, as a client's connection does, and brings their answers to the HTTP thread. Repeats
/// a call whose node was lost, if that is safe. A node that leaves waits for the open ones.
///
/// Owned by the HTTP thread. No callback runs inside start(), or after the server has stopped.
class Calls {
 public:
  using Answered = std::function<void(const Checked<base::Bytes>&)>;

  Calls(actors::SystemCore& system, NameDirectory& names, HttpServer& server);
  ~Calls();
  Calls(const Calls&) = delete;
  Calls& operator=(const Calls&) = delete;

  void start(Call call, Answered answered);

  /// Sets the type and the body of `call`.
  template <class Message>
  void ask(Call call, const Message& message,
           std::function<void(const Checked<typename Message::Reply>&)> answered) {
    call.type = base::fnv1a(Message::troupe_message_name());
    call.body = base::to_wire_by_name(message);
    start(std::move(call), [answered = std::move(answered)](const Checked<base::Bytes>& bytes) {
      if (!bytes.ok()) {
        answered(bytes.error());
      } else if (auto reply = base::from_wire<typename Message::Reply>(*bytes); reply.ok()) {
        answered(std::move(*reply));
      } else {
        answered(Problem{500, "undecodable", reply.error().context, "may_have_run"});
      }
    });
  }

  template <class Message>
  void ask_control(const Message& message, base::Duration timeout,
                   std::function<void(const Checked<typename Message::Reply>&)> answered) {
    ask({.name = control::actor_name, .deadline = now() + timeout}, message, std::move(answered));
  }

  [[nodiscard]] base::TimePoint now() const;

 private:
  using Answer = base::Result<base::Bytes, actors::AskError>;
  class Inbox;
  struct Open {
    Call call;
    Answered answered;
    std::shared_ptr<void> relay;
    bool may_have_run = false;
    base::ActorId request{};  ///< of the last attempt
  };

  void send(std::uint64_t number);
  void give_up(std::uint64_t number);
  void finish(std::uint64_t number, Answer answer);

  actors::SystemCore& system_;
  NameDirectory& names_;
  HttpServer& server_;
  std::shared_ptr<Inbox> inbox_;  ///< shared with the open requests
  std::unordered_map<std::uint64_t, Open> open_;
  std::uint64_t last_number_ = 0;
};

}  // namespace troupe::node::gateway
