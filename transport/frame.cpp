#include "transport/frame.hpp"

#include <array>
#include <cstddef>
#include <cstring>

namespace troupe::transport {

namespace {

// The lists of a hello are small. Larger limits would only help an attacker.
constexpr base::WireLimits hello_limits{
    .depth_max = 4, .elements_max = 1U << 16U, .counts_numbers = true};

struct WireHeader {
  std::uint8_t kind = 0;
  std::uint8_t lane = 0;
  std::uint16_t zero_a = 0;
  std::uint32_t zero_b = 0;
  std::uint64_t sequence = 0;
  std::uint64_t acknowledgement = 0;
  std::uint64_t sent_us = 0;
};
static_assert(sizeof(WireHeader) == batch_header_bytes);

template <class Struct>
Frame struct_frame(FrameKind kind, const Struct& value) {
  base::WireWriter writer{base::Bytes{static_cast<std::byte>(kind)}};
  base::wire_encode(writer, value);
  return std::make_shared<base::Bytes>(writer.take());
}

template <class Struct>
base::Result<Struct> parse_struct(base::ByteView frame) {
  if (frame.empty() || frame.size() > frame_bytes_max) {
    return base::Error{base::Errc::malformed, std::to_string(frame.size()) + " bytes for a " +
                                                  std::string{Struct::troupe_message_name()}};
  }
  base::WireReader reader{frame.subspan(1), nullptr, hello_limits};
  Struct value;
  if (!base::wire_decode(reader, value)) {
    return reader.error();
  }
  if (!reader.at_end()) {
    return base::Error{base::Errc::malformed,
                       std::to_string(reader.remaining_bytes()) + " bytes too many"};
  }
  return value;
}

base::Error malformed(std::string what) {
  return {base::Errc::malformed, std::move(what)};
}

}  // namespace

Frame hello_frame(FrameKind kind, const Hello& hello) {
  return struct_frame(kind, hello);
}

Frame refuse_frame(const Refuse& refuse) {
  return struct_frame(FrameKind::refuse, refuse);
}

Frame goodbye_frame(std::string_view reason) {
  return struct_frame(FrameKind::goodbye, Goodbye{std::string{reason}});
}

Frame acknowledgement_frame(const BatchHeader& header) {
  auto frame = std::make_shared<base::Bytes>(batch_header_bytes);
  write_batch_header(*frame, header);
  return frame;
}

void write_batch_header(base::Bytes& frame, const BatchHeader& header) {
  const WireHeader wire{.kind = static_cast<std::uint8_t>(FrameKind::batch),
                        .lane = header.lane,
                        .sequence = header.sequence,
                        .acknowledgement = header.acknowledgement,
                        .sent_us = base::to_wire_time(header.sent)};
  std::memcpy(frame.data(), &wire, sizeof wire);
}

std::uint64_t acknowledgement_of(const base::Bytes& frame) {
  return base::get_fixed<std::uint64_t>(&frame[offsetof(WireHeader, acknowledgement)]);
}

base::Result<FrameKind> parse_kind(base::ByteView frame) {
  if (frame.empty()) {
    return malformed("empty frame");
  }
  const auto kind = static_cast<std::uint8_t>(frame[0]);
  if (kind < 1 || kind > 5) {
    return malformed("unknown frame kind " + std::to_string(kind));
  }
  return static_cast<FrameKind>(kind);
}

base::Result<Hello> parse_hello(base::ByteView frame) {
  return parse_struct<Hello>(frame);
}
base::Result<Refuse> parse_refuse(base::ByteView frame) {
  return parse_struct<Refuse>(frame);
}
base::Result<Goodbye> parse_goodbye(base::ByteView frame) {
  return parse_struct<Goodbye>(frame);
}

base::Result<Batch> parse_batch(base::ByteView frame) {
  if (frame.size() < batch_header_bytes || frame.size() > frame_bytes_max) {
    return malformed("a batch of " + std::to_string(frame.size()) + " bytes");
  }
  WireHeader wire;
  std::memcpy(&wire, frame.data(), sizeof wire);
  if (wire.lane > 1) {
    return malformed("a batch for lane " + std::to_string(wire.lane));
  }
  const auto sent = base::from_wire_time(wire.sent_us);
  if (!sent) {
    return malformed("a time of " + std::to_string(wire.sent_us) + " us");
  }
  Batch batch{.header = {wire.lane, wire.sequence, wire.acknowledgement, *sent},
              .records = frame.subspan(batch_header_bytes)};
  const auto record_count = count_records(batch.records);
  if (!record_count) {
    return malformed("a record goes beyond the frame");
  }
  batch.record_count = *record_count;
  if ((wire.sequence == 0) != batch.records.empty()) {
    return malformed("a batch with sequence " + std::to_string(wire.sequence) + " and " +
                     std::to_string(batch.record_count) + " records");
  }
  return batch;
}

std::optional<std::size_t> count_records(base::ByteView records) {
  using base::RecordKind;
  std::size_t count = 0;
  base::RecordReader reader{records};
  for (base::Record record; reader.next(record);) {
    const bool is_one = record.kind != RecordKind::to && record.kind != RecordKind::to_name &&
                        record.kind != RecordKind::chunk;
    count += is_one ? 1 : 0;
  }
  return reader.at_end() ? std::optional{count} : std::nullopt;
}

base::Error to_error(const Refuse& refuse) {
  constexpr std::array known{base::Errc::version_mismatch, base::Errc::cluster_mismatch,
                             base::Errc::refused,          base::Errc::malformed,
                             base::Errc::limit_exceeded,   base::Errc::already_exists,
                             base::Errc::unavailable,      base::Errc::stale_incarnation};
  for (const base::Errc code : known) {
    if (refuse.code == base::to_string(code)) {
      return {code, refuse.text};
    }
  }
  return {base::Errc::refused, refuse.text};
}

}  // namespace troupe::transport
