#include "clients/cpp/batch_parts.hpp"

#include "base/check.hpp"

namespace troupe::clients {

void BatchParts::add(base::Bytes message) {
  TROUPE_CHECK(has_room_for(message), "a full part is cut before the next message");
  bytes_ += message.size();
  messages_.push_back(std::move(message));
}

node::control::SubmitBatch BatchParts::cut(bool is_last) {
  node::control::SubmitBatch part = terms_;
  part.is_last = is_last;
  part.messages = std::exchange(messages_, {});
  bytes_ = 0;
  count_cut_ += part.messages.size();
  return part;
}

bool BatchParts::has_room_for(const base::Bytes& message) const {
  return messages_.empty() || (messages_.size() < node::control::batch_part_messages &&
                               bytes_ + message.size() <= node::control::batch_part_bytes);
}

}  // namespace troupe::clients
