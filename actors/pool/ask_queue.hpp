#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "actors/message/envelope.hpp"
#include "actors/reply_right.hpp"

namespace troupe::actors {

/// An ask or a tell that a pool has taken from its mailbox, until a worker has handled it.
struct PoolAsk {
  /// A message that ends its workers must not end all of them.
  static constexpr std::uint32_t attempts_max = 3;

  Envelope message;            ///< empty while a worker has it and it cannot be begun again
  ReplyRight asker;            ///< empty for a tell
  std::uint32_t failures = 0;  ///< of the workers that had begun it

  /// The pool keeps the right to answer, for the case that the worker fails.
  void hold(Envelope&& taken) {
    asker = ReplyRight{taken->take_reply(), taken->by_name, taken->deadline};
    message = std::move(taken);
  }
  /// The message with its right to answer, for another receiver.
  [[nodiscard]] Envelope release() {
    asker.move_into(*message);
    return std::move(message);
  }
  [[nodiscard]] bool has_attempts() const { return failures < attempts_max; }
};

/// The asks and tells that wait for any worker of a pool. Those that a worker has returned come
/// before the new ones.
///
/// Not thread-safe. `Ask` is a PoolAsk, or points to one. The pool bounds the queue: it leaves its
/// mailbox alone while too many wait.
template <class Ask>
class AskQueue {
 public:
  template <class Given>
  void push(Given&& ask) {
    new_.push_back(std::forward<Given>(ask));
  }
  /// It comes after the other returned ones.
  void give_back(Ask ask) { returned_.push_back(std::move(ask)); }
  void push_front(Ask ask) { returned_.push_front(std::move(ask)); }

  /// Removes the first ask if `give` returns true for it. False if none was removed.
  template <class Give>
  bool give_first(Give give) {
    std::deque<Ask>& part = returned_.empty() ? new_ : returned_;
    if (part.empty() || !give(part.front())) {
      return false;
    }
    part.pop_front();
    return true;
  }
  /// Removes the first ask that fits.
  template <class Fits>
  [[nodiscard]] std::optional<Ask> take_if(Fits fits) {
    for (std::deque<Ask>* part : {&returned_, &new_}) {
      if (const auto at = std::ranges::find_if(*part, fits); at != part->end()) {
        std::optional<Ask> taken{std::move(*at)};
        part->erase(at);
        return taken;
      }
    }
    return std::nullopt;
  }
  /// Calls `end` for each ask in order, and removes those for which it returns true.
  template <class End>
  void remove_if(End end) {
    for (std::deque<Ask>* part : {&returned_, &new_}) {
      for (auto at = part->begin(); at != part->end();) {
        at = end(*at) ? part->erase(at) : std::next(at);
      }
    }
  }

  template <class Fits>
  [[nodiscard]] bool has(Fits fits) const {
    return std::ranges::any_of(returned_, fits) || std::ranges::any_of(new_, fits);
  }
  /// Null if there is none.
  [[nodiscard]] const Ask* first_new() const { return new_.empty() ? nullptr : &new_.front(); }
  /// Precondition: one waits.
  [[nodiscard]] Ask& last() { return new_.empty() ? returned_.back() : new_.back(); }
  [[nodiscard]] bool has_returned() const { return !returned_.empty(); }
  [[nodiscard]] bool is_empty() const { return returned_.empty() && new_.empty(); }
  [[nodiscard]] std::size_t size() const { return returned_.size() + new_.size(); }

 private:
  std::deque<Ask> returned_;
  std::deque<Ask> new_;
};

}  // namespace troupe::actors
