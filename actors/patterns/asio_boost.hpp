#pragma once

// For handlers that await the operations of Boost.Asio and Beast; installed as
// <troupe/boost_asio.hpp>. asio_operation.hpp describes the token and the executor.

// clang-format off
#include <utility>  // Boost 1.74 uses std::exchange without it
// clang-format on

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/execution.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/query.hpp>
#include <boost/asio/system_executor.hpp>
#include <boost/system/system_error.hpp>

#include "actors/patterns/asio_operation.hpp"

namespace troupe::actors::detail {

struct BoostAsio {
  using ErrorCode = boost::system::error_code;
  using SystemError = boost::system::system_error;
  using Blocking = boost::asio::execution::blocking_t;
  using Context = boost::asio::execution::context_t;

  static ErrorCode aborted() { return boost::asio::error::operation_aborted; }
  static boost::asio::execution_context& system_context() {
    return boost::asio::query(boost::asio::system_executor{}, boost::asio::execution::context);
  }
  template <class Executor, class Function>
  static void post(const Executor& executor, Function function) {
    boost::asio::post(executor, std::move(function));
  }

  /// Where an operation begins. A stream of Beast answers pings and runs timers on its executor, so
  /// a worker must not touch it. Asio's own operations begin in the handler, so that a later
  /// cancel() finds them.
  template <class Initiation, class First = InHandler, class... Rest>
  static auto executor_of(const Initiation& initiation, const First& first = {}, const Rest&...) {
    if constexpr (requires { initiation.get_executor(); }) {
      // Later versions of Beast have the stream in a public member. Asio's are private.
      if constexpr (requires { initiation.self; } || requires { initiation.stream; }) {
        return initiation.get_executor();
      } else {
        return InHandler{};
      }
    } else if constexpr (requires { first->stream().get_executor(); }) {
      return first->stream().get_executor();  // a WebSocket
    } else if constexpr (requires { first->get_executor(); }) {
      return first->get_executor();
    } else {
      return InHandler{};
    }
  }
};

}  // namespace troupe::actors::detail

namespace troupe {

using BoostActorExecutor = actors::BasicActorExecutor<actors::detail::BoostAsio>;
using actors::use_troupe;

}  // namespace troupe

template <class... Args>
class boost::asio::async_result<troupe::actors::UseTroupe, void(Args...)>
    : public troupe::actors::detail::AsioInitiator<troupe::actors::detail::BoostAsio, Args...> {};

template <class Executor, class... Args>
class boost::asio::async_result<troupe::actors::UseTroupeOn<Executor>, void(Args...)>
    : public troupe::actors::detail::AsioInitiator<troupe::actors::detail::BoostAsio, Args...> {};
