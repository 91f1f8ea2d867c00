#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include "actors/actor.hpp"
#include "actors/cell/maker.hpp"
#include "actors/coroutine/suspension.hpp"
#include "actors/pool/any_pool.hpp"
#include "actors/pool/pool.hpp"
#include "actors/pool/pool_job.hpp"

namespace troupe::actors::detail {

class RoomIndex;

/// All that a pool is made of; the same for each of its lives.
struct PoolSetup {
  const ActorType* worker_type = nullptr;
  MakerPtr maker;  ///< copied for each worker
  SpawnOptions worker;
  std::uint32_t workers = 0;
  Routing routing = Routing::on_demand;
  /// How many messages wait here before the mailbox is left alone.
  std::uint32_t waiting_max = 1;
  /// Of those and the mailbox together. 0 for a mailbox with a policy.
  std::uint32_t messages_max = 0;
  /// Its asker is another pool, whose jobs it finishes also after that pool has ended.
  bool is_crew = false;
  std::shared_ptr<PoolDesk> desk = std::make_shared<PoolDesk>();
  JobLimits::Values limits{};
  bool is_by_priority = false;  ///< its mailbox
  bool blame = true;            ///< see SpawnOptions
  bool has_own_processes = false;  ///< see Site::Traits
};

/// `options` are those of each worker, and change into those of the pool.
[[nodiscard]] PoolSetup pool_setup(const ActorType& worker, MakerPtr maker, SpawnOptions& options);

/// See pool.hpp.
class PoolActor : public AnyPool {
 public:
  using Protocol = actors::Pool;
  /// How many messages a worker may have at once, except on demand.
  static constexpr std::uint32_t room_default = 16;
  /// So many workers are searched faster than an index is kept.
  static constexpr std::size_t searched_workers_max = 64;

  explicit PoolActor(std::shared_ptr<const PoolSetup> setup);
  ~PoolActor() override;

  void on_start() override;
  virtual void on(const Resize& m);
  void on(const Terminated& notice);
  void on_unhandled(Envelope&& message);

  // In the pool's turn, through the desk.
  void go_on() final;
  /// A worker did not answer the job.
  void job_failed(const std::shared_ptr<PoolJob>& job, Envelope reply);
  /// See Quarantine::note_end().
  void run_ended(const std::string& site, const SiteRun& run, RunReport::State state);
  /// From now on the pool takes no messages. It ends when its workers have done what they have.
  void end_when_done();
  /// The same, unless it has messages or jobs.
  void end_if_idle();
  /// The asks and tells that retired workers have not finished.
  [[nodiscard]] std::uint32_t unfinished_messages() const;
  [[nodiscard]] Load load() const final;
  /// Those of which a worker has an ask or a tell.
  [[nodiscard]] std::vector<std::uint64_t> keys_of_messages() const;

 protected:
  using Workers = std::vector<std::shared_ptr<PoolWorker>>;

  [[nodiscard]] const PoolSetup& setup() const { return *setup_; }
  [[nodiscard]] const std::shared_ptr<PoolDesk>& desk() const { return desk_; }
  /// Those that get messages.
  [[nodiscard]] const Workers& workers() const { return workers_; }
  [[nodiscard]] std::uint32_t workers_wanted() const { return workers_wanted_; }
  void want_workers(std::uint32_t count) { workers_wanted_ = count; }
  /// How many messages a worker may have at once.
  [[nodiscard]] std::uint32_t room_of_worker() const {
    return setup_->routing == Routing::on_demand ? 1 : room_default;
  }
  void add_worker(std::shared_ptr<PoolWorker> worker);
  void retire_worker(std::size_t at);
  /// A retired worker gets messages again, and still counts those that it has. Null if none has this
  /// reference.
  [[nodiscard]] std::shared_ptr<PoolWorker> take_worker_back(const AnyRef& ref);
  /// Starts and retires workers, until there are as many as are wanted.
  virtual void apply_size();
  /// Later messages of these keys wait; while the keys are unknown, all with a key do.
  using EarlierKeys = std::optional<std::set<std::uint64_t>>;
  /// The running jobs, and the keys of the open messages, of an earlier actor of this name.
  void set_earlier(std::uint64_t jobs, EarlierKeys keys) {
    earlier_jobs_ = jobs;
    earlier_keys_ = std::move(keys);
  }

 private:
  using Job = std::shared_ptr<PoolJob>;
  struct Hold;
  /// The asks and tells of one key that came after offers of that key which still wait, or while
  /// the key had its share of its worker.
  struct KeyQueue {
    std::deque<std::pair<std::uint64_t, Job>> messages;  ///< each follows so many `offers`
    std::uint64_t offers = 0;                            ///< that have gone to a worker
    bool is_idle = false;  ///< no worker has anything of the key

    [[nodiscard]] bool is_due() const { return !messages.empty() && messages.front().first <= offers; }
  };

  [[nodiscard]] std::uint64_t owed_messages() const final;
  void return_early_offer(Envelope offer) final;
  [[nodiscard]] std::optional<std::string> overdue_hint() const final;
  /// The messages that wait outside of the mailbox, without the jobs of deliver().
  [[nodiscard]] std::size_t waiting() const;
  Task<Envelope> hold_mailbox();
  [[nodiscard]] JobTraits traits_of(MessageBlock& message);
  [[nodiscard]] bool is_full() const;
  void fit_mailbox();
  bool give_what_waits();
  [[nodiscard]] bool has_room_for_bound(const PoolWorker& worker) const;
  void give_bound(const std::shared_ptr<PoolWorker>& worker);
  bool give_message();
  [[nodiscard]] bool leaves_retry_to_pool(const PoolJob& job) const;
  void give_retries();
  [[nodiscard]] std::shared_ptr<PoolWorker> choose_for_retry(const PoolJob& job);
  bool give_offer();
  [[nodiscard]] std::uint64_t burst_size(const PoolWorker& crew) const;
  bool continue_burst();
  bool give_offer_to_a_crew(bool is_early);
  bool give_offer_to(const std::shared_ptr<PoolWorker>& crew, bool is_early);
  [[nodiscard]] bool is_turn_of_offers() const;
  [[nodiscard]] bool has_room_for_offer(const PoolWorker& worker, bool is_early = false) const;
  [[nodiscard]] bool has_room_for_offer();
  void take_offer(Envelope message);
  void wait_again(const Job& job);

  template <class Function>
  bool guarded(const Job& job, Function function);
  /// False: no worker has room.
  bool route(const Job& job);
  void leave_key(PoolJob& job);
  bool route_now(const Job& job);
  bool give(const std::shared_ptr<PoolWorker>& worker, const Job& job);
  void give_or_bind(const std::shared_ptr<PoolWorker>& worker, const Job& job);
  [[nodiscard]] std::shared_ptr<PoolWorker> choose(bool is_offer = false, bool is_early = false);
  [[nodiscard]] bool takes_least_loaded() const;
  [[nodiscard]] const RoomIndex* index();
  void note_room(const PoolWorker& worker);
  void drop_index();
  bool route_by_key(const Job& job, std::uint64_t key);
  [[nodiscard]] std::optional<std::uint64_t> key_of_offer(MessageBlock& offer);
  [[nodiscard]] PoolKey* key_in_use(std::uint64_t key) const;
  [[nodiscard]] bool is_key_busy(std::uint64_t key);
  [[nodiscard]] bool has_its_share(std::uint64_t key, bool has_queue) const;
  bool queue_for_key(const Job& job, std::uint64_t key);
  void free_keys();
  void give_queued(std::uint64_t key, KeyQueue& queue);
  void pass_held_offers();
  bool give_to_all(const Job& job);

  [[nodiscard]] std::shared_ptr<PoolWorker> start_worker();
  void add_site(const PoolWorker& crew);
  void remove_worker(const AnyRef& gone);
  void let_retired_end();
  void on_retired_timer() { will_look_ = false; }

  const std::shared_ptr<const PoolSetup> setup_;
  const std::shared_ptr<PoolDesk> desk_;
  std::uint32_t workers_wanted_;
  bool is_ending_ = false;
  Workers workers_;
  Workers retired_;
  std::unique_ptr<RoomIndex> index_;  ///< of workers_; see index()
  std::deque<Job> retries_;  ///< those that a crew has failed; they hold up no others
  AskQueue<Job> asks_;
  std::uint64_t earlier_jobs_ = 0;
  EarlierKeys earlier_keys_{std::in_place};
  std::size_t bound_ = 0;  ///< how many wait for one worker; see PoolWorker::bound
  std::unordered_map<std::uint64_t, std::shared_ptr<PoolKey>> keys_;
  std::map<std::uint64_t, KeyQueue> key_queues_;
  std::size_t queued_for_keys_ = 0;
  std::size_t keys_max_ = 64;  ///< then those without jobs are forgotten
  std::size_t next_ = 0;
  bool will_look_ = false;  ///< whether retired workers have ended
  bool is_holding_ = false;
  Suspension holding_;
};

}  // namespace troupe::actors::detail
