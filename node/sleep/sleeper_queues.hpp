#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "actors/durable/queue_news.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/queue_mark.hpp"

namespace troupe::node {

/// Wakes this node's sleeping senders of each pool in the order of their marks, as fast as the pool
/// begins jobs. See docs/decisions/a-pool-is-one-queue.md.
///
/// It only keeps the order: WaitingLists reaches each sender without it. It remembers the first
/// senders of each pool. Owned by the cluster thread. One query runs at a time.
class SleeperQueues {
 public:
  using Page = base::Result<base::MarkPage>;

  /// What it needs of its node.
  class Host {
   public:
    /// Sets the query's slots. Calls `done` later, unless the node ends.
    virtual void list_marks(base::MarkQuery query, std::function<void(const Page&)> done) = 0;
    /// Whether this node holds the sender's slot. It claims one that nobody holds.
    [[nodiscard]] virtual bool adopts(const std::string& name) = 0;
    /// See WaitingLists::wake_next().
    virtual void wake_from_list(std::uint32_t list, std::uint32_t count) = 0;
    virtual void set_has_sleepers(bool has_sleepers) = 0;
    /// As wake(), for a sender of which one job waits.
    virtual bool wake_for_one_job(const std::string& name) { return wake(name); }
    // See WaitingLists::Host.
    virtual bool wake(const std::string& name) = 0;
    virtual void call_after(base::Duration delay, std::function<void()> function) = 0;
    [[nodiscard]] virtual bool is_backed_up() const = 0;

   protected:
    ~Host() = default;
  };

  static constexpr std::size_t page_rows = 512;
  /// For a store that is slow to answer, as one without the index.
  static constexpr std::size_t slow_page_rows = 8'192;
  /// So many senders wake for jobs that overtake them, until one of them begins.
  static constexpr std::uint32_t credit_max = 128;

  SleeperQueues(Host& host, const base::Clock& clock) : host_(host), clock_(clock) {}

  /// Finds the pools in the store, and reads their first senders anew.
  void discover(bool has_new_slots);
  // See actors::QueueNews.
  void on_asleep(base::MarkRow row);
  void on_awake(const base::MarkRow& row);
  void on_served(const actors::QueueNews::Served& served);

 private:
  struct Queue {
    std::set<base::MarkRow> first{};
    /// The store may have further senders behind this position. Empty: it has none.
    std::optional<base::MarkRow> read_until{};
    std::uint32_t turns = 0;  ///< so many senders are to wake
    std::uint32_t credit = credit_max;
    base::MarkRow last_woken{};
    bool is_crowded = false;   ///< since the last tick, a sender before that one has had to sleep
    bool is_outdated = false;  ///< `first` may lack senders, or have some that are gone
    bool rests = false;        ///< no query before the next tick
  };

  Queue& queue_of(const std::string& pool);
  void tick();
  void go_on();
  void wake(Queue& queue);
  void ask(base::MarkQuery query, std::function<void(const base::MarkPage&)> use);
  void search(const base::MarkRow& after);
  void read(const std::string& pool, Queue& queue);
  void take(Queue& queue, const base::MarkPage& page);
  void trim(Queue& queue) const;

  Host& host_;
  const base::Clock& clock_;
  std::map<std::string, Queue> queues_;  ///< by pool
  std::optional<base::MarkRow> search_;
  std::string last_probed_;
  std::string read_pool_;           ///< of the query that runs
  std::set<base::MarkRow> fallen_;  ///< asleep during that query, which may miss them
  std::size_t rows_ = page_rows;
  base::Duration query_time_{};  ///< of the last one
  base::TimePoint searched_at_{};
  bool wants_search_ = false;
  bool is_asking_ = false;
  bool is_pausing_ = false;
  bool is_ticking_ = false;
};

}  // namespace troupe::node
