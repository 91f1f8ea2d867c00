#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "actors/actor_ref.hpp"
#include "actors/state/delivery.hpp"
#include "base/bytes.hpp"

namespace troupe::actors {

class ActorCell;
class DeferredValues;
class Outbox;
struct JobLoad;

/// All that a TaggingSender uses of its actor's stored work: an outbox of encoded jobs, and the
/// values in which it keeps its other jobs.
///
/// A view of an actor with TROUPE_STATE, for its turn. Changes are stored with those of the running
/// handler.
class TaggedOutbox {
 public:
  struct Job {
    std::uint64_t tag = 0;  ///< not 0
    std::string type{};
    base::Bytes body{};  ///< by field name
    /// It was checked against the struct of its type. So it waits for a worker that can read it.
    bool is_typed = false;
    bool saves_memory = false;              ///< see DeliveryTraits
    const JobPause* ended_pause = nullptr;  ///< what TaggingSender::on_paused() has got
  };
  /// Why jobs do not end.
  struct Obstacle {
    std::uint64_t tag = 0;  ///< of the job that has failed most often; 0 if no offer is taken
    std::uint32_t failures = 0;
    std::string reason{};
  };

  explicit TaggedOutbox(ActorCell& cell) : cell_(cell) {}

  /// Throws as Actor::deliver() does.
  void add(const AnyRef& to, Job job, const DeliveryOptions& options);
  /// See Actor::cancel().
  void cancel(const std::string& type, const std::string& key);

  /// Calls TaggingSender::on_room() once, when so many fresh jobs or fewer are left. Empty: never.
  void call_at(std::optional<std::size_t> fresh_jobs);
  /// While more jobs have paused, each further one goes to TaggingSender::on_paused().
  void set_pausing_max(std::size_t count);

  /// Whether the store can keep values().
  [[nodiscard]] bool has_values() const;
  [[nodiscard]] DeferredValues& values() const;

  /// With the jobs that the running handler has added.
  [[nodiscard]] JobLoad load() const;
  [[nodiscard]] std::size_t running() const;

  // These visit each job, so a handler has to call them before add().
  [[nodiscard]] std::optional<Obstacle> obstacle() const;
  /// The tags of the jobs that were cancelled, by anybody, and have not ended yet.
  [[nodiscard]] std::set<std::uint64_t> cancelled() const;

 private:
  [[nodiscard]] Outbox& outbox() const;

  ActorCell& cell_;
};

}  // namespace troupe::actors
