#pragma once

#include <algorithm>
#include <optional>

#include "base/clock.hpp"

namespace troupe::transport {

/// Converts times of a peer's clock to this node's clock. The clocks need not agree, because each
/// frame tells when it was sent.
///
/// The frame with the shortest way gives the best estimate, so it is the smallest difference of the
/// last 10 to 20 s. Frames that were delayed or sent again do not matter. If the peer's clock is
/// slow or has stood still, the next round trip shows it. Not thread-safe.
class ClockOffset {
 public:
  static constexpr base::Duration window = std::chrono::seconds{10};

  /// A frame has arrived that the peer sent at `sent` by its clock. If it acknowledges a frame of
  /// this node, `asked` says when that one was made.
  void note(base::TimePoint sent, base::TimePoint arrived,
            std::optional<base::TimePoint> asked = std::nullopt) {
    const base::Duration offset = arrived - sent;
    // By the estimate, the peer has answered before it was asked. So its clock has lost time, and
    // the earlier frames would let its requests expire too early.
    if (asked && *asked - sent > get()) {
      since_ = base::time_never;
    }
    if (since_ == base::time_never || arrived - since_ >= window) {
      before_ = since_ == base::time_never ? offset : now_;
      now_ = offset;
      since_ = arrived;
    }
    now_ = std::min(now_, offset);
  }
  /// What to add to a time of the peer's clock.
  [[nodiscard]] base::Duration get() const { return std::min(before_, now_); }

 private:
  base::TimePoint since_ = base::time_never;
  base::Duration before_{0};
  base::Duration now_{0};
};

}  // namespace troupe::transport
