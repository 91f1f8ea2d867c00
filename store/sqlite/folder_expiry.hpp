#pragma once

#include <cstddef>
#include <span>

#include "base/expiry_store.hpp"
#include "store/sqlite/state_folder.hpp"

// The work of base::ExpiryStore in a folder. These functions throw as StateFolder does.

namespace troupe::store {

/// Fills in all but `due`. Call it within a view.
void read_expired_state(StateFolder& folder, base::ExpiredState& state);

/// `own` is the file of this process, and ready for a transaction. Returns how many are removed.
std::size_t remove_unchanged_states(StateFolder& folder, StateFile& own,
                                    std::span<const base::StateRemoval> removals);

}  // namespace troupe::store
