#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/message/envelope.hpp"
#include "actors/rules/open_work.hpp"

namespace troupe::actors {

class ActorCell;

/// The part of a cell that serves a drain: it holds messages back, and reports when the actor is
/// quiet. Activation describes its operations.
///
/// Children are asked in *waves*. A wave passes down to all descendants, and ends when each has
/// been without work once. Work may pass from one child to another behind a wave, so the children
/// are quiet only after two waves in a row that have found none.
///
/// Belongs to the actor's turn. Made on first use, and lives as long as the actor.
class DrainWatch {
 public:
  using Filter = std::function<bool(const MessageBlock& message, bool owes_reply)>;

  explicit DrainWatch(ActorCell& cell) : cell_(cell) {}
  ~DrainWatch();
  DrainWatch(const DrainWatch&) = delete;
  DrainWatch& operator=(const DrainWatch&) = delete;

  void hold(Filter filter);
  void admit(const std::function<bool(const MessageBlock&)>& is_admitted);
  [[nodiscard]] OpenWork open_work(const DrainTerms& terms);
  void release_when_quiet(const DrainTerms& terms, std::shared_ptr<void> token);
  [[nodiscard]] HeldMail held_mail() const;

  /// The cell calls it at the end of each turn. It may admit messages.
  void end_turn();
  /// For an actor that ends. These messages come after the stash, and before the mailbox.
  [[nodiscard]] std::vector<Envelope> take_held() { return std::exchange(held_, {}); }
  [[nodiscard]] bool is_holding() const { return is_holding_; }
  /// Whether the next message must give the cell a turn, because the filter might admit it.
  [[nodiscard]] bool awaits_message() const { return awaits_message_ && !is_check_planned_; }

 private:
  struct Handlers;
  struct Wave;
  struct WaveShare;
  struct Waiter {
    DrainTerms terms;
    std::shared_ptr<void> token;
  };

  [[nodiscard]] Handlers open_handlers(const DrainTerms& terms);
  [[nodiscard]] OpenWork own_work(const DrainTerms& terms);
  void admit_by_filter();
  void check();
  void plan_check();
  void forget_quiet_waves();
  void begin_wave(base::TimePoint began_at);
  void pass_down(const std::shared_ptr<Wave>& wave);
  [[nodiscard]] bool is_done_with(WaveShare& share);

  ActorCell& cell_;
  Filter filter_;
  std::vector<Envelope> held_;
  std::map<bool, Waiter> waiters_;  ///< by DrainTerms::is_for_open_handlers
  std::shared_ptr<Wave> wave_;      ///< among the own descendants, until it has ended
  std::vector<std::shared_ptr<WaveShare>> shares_;  ///< in the waves of ancestors
  base::TimePoint next_check_at_{};
  std::optional<std::uint32_t> last_wave_work_;
  int quiet_waves_ = 0;
  bool is_holding_ = false;
  bool has_admitted_ = false;
  bool awaits_message_ = false;
  bool may_end_unnoticed_ = false;  ///< some work that a waiter counts may end without a turn
  bool is_check_planned_ = false;
};

}  // namespace troupe::actors
