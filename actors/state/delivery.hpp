#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "actors/actor_ref.hpp"
#include "actors/message/message_type.hpp"
#include "actors/message/readable_types.hpp"
#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/trace_context.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

/// For Actor::deliver().
struct DeliveryOptions {
  /// How often its handler may begin. If it has thrown or lost its process so often, the message
  /// comes back as Undelivered. 0: no limit. A limit costs one more commit for each attempt.
  std::uint32_t attempts = 0;
  /// The pause after the first failure. It doubles with each one, up to ten times as much.
  base::Duration backoff = std::chrono::seconds{1};
  /// For a job: how long each attempt may run. Then it counts as failed; see JobContext. 0: no limit.
  base::Duration timeout{};
  /// For a job: from -128 to 127, and higher ones begin first. Without it, the `priority` of the
  /// message's type counts.
  std::optional<int> priority{};
  /// For Actor::cancel() and `troupe work`. Many messages may have the same one. Up to 1,024 bytes.
  std::optional<std::string> key{};
  /// For a job: it is scheduled, and does not begin before so much time has passed. Up to 10 years.
  base::Duration delay{};
  /// The same until a time of the calendar, instead of a delay.
  std::optional<base::WallTime> start_at{};
  /// For a job: if no attempt has begun so long after its delay, it comes back as Undelivered with
  /// Reason::not_started. 0: no limit.
  base::Duration start_within{};
  /// For a job: a run that a drain or the shutdown of its worker stops uses none of `attempts`.
  bool free_stops = false;
};

/// What is stored of the later DeliveryOptions, and what a worker learns of them.
struct DeliveryTerms {
  base::Duration timeout{};
  int priority = 0;
  std::string key{};
  std::uint64_t tag = 0;  ///< see TaggingSender

  bool operator==(const DeliveryTerms&) const = default;
  TROUPE_MESSAGE(DeliveryTerms, timeout, priority, key, tag)
};

/// The member of a message's map in which the gateway gives a hash of the JSON that it got. It comes
/// first. Unlike OnceRequest::content, it can be compared after the message's type has changed.
inline constexpr std::string_view body_hash_field = "$body";

/// A message with `once` that an actor is about to handle.
struct OnceRequest {
  std::string id;  ///< see once_key()
  base::Duration retention = once_retention_default;
  /// Fails if a stored reply cannot be read rightly as the Reply of the message.
  base::Result<void> (*check_reply)(base::ByteView reply, std::uint32_t shape,
                                    const void* context) = nullptr;
  std::uint64_t body_hash = 0;  ///< see body_hash_field; 0 if there is none
  std::uint64_t content = 0;    ///< the shape of its type, and in the lower half a hash of its fields
  std::uint32_t type_id = 0;
};

/// Orders the messages that one sender gives to Actor::deliver().
struct DeliverySerial {
  std::uint64_t epoch = 0;
  std::uint64_t number = 0;

  auto operator<=>(const DeliverySerial&) const = default;
  TROUPE_MESSAGE(DeliverySerial, epoch, number)
};

/// Identifies a request among all that an actor must not handle twice.
struct RequestKey {
  /// Of a request with `once`: what once_key() returns. Of a message of Actor::deliver(): its
  /// sender, by a name that outlives it.
  std::string text;
  std::uint64_t epoch = 0;   ///< of the sender when it called deliver()
  std::uint64_t number = 0;  ///< grows with each message of this epoch, from 1; 0 for `once`
  [[nodiscard]] DeliverySerial serial() const { return {epoch, number}; }
  auto operator<=>(const RequestKey&) const = default;
  TROUPE_MESSAGE(RequestKey, text, epoch, number)
};

/// A message of Actor::deliver() on its way. The receiver's cell unpacks it.
struct StoredDelivery {
  RequestKey key;
  std::uint32_t type_id = 0;
  std::uint32_t shape = 0;
  base::Bytes body{};
  /// The receiver must have answered this one before. Zero if the sender waits for no earlier one.
  DeliverySerial previous{};
  /// The sender has stored all answers before this one, so the receiver may forget them. If the
  /// store went back since `key` was made, this has no epoch, and Lease::boot() as its number.
  DeliverySerial first{};
  /// The receiver refuses it, unless it has handled it.
  bool is_recalled = false;
  std::uint32_t attempts = 0;  ///< see DeliveryOptions
  bool wants_reply = false;
  bool is_idempotent = false;
  /// In the sender's program, the receiver has this message. If it lacks it, it is another version,
  /// and the message waits.
  bool is_expected = false;
  TROUPE_MESSAGE(StoredDelivery, key, type_id, shape, body, previous, first, is_recalled, attempts,
                 wants_reply, is_idempotent, is_expected)
};

/// What Actor::deliver() knows of a message and its receiver from their types.
struct DeliveryTraits {
  bool is_idempotent = false;
  bool knows_class = false;  ///< of the receiver, and not only a Protocol
  bool lacks_state = false;  ///< that class
  int priority = 0;          ///< of the message
  std::uint64_t tag = 0;     ///< see TaggingSender
  bool saves_memory = false;  ///< also a body of a few KiB stays in the store
  base::WallTime start_by{};  ///< instead of DeliveryOptions::start_within
  base::TraceContext trace{};  ///< with a tag: instead of that of the running handler
};

/// With not_run: the receiver has no state, and takes the delivery as a job.
inline constexpr base::Errc takes_jobs_code = base::Errc::not_found;

/// A delivery that passes the receiver's mailbox, because two full outboxes may wait for each other.
struct UrgentDelivery {
  StoredDelivery delivery;
  std::uint64_t outbox = 0;  ///< how many messages the sender's has
  TROUPE_MESSAGE(UrgentDelivery, delivery, outbox)
};

/// The notice that a message of Actor::deliver() was refused or given up:
/// `void on(const Undelivered&)`. A receiver with state is as it was before. A job may have run, in
/// part or whole.
///
/// A delivery whose reply is dropped waits for an operator. Only a class with `static constexpr bool
/// handles_reply_dropped = true` gets this notice for it, although the receiver has changed.
class Undelivered {
 public:
  enum class Reason : std::uint8_t {
    refused,        ///< see `code`
    attempts_used,  ///< the last one has thrown, or has lost its process
    timed_out,      ///< the last attempt has
    cancelled,      ///< by its sender or an operator
    too_large,      ///< the reply of a job cannot travel
    no_receiver,
    reply_dropped,  ///< it was handled, but its reply is unreadable, or an operator has dropped it
    not_started,    ///< see DeliveryOptions::start_within. Only that option gives this reason
  };

  Undelivered(AnyRef receiver, std::string text, const StoredDelivery& delivery,
              const void* context, Reason its_reason = Reason::refused,
              base::Errc its_code = base::Errc::refused, std::string its_key = {})
      : to(receiver),
        why(std::move(text)),
        reason(its_reason),
        code(its_code),
        key(std::move(its_key)),
        delivery_(delivery),
        context_(context) {}

  const AnyRef to;
  const std::string why;  ///< to read, not to parse
  const Reason reason;
  const base::Errc code;  ///< of the Refusal
  const std::string key;  ///< see DeliveryOptions

  /// The message. Fails if it is no M, so ask for each type that the actor delivers. Throws if it
  /// is an M that this version cannot read, so that the notice waits.
  template <base::Message M>
  [[nodiscard]] base::Result<M> message() const {
    const MessageType& type = readable_type<M>.type();
    if (type.has_id(delivery_.type_id)) {
      auto read = base::from_any_version<M>(delivery_.body, context_);
      if (read.ok()) {
        return read;
      }
      if (!is_namesake_of(type)) {
        throw std::runtime_error{"the message that came back cannot be read: " + read.error().context};
      }
    }
    return base::Error{base::Errc::not_found,
                       "the message that came back is no " + std::string{type.name}};
  }

 private:
  /// `bank::Reserve` has the name of `stock::Reserve`, and an actor may deliver both.
  [[nodiscard]] bool is_namesake_of(const MessageType& type) const {
    return std::ranges::any_of(readable_namesakes(type), [this](const ReadableType* one) {
      return one->reads(delivery_.body, context_);
    });
  }

  const StoredDelivery& delivery_;
  const void* context_;
};

/// The name of the enumerator.
[[nodiscard]] constexpr std::string_view to_string(Undelivered::Reason reason) {
  constexpr std::string_view names[] = {"refused",   "attempts_used", "timed_out",    "cancelled",
                                        "too_large", "no_receiver",   "reply_dropped", "not_started"};
  return names[static_cast<std::size_t>(reason)];
}

/// How a message of Actor::deliver() has ended.
struct DeliveryEnd {
  bool is_reply = false;
  base::ByteView reply{};
  // If it is no reply.
  std::string why{};
  Undelivered::Reason reason = Undelivered::Reason::refused;
  base::Errc code = base::Errc::refused;
  // For a TaggingSender.
  base::ByteView attempts{};  ///< an AttemptLog, with the attempt that has just ended
  std::uint32_t runs = 0;     ///< the attempts that count
  base::ByteView checkpoint{};
};

/// When the jobs of a TaggingSender fail for good, if they have no number of attempts. See
/// durable/failed_attempts.hpp.
enum class GiveUp : std::uint8_t { never, if_hopeless, if_failing };

struct JobPause;

/// An actor that delivers messages whose types its program lacks. It gives each a tag other than 0,
/// and gets this call instead of Replied and Undelivered.
class TaggingSender {
 public:
  /// `message` is its body, unless it has a reply.
  virtual void on_ended(std::uint64_t tag, base::ByteView message, const DeliveryEnd& end) = 0;
  /// The job pauses, and leaves the outbox. Comes only after Jobs::set_backoff_jobs_max().
  virtual void on_paused(std::uint64_t /*tag*/, base::ByteView /*message*/,
                         const JobPause& /*pause*/) {}
  /// See Outbox::call_at().
  virtual void on_room() {}

 protected:
  ~TaggingSender() = default;
};

}  // namespace troupe::actors
