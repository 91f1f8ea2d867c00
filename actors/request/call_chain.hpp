#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/clock.hpp"
#include "base/ids.hpp"

namespace troupe::actors {

/// The actor that sent a request, and the request that this actor was handling.
struct Caller {
  base::ActorId actor;    ///< 0 if no actor sent it
  base::ActorId request;  ///< 0 if there is none in this process
  base::TimePoint since = base::time_never;  ///< when the actor sent it
  base::TimePoint deadline = base::time_never;  ///< of the ask that the actor was handling
};

/// The caller of the requests that carry out a job or a delivery. Nobody has asked, so their
/// failures are no failed asks. No request has this number, so a chain of asks ends here.
inline constexpr Caller work_caller{.actor = {}, .request = {~std::uint64_t{0}}};

/// Links a request to the one before it in a chain of asks. The number of a request leads to its
/// link. So the chain travels with the request, even if it is forwarded, and makes no message
/// larger.
///
/// Thread-safe. The asker writes it; it calls begin() before it sends the request. Links are
/// reused, so that a reader may see that of a later request. Therefore a link only raises the
/// suspicion of a ring. An AskRing proves it.
class CallLink {
 public:
  void begin(const Caller& caller) {
    actor_.store(caller.actor.value, std::memory_order_relaxed);
    request_.store(caller.request.value, std::memory_order_relaxed);
    awaited_.store(0, std::memory_order_relaxed);
  }
  /// Notes that the asker's handler waits for the reply and holds its mailbox.
  void await(base::ActorId receiver) { awaited_.store(receiver.value, std::memory_order_relaxed); }

  [[nodiscard]] Caller caller() const {
    return {{actor_.load(std::memory_order_relaxed)}, {request_.load(std::memory_order_relaxed)}};
  }
  /// The actor that the asker waits for. 0 if it does not wait, or waits for another node.
  [[nodiscard]] base::ActorId awaited() const { return {awaited_.load(std::memory_order_relaxed)}; }

 private:
  std::atomic<std::uint64_t> actor_{0};
  std::atomic<std::uint64_t> request_{0};
  std::atomic<std::uint64_t> awaited_{0};
};

/// A chain of asks that may lead back to one of its own actors. That actor could never answer,
/// because its handler waits while the request lies in its mailbox.
///
/// To prove it, the ring visits the actors of the chain from the last one to the first. During its
/// turn, each actor knows whether it waits (after Chandy, Misra and Haas, "Distributed Deadlock
/// Detection", 1983).
struct AskRing {
  base::ActorId request;   ///< the request that leads back
  base::ActorId receiver;  ///< its receiver; the ring is closed if this actor waits
  base::ActorId at;        ///< the request whose asker is visited next
  std::string first{};     ///< the actors visited so far
  std::string way{};

  void add(std::string_view name) {
    if (first.empty()) {
      first = name;
    }
    way = std::string{name} + (way.empty() ? "" : " → ") + way;
  }
  /// For example "a → b → a".
  [[nodiscard]] std::string text() const { return first + " → " + way; }
};

}  // namespace troupe::actors
