#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/wire/message.hpp"

namespace troupe::transactions {

/// How the handler is written; see README.md.
enum class Shape : std::uint8_t {
  plain,
  coroutine,
  coroutine_reply_to,
  blocking,
  checkpoint,
  reentrant,
  reentrant_late,
  forward,
  stash,
  kept_reply_to,
  stored_reply_to,
  coroutine_stored_reply_to,
};
inline constexpr auto shape_names = std::to_array<std::string_view>(
    {"plain", "coroutine", "coroutine_reply_to", "blocking", "checkpoint", "reentrant",
     "reentrant_late", "forward", "stash", "kept_reply_to", "stored_reply_to",
     "coroutine_stored_reply_to"});

/// How the message reaches the handler. With `once_` it has an id.
enum class Way : std::uint8_t {
  ask,
  tell,
  delivery,
  reminder,
  once_ask,
  once_tell,
  once_delivery,
  once_attempt,  ///< a delivery with `.attempts = 1`
  once_reminder,
};
inline constexpr auto way_names =
    std::to_array<std::string_view>({"ask", "tell", "delivery", "reminder", "once_ask", "once_tell",
                                     "once_delivery", "once_attempt", "once_reminder"});

/// How the handler goes wrong. It refuses each time, and fails only the first time on a node.
enum class Mishap : std::uint8_t {
  none,
  throws_refusal,
  returns_refusal,
  throws_bug,
  returns_failure,
};
inline constexpr auto mishap_names = std::to_array<std::string_view>(
    {"none", "throws_refusal", "returns_refusal", "throws_bug", "returns_failure"});

/// A whole handler has three stretches with a wait between them, which add 1, 10 and 100 cents. So
/// each digit of a balance tells how often its stretch has taken effect.
inline constexpr int stretches = 3;
inline constexpr int whole = 111;

/// One message to an account of its own.
struct Run {
  Shape shape = Shape::plain;
  Way way = Way::ask;
  Mishap mishap = Mishap::none;
  int at = 0;  ///< the stretch at whose end the mishap comes
  TROUPE_MESSAGE(Run, shape, way, mishap, at)

  [[nodiscard]] bool has_id() const { return way >= Way::once_ask; }
  [[nodiscard]] bool is_ask() const { return way == Way::ask || way == Way::once_ask; }
  [[nodiscard]] bool is_tell() const { return way == Way::tell || way == Way::once_tell; }
  [[nodiscard]] bool is_reminder() const {
    return way == Way::reminder || way == Way::once_reminder;
  }
  [[nodiscard]] bool is_stored_work() const { return !is_ask() && !is_tell(); }
  [[nodiscard]] bool is_delivery() const { return is_stored_work() && !is_reminder(); }
  [[nodiscard]] bool refuses() const {
    return mishap == Mishap::throws_refusal || mishap == Mishap::returns_refusal;
  }
  [[nodiscard]] bool fails() const { return mishap != Mishap::none && !refuses(); }

  [[nodiscard]] std::string pair() const {
    return std::string{shape_names.at(static_cast<std::size_t>(shape))} + " by " +
           std::string{way_names.at(static_cast<std::size_t>(way))};
  }
  [[nodiscard]] std::string text() const {
    return mishap == Mishap::none
               ? pair()
               : pair() + ", " + std::string{mishap_names.at(static_cast<std::size_t>(mishap))} +
                     " at " + std::to_string(at);
  }
};

}  // namespace troupe::transactions
