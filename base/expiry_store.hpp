#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/state_store.hpp"

namespace troupe::base {

/// A state of the ExpiryList, as it was read without opening it.
struct ExpiredState {
  /// These bound the time for which one page holds up the saves of a node.
  static constexpr std::size_t field_bytes_max = std::size_t{8} << 10U;
  static constexpr std::size_t entries_max = 16;

  StateStore::Due due{};
  std::uint64_t version = 0;
  /// Empty if only its actor can end it: the state is large, damaged or set by hand, or it has
  /// entries other than values and marks. Such entries keep promises beyond the fields.
  Bytes fields{};
  bool has_marks = false;  ///< see QueueMark
};

/// Removes a state with its entries, if it still has this due time and this version.
struct StateRemoval {
  StateStore::Due due{};
  std::uint64_t version = 0;
  std::uint64_t epoch = 0;  ///< of the caller; the state stays if a later holder has opened it
};

/// What a StateStore may offer besides: it removes many states without starting their actors. See
/// docs/decisions/batches-expire-in-their-sleep.md.
///
/// Thread-safe, and calls back as StateStore does. A call that fails is not repeated.
class ExpiryStore {
 public:
  virtual ~ExpiryStore() = default;

  /// As StateStore::list_due().
  virtual void list_expired(StateStore::DueQuery query,
                            StateStore::Callback<std::vector<ExpiredState>> done) = 0;

  /// Gives the number of the states that it has removed. No actor of this process may have one of
  /// the names open. Even if the call fails, it removes nothing that a later open() has found.
  virtual void remove_unchanged(std::vector<StateRemoval> removals,
                                StateStore::Callback<std::size_t> done) = 0;
};

}  // namespace troupe::base
