#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/clock.hpp"
#include "base/state_store.hpp"
#include "base/wire/message.hpp"

namespace troupe::node {

/// Makes the marks true after an earlier release has used the store. Such a release writes no
/// marks, and leaves old ones behind. So one pass has each sender save that has a mark, sleeps with
/// work, or has failed jobs.
///
/// One node does it, and notes its progress in the cluster's settings, so that another can go on.
/// Owned by the cluster thread. One page of senders is awake for it at a time.
class MarkRepair {
 public:
  struct Host {
    /// Null while the store is not open.
    std::function<std::shared_ptr<base::StateStore>()> store;
    /// Has this sender save, on whichever node. Tells any thread whether it has.
    std::function<void(const std::string&, std::function<void(bool)>)> refresh;
    /// Runs a function on the cluster thread, unless the node ends.
    std::function<void(std::function<void()>)> post;
    /// True on one node of the cluster.
    std::function<bool()> is_in_charge;
    /// Sets View::progress for all nodes. May fail.
    std::function<void(base::Bytes)> note;
  };
  /// What this node knows of its cluster.
  struct View {
    std::uint64_t revision = 0;     ///< of the store of names
    std::uint64_t unmarked_at = 0;  ///< the last revision at which an earlier release has acted
    base::Bytes progress{};
  };

  static constexpr const char* setting = "marks";
  /// For the last commits of an old node, and for its names to move.
  static constexpr base::Duration delay = std::chrono::seconds{2};
  static constexpr std::size_t page_rows = 200;
  static constexpr std::size_t pages_a_tick = 10;
  static constexpr std::size_t stragglers_max = 2 * page_rows;

  MarkRepair(const base::Clock& clock, Host host) : clock_(clock), host_(std::move(host)) {}

  /// Call it about once a second, while the node is a member.
  void tick(const View& view);
  [[nodiscard]] static bool is_needed(const View& view);

 private:
  /// The marks come first, because the later phases write further ones.
  enum class Phase : std::uint8_t { marks, sleepers, failures, stragglers, done };
  struct Progress {
    std::uint64_t revision = 0;  ///< at its start
    std::int64_t began_us = 0;
    Phase phase = Phase::marks;
    // Where the phase goes on.
    std::string key{};
    std::int64_t due_ns = 0;
    std::string name{};
    std::set<std::string> stragglers{};  ///< they have not answered
    bool has_gaps = false;               ///< there were too many of them
    TROUPE_MESSAGE(Progress, revision, began_us, phase, key, due_ns, name, stragglers, has_gaps)
  };
  /// One page of senders.
  struct Step {
    Progress after;
    std::set<std::string> names{};  ///< that have not saved yet
    std::size_t open = 0;
    std::uint32_t tries = 0;
  };

  [[nodiscard]] static std::optional<Progress> progress_in(const View& view);
  [[nodiscard]] Progress start_at(std::uint64_t revision) const;
  void go_on();
  void read_marks(base::StateStore& store);
  void read_sleepers(base::StateStore& store);
  void read_failures(base::StateStore& store);
  void refresh(Step& step);
  void note_answer(Step& step, const std::string& name, bool is_done);
  void end_step(Step& step);
  /// Makes a callback for any thread of one for the present step.
  template <class Function>
  auto in_step(const Function& function) const;
  /// The same for a page. `take` returns whether further ones follow.
  template <class Take>
  auto on_page(const Take& take);

  const base::Clock& clock_;
  const Host host_;
  std::optional<Progress> progress_;  ///< while this node is in charge of a pass
  std::shared_ptr<Step> step_;        ///< callbacks do not keep it
  base::TimePoint goes_on_at_{};
  std::size_t pages_left_ = 0;  ///< in this tick
  std::uint32_t failed_rounds_ = 0;
};

}  // namespace troupe::node
