#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/descriptor.hpp"

namespace troupe::store {

/// A small file that says how much of another file is on the disk at least. Without it, a file that
/// was cut looks like one whose writer was killed.
///
/// It is never synced, so it may lag behind. If it is missing or damaged, it proves nothing.
/// Not thread-safe. Several processes may use one file.
class ProgressMark {
 public:
  struct Point {
    std::uint64_t file = 0;
    std::uint64_t position = 0;

    auto operator<=>(const Point&) const = default;
  };

  explicit ProgressMark(std::string path) : path_(std::move(path)) {}

  /// Call it after the sync of the other file.
  void write(Point point);
  /// Call it before reading the other file.
  [[nodiscard]] Point read() const;
  /// The same, but empty if the disk fails the read.
  [[nodiscard]] std::optional<Point> try_read() const;

 private:
  const std::string path_;
  base::Descriptor file_;
};

}  // namespace troupe::store
