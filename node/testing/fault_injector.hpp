#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "node/testing/recorder.hpp"
#include "node/testing/world.hpp"

namespace troupe::harness {

/// Kills, freezes, drains and cuts off nodes of a World, as its seed decides, and repairs them.
///
/// A fault at a random time mostly finds nothing under way. So an aimed one strikes a node just
/// after it has run a handler: before the commit, between the commit and the messages, or soon
/// after those. Not thread-safe.
class FaultInjector {
 public:
  FaultInjector(World& world, Recorder& recorder) : world_(world), recorder_(recorder) {}

  /// From now on, faults are aimed at the handlers of all nodes but this one.
  void begin_aiming(std::string spared) { spared_ = std::move(spared); }
  /// The fault that lasts then ends as soon as it can.
  void end_aiming();
  [[nodiscard]] bool is_aiming() const { return spared_.has_value(); }
  void on_handler(const HandlerRun& run);

  /// Strikes and repairs what is due. Call it between the steps of the world.
  void act();
  /// When act() has something to do at the latest.
  [[nodiscard]] base::TimePoint next_due() const;
  /// Whether no fault lasts, and none is about to strike.
  [[nodiscard]] bool is_calm() const { return victim_.empty() && !aim_; }
  /// A fault costs an attempt of each job on its node, and of each delivery there that has a limit.
  /// A correct program must not use its attempts up.
  [[nodiscard]] bool would_cost_second_attempt(const std::string& node);

  /// Cuts these nodes off all others, or ends that.
  void partition(const std::vector<std::string>& some, bool is_cut);

 private:
  enum class Kind : std::uint8_t { kill, freeze, cut, drain, count };
  struct Aim {
    HandlerRun run;
    base::TimePoint ran_at;
    base::TimePoint due;
    std::optional<std::uint64_t> commits{};  ///< it is due as soon as the node has made more
  };
  /// One message or notice at one kind of actors.
  struct Site {
    std::uint64_t strikes = 0;
    bool is_spared_once = false;
  };

  [[nodiscard]] bool has_joining_node();
  void strike(const Aim& aim, bool has_committed);
  void begin(Kind kind, const std::string& node, std::string_view when);
  void repair();

  World& world_;
  Recorder& recorder_;
  std::optional<std::string> spared_;
  std::optional<Aim> aim_;
  base::TimePoint struck_at_{};
  std::set<std::string> actors_;  ///< that have run since the aiming began
  std::map<std::pair<std::string_view, std::string>, Site> sites_;
  /// The node whose fault lasts, and when that ends.
  std::string victim_;
  base::TimePoint repair_time_ = base::time_never;
};

}  // namespace troupe::harness
