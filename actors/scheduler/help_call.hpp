#pragma once

#include "actors/scheduler/atomics.hpp"

namespace troupe::actors {

/// Tells idle workers that a busy one offers work. While no worker is idle, the call stays raised,
/// and so further offers take no lock.
///
/// Thread-safe.
///
/// Invariants
///   1. A busy worker publishes its offer and then raises the call. A searcher answers the call and
///      then reads the offers. All four are sequentially consistent. So the searcher sees the
///      offer, or the call is raised again after its answer.
///   2. The thread for which raise() returns true takes the pool's mutex and wakes a worker, unless
///      one is searching. A search ends under that mutex, with a look at is_raised(). So a call is
///      never left raised while all idle workers sleep.
///   3. A searcher that leaves offers behind raises the call again.
template <class Atomics = StdAtomics>
class BasicHelpCall {
 public:
  /// Returns whether the caller has to wake a worker.
  [[nodiscard]] bool raise() { return !is_raised() && !is_raised_.exchange(true); }
  /// Returns whether the caller has to read the offers.
  [[nodiscard]] bool answer() { return is_raised() && is_raised_.exchange(false); }
  [[nodiscard]] bool is_raised() const { return is_raised_.load(); }

 private:
  typename Atomics::template Atomic<bool> is_raised_{false};
};

using HelpCall = BasicHelpCall<>;

}  // namespace troupe::actors
