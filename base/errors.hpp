#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>  // programs may count on getting it from here

#include "base/check.hpp"
#include "base/either.hpp"

namespace troupe::base {

/// Why an operation failed, for the program. Error::context has the details for a reader. Nodes
/// send the number, so new codes go to the end.
enum class Errc : std::uint8_t {
  invalid_argument,   ///< the caller's value is not allowed
  malformed,          ///< bytes or text that do not follow their format
  limit_exceeded,     ///< a configured limit was reached
  not_found,          ///< no such name, actor, node or type
  already_exists,     ///< the name is taken
  unavailable,        ///< no reachable node can answer now
  timed_out,          ///< the deadline passed
  refused,            ///< the other side refused, and said why
  version_mismatch,   ///< no common protocol version
  cluster_mismatch,   ///< the other side belongs to another cluster
  address_in_use,     ///< the listen address is taken
  closed,             ///< the object was closed or is shutting down
  internal,           ///< a bug of ours, reported instead of aborting
  stale_incarnation,  ///< this life of a node was declared down, or replaced by a later one
};

/// The code's name as in the enumeration, for logs and the wire.
[[nodiscard]] std::string_view to_string(Errc code);

/// A failed operation: a code to switch on and a context for a person to read.
struct Error {
  Errc code = Errc::internal;
  std::string context;

  /// "not_found: no actor 'hist'".
  [[nodiscard]] std::string text() const;
};

/// The caller took the value of a failed Result, or the error of a successful one. This is a bug of
/// the caller, and what() has the text of the error. In an actor it fails the actor, as any
/// exception does. Elsewhere it ends the program unless it is caught.
class WrongResult : public std::logic_error {
 public:
  using std::logic_error::logic_error;
};

/// Data is beyond what Troupe stores, as a key that is too long. If a handler lets it pass, its
/// asker gets a refusal. A caller's data must not get an actor given up.
class LimitExceeded : public std::length_error {
 public:
  using std::length_error::length_error;
};

namespace detail {
/// Throws WrongResult. `text` is the error's, or empty.
[[noreturn]] void throw_no_value(const std::string& text);
[[noreturn]] void throw_no_error();

template <class E>
[[noreturn]] void throw_no_value_but(const E& error) {
  if constexpr (requires { error.text(); }) {
    throw_no_value(error.text());
  } else {
    throw_no_value({});
  }
}
}  // namespace detail

/// A value, or the error if there is none. Not thread-safe.
template <class T, class E = Error>
class [[nodiscard]] Result {
 public:
  using Value = T;

  Result(T value) : state_(std::in_place_index<0>, std::move(value)) {}
  Result(E error) : state_(std::in_place_index<1>, std::move(error)) {}

  [[nodiscard]] bool ok() const { return state_.held == detail::Held::value; }
  explicit operator bool() const { return ok(); }

  /// Throws WrongResult if there is no value. Check ok() first.
  T& value() & { return require_value(), state_.value; }
  const T& value() const& { return require_value(), state_.value; }
  /// Not a reference, so that `for (auto& row : ask().value())` does not use a destroyed result.
  T value() && { return require_value(), std::move(state_.value); }
  [[nodiscard]] T value_or(T other) const& { return ok() ? state_.value : std::move(other); }

  /// Throws WrongResult when there is a value.
  [[nodiscard]] const E& error() const {
    if (state_.held != detail::Held::error) [[unlikely]] {
      detail::throw_no_error();
    }
    return state_.error;
  }

  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

 private:
  void require_value() const {
    if (!ok()) [[unlikely]] {
      detail::throw_no_value_but(error());
    }
  }

  detail::Either<T, E> state_;
};

/// Success, or the error.
template <class E>
class [[nodiscard]] Result<void, E> {
 public:
  using Value = void;

  Result() = default;
  Result(E error) : error_(std::move(error)) {}

  [[nodiscard]] bool ok() const { return !error_; }
  explicit operator bool() const { return ok(); }
  /// Throws WrongResult where it failed.
  void value() const {
    if (error_) [[unlikely]] {
      detail::throw_no_value_but(*error_);
    }
  }
  /// Throws WrongResult where it succeeded.
  [[nodiscard]] const E& error() const {
    if (ok()) [[unlikely]] {
      detail::throw_no_error();
    }
    return *error_;
  }

 private:
  std::optional<E> error_;
};

}  // namespace troupe::base

/// If the Result is an error, returns that from the calling function.
#define TROUPE_RETURN_IF_ERROR(...) TROUPE_DETAIL_IF_ERROR(return, __VA_ARGS__)
/// The same in a coroutine.
#define TROUPE_CO_RETURN_IF_ERROR(result) TROUPE_DETAIL_IF_ERROR(co_return, result)
#define TROUPE_DETAIL_IF_ERROR(leave, ...)                                \
  do {                                                                    \
    if (const auto& troupe_result = (__VA_ARGS__); !troupe_result.ok()) { \
      leave troupe_result.error();                                        \
    }                                                                     \
  } while (false)
