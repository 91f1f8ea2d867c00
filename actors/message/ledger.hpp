#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "actors/message/kind_table.hpp"
#include "actors/scheduler/thread_number.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "base/outcome.hpp"

namespace troupe::actors {

/// The counts of messages: sent = delivered + in_flight + the sum of dead. Exact only while no
/// message moves.
struct LedgerSnapshot {
  std::uint64_t sent = 0;
  std::uint64_t delivered = 0;  ///< given to a handler, or to the link to another node
  std::uint64_t in_flight = 0;  ///< in mailboxes
  std::array<std::uint64_t, base::outcome_count> dead{};  ///< indexed by base::Outcome

  [[nodiscard]] bool is_balanced() const;
  /// For example "sent 7 = delivered 5 + in flight 0 + stopped 2".
  [[nodiscard]] std::string text() const;
};

/// A message that no handler got: it was refused, or lost after it was accepted.
struct DeadLetter {
  /// The name of its type, or "#" and the number of the type if it is unknown here.
  std::string message;
  base::ActorId target;  ///< 0 if it was sent to a name without a holder
  /// 0 if no actor sent it. For an actor of another node, its number there.
  base::ActorId sender;
  base::Outcome reason = base::Outcome::stopped;
  std::string cause;  ///< to read, not to parse; may be empty
  std::string receiver{};  ///< the name that it was sent to, or else the kind; may be empty
};

/// Counts the messages and actors of one system, and keeps the last dead letters. Each message
/// counts once as sent, and once as delivered or dead.
///
/// Thread-safe. Each thread has counters of its own, so that threads do not wait for each other.
class Ledger {
 public:
  static constexpr std::size_t dead_letters_kept = 256;

  /// What one thread has counted for one kind.
  struct KindCounters {
    std::atomic<std::uint64_t> handled{0};
    std::atomic<std::uint64_t> timed_from{0};  ///< a value of `handled`
    std::atomic<std::uint64_t> timed{0};       ///< since begin_second()
    std::atomic<std::uint64_t> spawned{0};
    std::atomic<std::uint64_t> ended{0};

    /// Whether the next handler is in the sample.
    [[nodiscard]] bool is_due() const {
      return handled.load(std::memory_order_relaxed) >= timed_from.load(std::memory_order_relaxed);
    }
    /// Counts as delivered.
    void count_handled() { add_own(handled, 1); }
  };
  struct KindCount {
    std::uint64_t handled = 0;
    std::uint64_t spawned = 0;
    std::uint64_t ended = 0;
    [[nodiscard]] std::uint64_t actors() const { return spawned > ended ? spawned - ended : 0; }
  };

  /// Null if this thread has no counters of its own, or none yet.
  [[nodiscard]] KindCounters* own_counters(KindId kind) {
    Counters* counters = counters_.own();
    return counters != nullptr ? &counters->kinds[kind] : nullptr;
  }
  /// How many handlers the next one stands for in the sample. 0 if it is not in it.
  [[nodiscard]] std::uint32_t draw_weight(KindId kind);
  /// From now on each thread times its first 1,000 handlers of each kind, and then ever fewer.
  void begin_second();

  /// Counts as delivered.
  void count_handled(KindId kind) { add(kind, &KindCounters::handled); }
  void count_waiting_deliveries(std::int64_t change) { add(&Counters::deliveries, change); }
  [[gnu::always_inline]] void count_sent(std::uint32_t messages = 1) { add(&Counters::sent, messages); }
  void uncount_sent() { add(&Counters::sent, -1); }
  void count_delivered() { add(&Counters::delivered, 1); }
  /// Sent and delivered.
  void count_passed_on() {
    count_sent();
    count_delivered();
  }
  void uncount_delivered() { add(&Counters::delivered, -1); }
  /// A message from the stash, the store or a mailbox with a policy lies in no mailbox while its
  /// handler runs. `change` is 1 before such a handler, and -1 after it.
  void count_in_hand(std::int64_t change) { add(&Counters::in_hand, change); }
  [[nodiscard]] std::uint64_t in_hand() const { return sum(&Counters::in_hand); }
  void count_spawned(KindId kind) { add(kind, &KindCounters::spawned); }
  void count_ended(KindId kind) { add(kind, &KindCounters::ended); }
  void count_dead(DeadLetter letter);

  /// Computes in_flight from the other counts, so that they always add up.
  [[nodiscard]] LedgerSnapshot snapshot() const;
  [[nodiscard]] std::uint32_t actor_count() const;
  /// Indexed by KindId.
  [[nodiscard]] std::vector<KindCount> by_kind() const;
  /// Messages of deliver() in the outboxes of the actors.
  [[nodiscard]] std::uint64_t waiting_deliveries() const;
  /// The last dead_letters_kept dead letters, the oldest first.
  [[nodiscard]] std::vector<DeadLetter> recent_dead_letters() const;

 private:
  struct alignas(64) Counters {
    std::atomic<std::uint64_t> sent{0};
    std::atomic<std::uint64_t> delivered{0};  ///< to no handler
    std::atomic<std::uint64_t> deliveries{0};
    std::atomic<std::uint64_t> in_hand{0};
    /// begin_second() writes those of other threads.
    mutable std::array<KindCounters, kinds_max> kinds;
  };
  using Counter = std::atomic<std::uint64_t> Counters::*;
  using KindCounter = std::atomic<std::uint64_t> KindCounters::*;

  [[gnu::always_inline]] static void add_own(std::atomic<std::uint64_t>& own, std::int64_t count) {
    own.store(own.load(std::memory_order_relaxed) + static_cast<std::uint64_t>(count),
              std::memory_order_relaxed);
  }
  [[gnu::always_inline]] void add(Counter counter, std::int64_t count) {
    if (Counters* counters = counters_.own()) [[likely]] {
      add_own(counters->*counter, count);
    } else {
      add_first(counter, count);
    }
  }
  [[gnu::always_inline]] void add(KindId kind, KindCounter counter) {
    if (KindCounters* counters = own_counters(kind)) [[likely]] {
      add_own(counters->*counter, 1);
    } else {
      ++(own_or_shared().kinds[kind].*counter);
    }
  }
  [[nodiscard]] Counters& own_or_shared();
  [[nodiscard]] std::uint64_t sum(KindCounter counter) const;
  void add_first(Counter counter, std::int64_t count);
  [[nodiscard]] std::uint64_t sum(Counter counter) const;

  PerThread<Counters> counters_;
  std::array<std::atomic<std::uint64_t>, base::outcome_count> dead_{};
  mutable base::Mutex mutex_;
  std::deque<DeadLetter> dead_letters_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
