#pragma once

#include <chrono>
#include <cstdint>

#include "actors/state/work_entries.hpp"

namespace troupe::actors {

/// What an actor has answered to a delivery, or to a request with `once`. Times are milliseconds
/// since 1970.
struct StoredAnswer {
  /// The kept_until_ms of a request that is still open, in the year 2200. So no release forgets it.
  static constexpr std::int64_t open_ms = 7'258'118'400'000;

  std::uint64_t number = 0;  ///< grows with each answer to a request with `once`
  RequestKey key;
  bool is_refusal = false;
  std::uint32_t type_id = 0;
  std::uint32_t shape = 0;
  base::Bytes body{};
  /// Until then Troupe itself may repeat the request; 1 for a tell, and 0 in format 1. For a
  /// delivery: from then on its sender counts as quiet.
  std::int64_t kept_until_ms = 0;
  /// Until then a caller may repeat it. 0: once_retention_default after kept_until_ms. While the
  /// request is open: its retention.
  std::int64_t retained_until_ms = 0;
  // See OnceRequest.
  std::uint64_t body_hash = 0;
  std::uint64_t content = 0;
  TROUPE_MESSAGE(Answer, number, key, is_refusal, type_id, shape, body, kept_until_ms,
                 retained_until_ms, body_hash, content)

  [[nodiscard]] base::Bytes bytes() const {
    const std::size_t without_content = body_hash != 0 ? 9 : retained_until_ms != 0 ? 8 : 7;
    return first_fields_to_wire(*this, content != 0 ? 10 : without_content);
  }
  /// Whether it only says that the request has begun, until the true answer replaces it.
  [[nodiscard]] bool is_open() const { return kept_until_ms == open_ms; }
  /// That answer will not come. The retention begins.
  void close(std::int64_t now_ms) {
    kept_until_ms = now_ms + once_repeat_time_max / std::chrono::milliseconds{1};
    retained_until_ms += now_ms;
  }
  [[nodiscard]] Envelope envelope() const {
    return Envelope::encoded(is_refusal ? BlockKind::failure : BlockKind::reply, type_id, shape,
                             body);
  }
  [[nodiscard]] std::int64_t expires_ms() const {
    return retained_until_ms != 0
               ? std::max(retained_until_ms, kept_until_ms)
               : kept_until_ms + once_retention_default / std::chrono::milliseconds{1};
  }

  [[nodiscard]] static base::Result<StoredAnswer> from(const base::Bytes& entry) {
    return read_entry<StoredAnswer>(entry, "a stored answer");
  }
  [[nodiscard]] static std::int64_t ms_of(base::WallTime time) {
    return time.time_since_epoch() / std::chrono::milliseconds{1};
  }
  [[nodiscard]] static base::WallTime time_of(std::int64_t ms) {
    return base::WallTime{std::chrono::milliseconds{ms}};
  }
};

}  // namespace troupe::actors
