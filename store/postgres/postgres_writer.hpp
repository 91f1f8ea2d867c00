#pragma once

#include <cstdint>

#include "base/mutex.hpp"

namespace troupe::store {

/// What the database has confirmed to the table of states of one process.
///
/// The table numbers its requests, and each stores its number as that of its `troupe_writer`. A
/// request that finds a higher number is late, and changes nothing. A number below the confirmed
/// one proves that the database has lost commits. The log of the process looks for that too,
/// because an actor that only answers from its memory makes no request. Thread-safe.
class PostgresWriter {
 public:
  struct Position {
    std::uint64_t id = 0;  ///< of the row; 0: there is none yet, or it was lost
    std::uint64_t confirmed = 0;
  };

  void begin(std::uint64_t id);
  void confirm(Position position);
  /// The row with this id went back. The next request needs a new one.
  void lose(std::uint64_t id);
  /// Returns true once after a loss.
  [[nodiscard]] bool take_loss();
  [[nodiscard]] Position position() const;

 private:
  mutable base::Mutex mutex_;
  Position position_ TROUPE_GUARDED_BY(mutex_);
  bool has_loss_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::store
