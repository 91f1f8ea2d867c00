#include "clients/cpp/batch_parts.hpp"

#include "base/check.hpp"
#include "base/wire/whole_floats.hpp"

namespace troupe::clients {

void BatchParts::add(base::Bytes message, std::vector<std::uint32_t> whole_floats) {
  TROUPE_CHECK(has_room_for(message), "a full part is cut before the next message");
  bytes_ += message.size();
  if (!whole_floats.empty() &&
      message.size() + sizeof(double) * whole_floats.size() <= base::full_message_bytes_max) {
    whole_floats_.resize(messages_.size());
    whole_floats_.push_back(std::move(whole_floats));
  }
  messages_.push_back(std::move(message));
}

const node::control::SubmitBatch& BatchParts::cut(bool is_last) {
  TROUPE_CHECK(!must_wait(), "the bytes under way have a bound");
  node::control::SubmitBatch part = terms_;
  if (!open_.empty()) {
    part.after = "@" + open_.back().label;
  }
  part.label = name_ + "/" + std::to_string(++parts_cut_);
  part.is_last = is_last;
  part.messages = std::exchange(messages_, {});
  part.whole_floats = std::exchange(whole_floats_, {});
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
  may_send_ahead_ = reply.knows_labels;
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
  return messages_.empty() || (messages_.size() < node::control::batch_part_messages &&
                               bytes_ + message.size() <= node::control::batch_part_bytes);
}

}  // namespace troupe::clients
