#include "gateway/api/event_cursor.hpp"

#include <chrono>

namespace troupe::node::gateway {

namespace {

constexpr std::uint64_t cursor_positions = std::uint64_t{1} << 32U;
/// A prime, so that batches that are created at round times get different marks.
constexpr std::uint64_t cursor_marks = 2'097'143;

/// From 1 to `cursor_marks`. A plain position has the mark 0.
std::uint64_t cursor_mark_of(const control::BatchStatus& batch) {
  const auto created = batch.created.time_since_epoch() / std::chrono::milliseconds{1};
  return static_cast<std::uint64_t>(created) % cursor_marks + 1;
}

}  // namespace

std::uint64_t cursor_of(const control::BatchStatus& batch, std::uint64_t position) {
  return cursor_mark_of(batch) * cursor_positions + position;
}

Checked<std::uint64_t> position_in(const control::BatchStatus& batch, std::uint64_t cursor) {
  const std::uint64_t mark = cursor / cursor_positions;
  if (mark == 0 || mark > cursor_marks) {
    return cursor;  // the batch refuses a position that it does not have
  }
  if (mark != cursor_mark_of(batch)) {
    return replaced_batch();
  }
  return cursor % cursor_positions;
}

Problem replaced_batch() {
  return {404, "not_found", "the batch has expired, and another one has its id"};
}

}  // namespace troupe::node::gateway
