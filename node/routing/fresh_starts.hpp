#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// The names that this node has just started, and whose actors may not run yet. A watch of such a
/// name waits for its actor. Thread-safe.
class FreshStarts {
 public:
  /// A name stays so long after its start was recorded. Its holder has to read that record, and a
  /// stored watcher sends its watch up to StoredCommands::wait_max later.
  static constexpr base::Duration grace = std::chrono::seconds{3};

  /// Returns the number of this start. The name stays however long the store takes.
  [[nodiscard]] std::uint64_t add(const std::string& name);
  void note_recorded(const std::string& name, std::uint64_t start, base::TimePoint now);
  /// The name is stopped.
  void remove(const std::string& name);
  void expire(base::TimePoint now);

  [[nodiscard]] bool contains(const std::string& name) const;

 private:
  struct Recorded {
    std::string name;
    std::uint64_t start = 0;
    base::TimePoint at;
  };

  mutable base::Mutex mutex_;
  std::uint64_t last_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::map<std::string, std::uint64_t> last_starts_ TROUPE_GUARDED_BY(mutex_);
  std::deque<Recorded> recorded_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
