#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "actors/actor.hpp"
#include "actors/actor_system.hpp"
#include "actors/stress/evidence.hpp"
#include "base/mutex.hpp"
#include "base/random.hpp"

namespace troupe::actors::stress {

using namespace std::chrono_literals;

struct StressOptions {
  std::uint64_t messages = 200'000;
  std::uint64_t seed = 1;
  std::uint64_t actors = 1'000;
  std::uint64_t workers = 2;
  /// Not 0: one thread and a simulated clock, so that a run repeats exactly.
  std::uint64_t steps = 0;
  /// The run fails if nothing happens for this many seconds.
  std::uint64_t stall_s = 30;
};

/// The sender of a message, its receiver, and its number among the sender's messages. Messages with
/// number 0 have no order.
struct Stamp {
  std::uint32_t from = 0;
  std::uint32_t life = 0;
  std::uint32_t to = 0;
  std::uint32_t number = 0;
  TROUPE_MESSAGE(Stamp, from, life, to, number)
};
struct Work {
  Stamp stamp;
  std::string load;
  TROUPE_MESSAGE(Work, stamp, load)
};
/// Overtakes others in a mailbox by priority.
struct Urgent {
  static constexpr int priority = 10;
  Stamp stamp;
  TROUPE_MESSAGE(Urgent, stamp)
};
/// Its handler is a coroutine that waits for other actors.
struct Visit {
  Stamp stamp;
  TROUPE_MESSAGE(Visit, stamp)
};
/// Answered at once, later, by another actor, with a refusal, or not at all.
struct Query {
  using Reply = std::uint64_t;
  Stamp stamp;
  std::uint64_t question = 0;
  std::uint32_t forwards = 0;
  TROUPE_MESSAGE(Query, stamp, question, forwards)
};
struct AnswerLater {
  TROUPE_MESSAGE(AnswerLater)
};
struct Fail {
  TROUPE_MESSAGE(Fail)
};

using CrowdProtocol = Protocol<Work, Urgent, Visit, Query, AnswerLater, Fail>;
using CrowdRef = ActorRef<CrowdProtocol>;

/// One actor, from its spawn to its end, including restarts. Only the actor's handlers use it,
/// except for is_inside.
struct Life {
  Life(std::uint32_t its_number, base::ActorId its_id, std::size_t senders)
      : number(its_number), id(its_id), last_(2 * senders) {}
  /// Whether the message follows all that its sender sent to this actor before.
  [[nodiscard]] bool is_in_order(const Stamp& stamp, bool is_urgent);

  const std::uint32_t number;
  const base::ActorId id;
  std::uint32_t sent = 0;
  std::atomic<bool> is_inside{false};

 private:
  struct Last {
    std::uint32_t life = 0;
    std::uint32_t number = 0;
  };
  std::vector<Last> last_;
};

/// A place in the crowd. Its actors change, but their options stay.
struct Place {
  /// The places that get most of its messages.
  std::vector<std::uint32_t> knows;
  SpawnOptions spawn;
  bool is_reentrant = false;

  std::atomic<const CrowdRef*> actor{nullptr};
  base::Mutex mutex;
  std::shared_ptr<Life> life TROUPE_GUARDED_BY(mutex);
};

/// The data that all actors of a run share. Thread-safe, except for what is set before they start.
class World {
 public:
  /// Senders without a place: the feeder and plain threads.
  static constexpr std::uint32_t outsiders = 8;

  explicit World(const StressOptions& its_options);

  [[nodiscard]] CrowdRef at(std::uint32_t place) const {
    const CrowdRef* actor = places[place].actor.load(std::memory_order_acquire);
    return actor != nullptr ? *actor : CrowdRef{};
  }
  [[nodiscard]] CrowdRef anyone(base::Random& random) const { return at(any_place(random)); }
  [[nodiscard]] std::uint32_t any_place(base::Random& random) const {
    return static_cast<std::uint32_t>(random.below(places.size()));
  }
  /// The life of an actor: the old one after a restart, otherwise a new one.
  [[nodiscard]] std::shared_ptr<Life> life_of(std::uint32_t place, const CrowdRef& self);
  [[nodiscard]] std::uint32_t next_life() { return ++lives_; }
  [[nodiscard]] bool is_over() const { return left.load(std::memory_order_relaxed) <= 0; }
  [[nodiscard]] bool has_threads() const { return options.steps == 0; }

  const StressOptions options;
  Evidence evidence;
  std::deque<Place> places;
  std::vector<ActorRef<Protocol<Work, Query, Fail>>> pools;
  std::atomic<std::int64_t> left;
  std::atomic<std::uint64_t> crashes{0};
  /// A fingerprint of the order in which messages were handled. Only with one thread.
  std::uint64_t digest = 0;

 private:
  std::atomic<std::uint32_t> lives_{0};
  base::Mutex mutex_;
  /// All actors that ever had a place, because old references may still be used.
  std::deque<CrowdRef> refs_ TROUPE_GUARDED_BY(mutex_);
};

/// Spawns the crowd, its supervisors and the pools. Returns the actors to stop first.
[[nodiscard]] std::vector<AnyRef> plant(World& world, ActorSystem& system);

}  // namespace troupe::actors::stress
