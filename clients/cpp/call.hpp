#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "actors/message/message_type.hpp"
#include "actors/request/ask_error.hpp"
#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/trace_context.hpp"
#include "base/wire/enum_record.hpp"

namespace troupe::clients {

/// When a request is sent again after its node or its receiver was lost.
enum class Repeat : std::uint8_t { never, if_not_run, always };

/// An encoded message to a named actor.
struct Request {
  std::string target{};
  std::uint32_t type = 0;
  base::Bytes body{};          ///< a map by field name
  bool wants_receipt = false;  ///< instead of a reply
  base::Duration timeout{};    ///< for all attempts together
  base::TraceContext trace{};
  Repeat repeat = Repeat::if_not_run;
  base::Duration delay{};        ///< before the first attempt, and before `timeout` begins
  std::uint64_t connection = 0;  ///< not 0: it may only leave on this one; see Answer
  /// That of the job for which it is made. After a stop it does not leave, and no wait goes on.
  std::stop_token stop{};
  bool is_repeated_by_asker = false;  ///< so the loss of its answer does no harm
  /// In place of `body`, for a node that has an older version of `renamed`. May be empty.
  base::Bytes body_with_former_names{};
  const actors::MessageType* renamed =
      nullptr;  ///< the user's message, if it has former names or fields
  /// Those of the user's values that it carries or fetches; see EnumCheck. Never destroyed.
  const base::EnumUses* enums = nullptr;
  std::string receiver{};  ///< of these values, if that is not `target`
};

template <base::Message M>
[[nodiscard]] Request request_of(const std::string& target, const M& message,
                                 base::Duration timeout, Repeat repeat) {
  constexpr std::uint32_t type = base::fnv1a(M::troupe_message_name());
  return {.target = target,
          .type = type,
          .body = base::to_wire_by_name(message),
          .timeout = timeout,
          .repeat = repeat};
}

/// The reason of an error if the node has said nothing until the deadline.
inline constexpr std::string_view no_answer_text = "no answer came in time";

/// How a request has ended: with an error, a receipt, or else the body of a reply.
struct Answer {
  std::optional<actors::AskError> error{};
  std::optional<base::Error> unsent{};  ///< with `error`: why its last attempt could not leave
  std::optional<base::Outcome> receipt{};
  base::Bytes body{};
  std::uint64_t connection = 0;  ///< on which it came; they are numbered from 1
};

/// A request from its start to its answer. Shared by its asker, a Connection and an Exchange.
struct Call {
  Request request;
  base::TimePoint started{};
  base::TimePoint deadline{};

  // Of the Exchange.
  std::uint64_t order = 0;
  base::TimePoint not_before{};
  base::TimePoint receipt_deadline{};  ///< of an offer that is repeated; may lie behind `deadline`
  bool may_have_run = false;
  std::size_t servers_asked = 0;
  std::uint64_t turned_away_on = 0;    ///< the last connection whose node was leaving
  std::unique_ptr<Answer> fallback{};  ///< counts if no other server can be asked

  // Under the mutex of the Connection. The asker may take `answer` once `is_done`.
  Answer answer{};
  std::atomic<bool> is_done{false};
  std::function<void(Answer&&)> then{};
  bool runs_user_code = false;  ///< in `then`
  std::condition_variable_any* waiter = nullptr;
};
using SharedCall = std::shared_ptr<Call>;

}  // namespace troupe::clients
