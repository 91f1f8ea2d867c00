#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jobs/busy_keys.hpp"
#include "actors/jobs/job_limits.hpp"
#include "actors/jobs/offer_queue.hpp"
#include "actors/jobs/pool_rules.hpp"
#include "actors/state/job_messages.hpp"

namespace troupe::actors {

class Blame;

/// Decides which job begins next: for a pool, a crew, a plain actor, and workers that are no
/// actors. It applies priorities, turns, limits, the rule for early permits, and those of
/// BusyKeys and Blame.
///
/// Not thread-safe. Owns the offers that wait, which decode_offer() has made; see OfferQueue. It
/// has no timer and asks no sender: its owner sets the alarms that it asks for.
class Dispatcher {
 public:
  /// An offer with an EarlyRun is returned after one to two such times, so it waits behind no long
  /// job.
  static constexpr base::Duration early_time = std::chrono::milliseconds{125};
  static constexpr base::Duration overdue_time = std::chrono::minutes{1};
  static constexpr std::string_view overdue_text = "no worker has begun a job for a minute";

  /// What the caller has to give.
  struct Room {
    std::uint64_t running = 0;  ///< the jobs that count against the limit
    /// No worker is free yet. The job would be permitted early, and wait for one.
    bool is_early = false;
    bool has_messages = false;  ///< asks or tells wait for the same workers
    /// Whether the worker has a handler for a message, by its type. Empty: for all.
    std::function<bool(std::uint32_t)> takes{};
    /// Called for each offer that is put aside because the worker lacks its handler.
    std::function<void(const JobOffer&)> on_lack{};
    /// Where the worker is; see Site. Empty: the job may go to any worker.
    std::string_view site{};
    bool has_tiny_jobs = false;  ///< see Prefetch
  };
  /// What a pool with Routing::by_key knows.
  struct Keys {
    /// Empty for a job that has none.
    std::function<std::optional<BusyKeys::Key>(MessageBlock& offer)> key_of{};
    /// Whether the key's next job has to wait. If so, free_key() has to follow some time.
    std::function<bool(BusyKeys::Key)> is_busy{};
  };
  struct Alarm {
    /// Offers have waited for `overdue_time`, in which no job has begun, and not for the rate.
    bool is_overdue = false;
    /// They were permitted early, and found no worker. Their runs have ended as not begun.
    std::vector<Envelope> returned{};
    /// For the senders of jobs whose JobHold has changed.
    std::vector<std::pair<AnyRef, RunStep>> explanations{};
  };

  /// Those of the program.
  void set_limits(JobLimits::Values limits);
  /// The rule for this pool wins over them, and may pause it. `rules` outlive the dispatcher.
  void obey(const PoolRules& rules, std::string pool);
  /// Takes a change of the rule. next() does so by itself.
  void follow_rule();
  [[nodiscard]] bool is_paused() const { return rule_.paused_since.has_value(); }
  /// See OfferQueue::set_budget().
  void set_budget(base::TransitBudget& budget);
  /// From now on, an offer whose key is busy waits here, and uses neither the rate nor a worker.
  /// Requires workers that have the same handlers.
  void set_keys(Keys keys) { keys_ = std::move(keys); }
  /// The key may no longer be busy.
  void free_key(BusyKeys::Key key) { busy_keys_.set_busy(key, false); }
  [[nodiscard]] const BusyKeys& busy_keys() const { return busy_keys_; }
  void push(Envelope offer, base::TimePoint now);
  /// For an offer that no worker has begun. It comes before the others of its priority.
  void give_back(Envelope offer, base::TimePoint now);
  /// The offer of the job that may begin in this room now, or else an empty one.
  [[nodiscard]] Envelope next(const Room& room, base::TimePoint now);
  /// A job of next() did not begin, so it uses none of the rate.
  void take_start_back() { limits_.take_start_back(); }
  /// An ask or a tell has had its turn.
  void note_message() { was_job_last_ = false; }
  void refuse_all(const std::string& why);
  /// Its owner tells `blame` the sites, and each run that begins or ends. It outlives the
  /// dispatcher.
  void set_blame(Blame& blame) { blame_ = &blame; }

  /// When on_alarm() has to be called, once, unless an alarm that is set comes early enough. Ask
  /// after each change, and call next() after each alarm.
  [[nodiscard]] std::optional<base::TimePoint> take_alarm();
  [[nodiscard]] Alarm on_alarm(base::TimePoint now);

  /// False if next() would have nothing for a free worker.
  [[nodiscard]] bool may_have_next(const Room& room, base::TimePoint now) const;
  /// Whether a job goes before the first message that waits. They take turns, unless that message
  /// has a priority, and the job another one.
  [[nodiscard]] bool is_turn_of_jobs(std::optional<int> priority_of_message = {}) const;
  /// For operators: why jobs wait although there is this room. Empty if nothing is in their way.
  [[nodiscard]] std::string obstacle(const Room& room, base::TimePoint now) const;
  /// The obstacle of the jobs that Blame holds back. Empty if there are none.
  [[nodiscard]] std::string held_text() const;
  /// The obstacle of an offer for which all workers lack the handler.
  [[nodiscard]] static std::string lack_text(const JobOffer& offer);
  [[nodiscard]] const JobLimits& limits() const { return limits_; }
  [[nodiscard]] bool is_empty() const { return size() == 0; }
  [[nodiscard]] std::size_t size() const;
  /// Whether next() may have a job for one site, and none for another.
  [[nodiscard]] bool tells_sites_apart(const Room& room, base::TimePoint now) const;
  /// Those that are permitted early.
  [[nodiscard]] std::size_t early_size() const { return early_.size(); }

 private:
  /// Offers that the same workers may take, so that none waits long behind another one.
  struct OfferClass {
    std::uint32_t type = 0;
    std::uint8_t suspicion = 0;
    bool goes_first = false;
    bool is_interrupted = false;
    bool is_released = false;
    bool is_retry = false;
    bool is_last_attempt = false;
    auto operator<=>(const OfferClass&) const = default;
  };

  [[nodiscard]] OfferQueue& queue_for(const Envelope& offer, base::TimePoint now);
  [[nodiscard]] static OfferClass class_of(const JobOffer& offer);
  [[nodiscard]] OfferQueue& deferred_for(const JobOffer& offer);
  [[nodiscard]] bool limits_allow(const Room& room, base::TimePoint now) const;
  template <class Self>
  [[nodiscard]] static auto choose(Self& self, const Room& room, base::TimePoint now);
  [[nodiscard]] bool has_rules_for_sites() const;
  [[nodiscard]] bool admits(const Room& room, const JobOffer& offer, base::TimePoint since,
                            base::TimePoint now) const;
  void withdraw(const RequestKey& job);
  void explain_holds(Alarm& alarm, base::TimePoint now);
  [[nodiscard]] bool may_be_early(const JobOffer& offer, const Room& room,
                                  base::TimePoint now) const;
  [[nodiscard]] std::optional<BusyKeys::Key> choose_key(const OfferQueue* other, const Room& room,
                                                        base::TimePoint now) const;
  [[nodiscard]] Envelope take_of_key(BusyKeys::Key key, const Room& room, base::TimePoint now);
  [[nodiscard]] Envelope take_from(OfferQueue& queue, const Room& room, base::TimePoint now);
  [[nodiscard]] bool hold_for_key(Envelope& offer, const Room& room, base::TimePoint now);
  void note_start(const JobOffer& offer, const Room& room, base::TimePoint now);

  OfferQueue offers_;
  OfferQueue early_;  ///< the offers with an EarlyRun
  /// The offers that some worker may not take: it lacks their handler, or Blame objects. Also
  /// those that go first.
  std::map<OfferClass, OfferQueue> deferred_;
  Keys keys_;
  BusyKeys busy_keys_;
  Blame* blame_ = nullptr;
  std::map<JobHold, std::size_t> held_;  ///< how many offers, at the last poll
  base::TimePoint polled_at_{};
  base::TimePoint explains_anew_at_{};
  JobLimits::Values own_limits_;
  JobLimits limits_;
  const PoolRules* rules_ = nullptr;
  std::string pool_;
  PoolRule rule_;
  std::uint64_t rules_version_ = 0;
  base::TransitBudget* budget_ = nullptr;
  bool was_job_last_ = false;
  bool was_key_last_ = false;
  bool was_deferred_last_ = false;

  std::vector<base::TimePoint> alarms_;  ///< that are set, the earliest last
  base::TimePoint rang_at_{};
  base::TimePoint overdue_at_{};
  base::TimePoint early_watched_since_ = base::time_never;
};

}  // namespace troupe::actors
