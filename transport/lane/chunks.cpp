#include "transport/lane/chunks.hpp"

#include <algorithm>

namespace troupe::transport {

namespace {

using base::RecordKind;

/// The bytes before the records' first part: the receiver, if they name one.
std::size_t receiver_bytes(base::ByteView records) {
  base::Record first;
  const bool names_receiver = base::RecordReader{records}.next(first) &&
                              (first.kind == RecordKind::to || first.kind == RecordKind::to_name);
  return names_receiver ? base::record_head_bytes + first.content.size() : 0;
}

}  // namespace

void split_records(base::ByteView records, const std::function<void(base::Bytes)>& emit) {
  const base::ByteView receiver = records.first(receiver_bytes(records));
  base::ByteView rest = records.subspan(receiver.size());
  while (!rest.empty()) {
    const base::ByteView part = rest.first(std::min(rest.size(), chunk_bytes_max));
    rest = rest.subspan(part.size());
    base::Bytes frame(batch_header_bytes);
    frame.reserve(batch_header_bytes + receiver.size() + part.size() + 8);
    base::append(frame, receiver);
    base::append_record(frame, RecordKind::chunk, part, static_cast<std::uint32_t>(rest.size()));
    emit(std::move(frame));
  }
}

base::Result<base::ByteView> Chunks::take(base::ByteView records) {
  const std::size_t head_bytes = receiver_bytes(records);
  base::Record part;
  const bool is_part =
      base::RecordReader{records.subspan(head_bytes)}.next(part) && part.kind == RecordKind::chunk;
  if (!is_part && missing_ == 0) {
    return records;
  }
  std::uint32_t missing = 0;
  if (!is_part || !part.take(missing) || part.content.empty()) {
    return base::Error{base::Errc::malformed, "a part of a large record is missing"};
  }
  if (missing_ == 0) {
    if (part.content.size() + missing > records_bytes_max) {
      return base::Error{base::Errc::malformed, "a record of more than 16 MiB"};
    }
    parts_.assign(records.begin(), records.begin() + static_cast<std::ptrdiff_t>(head_bytes));
  } else if (part.content.size() + missing != missing_) {
    return base::Error{base::Errc::malformed, "the parts of a large record do not fit together"};
  }
  base::append(parts_, part.content);
  missing_ = missing;
  return missing_ == 0 ? base::ByteView{parts_} : base::ByteView{};
}

}  // namespace troupe::transport
