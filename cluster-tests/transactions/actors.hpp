#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "cluster-tests/transactions/run.hpp"
#include "node/node.hpp"

namespace troupe::transactions {

/// A class has one handler for each type of message, so each signature needs a type of its own.
struct Payment {
  using Reply = int;
  static constexpr auto once_retention = std::chrono::minutes{10};
  std::optional<std::string> id;
  Run run;
  std::chrono::seconds wait{1};  ///< between two stretches
};
struct PayNow : Payment {
  static constexpr auto once = &PayNow::id;
  TROUPE_MESSAGE(PayNow, id, run, wait)
};
struct PayInTask : Payment {
  static constexpr auto once = &PayInTask::id;
  TROUPE_MESSAGE(PayInTask, id, run, wait)
};
struct PayByReplyTo : Payment {
  static constexpr auto once = &PayByReplyTo::id;
  TROUPE_MESSAGE(PayByReplyTo, id, run, wait)
};
struct PayInTaskByReplyTo : Payment {
  static constexpr auto once = &PayInTaskByReplyTo::id;
  TROUPE_MESSAGE(PayInTaskByReplyTo, id, run, wait)
};
struct PayByStored : Payment {
  static constexpr auto once = &PayByStored::id;
  TROUPE_MESSAGE(PayByStored, id, run, wait)
};
struct PayInTaskByStored : Payment {
  static constexpr auto once = &PayInTaskByStored::id;
  TROUPE_MESSAGE(PayInTaskByStored, id, run, wait)
};

/// Calls `send` with the message for this run.
template <class Send>
void with_payment(const Run& run, const Send& send,
                  std::chrono::seconds wait = std::chrono::seconds{1}) {
  const Payment payment{run.has_id() ? std::optional<std::string>{"id"} : std::nullopt, run, wait};
  switch (run.shape) {
    case Shape::plain: return send(PayNow{payment});
    case Shape::coroutine_reply_to: return send(PayInTaskByReplyTo{payment});
    case Shape::forward:
    case Shape::stash:
    case Shape::kept_reply_to: return send(PayByReplyTo{payment});
    case Shape::stored_reply_to: return send(PayByStored{payment});
    case Shape::coroutine_stored_reply_to: return send(PayInTaskByStored{payment});
    default: return send(PayInTask{payment});
  }
}

/// Has a sender deliver the payment, or an account remind itself of it.
struct Begin {
  int id = 1;
  Run run;
  std::chrono::seconds wait{1};
  static constexpr auto once = &Begin::id;
  TROUPE_MESSAGE(Begin, id, run, wait)
};

/// Adds an answer to those that the account keeps. Returns how many of these it has handled.
struct Count {
  using Reply = int;
  int id = 0;
  static constexpr auto once = &Count::id;
  static constexpr auto once_retention = std::chrono::days{7};  // so that the archive gets them
  TROUPE_MESSAGE(Count, id)
};

/// A clerk answers it after `wait`. A saga goes on with `stretch` then.
struct Pause {
  static constexpr bool idempotent = true;
  std::chrono::seconds wait{};
  Run run{};
  int stretch = 0;
  TROUPE_MESSAGE(Pause, wait, run, stretch)
};

/// What the sender of a message has learnt.
enum class Answer : std::uint8_t { none, done, refused, unknown };

/// An account has only `cents`, a book `cents` and `text`, and a sender `answer` and `text`.
struct Report {
  int cents = 0;
  Answer answer = Answer::none;
  std::string text{};  ///< of an error
  TROUPE_MESSAGE(Report, cents, answer, text)
};
struct GetReport {
  using Reply = Report;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetReport)
};

/// Any actor of the model. The account, the book and the sender of a run have the same key.
using Party = actors::Protocol<PayNow, PayInTask, PayByReplyTo, PayInTaskByReplyTo, PayByStored,
                               PayInTaskByStored, Begin, Count, Pause, GetReport>;

[[nodiscard]] inline const char* account_kind(Shape shape) {
  return shape == Shape::reentrant || shape == Shape::reentrant_late ? "reentrant" : "account";
}

/// The texts of the mishaps.
inline constexpr const char* refusal_text = "the handler says no";
inline constexpr const char* bug_text = "a planted bug";

void host_actors(node::Node& node);

}  // namespace troupe::transactions
