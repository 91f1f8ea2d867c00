#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "base/mutex.hpp"

namespace troupe::actors {

/// The names whose subscribers have lately ended on this node. If the next actor of such a name
/// subscribes as it starts, it has missed what was published in between (G16). Thread-safe.
///
/// It may forget. Only a stored state can be wrong after a gap, and that shows by itself that the
/// name had an earlier actor.
class FormerSubscribers {
 public:
  /// It remembers at least so many names, and at most twice as many.
  static constexpr std::size_t names_min = 16'384;

  void note_end(std::string_view name, std::uint64_t epoch, bool leaves_gap);
  /// Empty if this node does not know.
  [[nodiscard]] std::optional<bool> has_gap(std::string_view name, std::uint64_t epoch) const;

 private:
  struct End {
    std::uint64_t epoch = 0;
    bool leaves_gap = false;
  };
  using Ends = std::unordered_map<std::size_t, End>;  ///< by the hash of the name

  mutable base::Mutex mutex_;
  Ends newer_ TROUPE_GUARDED_BY(mutex_);
  Ends older_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
