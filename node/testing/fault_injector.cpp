#include "node/testing/fault_injector.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/durable/attempts.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::harness {

namespace {

constexpr std::uint64_t fault_ms_max = 5'000;
/// A simulated commit and its answer take up to about 10 ms, and then the messages travel.
constexpr std::uint64_t aim_us_max = 12'000;
/// One of so many runs is hit at first. Each strike makes the next one at that handler rarer.
constexpr std::uint64_t handler_odds = 2;
constexpr std::uint64_t start_odds = 16;
/// A delivery that still fails so long after a strike does so for reasons of its own.
constexpr base::Duration repeat_time_max = std::chrono::seconds{10};

/// An entry of actors::Attempts.
struct StoredAttempts {
  actors::RequestKey key;
  std::uint32_t begun = 0;
  TROUPE_MESSAGE(StoredAttempts, key, begun)
};

}  // namespace

void FaultInjector::end_aiming() {
  spared_.reset();
  aim_.reset();
  if (!victim_.empty()) {
    repair_time_ = std::min(repair_time_, world_.now());
  }
}

void FaultInjector::on_handler(const HandlerRun& run) {
  if (spared_) {
    actors_.insert(run.actor);
  }
  if (!spared_ || run.node == *spared_ || run.node == victim_ || aim_ || has_joining_node()) {
    return;
  }
  // A rare handler is hit as soon as a frequent one. The repeat after a strike passes, so that work
  // goes on. Most starts follow from a fault, and must not cause the next one.
  Site& site = sites_[{run.kind, run.message}];
  const std::uint64_t odds = (run.message.empty() ? start_odds : handler_odds) * (1 + site.strikes);
  if (std::exchange(site.is_spared_once, false) || world_.random().below(odds) != 0) {
    return;
  }
  ++site.strikes;
  site.is_spared_once = true;
  const base::TimePoint now = world_.now();
  Aim aim{run, now, now};
  const std::uint64_t moment = world_.random().below(3);
  if (moment == 1) {
    aim.commits = world_.commits_of(run.node);
    aim.due += std::chrono::microseconds{aim_us_max};
  } else if (moment == 2) {
    aim.due += std::chrono::microseconds{world_.random().below(aim_us_max)};
  }
  aim_ = std::move(aim);
}

bool FaultInjector::has_joining_node() {
  return std::ranges::any_of(world_.running(), [this](const std::string& name) {
    return name != victim_ && !world_.node(name).is_ready();
  });
}

base::TimePoint FaultInjector::next_due() const {
  // A node that leaves needs its time, so a repair may be overdue.
  const base::TimePoint repair =
      std::max(repair_time_, world_.now() + std::chrono::milliseconds{1});
  return aim_ ? std::min(repair, aim_->due) : repair;
}

void FaultInjector::act() {
  if (aim_ && !world_.is_staying(aim_->run.node)) {
    aim_.reset();
  }
  if (aim_) {
    const bool has_committed = aim_->commits && world_.commits_of(aim_->run.node) != aim_->commits;
    if (has_committed || world_.now() >= aim_->due) {
      const Aim aim = std::move(*aim_);
      aim_.reset();
      if (!would_cost_second_attempt(aim.run.node)) {
        struck_at_ = world_.now();
        strike(aim, has_committed);
      }
    }
  }
  if (!victim_.empty()) {
    repair();
  }
}

bool FaultInjector::would_cost_second_attempt(const std::string& node) {
  if (world_.node(node).system().core().runs().repeats_a_job()) {
    return true;
  }
  if (world_.now() >= struck_at_ + repeat_time_max) {
    return false;
  }
  // The receiver of a delivery with a limit stores each attempt before its handler runs.
  const auto table = world_.states().connect();
  return std::ranges::any_of(actors_, [&table](const std::string& actor) {
    const auto page =
        table->read_entries({.name = actor, .prefix = std::string{actors::Attempts::prefix}});
    return page.ok() && std::ranges::any_of(page->state.entries, [](const auto& entry) {
             const auto count = base::from_wire<StoredAttempts>(entry.second);
             return count.ok() && count->begun > 1;
           });
  });
}

void FaultInjector::strike(const Aim& aim, bool has_committed) {
  const std::string& node = aim.run.node;
  const std::chrono::duration<double, std::milli> delay = aim.due - aim.ran_at;
  const std::string when =
      has_committed           ? " between the commit and the messages of " + aim.run.text()
      : aim.due == aim.ran_at ? " right after " + aim.run.text()
                              : fmt::format(" {:.1f} ms after {}", delay.count(), aim.run.text());
  // Few other faults fit into the time of one that lasts, so most end at once. The only host must
  // stay in reach, or the test's own node would be the one that gives way.
  const bool has_other_host = world_.running().size() > 2;
  if (victim_.empty() && has_other_host && world_.random().below(3) == 0) {
    begin(static_cast<Kind>(world_.random().below(static_cast<std::uint64_t>(Kind::count))), node,
          when);
  } else if (node != victim_) {
    recorder_.note_fault(node, "is killed and restarted" + when);
    world_.crash(node);
    world_.start(node);
  }
}

void FaultInjector::begin(Kind kind, const std::string& node, std::string_view when) {
  victim_ = node;
  switch (kind) {
    case Kind::kill: world_.crash(node); break;
    case Kind::freeze: world_.freeze(node); break;
    case Kind::cut: partition({node}, true); break;
    default: world_.leave(node); break;
  }
  const std::chrono::milliseconds time{world_.random().below(fault_ms_max)};
  repair_time_ = world_.now() + time;
  constexpr std::array verbs{"killed", "frozen", "cut off", "drained"};
  recorder_.note_fault(
      node, fmt::format("is {}{}, for {} ms", verbs.at(static_cast<std::size_t>(kind)), when,
                        time.count()));
}

void FaultInjector::repair() {
  const bool is_running = world_.is_running(victim_);
  if (world_.now() < repair_time_ || (is_running && !world_.is_staying(victim_))) {
    return;
  }
  if (is_running) {
    world_.thaw(victim_);
    partition({victim_}, false);
  } else {
    world_.start(victim_);
  }
  victim_.clear();
  repair_time_ = base::time_never;
}

void FaultInjector::partition(const std::vector<std::string>& some, bool is_cut) {
  for (const std::string& inside : some) {
    for (const std::string& other : world_.running()) {
      if (std::ranges::find(some, other) != some.end()) {
        continue;
      }
      const std::string here = world_.address(inside);
      const std::string there = world_.address(other);
      if (is_cut) {
        world_.network().partition(here, there, transport::Direction::both);
      } else {
        world_.network().heal(here, there);
      }
    }
  }
}

}  // namespace troupe::harness
