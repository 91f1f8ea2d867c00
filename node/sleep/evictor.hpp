#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/hosting/catalog.hpp"
#include "node/sleep/memory_meter.hpp"
#include "node/sleep/queued_senders.hpp"

namespace troupe::node {

/// Keeps the process below its bound of memory: from 90 % of it on, the longest idle actors sleep
/// until 80 % are left. If such an actor waits for a pool, the last sender in that pool's queue
/// sleeps in its place. So the oldest jobs stay on offer.
///
/// If the bound is reached and no actor has slept for a while, a *search* asks all actors, and
/// takes any that can sleep. Only a search that has found none makes the node stuck.
///
/// The memory that is in use while no actor of a pattern runs is the program's own. A default bound
/// rises so far that actors have half of what the program leaves of its limit.
///
/// Owned by the cluster thread. Actors do not report their work. Each one has a time before which
/// it was last known to be needed, and tells a later one when it is asked to sleep.
class Evictor : private HostingParts {
 public:
  /// Without a meter there is no bound.
  Evictor(const HostingParts& parts, MemoryMeter* meter) : HostingParts(parts), meter_(meter) {}

  /// Polls the memory from time to time, until stop().
  void start();
  void stop() { is_stopped_ = true; }
  /// An actor that may sleep has started.
  void add(base::ActorId actor);
  /// Reads the memory, and lets actors sleep if that is needed.
  void poll();

  /// 0: there is none.
  [[nodiscard]] std::uint64_t bound() const;
  /// At the last poll.
  [[nodiscard]] std::uint64_t used() const { return used_; }
  /// Whether so much is free that actors may wake which nobody needs yet.
  [[nodiscard]] bool has_room() const { return meter_ == nullptr || used_ < mark(7); }
  /// Whether the bound has been reached for a second, and each actor was asked in vain to sleep.
  [[nodiscard]] bool is_stuck() const;
  [[nodiscard]] std::uint64_t evictions() const { return evictions_; }

 private:
  /// The time for which it is known that the actor was needed.
  using Entry = std::pair<base::TimePoint, base::ActorId>;
  struct Round;

  void measure();
  [[nodiscard]] std::uint64_t mark(std::uint64_t tenths) const;
  void begin_round();
  [[nodiscard]] std::shared_ptr<Round> make_round(void (Evictor::*end)(Round&));
  /// Takes the answers that have come since its last call for this round.
  void end_round(Round& round);
  void note_freed_memory();
  void end_search_if_all_were_asked();
  void ask_for_places();
  void evict_last_senders(Round& survey);
  void end_senders_round(Round& round);
  void await_ends(std::vector<base::ActorId> ending);
  void poll_again();
  void tidy();
  void push(Entry entry);

  MemoryMeter* const meter_;
  std::vector<Entry> heap_;  ///< the oldest first; some of them have ended
  QueuedSenders senders_;
  std::map<std::string, std::size_t> owed_;  ///< so many senders of each pool are to sleep
  std::size_t pruned_size_ = 0;
  std::uint64_t used_ = 0;
  std::uint64_t own_ = 0;       ///< the program's part of used_, if that raises the bound
  std::uint64_t budgeted_ = 0;  ///< the memory from which the node's TransitBudget has its limit
  std::uint64_t evictions_ = 0;
  base::TimePoint next_round_at_{};
  base::TimePoint rest_until_{};   ///< so that giving memory back takes little of the time
  base::TimePoint relieved_at_{};  ///< when the memory was last below the bound, or an actor slept
  std::weak_ptr<Round> last_round_;              ///< until all its actors have answered
  std::optional<base::TimePoint> search_began_;  ///< empty since the last relief
  bool has_found_nobody_ = false;                ///< the search has asked all actors
  bool is_stopped_ = false;
};

}  // namespace troupe::node
