#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "actors/actor.hpp"
#include "actors/jobs/blame.hpp"
#include "actors/jobs/dispatcher.hpp"
#include "actors/pool/ask_queue.hpp"

namespace troupe::actors {

/// An actor that passes its messages and jobs on to workers: threads, child processes, or clients.
///
/// Not thread-safe: use it in the pool's turn. Asks and tells wait in an AskQueue, and the jobs of
/// deliver() in a Dispatcher. They take turns.
class AnyPool : public Actor {
 public:
  static constexpr bool troupe_passes_jobs_on = true;

  /// For operators.
  struct Load {
    std::size_t workers = 0;          ///< without those of crews, which their nodes count
    std::uint64_t client_places = 0;  ///< how many messages and jobs its clients can handle at once
    std::uint64_t busy = 0;           ///< of those places, or else of the workers
    std::size_t waiting = 0;          ///< outside of the mailbox; jobs count only for clients
    std::size_t begun = 0;            ///< the messages and jobs that workers have
    std::size_t jobs_behind_keys = 0;
    std::string obstacle{};  ///< why jobs wait although a worker may be free
  };

  /// The pool whose turn it is. Null for another actor, and for one that has no object.
  [[nodiscard]] static AnyPool* in_turn();

  /// Gives out waiting messages and jobs, as far as the workers and the pool's rule allow.
  virtual void go_on() = 0;
  /// Prepares the move of the name, which comes at `end` at the latest. Returns how many messages
  /// the workers have whose askers would lose the reply by a move now.
  [[nodiscard]] virtual std::uint32_t finish_messages(base::TimePoint /*end*/) { return 0; }

  /// Whether its workers are clients of the cluster, and no actors.
  [[nodiscard]] virtual bool has_client_workers() const { return false; }
  [[nodiscard]] virtual Load load() const = 0;
  /// The asks and tells that this object has taken from its mailbox.
  [[nodiscard]] std::uint64_t taken_messages() const { return taken_messages_; }
  /// Those of them for which no worker has anything left to do.
  [[nodiscard]] std::uint64_t finished_messages() const;

 protected:
  AnyPool();

  [[nodiscard]] Dispatcher& dispatcher() { return dispatcher_; }
  [[nodiscard]] const Dispatcher& dispatcher() const { return dispatcher_; }
  [[nodiscard]] Blame& blame() { return blame_; }
  /// From now on the rule for this name and Blame decide about jobs.
  void obey_rules();
  /// From now on the node's counters show the sites in quarantine.
  void show_quarantine();
  void count_taken() { ++taken_messages_; }
  /// Why nobody wants the ask any more: expired or cancelled. Otherwise accepted.
  [[nodiscard]] base::Outcome lapse_of(const PoolAsk& ask, bool heeds_asker = true) const {
    if (ask.message->deadline != base::time_never && now() > ask.message->deadline) {
      return base::Outcome::expired;
    }
    return heeds_asker && ask.asker.is_given_up() ? base::Outcome::cancelled
                                                  : base::Outcome::accepted;
  }
  /// At the pool's end: the message goes where the mailbox goes, before it.
  void pass_on(Envelope message);
  /// Has to follow each change of the dispatcher.
  void set_alarm() {
    if (const std::optional<base::TimePoint> alarm = dispatcher_.take_alarm()) {
      call_later(*alarm - now(), &AnyPool::on_alarm);
    }
  }
  /// Calls the function and then go_on(), after a restart on the new object.
  template <class Derived>
  void call_later(base::Duration delay, void (Derived::*function)()) {
    set_timer(delay, static_cast<void (AnyPool::*)()>(function));
  }

 private:
  /// The asks and tells that a worker has, or will get. A broadcast counts at each worker.
  [[nodiscard]] virtual std::uint64_t owed_messages() const = 0;
  /// Gets an offer that was permitted early and has found no worker.
  virtual void return_early_offer(Envelope offer) = 0;
  /// What follows Dispatcher::overdue_text in the pool's event. Nothing if another pool tells.
  [[nodiscard]] virtual std::optional<std::string> overdue_hint() const = 0;
  void set_timer(base::Duration delay, void (AnyPool::*function)());
  void on_alarm();

  Blame blame_;
  Dispatcher dispatcher_;
  std::uint64_t taken_messages_ = 0;
};

}  // namespace troupe::actors
