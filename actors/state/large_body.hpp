#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

/// Stands in an outbox entry, and in the offer of a job, for a body that stays in the store.
///
/// It is wrapped in a binary value, whereas a message is a map. So a release that knows no large
/// bodies fails to decode it, and keeps the entry.
struct LargeBody {
  /// A body up to this size lies in its entry.
  static constexpr std::size_t inline_bytes_max = std::size_t{64} << 10U;
  /// For any body and for the reply of a job. What a link takes, less room for what wraps them.
  static constexpr std::size_t bytes_max = (std::size_t{16} << 20U) - 4'096;

  std::uint64_t bytes = 0;
  /// StoredDelivery::is_expected. The stored entry says true, so that such a release waits.
  bool is_expected = false;
  /// The message with only its small fields, for Routing::by_key and for people.
  base::Bytes head{};
  TROUPE_MESSAGE(LargeBody, bytes, is_expected, head)

  [[nodiscard]] static LargeBody of(base::ByteView body, bool is_expected);
  [[nodiscard]] base::Bytes wrapped() const;

  [[nodiscard]] static bool is_wrapped_in(base::ByteView body) {
    return base::WireReader{body}.peek() == base::WireReader::Kind::binary;
  }
  /// Has 0 bytes if `body` is a message.
  [[nodiscard]] static LargeBody in(base::ByteView body);
  /// A message, or else the head of the one for which `body` stands.
  [[nodiscard]] static base::Bytes readable_part(base::ByteView body);
};

}  // namespace troupe::actors
