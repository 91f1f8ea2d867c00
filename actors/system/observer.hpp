#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "actors/message/envelope.hpp"
#include "actors/message/ledger.hpp"
#include "actors/observe/event_ring.hpp"
#include "actors/observe/kind_figures.hpp"
#include "actors/observe/own_metrics.hpp"
#include "actors/observe/span_buffer.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/state/job_context.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

class ActorCell;
class SystemCore;

/// The type of a message. For one of deliver(), the type that the program gave.
[[nodiscard]] std::uint32_t content_type(const MessageBlock& message);
/// Its name, or else "#" and its number.
[[nodiscard]] std::string content_name(const MessageBlock& message);
/// The `receiver` for a dead letter that was sent to this sink; see SystemCore::reject().
[[nodiscard]] std::string receiver_behind(MessageSink& sink);

/// The kind that views show for an actor. The actor of a pool's name has the kind of its workers.
[[nodiscard]] std::string_view shown_kind(std::string_view kind, std::string_view actor);

/// What a system records for its operators: events, figures by kind, and spans.
///
/// Thread-safe. It takes locks, so only failures and a sample of the messages come here; the Ledger
/// counts the others. Functions that take a cell are called in its turn.
class Observer {
 public:
  Observer(SystemCore& system, const base::Clock& clock, base::Random random)
      : system_(system), events_(clock), spans_(random) {}

  /// `message_type` is 0 if no handler of a message has failed.
  void note_failure(const ActorCell& cell, std::uint32_t message_type, const std::string& text,
                    const detail::JobState* job = nullptr);
  /// An actor with a name in the cluster has got through its start. This takes no lock.
  void note_start(KindId kind);
  [[nodiscard]] std::optional<base::TimePoint> last_start(KindId kind) const;
  /// Whether the log takes another such line about this kind now. Callers can make any number of
  /// names fail, and the events have them all. `what` lives forever.
  [[nodiscard]] bool has_room_in_log(KindId kind, std::string_view what);
  /// `end` is an index in KindFigures::schedule_runs.
  void note_schedule_run(KindId kind, std::size_t end);
  /// Sets `letter.receiver`, unless it has one.
  void note_dead_letter(DeadLetter& letter);
  void note_failed_ask(base::ActorId asker, const Envelope& failure);
  void note_handler(KindId kind, std::uint32_t message_type, base::Duration time,
                    std::uint32_t weight);
  void note_busy(KindId kind, base::Duration time);
  void note_http_request(KindId kind, int status);
  void note_replaced_workers(KindId kind, std::string_view cause, std::uint64_t count);
  /// Adds an event about this actor.
  void note(const ActorCell& cell, Incident incident);

  /// Only the kinds that have done anything.
  [[nodiscard]] FiguresByKind figures() const;
  [[nodiscard]] EventRing& events() { return events_; }
  [[nodiscard]] SpanBuffer& spans() { return spans_; }
  [[nodiscard]] OwnMetrics& own_metrics() { return own_metrics_; }
  [[nodiscard]] WorkCounters& work() { return work_; }

  /// other_kind unless it is an actor of this system, or was the last one of its cell.
  [[nodiscard]] KindId kind_of(base::ActorId actor) const;
  /// Its name in the cluster, or that of its pool. Without one, its kind, "#" and its number.
  [[nodiscard]] std::string name_of(base::ActorId actor) const;

  // The crews and workers of a hosted pool are shown under the pool's name.
  void add_crew(const ActorCell& crew, KindId worker_kind);
  void remove_crew(base::ActorId crew);
  /// Empty for any other actor.
  [[nodiscard]] std::string pool_of(base::ActorId actor) const;
  /// In the cell's turn: the name of its pool, or else its label.
  [[nodiscard]] std::string label_of(const ActorCell& cell) const;
  /// Whether a class makes this mistake for the first time, so that it is worth a warning. Both
  /// texts live forever.
  [[nodiscard]] bool is_new_mistake(std::string_view of_class, std::string_view mistake);

 private:
  struct LoggedLines {
    base::TimePoint until = base::TimePoint::min();
    std::uint32_t count = 0;
  };

  [[nodiscard]] const ActorCell* cell_of(base::ActorId actor) const;
  /// Without a number, so that short-lived actors of a class share their events.
  [[nodiscard]] std::string label_of(base::ActorId actor) const;

  SystemCore& system_;
  EventRing events_;
  SpanBuffer spans_;
  OwnMetrics own_metrics_;
  WorkCounters work_;
  std::array<std::atomic<bool>, kinds_max> is_worker_kind_{};
  /// The clock's ticks plus 1, or 0 if there was none.
  std::array<std::atomic<base::Duration::rep>, kinds_max> last_starts_{};
  mutable base::Mutex crews_mutex_;
  std::map<base::ActorId, std::string> crews_ TROUPE_GUARDED_BY(crews_mutex_);
  mutable base::Mutex mutex_;
  FiguresByKind figures_ TROUPE_GUARDED_BY(mutex_);
  std::set<std::pair<std::string_view, std::string_view>> mistakes_ TROUPE_GUARDED_BY(mutex_);
  std::map<std::pair<KindId, std::string_view>, LoggedLines> logged_ TROUPE_GUARDED_BY(mutex_);
};

/// Writes a warning to the log, with the id and the attempt of the job unless that is null.
void warn_about_job(const detail::JobState* job, std::string_view part, std::string_view text);

}  // namespace troupe::actors
