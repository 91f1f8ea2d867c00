#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/descriptor.hpp"
#include "base/errors.hpp"

namespace troupe::store {

/// A file that a process keeps locked until it ends. It proves to the other processes of this
/// machine whether its owner is dead, however the owner ended. A frozen process keeps its lock.
///
/// The destructor unlocks and leaves the file, so that others see that the owner is gone.
/// A child made by fork() keeps the lock too, until it ends or calls exec().
/// Not thread-safe.
class ProcessLock {
 public:
  enum class IfHeld : std::uint8_t { fail, wait };

  /// Creates the file if needed. If a living process has the lock, it fails with `already_exists`,
  /// or waits for that process.
  static base::Result<ProcessLock> take(const std::string& path, IfHeld if_held = IfHeld::fail);

 private:
  explicit ProcessLock(base::Descriptor file) : file_(std::move(file)) {}

  base::Descriptor file_;
};

/// Whether the process that locked this file is dead for certain. False if that is not known: the
/// file is missing or cannot be read.
[[nodiscard]] bool is_owner_dead(const std::string& path);

}  // namespace troupe::store
