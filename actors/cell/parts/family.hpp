#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "actors/scheduler/timers.hpp"
#include "actors/system/control.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

class ActorCell;
class SystemCore;

/// Links a cell to the other children of its parent: a ring in the order of their start.
struct ChildLinks {
  static constexpr std::uint32_t none = 0xFFFF'FFFFU;
  // Values of `parent` that are not the index of a cell.
  static constexpr std::uint32_t released = none - 1;  ///< the parent waits for it no longer
  static constexpr std::uint32_t ended = none - 2;

  [[nodiscard]] bool has_parent() const { return parent.load(std::memory_order_acquire) < ended; }

  /// Changed by the child when it ends, and by the parent when it releases the child. Only the
  /// first change counts.
  std::atomic<std::uint32_t> parent{none};
  std::uint32_t next = none;
  std::uint32_t previous = none;
  std::uint32_t next_ended = none;  ///< on the parent's stack of ended children
  std::uint32_t stop_timeout_ms = 0;
};

/// The children of one actor, from their start until their cells are given back.
///
/// Belongs to the parent's turn, except for adopt() and leave(), which any thread may call. An
/// ended child pushes itself onto a lock-free stack. The parent is told when `ended_max` children
/// are on the stack, or after the first one if it waits for their ends.
class Family {
 public:
  static constexpr std::uint32_t stop_timeout_never = 0xFFFF'FFFFU;

  explicit Family(ActorCell& parent) : parent_(parent) {}
  ~Family();
  Family(const Family&) = delete;
  Family& operator=(const Family&) = delete;

  /// Adds a child that the parent has spawned in its turn.
  void add(ActorCell& child);
  /// Adds a child that another thread has spawned. Returns false if the parent is ending and has no
  /// children left.
  [[nodiscard]] bool adopt(ActorCell& child);
  /// Gives back the cells of ended children.
  void collect();
  [[nodiscard]] bool is_empty() const { return last_ == ChildLinks::none; }
  [[nodiscard]] std::vector<base::ActorId> children() const;
  /// The last step of a child, in its own turn.
  static void leave(ActorCell& child);

  /// From now on stop() asks one child after another to stop, the last one started first.
  void set_stop_in_order(bool in_order) { stops_in_order_ = in_order; }
  /// Asks the children to stop. The parent is told when some have ended.
  void stop();
  /// Continues stop() after an end. Returns false if no child is left.
  bool go_on_stopping();
  /// Kills the children that did not end within their stop_timeout.
  void kill_overdue();
  void kill_all();

 private:
  // ended_ has three parts: awaited_bit, the number of children, and the newest one's index + 1.
  static constexpr std::uint32_t ended_max = 16;
  static constexpr std::uint32_t ended_count_shift = 23;
  static constexpr std::uint32_t ended_index_mask = (1U << ended_count_shift) - 1;
  static constexpr std::uint32_t awaited_bit = 1U << 31U;
  /// In adopted_: the parent has stopped its children.
  static constexpr std::uint32_t closed = ChildLinks::none - 1;

  [[nodiscard]] SystemCore& system() const;
  [[nodiscard]] ActorCell& cell(std::uint32_t index) const;
  void add_adopted(std::uint32_t newest);
  [[nodiscard]] bool close();
  void remove(ActorCell& child);
  bool kill(ActorCell& child);
  [[nodiscard]] bool push_ended(ActorCell& child);
  void stop_last();
  void arm_stop_timer();
  template <class Function>
  void visit(Function&& function) const;

  ActorCell& parent_;
  /// The child that was started last.
  std::uint32_t last_ = ChildLinks::none;
  std::atomic<std::uint32_t> ended_{0};
  /// A stack of children that other threads have spawned.
  std::atomic<std::uint32_t> adopted_{ChildLinks::none};
  bool stops_in_order_ = false;
  base::ActorId stopping_;  ///< the child that was asked to stop, if they are asked in order
  base::TimePoint stop_began_;
  Timers::Id stop_timer_ = 0;
};

}  // namespace troupe::actors
