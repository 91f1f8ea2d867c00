#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/cell/runtime_requests.hpp"
#include "actors/reply_right.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/state/work_entries.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

class StateKeeper;

/// The part of an actor's outbox that is for receivers without state. It offers each job, lets one
/// worker begin it, counts that, and waits for the end of the run.
///
/// Belongs to the actor's turn. Survives restarts.
class Jobs {
 public:
  /// From so many on, the actor's mailbox waits. Jobs may wait for hours, and their sender has to
  /// answer meanwhile, so this is more than for other deliveries.
  static constexpr std::size_t jobs_max = 200'000;
  using Entries = base::StateStore::Entries;

  explicit Jobs(StateKeeper& state);

  /// A job that is stored already. It is offered by go_on().
  void load(OutboxEntry entry);
  /// A job of the running handler.
  void add(OutboxEntry entry);
  /// The actor runs, maybe with a new object. Earlier answers and timers do not count any more.
  void begin();
  /// Offers what waits, as far as the actor can take more results.
  void go_on();
  /// Between handlers: answers a worker that wants to begin a job.
  void permit(const RunStep& step, ReplyRight worker);
  /// Gives up the job that has failed most often, unless it runs and succeeds.
  std::optional<OutboxStatus> recall(const std::string& to);
  /// The actor ends, and has no store.
  [[nodiscard]] std::vector<OutboxEntry> take_all();

  [[nodiscard]] std::size_t size() const { return jobs_.size() + added_.size(); }
  /// Whether this node keeps the run of one of them.
  [[nodiscard]] bool has_run_here() const;
  [[nodiscard]] bool has_receiver(const std::string& to) const { return lines_.contains(to); }
  [[nodiscard]] std::vector<OutboxStatus> status() const;

  [[nodiscard]] bool has_noted() const { return !unsaved_.empty() || !added_.empty() || ended_; }
  [[nodiscard]] Entries keep_noted();
  void drop_noted();

 private:
  static constexpr std::size_t window_max = 512;
  static constexpr std::size_t window_min = 8;

  /// The jobs for one receiver.
  struct Line {
    std::string to;
    std::size_t window = window_max;
    std::set<DeliverySerial> queued;
    std::size_t count = 0;
    std::size_t offered = 0;
    std::uint32_t failures = 0;  ///< of offers, in a row
    std::string failure;
    bool is_pausing = false;
    base::TimePoint served_at;  ///< when a worker last began a job, or none was offered
    std::string offered_type;
  };
  enum class Phase : std::uint8_t { unstored, queued, offered, running, pausing };
  struct Job {
    OutboxEntry entry;
    Line* line = nullptr;
    Phase phase = Phase::unstored;
    std::uint64_t step = 0;    ///< answers and timers of earlier steps do not count
    std::uint32_t misses = 0;  ///< awaits in a row that did not find the run
    std::uint32_t false_starts = 0;
  };

  Job& insert(OutboxEntry entry);
  void enter(Job& job, Phase phase);
  [[nodiscard]] std::function<void()> in_step(const Job& job, std::function<void(Job&)> function);
  [[nodiscard]] OnReply expect(const Job& job, void (Jobs::*take)(Job&, Envelope&));
  void resume(Job& job);
  void watch_offers();
  void note_overdue_offers();
  void offer(Job& job);
  void on_offer_ended(Job& job, Envelope& reply);
  void await(Job& job);
  void on_report(Job& job, Envelope& reply);
  void try_again(Job& job, const RunReport& report);
  void finish(Job& job, const RunReport& report);
  void forget_run_when_stored(const Job& job);
  [[nodiscard]] const Job* worst_of(const Line& line) const;
  [[nodiscard]] OutboxStatus status_of(const std::string& to, const Line& line) const;

  StateKeeper& state_;
  ActorCell& cell_;
  std::map<DeliverySerial, Job> jobs_;
  std::map<std::string, Line> lines_;    ///< by receiver_key()
  std::set<std::string> changed_lines_;  ///< since go_on()
  std::set<DeliverySerial> running_;
  std::size_t unstored_ends_ = 0;
  bool watches_offers_ = false;
  Entries unsaved_;
  // Of the running handler.
  std::vector<OutboxEntry> added_;
  std::optional<DeliverySerial> ended_;
};

}  // namespace troupe::actors
