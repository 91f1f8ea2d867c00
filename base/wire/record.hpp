#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>
#include <type_traits>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/trace_context.hpp"

/// Records as they lie in a frame: a head of 4 bytes, `size << 8 | kind`, and `size` bytes of
/// content. The content is the fixed part of the kind, and then its body. See "Records" in
/// docs/wire-protocol.md.
namespace troupe::base {

/// With the fixed part of each. Numbers have 64 bits.
enum class RecordKind : std::uint8_t {
  to = 1,           ///< To. The messages that follow in the frame are for this actor.
  message = 2,      ///< nothing; body
  request = 3,      ///< Request; body
  reply = 4,        ///< number of the request, 32 bits of shape; body
  failure = 5,      ///< number of the request; body
  credit = 6,       ///< Credit
  done = 7,         ///< Credit::target. The flow has ended; see Credit.
  chunk = 8,        ///< 32 bits: how many bytes follow in later frames; a part of large records
  to_name = 9,      ///< ToName; name. Like `to`.
  watch = 10,       ///< numbers of the watched actor and the watcher
  unwatch = 11,     ///< the same
  terminated = 12,  ///< numbers of the watcher and the watched actor; body
  cluster = 13,     ///< nothing; body
  offer = 14,       ///< Request; body. A receipt is wanted instead of a reply.
  receipt = 15,     ///< number of the request; body
  given_up = 17,    ///< number of a request whose asker no longer waits
  trace = 18,       ///< TraceContext, of the next message, request or offer
  stopped = 19,     ///< number of a named actor whose self() has ended
  stop = 20,        ///< number of an actor that is to stop
};

/// Kinds from here on begin with the number of a request. A node that does not know them answers
/// with a failure.
inline constexpr std::uint8_t first_answerable_kind = 128;
inline constexpr std::size_t record_head_bytes = 4;

inline constexpr std::size_t record_name_bytes_max = 255;

// The fixed parts are copied as they lie.
static_assert(std::endian::native == std::endian::little);

/// Times on the wire are microseconds of the sender's clock.
[[nodiscard]] constexpr std::uint64_t to_wire_time(TimePoint time) {
  constexpr std::int64_t ns_per_us = 1000;
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time.time_since_epoch().count(), 0) /
                                    ns_per_us);
}
/// Nothing for more than 100 years, which may not fit into the clock.
[[nodiscard]] constexpr std::optional<TimePoint> from_wire_time(std::uint64_t us) {
  constexpr std::uint64_t us_max = 100ULL * 365 * 24 * 60 * 60 * 1'000'000;
  if (us > us_max) {
    return std::nullopt;
  }
  return TimePoint{std::chrono::microseconds{us}};
}

struct To {
  std::uint64_t target = 0;  ///< an actor of the receiving node
  std::uint64_t sender = 0;  ///< an actor of the sending node, or 0
  std::uint32_t type = 0;
  std::uint32_t shape = 0;  ///< 0: the bodies are maps by field name, and so are the replies
  bool operator==(const To&) const = default;
};
struct ToName {
  std::uint64_t sender = 0;
  std::uint32_t type = 0;
  std::uint32_t shape = 0;
};
struct Request {
  std::uint64_t number = 0;       ///< 0 in a message that only has a deadline
  std::uint64_t deadline_us = 0;  ///< by the sender's clock; 0 if there is none
};
/// A message fills one place of a mailbox, and one more for each of these bytes in its body, but
/// never more than `places_max`. So ten messages of 1 MiB may follow each other without a pause.
inline constexpr std::size_t place_bytes = 1'024;
inline constexpr std::size_t places_max = 64;
[[nodiscard]] constexpr std::uint32_t places_for(std::size_t body_bytes) {
  return static_cast<std::uint32_t>(std::min(1 + body_bytes / place_bytes, places_max));
}

/// The places for the messages to an actor that the other node need not ask for. A full mailbox may
/// be exceeded by so many for each node. With fewer, a `tell` in a loop would soon be refused.
inline constexpr std::uint32_t first_credit = 1'000;

/// The number of a name in Credit and `done`. Numbers of actors lack the highest bit.
[[nodiscard]] constexpr std::uint64_t flow_of_name(std::string_view name) {
  return fnv1a_64(name) | std::uint64_t{1} << 63U;
}

/// How many places the messages to an actor may fill.
struct Credit {
  std::uint64_t target = 0;  ///< or flow_of_name()
  /// In all since the flow began. A message may leave while fewer are filled, whatever its own size.
  std::uint32_t total = 0;
  /// 0, or why the flow ends: a base::Outcome, or `idle`. The other node answers with `done`.
  std::uint32_t outcome = 0;
  /// Nothing has come for a while. The other node ignores this if it has filled more than `total`.
  static constexpr std::uint32_t idle = 255;
  bool operator==(const Credit&) const = default;
};
template <class T>
concept FixedPart = std::is_trivially_copyable_v<T> && std::has_unique_object_representations_v<T>;

/// A view of one record. Valid as long as its frame.
struct Record {
  RecordKind kind = RecordKind::message;
  ByteView content;

  /// Moves a fixed part from the front of the content. False if the content is too short.
  template <FixedPart T>
  [[nodiscard]] bool take(T& part) {
    if (content.size() < sizeof part) {
      return false;
    }
    std::memcpy(&part, content.data(), sizeof part);
    content = content.subspan(sizeof part);
    return true;
  }
};

/// Reads records one after the other. Owns nothing.
class RecordReader {
 public:
  explicit RecordReader(ByteView records) : rest_(records) {}

  /// False at the end, or if the next record goes beyond it.
  [[nodiscard]] bool next(Record& record) {
    if (rest_.size() < record_head_bytes) {
      return false;
    }
    std::uint32_t head = 0;
    std::memcpy(&head, rest_.data(), sizeof head);
    const std::size_t size = head >> 8U;
    if (rest_.size() - record_head_bytes < size) {
      return false;
    }
    record = {static_cast<RecordKind>(head & 0xFFU), rest_.subspan(record_head_bytes, size)};
    rest_ = rest_.subspan(record_head_bytes + size);
    return true;
  }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }

 private:
  ByteView rest_;
};

inline void write_record_head(std::byte* at, RecordKind kind, std::size_t content_bytes) {
  const auto head =
      static_cast<std::uint32_t>(content_bytes << 8U | static_cast<std::uint8_t>(kind));
  std::memcpy(at, &head, sizeof head);
}

/// Appends the head and the fixed parts of a record. The caller appends the body, and then calls
/// close_record() with the returned position.
template <FixedPart... Parts>
[[nodiscard]] std::size_t open_record(Bytes& out, RecordKind kind, const Parts&... parts) {
  const std::size_t start = out.size();
  out.resize(start + record_head_bytes + (sizeof(Parts) + ... + 0));
  std::byte* at = &out[start];
  write_record_head(at, kind, 0);
  at += record_head_bytes;
  ((std::memcpy(at, &parts, sizeof parts), at += sizeof parts), ...);
  return start;
}

/// Writes the record's size. A record of 16 MiB or more is invalid; the transport refuses it.
inline void close_record(Bytes& out, std::size_t start) {
  write_record_head(&out[start], static_cast<RecordKind>(out[start]),
                    out.size() - start - record_head_bytes);
}

template <FixedPart... Parts>
void append_record(Bytes& out, RecordKind kind, ByteView body, const Parts&... parts) {
  const std::size_t start = open_record(out, kind, parts...);
  append(out, body);
  close_record(out, start);
}

}  // namespace troupe::base
