#include "node/routing/peer/peer_replies.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/request/pending_requests.hpp"
#include "actors/scheduler/handler_timer.hpp"
#include "base/log.hpp"
#include "node/routing/envelope_codec.hpp"
#include "node/routing/peer/rounded_values.hpp"
#include "transport/frame.hpp"

namespace troupe::node {

using actors::AskError;
using base::Outcome;

namespace {

/// Failures and receipts are always smaller.
constexpr std::size_t small_bytes = 4096;
constexpr std::size_t reply_bytes_kept = std::size_t{256} << 10U;

const std::string link_is_full = "the link to the asker is full";

/// Encodes a failure instead of a reply. The request was handled.
void encode_failure(const actors::MessageBlock& reply, std::string why, base::Bytes& record,
                    base::Errc code = base::Errc::refused) {
  const actors::Envelope failure = actors::failure_envelope(
      {AskError::Kind::may_have_run, Outcome::refused, std::move(why), code});
  failure->target = reply.target;
  failure->by_name = reply.by_name;
  record.clear();
  encode_answer(*failure, record);
}

/// Encodes a reply, or a failure if that is not possible.
void encode_reply(const actors::MessageBlock& reply, base::Bytes& record) {
  record.clear();
  try {
    encode_answer(reply, record);
  } catch (...) {  // a field's own codec
    encode_failure(reply, "the reply could not be encoded: " + actors::detail::text_of_exception(),
                   record);
  }
  if (record.size() > transport::body_bytes_max) {
    encode_failure(reply,
                   "the reply has " + std::to_string(record.size()) +
                       " bytes; between nodes it may have " +
                       std::to_string(transport::body_bytes_max),
                   record);
  }
}

void round_reply(base::Bytes& record) {
  base::Record read;
  const auto reply = base::RecordReader{record}.next(read) ? decode_answer(read) : std::nullopt;
  if (reply && (*reply)->kind == actors::BlockKind::reply) {
    const actors::Envelope rounded = actors::Envelope::encoded(
        actors::BlockKind::reply, 0, (*reply)->shape(), with_rounded_values((*reply)->body()));
    rounded->target = (*reply)->target;
    encode_reply(*rounded, record);
  }
}

}  // namespace

Outcome PeerReplies::send(const actors::MessageBlock& reply, transport::Link& link) {
  thread_local base::Bytes record;
  encode_reply(reply, record);
  actors::HandlerTimer::note_send();
  const Outcome outcome = send(record, &reply, link);
  if (record.capacity() > reply_bytes_kept) {
    record = base::Bytes{};  // or each thread would keep room for its largest reply
  }
  return outcome;
}

Outcome PeerReplies::send(base::Bytes& record, const actors::MessageBlock* reply,
                          transport::Link& link) {
  if (!has_waiting_.load(std::memory_order_acquire)) {
    const Outcome outcome = link.send_notice(record);
    if (outcome != Outcome::mailbox_full) {
      return outcome;
    }
  }
  base::MutexLock lock{mutex_};
  if (waiting_.empty()) {
    // Try again: there may be room by now, and that is not reported twice.
    const Outcome outcome = link.send_notice(record);
    if (outcome != Outcome::mailbox_full) {
      return outcome;
    }
  }
  if (reply != nullptr && record.size() > small_bytes && bytes_ + record.size() > bytes_max_) {
    // The code tells the sender of a job that this passes, so it asks for the result again.
    encode_failure(*reply, link_is_full, record, base::Errc::unavailable);
  }
  bytes_ += record.size();
  waiting_.push_back(std::exchange(record, {}));
  has_waiting_.store(true, std::memory_order_release);
  return Outcome::accepted;
}

bool PeerReplies::send_to_client(const actors::MessageBlock& reply, transport::Link& link) {
  base::Bytes record;
  encode_reply(reply, record);
  // A released client must not get a list where it has always got a text.
  if (std::ranges::count(link.peer().types, transport::exact_values_type) == 0 &&
      may_have_exact_values(record)) {
    round_reply(record);
  }
  actors::HandlerTimer::note_send();
  // Small replies have room of their own. So they arrive while others read nothing.
  const Outcome outcome = record.size() <= small_bytes ? link.send_notice(record)
                                                       : link.send(transport::Lane::data, record);
  if (outcome == Outcome::mailbox_full) {
    encode_failure(reply, "the client does not read its replies: " + link_is_full, record);
    if (link.send_notice(record) == Outcome::mailbox_full) {
      base::log(base::LogLevel::warn, "node", "a reply to {} was lost: {}", link.peer().id.text(),
                link_is_full);
      return false;
    }
    return true;
  }
  return outcome == Outcome::accepted;
}

void PeerReplies::send_waiting(transport::Link& link) {
  base::MutexLock lock{mutex_};
  while (!waiting_.empty() && link.send_notice(waiting_.front()) != Outcome::mailbox_full) {
    bytes_ -= waiting_.front().size();
    waiting_.pop_front();
  }
  has_waiting_.store(!waiting_.empty(), std::memory_order_release);
}

void PeerReplies::drop() {
  base::MutexLock lock{mutex_};
  waiting_.clear();
  bytes_ = 0;
  has_waiting_.store(false, std::memory_order_release);
}

std::size_t PeerReplies::waiting() const {
  base::MutexLock lock{mutex_};
  return waiting_.size();
}

}  // namespace troupe::node
