#pragma once

#include <optional>
#include <string>
#include <type_traits>

#include "base/clock.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

/// Whether a message has the same effect if it is handled twice. A message type declares it with
/// `static constexpr bool idempotent = true`. Only such a message is sent again after a failure in
/// which it may have been handled.
template <class M>
inline constexpr bool is_idempotent = [] {
  if constexpr (requires { requires std::is_member_pointer_v<decltype(&M::idempotent)>; }) {
    return false;  // a field like any other
  } else if constexpr (requires { M::idempotent; }) {
    return static_cast<bool>(M::idempotent);
  } else {
    return false;
  }
}();

/// A message that an actor handles once, however often it is sent. It names the field that
/// identifies a request, a text or an integer, which whoever asks chooses anew for each request:
///
///   struct Transfer {
///     using Reply = std::int64_t;
///     std::string id;
///     std::int64_t amount = 0;
///     static constexpr auto once = &Transfer::id;
///     TROUPE_MESSAGE(Transfer, id, amount)
///   };
///
/// Asked the same again, the actor gives its first answer again, and the handler does not run. If
/// the handler still runs, the second request waits for the same answer. So a request may be
/// repeated after may_have_run. A request with a used id and other fields is refused.
///
/// - The actor needs TROUPE_STATE. The answer is stored in one step with the fields, and outlives
///   the actor's node as they do.
/// - An actor keeps an answer for 24 hours, or as the message says:
///   `static constexpr auto once_retention = std::chrono::hours{72}`. Beyond a million answers it
///   forgets the oldest. It always keeps its last 1,000, and each one until the deadline of its
///   request, for at most an hour. An answer may take 64 KiB.
/// - A refusal is an answer. Any other error undoes the handler, which then runs again.
/// - A coroutine is one transaction. To answer in a later handler, take a StoredReplyTo.
/// - A request whose id is empty or 0 is refused. If a message may lack an id, make the field a
///   std::optional: without a value, the message is handled each time.
template <class M>
concept HandledOnce = requires(const M& message) {
  message.*M::once;
};

/// Troupe repeats a request with `once` for at most this time, because its answer is kept as long.
inline constexpr base::Duration once_repeat_time_max = std::chrono::hours{1};

inline constexpr base::Duration once_retention_default = std::chrono::hours{24};

/// How long an actor keeps the answer to an M.
template <class M>
inline constexpr base::Duration once_retention_of = [] {
  using Seconds = std::chrono::duration<double>;
  if constexpr (requires { typename std::bool_constant<(M::once_retention > Seconds{})>; }) {
    static_assert(Seconds{M::once_retention} >= Seconds{} &&
                      Seconds{M::once_retention} <= std::chrono::years{100},
                  "once_retention is from 0 to 100 years");
    return std::chrono::duration_cast<base::Duration>(M::once_retention);
  } else {
    return once_retention_default;
  }
}();

namespace detail {

/// Empty for an empty text, and for 0.
template <class Id>
[[nodiscard]] std::string id_text(const Id& id) {
  static_assert(std::is_same_v<Id, std::string> || std::is_integral_v<Id>,
                "`once` names a std::string, an integer, or a std::optional of these; send an id of "
                "another type as its text");
  if constexpr (std::is_integral_v<Id>) {
    return id == Id{} ? std::string{} : std::to_string(id);
  } else if constexpr (std::is_same_v<Id, std::string>) {
    return id;
  }
}
template <class Id>
[[nodiscard]] std::string id_text(const std::optional<Id>& id) {
  return id ? id_text(*id) : std::string{};
}

}  // namespace detail

/// The name under which the answers to an M are stored. It is the first one that M had, so that
/// each version of the program finds them, also after a rollback.
template <class M>
inline constexpr std::string_view once_name_of =
    base::former_names_of<M>.empty() ? M::troupe_message_name() : base::former_names_of<M>.front();

/// Identifies a request among all those with `once`. Empty if the message has no id.
template <class M>
[[nodiscard]] std::string once_key([[maybe_unused]] const M& message) {
  if constexpr (HandledOnce<M>) {
    const std::string id = detail::id_text(message.*M::once);
    return id.empty() ? id : std::string{once_name_of<M>} + '/' + id;
  } else {
    return {};
  }
}

/// Whether its id is a std::optional without a value.
template <HandledOnce M>
[[nodiscard]] bool waives_once([[maybe_unused]] const M& message) {
  if constexpr (requires { (message.*M::once).has_value(); }) {
    return !(message.*M::once).has_value();
  } else {
    return false;
  }
}

/// Whether a message may be handled again if nobody knows whether it was handled.
template <class M>
[[nodiscard]] bool may_repeat(const M& message) {
  return is_idempotent<M> || !once_key(message).empty();
}

}  // namespace troupe::actors
