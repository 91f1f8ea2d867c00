#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/rules/tie.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"

namespace troupe::node {

/// What keeps the actors of one slot on their node.
struct Pins {
  std::size_t actors = 0;
  std::string first;  ///< why the first pinned actor stays, as a sentence; empty if none does
  actors::Tie pin = actors::Tie::none;  ///< of that actor
  std::size_t running = 0;              ///< the actors that are past their start
  bool is_in_doubt = false;             ///< its work may be other work than that which has lasted

  /// A move would lose something. Work may end at any time, so it forbids no attempt.
  [[nodiscard]] bool forbids_attempt() const { return !first.empty() && pin != actors::Tie::work; }
  [[nodiscard]] bool may_move() const { return first.empty() || is_in_doubt; }
};

/// Judges the inspections of slots, and remembers which slots have failed to move, and why.
///
/// Most work soon ends by itself, and is no pin. It counts as one if a delivery waits for its
/// receiver, or if it is *lasting*: two attempts in a row have left the actor at work, and no
/// inspection has seen it without work since. An actor does not know how old its work is.
class PinnedSlots {
 public:
  struct Answer {
    actors::Tie pin = actors::Tie::none;
    bool has_stalled_delivery = false;
  };
  /// By name. An actor that does not run yet gives none.
  using Answers = std::map<std::string, std::optional<Answer>>;
  using Actors = std::map<std::string, base::ActorId>;

  /// A busy actor is always at work. So after this time, only another attempt can tell. It covers
  /// two rounds of the LoadBalancer, in which the other slots have their turn.
  static constexpr base::Duration lasting_trusted = std::chrono::seconds{30};
  static constexpr base::Duration report_age_max = std::chrono::seconds{10};

  /// Also renews the slot's report, if it has one.
  Pins note_inspection(const std::string& slot, const Answers& answers, base::TimePoint now);
  /// The slot should move, and its inspection has shown this.
  void note_attempt(const std::string& slot, const Pins& pins, base::TimePoint now);
  /// The attempt has failed, because these actors were still at work.
  void note_unfinished(const std::string& slot, Actors unfinished, base::TimePoint now);
  void forget(const std::string& slot) { slots_.erase(slot); }
  /// The other slots need not move any more.
  void keep_reports(const std::set<std::string>& slots);

  [[nodiscard]] bool is_empty() const { return slots_.empty(); }
  /// nullptr unless the slot is known to be pinned.
  [[nodiscard]] const Pins* report_of(const std::string& slot) const;
  /// The slots whose reports need an inspection, oldest first: at least one, and otherwise as many
  /// as have so many actors. None is given again before its note_inspection().
  std::vector<std::string> take_outdated(std::size_t actors_max, base::TimePoint now);

 private:
  struct Slot {
    Pins report;
    base::TimePoint inspected_at{};  ///< time_never while an inspection is under way
    Actors unfinished;
    std::set<std::string> lasting;  ///< some of `unfinished`
    base::TimePoint attempted_at{};
  };

  std::map<std::string, Slot> slots_;
};

}  // namespace troupe::node
