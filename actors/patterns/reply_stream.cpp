#include "actors/patterns/reply_stream.hpp"

#include <atomic>

#include "actors/durable/runtime_messages.hpp"

namespace troupe::actors::detail {

struct StreamHandle::Claim {
  ~Claim() {
    if (!is_released) {
      steer_stream(source, StreamUnread{});
    }
  }

  const AnyRef source;
  std::atomic<bool> is_released{false};
};

void StreamHandle::claim() {
  claim_ = std::make_shared<Claim>(*this);
}

void StreamHandle::release() const {
  if (claim_) {
    claim_->is_released = true;
  }
}

bool StreamHandle::take_from(Envelope& reply, const void* context) {
  if (reply->kind != BlockKind::reply ||
      (reply->shape() != 0 && reply->shape() != base::fingerprint_of<AnyStream>())) {
    return false;
  }
  if (reply->type != &message_type<AnyStream>) {
    auto stream = actors::value_in<AnyStream>(*reply, context);
    if (!stream.ok()) {
      return false;
    }
    stream->source.claim();
    Envelope claimed = Envelope::of(BlockKind::reply, message_type<AnyStream>, std::move(*stream));
    claimed->target = reply->target;
    claimed->sender = reply->sender;
    claimed->by_name = reply->by_name;
    reply = std::move(claimed);
  }
  *this = reply->as<AnyStream>().source;
  return true;
}

void StreamHandle::claim_if_stream(Envelope& reply, const void* context) {
  if (reply->shape() == base::fingerprint_of<AnyStream>()) [[unlikely]] {
    StreamHandle{}.take_from(reply, context);
  }
}

}  // namespace troupe::actors::detail
