#pragma once

#include <cstdint>

#include "actors/actor.hpp"

namespace troupe::actors {

/// An actor that passes its messages and jobs on to workers: threads, child processes, or clients.
///
/// Not thread-safe: use it in the pool's turn.
class AnyPool : public Actor {
 public:
  static constexpr bool troupe_passes_jobs_on = true;
  /// A message that ends its workers must not end all of them.
  static constexpr std::uint32_t attempts_max = 3;

  /// The pool whose turn it is. Null for another actor, and for one that has no object.
  [[nodiscard]] static AnyPool* in_turn();

  /// Gives out waiting messages and jobs, as far as the workers and the pool's rule allow.
  virtual void go_on() = 0;
  /// Prepares the move of the name, which comes at `end` at the latest. Returns how many messages
  /// the workers have whose askers would lose the reply by a move now.
  [[nodiscard]] virtual std::uint32_t finish_messages(base::TimePoint /*end*/) { return 0; }

  /// Whether its workers are clients of the cluster, and no actors.
  [[nodiscard]] virtual bool has_client_workers() const { return false; }
  /// The asks and tells that this object has taken from its mailbox.
  [[nodiscard]] std::uint64_t taken_messages() const { return taken_messages_; }
  /// Those of them for which no worker has anything left to do.
  [[nodiscard]] std::uint64_t finished_messages() const;

 protected:
  void count_taken() { ++taken_messages_; }

 private:
  /// The asks and tells that a worker has, or will get. A broadcast counts at each worker.
  [[nodiscard]] virtual std::uint64_t owed_messages() const = 0;

  std::uint64_t taken_messages_ = 0;
};

}  // namespace troupe::actors
