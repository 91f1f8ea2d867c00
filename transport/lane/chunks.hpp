#pragma once

#include <array>
#include <functional>
#include <utility>

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "transport/frame.hpp"

namespace troupe::transport {

/// Records that are too large for a frame travel as parts in several frames, one after the other.
/// See "Large records" in docs/wire-protocol.md.

/// The content of a part in one frame.
inline constexpr std::size_t chunk_bytes_max = std::size_t{64} << 10U;

/// Calls `emit` with each frame, which has room for its header in front. `records` are whole. If
/// the first one names a receiver, each frame repeats it.
void split_records(base::ByteView records, const std::function<void(base::Bytes)>& emit);

/// Puts the parts of one lane together. Not thread-safe. Holds at most records_bytes_max.
class Chunks {
 public:
  /// Takes the records of a frame. Returns the records that are complete, which may be none. The
  /// view is valid until the next call. Fails with malformed if the parts do not fit together.
  [[nodiscard]] base::Result<base::ByteView> take(base::ByteView records);
  /// Hands over the memory behind that view, unless parts are missing. Otherwise each of a thousand
  /// idle connections would keep room for its largest record.
  [[nodiscard]] base::Bytes release() {
    return missing_ == 0 ? std::exchange(parts_, base::Bytes{}) : base::Bytes{};
  }

 private:
  base::Bytes parts_;
  std::size_t missing_ = 0;
};

}  // namespace troupe::transport
