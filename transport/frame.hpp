#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/wire/message.hpp"
#include "base/wire/record.hpp"

namespace troupe::transport {

/// The bytes of docs/wire-protocol.md, sections "Connections" and "Batches and sessions". The parse
/// functions check everything before they return it.

/// One ZeroMQ message. Never changes once it is written. Shared by the session, which keeps it
/// until it is acknowledged, and the network.
using Frame = std::shared_ptr<const base::Bytes>;

/// The largest frame that is read.
inline constexpr std::size_t frame_bytes_max = 256U << 10U;
/// Room for what CURVE adds to a frame, which is 33 bytes.
inline constexpr std::size_t encryption_bytes_max = 64;
/// For ZMQ_MAXMSGSIZE, which libzmq compares with the encrypted frame.
inline constexpr std::size_t encrypted_bytes_max = frame_bytes_max + encryption_bytes_max;
/// The largest frame that is written. Nodes and clients of 0.6.0 hold frame_bytes_max against the
/// encrypted frame.
inline constexpr std::size_t written_bytes_max = frame_bytes_max - encryption_bytes_max;
inline constexpr std::size_t batch_header_bytes = 32;
/// Of the records in one written frame.
inline constexpr std::size_t frame_records_bytes_max = written_bytes_max - batch_header_bytes;
/// Of records that travel together. If they are too large for a frame, they are split; see
/// transport/lane/chunks.hpp.
inline constexpr std::size_t records_bytes_max = (16U << 20U) - 1024;
/// The largest body, with everything else that a message needs.
inline constexpr std::size_t body_bytes_max = records_bytes_max - 512;
inline constexpr std::uint32_t protocol_version = 2;
inline constexpr std::uint8_t lane_both = 2;

enum class FrameKind : std::uint8_t { hello = 1, welcome = 2, refuse = 3, batch = 4, goodbye = 5 };

/// The first frame of a connection. A welcome, which answers it, has the same fields.
struct Hello {
  std::uint32_t version_min = protocol_version;
  std::uint32_t version_max = protocol_version;
  std::string cluster;
  std::string node;
  std::uint64_t incarnation = 0;
  std::string address;
  std::string role;
  std::uint8_t lane = 0;
  std::uint64_t session = 0;
  std::vector<std::uint64_t> types;
  std::map<std::string, std::string> labels;
  bool operator==(const Hello&) const = default;
  TROUPE_MESSAGE(Hello, version_min, version_max, cluster, node, incarnation, address, role, lane,
                 session, types, labels)
};

struct Refuse {
  std::string code;
  std::string text;
  /// With stale_incarnation: the latest known incarnation of the refused node.
  std::uint64_t incarnation = 0;
  TROUPE_MESSAGE(Refuse, code, text, incarnation)
};

struct Goodbye {
  std::string reason;
  TROUPE_MESSAGE(Goodbye, reason)
};

struct BatchHeader {
  std::uint8_t lane = 0;
  std::uint64_t sequence = 0;
  std::uint64_t acknowledgement = 0;
  /// By the sender's clock, in microseconds. A frame that is sent again keeps it.
  base::TimePoint sent{};
};

/// A checked batch: its records fill it exactly.
struct Batch {
  BatchHeader header;
  base::ByteView records;
  std::size_t record_count = 0;  ///< as count_records()
};

/// The frame of a hello or welcome.
[[nodiscard]] Frame hello_frame(FrameKind kind, const Hello& hello);
[[nodiscard]] Frame refuse_frame(const Refuse& refuse);
[[nodiscard]] Frame goodbye_frame(std::string_view reason);
/// A batch without records, which only acknowledges.
[[nodiscard]] Frame acknowledgement_frame(const BatchHeader& header);

/// Writes the header into the first batch_header_bytes of a frame.
void write_batch_header(base::Bytes& frame, const BatchHeader& header);
/// Reads back the acknowledgement of a frame of this node.
[[nodiscard]] std::uint64_t acknowledgement_of(const base::Bytes& frame);

/// Fails with malformed for an empty frame or an unknown kind.
[[nodiscard]] base::Result<FrameKind> parse_kind(base::ByteView frame);
/// Read a frame of that kind. Fail with malformed, and the context says why.
[[nodiscard]] base::Result<Hello> parse_hello(base::ByteView frame);
[[nodiscard]] base::Result<Refuse> parse_refuse(base::ByteView frame);
[[nodiscard]] base::Result<Goodbye> parse_goodbye(base::ByteView frame);
[[nodiscard]] base::Result<Batch> parse_batch(base::ByteView frame);

/// The number of records, without those that name a receiver and parts of large ones. Nothing if
/// they do not fill the bytes exactly.
[[nodiscard]] std::optional<std::size_t> count_records(base::ByteView records);

/// The error in a refuse frame. An unknown code becomes `refused`.
[[nodiscard]] base::Error to_error(const Refuse& refuse);

}  // namespace troupe::transport
