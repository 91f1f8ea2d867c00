#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/state_store.hpp"
#include "base/waiting_list.hpp"

namespace troupe::node {

/// Wakes the senders that sleep although their work waits, as fast as that work goes on. See
/// docs/decisions/waiting-work-lives-in-the-store.md.
///
/// It remembers a few numbers for each list, and nothing for a sender. Owned by the cluster thread.
/// One query runs at a time.
class WaitingLists {
 public:
  using Query = base::StateStore::DueQuery;
  using Due = base::StateStore::Due;
  using Page = base::Result<std::vector<Due>>;

  /// What it needs of its node.
  class Host {
   public:
    /// Sets the query's slots. Calls `done` later, unless the node ends.
    virtual void list(Query query, std::function<void(const Page&)> done) = 0;
    /// Returns false if the actor is awake, or belongs to another node.
    virtual bool wake(const std::string& name) = 0;
    virtual void call_after(base::Duration delay, std::function<void()> function) = 0;
    /// Whether many actors wait to start.
    [[nodiscard]] virtual bool is_backed_up() const = 0;
    /// Whether much memory is free.
    [[nodiscard]] virtual bool has_room() const = 0;
    /// Whether the metrics count all work of this sender while it sleeps.
    [[nodiscard]] virtual bool counts_asleep(const std::string& /*name*/) const { return false; }
    /// discover() has found senders that wait for a receiver.
    virtual void on_discovered(bool /*has_new_slots*/) {}
    /// See Timers::set_slack().
    virtual void call_lazily(base::Duration delay, std::function<void()> function) {
      call_after(delay, std::move(function));
    }

   protected:
    ~Host() = default;
  };

  /// Each second, so many senders wake although nothing says that they can go on: one for
  /// every four lists, within these bounds.
  static constexpr std::size_t probes_min = 2;
  static constexpr std::size_t probes_max = 16;

  WaitingLists(Host& host, const base::Clock& clock) : host_(host), clock_(clock) {}

  /// Finds the lists in the store. `has_new_slots`: their senders wake while there is room, so that
  /// the node's metrics count their deliveries, which have no marks.
  void discover(bool has_new_slots);
  /// A sender has fallen asleep on this node.
  void add(base::WaitingList position);
  /// The work of a sender from this list has gone on, so that of so many others can.
  void wake_next(std::uint32_t number, std::uint32_t count);

  /// The lists that have a sender, as far as this node knows.
  [[nodiscard]] std::size_t size() const { return lists_.size(); }

 private:
  struct List {
    base::WallTime next_time = base::WallTime::max();  ///< no sender's time is earlier
    std::optional<Due> timed_after{};  ///< while the senders wake whose time has come
    Due after{};                       ///< the last sender that had its turn
    std::uint32_t turns = 0;           ///< so many senders are to wake
    bool has_woken = false;            ///< a sender, since `after` was its first one
    bool fills_room = false;
    bool is_found = true;  ///< by the search that runs
  };
  struct Search {
    Due after;
    bool fills_room = false;
  };
  using Lists = std::map<std::uint32_t, List>;

  List& note(base::WaitingList position);
  void tick();
  void go_on();
  void go_on_after(base::Duration delay);
  [[nodiscard]] Lists::iterator next_with_work();
  void ask(Query query, std::function<void(const std::vector<Due>&, bool is_last)> take);
  void search();
  void wake_by_time(std::uint32_t number, List& list);
  void wake_in_turn(std::uint32_t number, const List& list);

  Host& host_;
  const base::Clock& clock_;
  Lists lists_;
  std::optional<Search> search_;
  std::optional<bool> next_search_;  ///< whether it fills the room
  std::uint32_t last_served_ = 0;
  std::uint32_t last_probed_ = 0;
  std::uint64_t ticks_ = 0;
  bool is_busy_ = false;  ///< a query or a pause
  bool is_ticking_ = false;
};

}  // namespace troupe::node
