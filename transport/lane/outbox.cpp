#include "transport/lane/outbox.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <utility>

#include "transport/lane/chunks.hpp"

namespace troupe::transport {

namespace {

/// The receiver answers a request for which it has no place. Other messages would be lost there.
bool may_exceed(const Outgoing& message) {
  return message.is_accepted ||
         (message.kind == base::RecordKind::request && message.request.number != 0);
}

}  // namespace

Outbox::~Outbox() {
  (void)close();
}

Outbox::Pushed Outbox::push(base::ByteView records, Room room, std::uint32_t tells) {
  if (records.size() > records_bytes_max) {
    return {base::Outcome::refused, false};
  }
  if (records.size() > frame_records_bytes_max) {
    return push_large(records, room, tells);
  }
  const base::MutexLock lock{mutex_};
  const Pushed pushed = write(records, room);
  open_.tell_count += pushed.outcome == base::Outcome::accepted ? tells : 0;
  return pushed;
}

Outbox::Pushed Outbox::write(base::ByteView records, Room room) {
  base::Outcome outcome = base::Outcome::accepted;
  std::byte* const at = make_room(records.size(), room, outcome);
  if (at == nullptr) {
    return {outcome, false};
  }
  if (room == Room::of_messages) {
    named_.reset();  // they may name another receiver
  }
  std::memcpy(at, records.data(), records.size());
  return finish(at + records.size());
}

Outbox::Pushed Outbox::put(const Outgoing& message) {
  const std::size_t bytes_max = 2 * base::record_head_bytes + sizeof message.to +
                                sizeof message.request + message.name.size() + message.body.size();
  if (bytes_max > records_bytes_max) {
    return {base::Outcome::refused, false};
  }
  const std::uint32_t places = base::places_for(message.body.size());
  const std::uint64_t flow =
      message.name.empty() ? message.to.target : base::flow_of_name(message.name);
  if (bytes_max > frame_records_bytes_max || message.trace != nullptr) {
    return put_large(message, flow, places);
  }
  const base::MutexLock lock{mutex_};
  if (!fill(flow, places, may_exceed(message))) {
    return {base::Outcome::mailbox_full, false};
  }
  base::Outcome outcome = base::Outcome::accepted;
  std::byte* at = make_room(bytes_max, Room::of_messages, outcome);
  if (at == nullptr) {
    flows_.give_back(flow, places);
    has_refused_ = !closed_;
    return {outcome, false};
  }
  if (!message.name.empty()) {
    named_.reset();
    const base::ToName to{message.to.sender, message.to.type, message.to.shape};
    base::write_record_head(at, base::RecordKind::to_name, sizeof to + message.name.size());
    std::memcpy(at + base::record_head_bytes, &to, sizeof to);
    at = std::transform(message.name.begin(), message.name.end(),
                        at + base::record_head_bytes + sizeof to,
                        [](char letter) { return static_cast<std::byte>(letter); });
  } else if (named_ != message.to) {
    named_ = message.to;
    base::write_record_head(at, base::RecordKind::to, sizeof message.to);
    std::memcpy(at + base::record_head_bytes, &message.to, sizeof message.to);
    at += base::record_head_bytes + sizeof message.to;
  }
  std::byte* const content = at + base::record_head_bytes;
  std::byte* body = content;
  if (message.kind != base::RecordKind::message) {
    std::memcpy(body, &message.request, sizeof message.request);
    body += sizeof message.request;
  } else {
    ++open_.tell_count;
  }
  std::byte* const end = std::copy(message.body.begin(), message.body.end(), body);
  base::write_record_head(at, message.kind, static_cast<std::size_t>(end - content));
  return finish(end);
}

Outbox::Pushed Outbox::hear(const base::Credit& credit) {
  const base::MutexLock lock{mutex_};
  Pushed answered{base::Outcome::accepted, false};
  if (flows_.hear(credit)) {
    base::Bytes done;
    base::close_record(done, base::open_record(done, base::RecordKind::done, credit.target));
    answered = write(done, Room::of_notices);
    if (answered.outcome == base::Outcome::accepted) {
      flows_.forget(credit.target);  // else the peer asks again
    }
  }
  return answered;
}

bool Outbox::fill(std::uint64_t flow, std::uint32_t places, bool may_exceed) {
  if (may_exceed || closed_) {
    flows_.exceed(flow, places);
    return true;
  }
  return flows_.take(flow, places);
}

Outbox::Pushed Outbox::put_large(const Outgoing& message, std::uint64_t flow,
                                 std::uint32_t places) {
  {
    const base::MutexLock lock{mutex_};
    if (!fill(flow, places, may_exceed(message))) {
      return {base::Outcome::mailbox_full, false};
    }
  }
  base::Bytes records;
  if (message.name.empty()) {
    base::append_record(records, base::RecordKind::to, {}, message.to);
  } else {
    base::append_record(records, base::RecordKind::to_name, base::as_bytes(message.name),
                        base::ToName{message.to.sender, message.to.type, message.to.shape});
  }
  message.append_to(records);
  const Pushed pushed =
      push(records, Room::of_messages, message.kind == base::RecordKind::message ? 1 : 0);
  if (pushed.outcome != base::Outcome::accepted) {
    const base::MutexLock lock{mutex_};
    flows_.give_back(flow, places);
    has_refused_ = !closed_;
  }
  return pushed;
}

Outbox::Pushed Outbox::push_large(base::ByteView records, Room room, std::uint32_t tells) {
  std::vector<Gathered> frames;
  std::size_t bytes = 0;
  split_records(records, [&](base::Bytes frame) {
    bytes += frame.size();
    frames.push_back({std::move(frame), 0});
  });
  frames.back().record_count = 1;
  frames.back().tell_count = tells;
  const base::MutexLock lock{mutex_};
  if (const base::Outcome outcome = check_room(bytes, room); outcome != base::Outcome::accepted) {
    return {outcome, false};
  }
  if (used_ > 0) {
    seal();
  }
  std::move(frames.begin(), frames.end(), std::back_inserter(sealed_));
  bytes_ += bytes;
  count(bytes);
  return {base::Outcome::accepted, !std::exchange(known_, true)};
}

/// A frame costs several system calls, however few records it has.
std::size_t Outbox::batch_bytes_with(std::size_t record_bytes) const {
  const std::size_t batches = record_bytes < base::place_bytes ? 1 : 4;
  return std::min(batches * options_.batch_bytes_max, written_bytes_max);
}

base::Outcome Outbox::check_room(std::size_t bytes, Room room) {
  if (closed_) {
    return base::Outcome::node_lost;
  }
  const bool is_notice = room == Room::of_notices;
  // Frames are counted, not messages: an atomic addition for each message would be too slow.
  const bool begins_frame = used_ == 0 || used_ + bytes > batch_bytes_with(bytes);
  const bool is_total_reached = begins_frame && !is_notice && total_ != nullptr &&
                                total_->bytes.load(std::memory_order_relaxed) >= total_->bytes_max;
  if (is_total_reached ||
      bytes_ + bytes > options_.bytes_max + (is_notice ? options_.notice_bytes_max : 0)) {
    has_refused_ = has_refused_ || is_notice;
    return base::Outcome::mailbox_full;
  }
  return base::Outcome::accepted;
}

std::byte* Outbox::make_room(std::size_t bytes, Room room, base::Outcome& outcome) {
  outcome = check_room(bytes, room);
  if (outcome != base::Outcome::accepted) {
    return nullptr;
  }
  if (used_ > 0 && used_ + bytes > batch_bytes_with(bytes)) {
    seal();
    has_sealed_ = true;
  }
  if (used_ == 0) {
    used_ = batch_header_bytes;
    bytes_ += batch_header_bytes;
    if (total_ != nullptr && reserve_bytes_ >= FrameMemory::bytes_min) {
      open_.frame = total_->memory->take();
    }
    const bool is_flooded = 2 * reserve_bytes_ >= options_.batch_bytes_max;
    open_.frame.reserve(is_flooded ? batch_bytes_with(bytes) : reserve_bytes_);
  }
  if (used_ + bytes > open_.frame.size()) {
    // In steps, because it clears the bytes.
    open_.frame.resize(std::max(std::min(used_ + 4'096, open_.frame.capacity()), used_ + bytes));
  }
  return &open_.frame[used_];
}

Outbox::Pushed Outbox::finish(const std::byte* end) {
  const auto used = static_cast<std::size_t>(end - open_.frame.data());
  bytes_ += used - used_;
  used_ = used;
  ++open_.record_count;
  return {base::Outcome::accepted, !std::exchange(known_, true),
          std::exchange(has_sealed_, false)};
}

std::optional<Outbox::Gathered> Outbox::take() {
  const base::MutexLock lock{mutex_};
  if (sealed_.empty()) {
    if (used_ == 0) {
      known_ = false;
      return std::nullopt;
    }
    seal();
  }
  Gathered next = std::move(sealed_.front());
  sealed_.pop_front();
  taken_.bytes += next.frame.size();
  if (next.tell_count > 0) {
    taken_.tells += next.tell_count;
    in_flight_.push_back(taken_);
  }
  return next;
}

bool Outbox::release(std::size_t bytes) {
  const base::MutexLock lock{mutex_};
  bytes_ -= std::min(bytes, bytes_);
  discount(bytes);
  released_.bytes += bytes;
  for (; !in_flight_.empty() && in_flight_.front().bytes <= released_.bytes;
       in_flight_.pop_front()) {
    released_.tells = in_flight_.front().tells;
  }
  return std::exchange(has_refused_, false);
}

std::vector<Outbox::Gathered> Outbox::close() {
  const base::MutexLock lock{mutex_};
  closed_ = true;
  if (used_ > 0) {
    seal();
  }
  std::vector<Gathered> left{std::make_move_iterator(sealed_.begin()),
                             std::make_move_iterator(sealed_.end())};
  sealed_.clear();
  flows_ = {};
  bytes_ = 0;
  discount(counted_);
  return left;
}

std::size_t Outbox::bytes() const {
  const base::MutexLock lock{mutex_};
  return bytes_;
}

LinkProgress Outbox::progress() const {
  const base::MutexLock lock{mutex_};
  std::uint64_t tells = taken_.tells - released_.tells + open_.tell_count;
  for (const Gathered& each : sealed_) {
    tells += each.tell_count;
  }
  return {.queued_bytes = released_.bytes + bytes_,
          .acknowledged_bytes = released_.bytes,
          .open_tells = tells};
}

void Outbox::seal() {
  // The next batch is probably about as large as this one. Reserving it now avoids copies.
  // A flood has a small one now and then, when it waits for credit.
  const bool is_flooded = used_ > options_.batch_bytes_max / 8;
  reserve_bytes_ = is_flooded ? options_.batch_bytes_max
                              : std::max({2 * used_, reserve_bytes_ * 3 / 4, std::size_t{512}});
  open_.frame.resize(used_);
  count(used_);
  sealed_.push_back(std::exchange(open_, {}));
  used_ = 0;
  named_.reset();
}

void Outbox::count(std::size_t bytes) {
  counted_ += bytes;
  if (total_ != nullptr) {
    total_->bytes.fetch_add(bytes, std::memory_order_relaxed);
  }
}

void Outbox::discount(std::size_t bytes) {
  bytes = std::min(bytes, counted_);
  counted_ -= bytes;
  if (total_ != nullptr) {
    total_->bytes.fetch_sub(bytes, std::memory_order_relaxed);
  }
}

}  // namespace troupe::transport
