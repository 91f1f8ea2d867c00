#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/random.hpp"
#include "cluster-tests/all-features/client.hpp"
#include "cluster-tests/all-features/history.hpp"

namespace troupe::all_features {

/// The disk of the store.
class Disk {
 public:
  virtual ~Disk() = default;
  virtual void set_syncs_failing(bool is_failing) = 0;
  /// No node runs. The disk loses what was not synced, and its machine starts anew.
  virtual void cut_power() = 0;
};

class Calendars {
 public:
  virtual ~Calendars() = default;
  /// Holds for the node's machine, also if the node starts again.
  virtual void set_calendar_error(const std::string& node, base::Duration ahead) = 0;
};

/// What makes a node's work too much for it.
class Capacity {
 public:
  virtual ~Capacity() = default;
  virtual void set_time_a_save(base::Duration time) = 0;
  /// Of the node's bound, in percent, besides its actors. Does nothing unless it runs.
  virtual void set_other_memory(const std::string& node, std::uint64_t percent) = 0;
  /// Of all its links. 0: no limit.
  virtual void set_bandwidth(const std::string& node, std::uint64_t bytes_a_second) = 0;
  /// The stalls that this node has now want all its workers, wherever they go. Empty: none do.
  virtual void heat_stalls_of(const std::string& node) = 0;
  /// Those that run on this node now.
  [[nodiscard]] virtual std::vector<std::string> stalls_of(const std::string& node) = 0;
  /// Has a running node tell a stall a Crate. Returns whether that was accepted.
  virtual bool ship(const std::string& from, const std::string& stall, Id id,
                    std::size_t bytes) = 0;
};

/// What leaves a node running, but unfit for its work.
class Ailments {
 public:
  virtual ~Ailments() = default;
  /// Of its way to the store of names.
  virtual void set_round_trip(const std::string& node, base::Duration time) = 0;
  /// The operator's remedy: `troupe rebalance --pinned`.
  virtual void move_pinned(const std::string& at) = 0;
};

class Witnesses {
 public:
  /// Tells so many of the members that the witness knows.
  using Report = std::function<void(std::size_t members)>;
  virtual ~Witnesses() = default;
  /// Of a node that runs, for the time after its death.
  [[nodiscard]] virtual Report witness_of(const std::string& node) = 0;
};

/// The machines of a run, simulated or real. Only pass() waits.
class Machines {
 public:
  static constexpr std::size_t count = 4;
  using Node = const std::string&;

  virtual ~Machines() = default;
  virtual void pass(base::Duration time) = 0;
  virtual void start(Node node, ClientOptions client) = 0;
  [[nodiscard]] virtual bool is_running(Node node) = 0;
  virtual void kill(Node node) = 0;
  /// Adds "lost" to the history if the node reports a loss.
  virtual void drain(Node node) = 0;
  virtual void set_frozen(Node node, bool is_frozen) = 0;
  virtual void cut(Node from, Node to) = 0;
  virtual void heal() = 0;
  virtual void reset_connections(Node one, Node other) = 0;
  virtual void set_store_away(bool is_away) = 0;
  virtual void rebalance(Node at) = 0;

  /// The faults that not all machines can have. Null if these cannot.
  [[nodiscard]] virtual bool can_skip_minutes() { return false; }
  [[nodiscard]] virtual Disk* disk() { return nullptr; }
  [[nodiscard]] virtual Calendars* calendars() { return nullptr; }
  [[nodiscard]] virtual Capacity* capacity() { return nullptr; }
  [[nodiscard]] virtual Ailments* ailments() { return nullptr; }
  [[nodiscard]] virtual Witnesses* witnesses() { return nullptr; }
};

/// One run: load under overlapping faults, a quiet time, and the audit. The seed chooses the
/// faults. Even seeds have only gentle ones, under which nothing at all may be lost.
class Scenario {
 public:
  [[nodiscard]] static bool has_bursts(std::uint64_t seed) { return seed % 16 < 2; }

  Scenario(std::uint64_t seed, Machines& machines, History& history);

  /// Returns the broken promises. See AuditOptions for the argument.
  [[nodiscard]] std::vector<std::string> run(int late_handlers_max);
  /// A run whose only faults are so many power cuts, and failed syncs before every other one.
  [[nodiscard]] std::vector<std::string> run_power_cuts(int count);

 private:
  [[nodiscard]] std::vector<std::string> read_and_audit(int late_handlers_max);
  void calm_down(base::Duration time);
  void fail_syncs(Disk& disk, base::Duration time_max);
  void cut_power(Disk& disk);
  void step_calendars(Calendars& calendars);
  void overload(Capacity& capacity);
  void sicken(Ailments& ailments);
  void flood_slow_links(Capacity& capacity, const std::string& from, const std::string& to);
  void take_store_away_for_long();
  void add_gentle_fault();
  void add_harsh_fault();
  void cut_network();
  void kill(const std::string& node);
  void kill_all();
  void end_faults();
  void probe_with_one_broken_link();
  void start_missing(std::size_t count);
  void enter(Phase phase, base::Duration time);
  void pass(base::Duration time);
  void pass_until(const std::string& what, std::size_t count);
  void mend_within(base::Duration time, std::function<void()> mend);
  void report(const std::string& fault, const std::string& node = "-");
  [[nodiscard]] std::vector<std::string> sound_nodes();
  [[nodiscard]] base::Duration up_to(base::Duration time);

  Machines& machines_;
  History& history_;
  base::Random random_;
  const bool is_gentle_;
  const bool has_bursts_;
  const bool has_wrong_calendars_;
  const bool has_long_outage_;
  const bool has_ailments_;
  bool awaits_slow_drain_;
  base::Duration now_{};
  std::multimap<base::Duration, std::function<void()>> mends_;
  std::set<std::string> frozen_;
  std::set<std::string> draining_;
  bool is_store_away_ = false;
  bool was_store_away_ = false;
  bool had_wrong_calendar_ = false;
  Id processes_ = 0;
};

}  // namespace troupe::all_features
