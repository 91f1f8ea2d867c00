#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "actors/scheduler/scheduler.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

/// The runnables that wait for a saturated pool. Each Turn::Class that has work gets the same share
/// of the time (start-time fair queueing: Goyal, Vin and Cheng, SIGCOMM 1996). Within a class, the
/// runnable that has waited longest comes first.
///
/// Not thread-safe. Owns no runnable, and calls none.
class FairQueue {
 public:
  /// A runnable, and its position. It keeps that while it leaves for other work, such as a control
  /// message.
  struct Entry {
    Runnable* runnable = nullptr;
    Runnable::NextWork work{};
    std::uint64_t order = 0;       ///< within its class; 0 until push() gives it one
    std::uint64_t home_order = 0;  ///< likewise, within `home`
    Turn::Class home = Turn::Class::control;

    /// Its next work has changed while it waited.
    void update(Runnable::NextWork next);
    /// It has had its turn, and wants another one.
    void follow_turn(Runnable::NextWork next);
  };
  struct Taken {
    Entry entry;
    Turn::Class payer = Turn::Class::asks;  ///< whose share the turn uses
    base::Duration expected{};
    bool is_sequel = false;
  };
  /// No turn counts for more, or one handler that hangs would lock its whole class out for as long.
  static constexpr base::Duration charge_max = std::chrono::milliseconds{250};

  explicit FairQueue(std::uint32_t workers) : workers_(workers) {}

  void push(Entry entry);
  /// finish() must follow the turn. Also empty for a moment if only asks wait, and those that have
  /// begun will soon need all workers.
  [[nodiscard]] std::optional<Taken> pop(base::TimePoint now);
  void finish(const Taken& taken, base::Duration time);
  /// Removes the runnables of this class and of all later ones, in no order.
  [[nodiscard]] std::vector<Entry> take_from(Turn::Class first);

  [[nodiscard]] std::size_t size() const { return size_; }
  /// The usual time of a turn, in the slowest class that has work.
  [[nodiscard]] base::Duration slowest_turn() const;
  /// The time of one turn for each runnable.
  [[nodiscard]] base::Duration round_time() const;

 private:
  struct Share {
    std::vector<Entry> heap;
    base::Duration served{};  ///< virtual time
    // Of its last turns.
    base::Duration time{};
    std::int64_t turns = 0;

    [[nodiscard]] base::Duration usual_turn() const;
  };
  /// The work that asks need after their first turn.
  struct Sequels {
    base::Duration time{};
    std::int64_t asks = 0;
    base::TimePoint last_at{};
    /// The asks that have begun will keep all workers busy until then.
    base::TimePoint booked_until{};

    [[nodiscard]] base::Duration each() const { return asks != 0 ? time / asks : base::Duration{}; }
  };

  [[nodiscard]] Share& share_of(Turn::Class work) {
    return shares_.at(static_cast<std::size_t>(work));
  }
  [[nodiscard]] bool awaits_begun_work(Turn::Class work, base::TimePoint now);
  [[nodiscard]] bool is_booked_out(Turn::Class work, base::TimePoint now) const;
  void book_sequel(base::TimePoint now);
  /// With its sequel.
  [[nodiscard]] base::Duration cost_of(const Share& share) const;

  std::uint32_t workers_;
  Sequels sequels_;
  std::array<Share, static_cast<std::size_t>(Turn::Class::asks) + 1> shares_;
  /// The virtual time at which the last turn has begun.
  base::Duration virtual_now_{};
  std::uint64_t last_order_ = 0;
  std::size_t size_ = 0;
};

}  // namespace troupe::actors
