#pragma once

#include <cstdint>
#include <functional>

#include "base/ids.hpp"

namespace troupe::actors {

/// What an actor tells its node while it loads its maps in pages. Each request replaces the actor's
/// one before.
struct PageRequest {
  enum class Step : std::uint8_t {
    read,    ///< it waits for `go` before it reads its next page
    decode,  ///< it has all pages, and gives the items to its object
    leave,   ///< it takes no further memory: it runs, has ended, or pauses after a failure
  };

  base::ActorId actor;
  Step step = Step::leave;
  /// What it will take beyond its present memory, if the next page is its last.
  std::uint64_t bytes = 0;
  std::function<void()> go;  ///< any thread may call it, also after the actor's end
};

}  // namespace troupe::actors
