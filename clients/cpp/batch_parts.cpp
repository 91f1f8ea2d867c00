#include "clients/cpp/batch_parts.hpp"

#include "base/check.hpp"

namespace troupe::clients {

void BatchParts::add(base::CompactValue message) {
  TROUPE_CHECK(has_room_for(message.bytes), "a full part is cut before the next message");
  bytes_ += message.bytes.size();
  node::control::add_to_part(held_, std::move(message));
}

const node::control::SubmitBatch& BatchParts::cut(bool is_last) {
  TROUPE_CHECK(!must_wait(), "the bytes under way have a bound");
  node::control::SubmitBatch part = terms_;
  if (!open_.empty()) {
    part.after = "@" + open_.back().label;
  }
  part.label = name_ + "/" + std::to_string(++parts_cut_);
  part.is_last = is_last;
  node::control::move_messages(held_, part);
  open_bytes_ += std::exchange(bytes_, 0);
  return open_.emplace_back(std::move(part));
}

void BatchParts::note_stored(const node::control::BatchSubmitted& reply) {
  TROUPE_CHECK(!open_.empty(), "only a part that was cut is stored");
  for (const base::Bytes& message : open_.front().messages) {
    open_bytes_ -= message.size();
    ++count_stored_;
  }
  open_.pop_front();
  may_send_ahead_ = true;
  terms_.after = reply.next;
  if (!open_.empty()) {
    open_.front().after = reply.next;
  }
}

bool BatchParts::must_wait() const {
  return !open_.empty() &&
         (!may_send_ahead_ || open_.size() >= open_parts_max || open_bytes_ >= open_bytes_max);
}

bool BatchParts::has_room_for(const base::Bytes& message) const {
  return held_.messages.empty() || (held_.messages.size() < node::control::batch_part_messages &&
                                    bytes_ + message.size() <= node::control::batch_part_bytes);
}

}  // namespace troupe::clients
