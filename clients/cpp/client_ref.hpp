#pragma once

#include <optional>
#include <string>
#include <utility>

#include "actors/message/protocol.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/state/stored_value.hpp"
#include "clients/cpp/client_ask.hpp"
#include "clients/cpp/client_options.hpp"
#include "clients/cpp/enum_check.hpp"

namespace troupe {

namespace clients {

/// Fails to compile if M cannot travel, or if T is known and takes no M from clients.
template <class T, class M>
constexpr void check_receiver() {
  static_assert(actors::detail::check_message<M, T>());
  if constexpr (requires { sizeof(T); }) {
    if constexpr (!actors::ProtocolOf<T>::template contains<M>) {
      (void)mistake::ProtocolLacksMessage<M, actors::ProtocolOf<T>>{};
    } else if constexpr (!actors::PublicProtocolOf<T>::template contains<M>) {
      (void)mistake::MessageIsPrivate<M, T>{};
    }
  }
}

}  // namespace clients

/// A name in a cluster, as a Client sees it. T is an actor class or a Protocol<…>, against which
/// messages are checked, or a class that is only declared.
///
/// Thread-safe and copyable. After the end of its Client, its messages end as not_run (cancelled).
template <class T>
class ClientRef {
 public:
  ClientRef(clients::Session session, std::string name)
      : session_(std::move(session)), name_(std::move(name)) {}

  /// Sends a request, and does not block. If its node is lost, it is repeated until its timeout,
  /// provided that it has not begun, is idempotent, or has `once`.
  template <class M>
  ClientAsk<actors::ReplyOf<M>> ask(const M& message,
                                    std::optional<base::WaitTime> timeout = {}) const {
    return {session_.connection, request_for(message, timeout)};
  }

  /// Like ask(), but the result comes as soon as the message is in the actor's mailbox. While that
  /// is full, the message is offered again until the timeout.
  template <class M>
  ClientAsk<void> send(const M& message, std::optional<base::WaitTime> timeout = {}) const {
    clients::Request request = request_for(message, timeout);
    request.wants_receipt = true;
    return {session_.connection, std::move(request)};
  }

  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  template <class M>
  [[nodiscard]] clients::Request request_for(const M& message,
                                             std::optional<base::WaitTime> timeout) const {
    clients::check_receiver<T, M>();
    clients::Request request = clients::request_of(
        name_, message, timeout.value_or(session_.timeout),
        actors::may_repeat(message) ? clients::Repeat::always : clients::Repeat::if_not_run);
    session_.mark(request);
    request.enums = clients::enums_of_message<M>();
    [[maybe_unused]] static const bool is_noted =
        (actors::note_message_name(M::troupe_message_name()), true);
    if constexpr (actors::detail::find_former_fields(nullptr, base::detail::TypeList<M>{}) ||
                  !base::former_names_of<M>.empty()) {
      request.body_with_former_names =
          actors::encode_with_former_names(actors::message_type<M>, &message);
      request.renamed = &actors::message_type<M>;
    }
    return request;
  }

  clients::Session session_;
  std::string name_;
};

}  // namespace troupe
