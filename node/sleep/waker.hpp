#pragma once

#include <bitset>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/state_store.hpp"
#include "node/hosting/locator.hpp"
#include "node/sleep/expirer.hpp"
#include "node/sleep/sleeper_queues.hpp"
#include "node/sleep/waiting_lists.hpp"
#include "node/sleep/wake_pacer.hpp"

namespace troupe::node {

/// Starts the actors whose stored state is due, without a message from anybody.
///
/// It asks the store when this node gets a slot, and at intervals for all slots that this node
/// holds or could claim. That also finds a late commit of an earlier holder. Owned by the cluster
/// thread. One query runs at a time, page by page, and is repeated while the store fails.
///
/// A sender whose jobs wait is always due. The more of these are awake, the less often they are
/// read again: 30,000 every four minutes. A new slot is read whole. WaitingLists has the senders
/// that have fallen asleep, and SleeperQueues their order. Expirer has the finished batches.
///
/// Beside an old snapshot, a database walks through all due times that have passed since. So a
/// query then goes on from a mark, and begins at the start only every five minutes, or after a
/// start has failed.
///
/// Now and then it also wakes the names whose actors have ended without any save. They get no
/// object, and remove their rows.
class Waker final : private WaitingLists::Host,
                    private SleeperQueues::Host,
                    private Expirer::Host,
                    private HostingParts {
 public:
  static constexpr base::Duration interval = std::chrono::seconds{5};
  /// So many actors start at once. The query for the next ones queues behind their loads.
  static constexpr std::size_t page_size = 500;

  Waker(const HostingParts& parts, Locator& locator, WakePacer& pacer,
        Expirer::MayDelete may_delete)
      : HostingParts(parts),
        locator_(locator),
        pacer_(pacer),
        expirer_(*this, system_.clock(), tasks_, std::move(may_delete)) {}

  /// Before the first actor starts.
  void listen_to_senders();
  /// The node knows the names of its cluster.
  void start();
  void stop() { is_stopped_ = true; }
  /// The record of a slot is bound or free, on any node.
  void on_settled(const registry::Record& record);
  /// Starts the actor of a stored name, if this node holds its slot or nobody does. Returns
  /// whether it does.
  bool wake(const std::string& name) override;
  /// See Catalog::set_on_listed().
  void on_listed(base::WallTime due);
  [[nodiscard]] Expirer::Figures expiry() const { return expirer_.figures(); }
  [[nodiscard]] const WaitingLists& lists() const { return lists_; }

 private:
  using Query = base::StateStore::DueQuery;
  using Due = base::StateStore::Due;

  void list(Query query, std::function<void(const WaitingLists::Page&)> done) override;
  void call_after(base::Duration delay, std::function<void()> function) override;
  void call_lazily(base::Duration delay, std::function<void()> function) override;
  [[nodiscard]] bool is_backed_up() const override { return pacer_.is_behind_by(page_size); }
  [[nodiscard]] bool has_room() const override { return pacer_.has_much_room(); }
  [[nodiscard]] bool counts_asleep(const std::string& name) const override;
  void on_discovered(bool has_new_slots) override { queues_.discover(has_new_slots); }
  void list_marks(base::MarkQuery query,
                  std::function<void(const SleeperQueues::Page&)> done) override;
  [[nodiscard]] bool adopts(const std::string& name) override;
  bool wake_for_one_job(const std::string& name) override;
  void wake_from_list(std::uint32_t number, std::uint32_t count) override {
    lists_.wake_next(number, count);
  }
  void set_has_sleepers(bool has_sleepers) override { news_->has_sleepers = has_sleepers; }
  [[nodiscard]] base::ExpiryStore* expiry_store() const override {
    return dynamic_cast<base::ExpiryStore*>(open_store());
  }
  [[nodiscard]] std::bitset<256> batch_slots() const override;
  [[nodiscard]] std::uint64_t epoch_of_sleeper(const std::string& name) const override;
  void on_marks_removed() override;

  void tick();
  void want_all();
  void query_after(base::Duration delay);
  void ask(const Query& query);
  void on_page(Query query, const base::Result<std::vector<Due>>& page);
  void note_inherited(const std::string& sender);
  void await_inherited();
  [[nodiscard]] base::StateStore* open_store() const;
  [[nodiscard]] bool is_active() const;
  [[nodiscard]] bool has_old_snapshot() const;

  ClusterTasks tasks_{loop_, system_};
  Locator& locator_;
  WakePacer& pacer_;
  WaitingLists lists_{*this, system_.clock()};
  SleeperQueues queues_{*this, system_.clock()};
  Expirer expirer_;
  /// Shared with the actor system, which ends later.
  const std::shared_ptr<actors::QueueNews> news_ = std::make_shared<actors::QueueNews>();
  decltype(Query::slots) own_;                    ///< those that this node holds or could claim
  decltype(Query::slots) wanted_;                 ///< for the next query
  std::map<std::string, std::uint64_t> epochs_;   ///< with which each slot of a pattern last came
  std::map<std::string, base::TimePoint> freed_;  ///< when each hosted name without "*" last ended
  std::set<std::string> ever_held_;               ///< the slots that it has seen held, or claimed
  std::set<Due> planned_;                         ///< with a timer
  base::TimePoint senders_read_at_;               ///< when those that are due at once are read next
  base::TimePoint whole_query_at_;
  base::WallTime mark_;         ///< the actors of all states that were due before it are awake
  std::uint64_t backoffs_ = 0;  ///< of the Catalog, at the last query of all slots
  std::string last_inherited_;  ///< the sender whose start makes the counts whole; or empty
  bool reads_new_slots_ = false;
  bool wants_all_ = false;
  bool reads_senders_next_ = false;
  bool reads_expiries_ = false;  ///< after the present query
  std::uint64_t ticks_ = 0;
  std::uint64_t ticks_at_start_ = 0;
  bool is_querying_ = false;
  bool is_ticking_ = false;
  bool is_stopped_ = false;
};

}  // namespace troupe::node
