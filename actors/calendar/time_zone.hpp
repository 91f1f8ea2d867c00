#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "base/errors.hpp"

namespace troupe::actors {

/// A zone of the IANA database, which maps instants to the readings of a local clock and back.
///
/// Thread-safe, and cheap to copy. A process reads the rules of a zone once.
class TimeZone {
 public:
  /// When a local clock shows a reading.
  struct Instants {
    std::chrono::sys_seconds first;
    std::chrono::sys_seconds
        last;                 ///< later than `first` if the clock is set back over the reading
    bool is_skipped = false;  ///< the clock jumps over it; both instants are that of the jump
  };

  /// "UTC" needs no database. Fails with `invalid_argument` if this machine lacks the zone, or its
  /// file cannot be read.
  [[nodiscard]] static base::Result<TimeZone> find(const std::string& name);

  [[nodiscard]] std::chrono::local_seconds local_time(std::chrono::sys_seconds instant) const;
  [[nodiscard]] Instants instants_of(std::chrono::local_seconds local) const;

 private:
  struct Rules;
  explicit TimeZone(std::shared_ptr<const Rules> rules) : rules_(std::move(rules)) {}

  std::shared_ptr<const Rules> rules_;
};

}  // namespace troupe::actors
