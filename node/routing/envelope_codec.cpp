#include "node/routing/envelope_codec.hpp"

#include <algorithm>

namespace troupe::node {

namespace {

using actors::BlockKind;
using base::RecordKind;

std::uint64_t deadline_us(base::TimePoint deadline) {
  return deadline == base::time_never ? 0
                                      : std::max<std::uint64_t>(base::to_wire_time(deadline), 1);
}

/// Without a place for the reply's address, which would take another cache line in a small message.
actors::Envelope encoded_tell(const base::To& to, base::ByteView body) {
  using Head = actors::MessageBlock::EncodedHead;
  actors::Envelope envelope{actors::make_block(sizeof(Head) + body.size(), actors::Answerable::no)};
  auto* head = new (envelope->value()) Head{to.shape, static_cast<std::uint32_t>(body.size())};
  std::copy(body.begin(), body.end(), reinterpret_cast<std::byte*>(head + 1));
  envelope->type_id = to.type;
  return envelope;
}

}  // namespace

bool Recipient::read(base::Record record) {
  is_known = false;
  if (record.kind == RecordKind::to) {
    name = {};
    return is_known = record.take(to) && record.content.empty();
  }
  base::ToName by_name;
  if (!record.take(by_name) || record.content.empty() ||
      record.content.size() > base::record_name_bytes_max) {
    return false;
  }
  to = {.sender = by_name.sender, .type = by_name.type, .shape = by_name.shape};
  name = base::as_text(record.content);
  return is_known = true;
}

transport::Outgoing outgoing(const actors::MessageBlock& message, const EncodeOptions& options,
                             base::ByteView body) {
  transport::Outgoing out;
  out.body = body;
  out.trace = message.is_traced ? &message.trace()->context : nullptr;
  out.is_accepted = message.is_accepted;
  const bool by_name = message.by_name || options.by_name;
  out.to = {.target = message.target.value,
            .sender = message.sender.value,
            .type = message.type_id,
            .shape = by_name ? 0 : message.shape()};
  out.request = {options.request, deadline_us(message.deadline)};
  if (message.wants_receipt && options.request != 0) {
    out.kind = RecordKind::offer;
  } else if (options.request != 0 || out.request.deadline_us != 0) {
    out.kind = RecordKind::request;
  }
  return out;
}

void encode_answer(const actors::MessageBlock& answer, base::Bytes& out) {
  const std::uint64_t number = answer.target.value;
  const std::size_t start =
      answer.kind == BlockKind::reply
          ? base::open_record(out, RecordKind::reply, number, answer.by_name ? 0U : answer.shape())
      : answer.kind == BlockKind::receipt ? base::open_record(out, RecordKind::receipt, number)
                                          : base::open_record(out, RecordKind::failure, number);
  encode_body(answer, out, answer.by_name);
  base::close_record(out, start);
}

std::optional<actors::Envelope> decode_message(const Recipient& recipient, base::Record record,
                                               base::Duration clock_offset, std::uint64_t& number) {
  base::Request request;
  if (record.kind != RecordKind::message && !record.take(request)) {
    return std::nullopt;
  }
  const auto deadline = base::from_wire_time(request.deadline_us);
  if (!deadline || (record.kind == RecordKind::offer && request.number == 0)) {
    return std::nullopt;
  }
  number = request.number;
  actors::Envelope envelope = number == 0
                                  ? encoded_tell(recipient.to, record.content)
                                  : actors::Envelope::encoded(BlockKind::message, recipient.to.type,
                                                              recipient.to.shape, record.content);
  envelope->target = {recipient.to.target};
  envelope->sender = {recipient.to.sender};
  envelope->by_name = recipient.to.shape == 0;
  envelope->wants_receipt = record.kind == RecordKind::offer;
  if (request.deadline_us != 0) {
    envelope->deadline = *deadline + clock_offset;
  }
  return envelope;
}

void for_each_undelivered(base::ByteView records, const std::function<void(Undelivered)>& take) {
  Recipient recipient;
  base::RecordReader reader{records};
  for (base::Record record; reader.next(record);) {
    std::uint32_t missing = 0;
    if (record.kind == RecordKind::to || record.kind == RecordKind::to_name) {
      (void)recipient.read(record);
    } else if (record.kind == RecordKind::message || record.kind == RecordKind::request ||
               record.kind == RecordKind::offer) {
      std::uint64_t request = 0;
      if (auto message = decode_message(recipient, record, base::Duration{0}, request)) {
        take({std::move(*message), request, recipient.name});
      }
    } else if (record.kind == RecordKind::chunk && recipient.is_known && record.take(missing) &&
               missing == 0) {
      actors::Envelope last = actors::Envelope::encoded(BlockKind::message, recipient.to.type,
                                                        recipient.to.shape, {});
      last->target = {recipient.to.target};
      take({.message = std::move(last)});
    }
  }
}

std::optional<actors::Envelope> decode_answer(base::Record record) {
  std::uint64_t number = 0;
  std::uint32_t shape = 0;
  if (!record.take(number) || (record.kind == RecordKind::reply && !record.take(shape))) {
    return std::nullopt;
  }
  const BlockKind kind = record.kind == RecordKind::reply     ? BlockKind::reply
                         : record.kind == RecordKind::receipt ? BlockKind::receipt
                                                              : BlockKind::failure;
  actors::Envelope envelope = actors::Envelope::encoded(kind, 0, shape, record.content);
  envelope->target = {number};
  envelope->by_name = shape == 0;
  return envelope;
}

}  // namespace troupe::node
