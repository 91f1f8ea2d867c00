#pragma once

#include <exception>
#include <functional>
#include <future>
#include <memory>
#include <stdexcept>
#include <type_traits>
#include <utility>

#include "actors/patterns/reply_stream.hpp"
#include "clients/cpp/client_stream.hpp"
#include "clients/cpp/connection.hpp"

namespace troupe {

namespace clients {

/// What a client makes of a message's Reply.
template <class Reply>
struct ValueOfReply : std::type_identity<Reply> {};
template <class T>
struct ValueOfReply<actors::Stream<T>> : std::type_identity<ClientStream<T>> {};

}  // namespace clients

/// A request of a Client that is on its way. Take its result once: by get(), then() or to_future().
/// A second time throws std::logic_error.
///
/// Move-only; not thread-safe. Destroying it does not take the request back.
template <class Reply>
class [[nodiscard]] ClientAsk {
  using Value = typename clients::ValueOfReply<Reply>::type;

 public:
  /// For a Stream<T> its value is a ClientStream<T>.
  using Result = actors::AskResult<Value>;

  ClientAsk(std::shared_ptr<clients::Connection> connection, clients::Request&& request)
      : connection_(std::move(connection)), call_(connection_->start(std::move(request))) {}
  ClientAsk(ClientAsk&&) noexcept = default;
  ClientAsk& operator=(ClientAsk&&) noexcept = default;
  ~ClientAsk() {
    if constexpr (actors::detail::IsStream<Reply>::value) {
      if (call_) {
        then([](const Result& /*unread*/) {});  // its end frees the writer
      }
    }
  }

  /// Blocks until the ask ends, at the latest 0.1 s after its timeout.
  [[nodiscard]] Result get() {
    const clients::SharedCall call = take_call();
    connection_->wait(*call);
    return result_of(connection_, call->request.stop, std::move(call->answer));
  }

  /// Calls back on a thread of the client, exactly once. The callback may block and use the client;
  /// other callbacks then go on after 0.1 s, on another thread. Exceptions are logged.
  void then(std::function<void(Result)> callback) {
    const clients::SharedCall call = take_call();
    connection_->then(
        call,
        [connection = connection_, stop = call->request.stop, callback = std::move(callback)](
            clients::Answer&& answer) { callback(result_of(connection, stop, std::move(answer))); },
        /*runs_user_code=*/true);
  }

  [[nodiscard]] std::future<Result> to_future() {
    const clients::SharedCall call = take_call();
    const auto promise = std::make_shared<std::promise<Result>>();
    std::future<Result> future = promise->get_future();
    connection_->then(
        call,
        [connection = connection_, stop = call->request.stop, promise](clients::Answer&& answer) {
          try {
            promise->set_value(result_of(connection, stop, std::move(answer)));
          } catch (...) {
            promise->set_exception(std::current_exception());  // of a user's WireCodec
          }
        },
        /*runs_user_code=*/false);
    if (connection_->is_simulated()) {
      connection_->wait(*call);  // the future's own wait would not run the simulation
    }
    return future;
  }

  /// Whether get() would return without blocking.
  [[nodiscard]] bool is_ready() const { return !call_ || call_->is_done; }

 private:
  clients::SharedCall take_call() {
    if (!call_) {
      throw std::logic_error{"the result of this ask was taken already"};
    }
    return std::move(call_);
  }
  static Result result_of([[maybe_unused]] const std::shared_ptr<clients::Connection>& connection,
                          [[maybe_unused]] const std::stop_token& stop, clients::Answer&& answer) {
    if (answer.error) {
      return std::move(*answer.error);
    }
    if constexpr (actors::detail::IsStream<Reply>::value) {
      return Value{std::make_unique<clients::StreamLink>(connection, std::move(answer.body), stop)};
    } else if constexpr (std::is_void_v<Reply>) {
      if (const auto outcome = answer.receipt; outcome && outcome != base::Outcome::accepted) {
        return actors::AskError{
            actors::AskError::Kind::not_run, *outcome,
            outcome == base::Outcome::no_such_actor
                ? "no actor has this name: check its spelling, and that a node hosts it"
                : "the message was not accepted"};
      }
      return {};
    } else {
      return clients::read_value<Reply>(answer.body);
    }
  }

  std::shared_ptr<clients::Connection> connection_;
  clients::SharedCall call_;
};

}  // namespace troupe
