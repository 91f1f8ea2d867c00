#pragma once

#include <coroutine>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "actors/coroutine/suspension.hpp"
#include "actors/message/protocol.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/message/sink_pointer.hpp"
#include "actors/request/ask_error.hpp"
#include "actors/request/pending_requests.hpp"
#include "base/errors.hpp"

namespace troupe::actors {

/// The result of an ask: the reply or an error.
template <class T>
using AskResult = base::Result<T, AskError>;

namespace detail {

template <class R>
struct IsStream : std::false_type {};
struct AnyReady;

/// The error of a block that is not a reply of the expected type.
[[nodiscard]] AskError error_of(const Envelope& reply);
[[nodiscard]] base::Outcome read_receipt(const Envelope& receipt);
[[nodiscard]] AskError undecodable_reply(const std::string& why);
[[nodiscard]] AskError end_of_system();
[[nodiscard]] const void* decode_context(PendingRequests* requests);
/// Reads a reply that is encoded, or has another type, into `value`. Sets `why` if that fails.
[[nodiscard]] bool decode_reply(const MessageBlock& reply, const void* context,
                                std::uint32_t (*shape)(), base::detail::ReadValue read, void* value,
                                std::string& why);

/// For the value of blocking(), which never leaves the process.
template <class Value>
AskResult<Value> read_reply(Envelope reply, const void* /*context*/) {
  if (reply->kind != BlockKind::reply) {
    return error_of(reply);
  }
  TROUPE_CHECK(reply->type == &local_type<Value>, "only a local value has no wire format");
  return std::move(reply->as<Value>());
}

template <base::Serialisable Value>
AskResult<Value> read_reply(Envelope reply, const void* context) {
  if (reply->kind != BlockKind::reply) {
    return error_of(reply);
  }
  if (reply->type == &message_type<Value> || reply->type == &local_type<Value>) {
    return std::move(reply->as<Value>());
  }
  static_cast<void>(&readable_type<Value>);
  if constexpr (IsStream<Value>::value) {
    if (Value stream; stream.source.take_from(reply, context)) {
      return stream;
    }
  }
  Value value{};
  std::string why;
  if (!decode_reply(*reply, context, &base::fingerprint_of<Value>,
                    &base::detail::ErasedCodec<Value>::read, __builtin_addressof(value), why)) {
    return undecodable_reply(why);
  }
  return value;
}

}  // namespace detail

/// The part of an Ask that does not depend on the type of its reply. Move-only; not thread-safe.
/// May outlive its actor system; the ask then ends as may_have_run (stopped).
class OpenAsk {
 public:
  /// If `request` is 0, nothing was sent. `to` is null if the reference was empty.
  OpenAsk(MessageSink* to, base::ActorId target, PendingRequests* requests, base::ActorId request)
      : to_(to), target_(target), requests_(requests), request_(request) {}
  OpenAsk(OpenAsk&& other) noexcept
      : to_(other.to_.take()),
        target_(other.target_),
        requests_(other.requests_),
        request_(std::exchange(other.request_, base::ActorId{})),
        failure_(std::move(other.failure_)) {}
  OpenAsk& operator=(OpenAsk&& other) noexcept;
  ~OpenAsk() {
    if (request_) {
      give_up();
    }
  }

  /// Whether get() would return without blocking.
  [[nodiscard]] bool is_ready() const { return !is_open() || requests_->is_ready(request_); }

  /// Gives up the ask, which ends as may_have_run (cancelled). If the request still waits in a
  /// mailbox of this process, it is not handled. A coroutine that awaits the ask continues.
  /// Destroying an ask cancels it, too.
  void cancel();

  /// Wakes the coroutine when the result is there. Several asks may share one Suspension; the first
  /// result wakes it.
  void resume_when_ready(Suspension waiting);

  /// Notes that the running actor waits for this ask. The ask fails if it leads back to an actor
  /// that cannot answer because it waits, too (cell/parts/ask_rings.hpp).
  void note_wait();

 protected:
  void give_up();
  /// Returns false if the coroutine may continue at once, because the result is there and its turn
  /// is not over. Throws std::logic_error if another coroutine waits already.
  bool suspend(std::coroutine_handle<> waiting);
  /// The reply or error of an ask that is ready.
  [[nodiscard]] Envelope take_reply();
  [[nodiscard]] const void* decode_context() const { return detail::decode_context(requests_); }
  /// Calls back on the thread that brings the reply. User code must not run there.
  void call_when_ready(PendingRequests::Callback callback);
  /// Calls back where user code may run; see system/errands.hpp.
  void call_outside_when_ready(std::function<void(Envelope&&)> callback);
  void wait();
  /// Runs the simulation of the calling thread, if it has the ask's system, until `is_over`.
  /// Returns the ask's error if that wait cannot work.
  using SimulatedWait = std::function<std::optional<AskError>(
      std::string_view what, const std::function<bool()>& is_over)>;
  /// Empty unless the ask is open, and a Simulation of this thread runs its receiver.
  [[nodiscard]] SimulatedWait simulated_wait() const;

 private:
  friend struct detail::AnyReady;
  friend class Actor;
  friend class PipedReplies;
  [[nodiscard]] bool is_receiver_running() const;
  [[nodiscard]] bool is_open() const { return request_ && requests_->exists(); }
  /// Gives up the request, so that this error is the result.
  void end_with(AskError error);
  void withdraw();

  SinkPointer to_;  ///< null once the result was taken or moved to another ask
  base::ActorId target_;
  PendingRequests* requests_;
  base::ActorId request_;
  /// Why the request no longer exists.
  std::unique_ptr<AskError> failure_;
  bool is_awaited_ = false;
};

/// A request that waits for its reply. T is the message's Reply, or void.
///
/// An ask ends with a reply, a refusal, not_run or may_have_run, at its deadline at the latest.
/// Take the result in exactly one of these ways:
///
/// - in an actor: co_await, or Actor::pipe()
/// - in a plain thread: get() or to_future()
/// - anywhere: then()
///
/// Move-only. Destroying it cancels the ask. If a second coroutine awaits it, that one gets a
/// std::logic_error.
template <class T>
class [[nodiscard]] Ask : public OpenAsk {
 public:
  using Reply = T;
  using Value = std::conditional_t<std::is_void_v<T>, Done, T>;
  using Result = AskResult<T>;

  using OpenAsk::OpenAsk;

  /// Blocks until the ask ends. Ends as may_have_run if the actor system is destroyed meanwhile.
  ///
  /// For plain threads. It fails at once where it would wait forever or block a worker:
  ///
  /// - in an actor, unless the reply is there or the actor has a thread or scheduler of its own
  /// - before Node::start()
  ///
  /// In the test kit, a call on the test's thread runs the simulation until the ask ends.
  [[nodiscard]] Result get() {
    wait();
    return take();
  }

  /// Returns a std::future<Result>, for a plain thread that has other work to do. Include
  /// patterns/ask_future.hpp to use it.
  [[nodiscard]] auto to_future();

  /// Calls `callback` with the result, on a worker. If the result is there already, it calls back
  /// at once, on this thread.
  ///
  /// - The callback belongs to no actor: messages that it sends have no sender. Exceptions are
  ///   logged.
  /// - Destroying the ask does not cancel it.
  /// - If the actor system is destroyed first, the callback is never called.
  void then(std::function<void(Result)> callback) {
    call_outside_when_ready(
        [context = decode_context(), callback = std::move(callback)](Envelope&& reply) {
          callback(to_result(std::move(reply), context));
        });
  }

  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> waiting) { return suspend(waiting); }
  [[nodiscard]] Result await_resume() { return take(); }

  /// Returns the result. Throws std::logic_error unless is_ready().
  [[nodiscard]] Result take() { return to_result(take_reply(), decode_context()); }

 private:
  friend class Actor;
  static Result to_result(Envelope reply, const void* context) {
    auto value = detail::read_reply<Value>(std::move(reply), context);
    if constexpr (std::is_void_v<T>) {
      return value.ok() ? Result{} : Result{value.error()};
    } else {
      return value;
    }
  }
};

}  // namespace troupe::actors
