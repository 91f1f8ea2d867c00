#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "base/bytes.hpp"
#include "base/mutex.hpp"
#include "transport/frame.hpp"

namespace troupe::transport {

/// Keeps the memory of large frames for the next ones. Otherwise the allocator would give it back
/// to the system, and each frame of a flood would need new pages.
///
/// Thread-safe. Shared by the outboxes of a transport and by the frames. Holds at most as many
/// frames as are in use, and until trim() `spares_max` more. So it never needs more memory than there
/// once was in use, and none when all is quiet.
class FrameMemory : public std::enable_shared_from_this<FrameMemory> {
 public:
  /// It does not keep memory of fewer or more bytes.
  static constexpr std::size_t bytes_min = 32U << 10U;
  static constexpr std::size_t bytes_max = 2 * frame_bytes_max;
  /// A flood pauses whenever its credit ends, and then no frame is in use. So many large
  /// frames fill a link.
  static constexpr std::size_t spares_max = 256;

  /// The memory of an earlier frame, with old contents, or empty bytes.
  [[nodiscard]] base::Bytes take() TROUPE_EXCLUDES(mutex_);
  /// Shares the frame. Its memory comes back when its last owner lets go of it.
  [[nodiscard]] Frame share(base::Bytes&& frame);
  /// Frees the spare memory.
  void trim() TROUPE_EXCLUDES(mutex_);

 private:
  struct Kept;
  void give(base::Bytes&& memory) TROUPE_EXCLUDES(mutex_);

  base::Mutex mutex_;
  std::vector<base::Bytes> free_ TROUPE_GUARDED_BY(mutex_);
  std::size_t used_ TROUPE_GUARDED_BY(mutex_) = 0;
};

}  // namespace troupe::transport
