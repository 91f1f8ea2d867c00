#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/options.hpp"
#include "registry/store.hpp"

namespace troupe::registry {

/// Compares this node's way to the store with those of the other nodes. Between two answers, it
/// counts how often each other incarnation has renewed. So it tells a node that is slow alone from
/// a store that is slow for all, and needs no message.
///
/// Not thread-safe. A part of Membership. It remembers the answers of about three leases.
class StorePace {
 public:
  using Now = base::TimePoint;

  explicit StorePace(std::string node) : node_(std::move(node)) {}

  /// The last incarnation was slow, so this one has to prove itself first; see holds_back().
  void await_quick_polls() { polls_awaited_ = polls_min; }
  void on_look(const std::vector<Life>& lives, Now now);
  /// This node is a member now.
  void on_ready(Now now);
  /// Its named actors have paused since `lease_end`, if that is before `now`.
  void on_renewal(const std::vector<Life>& lives, Now lease_end, Now now);

  /// Whether this member was paused for half of the last 10 s, or of 3.3 leases if that is longer,
  /// while most other incarnations renewed twice as often and kept their leases.
  [[nodiscard]] bool is_lagging() const;
  /// Whether this node has to stay outside, because most others are still quicker.
  [[nodiscard]] bool holds_back() const { return polls_awaited_ > 0; }
  /// Whether the next incarnation should await quick polls.
  [[nodiscard]] bool was_slow(Now now) const;
  /// The time between the last two answers, if this node lags or is held back by it.
  [[nodiscard]] std::optional<base::Duration> lag() const;
  /// Whether this incarnation has outpaced this node between each of the last few answers.
  [[nodiscard]] bool is_quick(const base::NodeId& life) const;

 private:
  /// The time between two answers.
  struct Gap {
    base::Duration length{};
    base::Duration paused{};
    bool is_outpaced = false;  ///< it was too long to keep a lease, and most others were quick
  };
  static constexpr int polls_min = 3;

  [[nodiscard]] std::optional<Gap> measure(const std::vector<Life>& lives, Now now);
  [[nodiscard]] base::Duration window() const;
  [[nodiscard]] bool is_slow(base::Duration gap) const { return gap > lease_ / 2; }

  std::string node_;
  base::Duration lease_ = lease_default;
  std::map<base::NodeId, std::uint64_t> renewals_;  ///< of the other nodes, in the last answer
  std::map<base::NodeId, std::size_t> quick_;       ///< in so many gaps in a row
  std::deque<Gap> gaps_;
  std::optional<Now> answered_at_;
  std::optional<Now> joined_at_;
  int polls_awaited_ = 0;
};

}  // namespace troupe::registry
