#pragma once

// Asio and Boost.Asio 1.74 both define these global namespaces, so one file could not include both.
// They are renamed unless a part of Asio has been read. All headers that use them follow here.
#ifndef ASIO_DETAIL_CONFIG_HPP
// NOLINTBEGIN(readability-identifier-naming)
#define asio_execution_bulk_execute_fn standalone_asio_execution_bulk_execute_fn
#define asio_execution_connect_fn standalone_asio_execution_connect_fn
#define asio_execution_execute_fn standalone_asio_execution_execute_fn
#define asio_execution_schedule_fn standalone_asio_execution_schedule_fn
#define asio_execution_set_done_fn standalone_asio_execution_set_done_fn
#define asio_execution_set_error_fn standalone_asio_execution_set_error_fn
#define asio_execution_set_value_fn standalone_asio_execution_set_value_fn
#define asio_execution_start_fn standalone_asio_execution_start_fn
#define asio_execution_submit_fn standalone_asio_execution_submit_fn
#define asio_prefer_fn standalone_asio_prefer_fn
#define asio_query_fn standalone_asio_query_fn
#define asio_require_concept_fn standalone_asio_require_concept_fn
#define asio_require_fn standalone_asio_require_fn
// NOLINTEND(readability-identifier-naming)
#endif
#include <asio/any_io_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/error.hpp>
#include <asio/execution.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/prefer.hpp>
#include <asio/query.hpp>
#include <asio/require.hpp>
#include <asio/require_concept.hpp>
#include <asio/system_error.hpp>
#include <asio/system_executor.hpp>
#include <asio/thread_pool.hpp>
#undef asio_execution_bulk_execute_fn
#undef asio_execution_connect_fn
#undef asio_execution_execute_fn
#undef asio_execution_schedule_fn
#undef asio_execution_set_done_fn
#undef asio_execution_set_error_fn
#undef asio_execution_set_value_fn
#undef asio_execution_start_fn
#undef asio_execution_submit_fn
#undef asio_prefer_fn
#undef asio_query_fn
#undef asio_require_concept_fn
#undef asio_require_fn

#include <utility>

#include "actors/patterns/asio_operation.hpp"

namespace troupe::actors {

namespace detail {

struct PlainAsio {
  using ErrorCode = asio::error_code;
  using SystemError = asio::system_error;
  using Blocking = asio::execution::blocking_t;
  using Context = asio::execution::context_t;

  static ErrorCode aborted() { return asio::error::operation_aborted; }
  static asio::execution_context& system_context() {
    return asio::query(asio::system_executor{}, asio::execution::context);
  }
  template <class Executor, class Function>
  static void post(const Executor& executor, Function function) {
    asio::post(executor, std::move(function));
  }
};

}  // namespace detail

using ActorExecutor = BasicActorExecutor<detail::PlainAsio>;

}  // namespace troupe::actors

template <class... Args>
class asio::async_result<troupe::actors::UseTroupe, void(Args...)>
    : public troupe::actors::detail::AsioInitiator<troupe::actors::detail::PlainAsio, Args...> {};

template <class Executor, class... Args>
class asio::async_result<troupe::actors::UseTroupeOn<Executor>, void(Args...)>
    : public troupe::actors::detail::AsioInitiator<troupe::actors::detail::PlainAsio, Args...> {};
