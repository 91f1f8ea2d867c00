#include "actors/message/equal_bodies.hpp"

#include <functional>
#include <string_view>
#include <utility>

namespace troupe::actors {

void EqualBodies::share(Envelope& message) {
  constexpr std::size_t prune_bodies_min = 64;
  TROUPE_CHECK(message->type == nullptr && !message->reply(), "it is an encoded tell");
  if (message->is_traced) {  // a block that shares has no room for a trace
    return;
  }
  if (by_hash_.size() >= 2 * pruned_size_ + prune_bodies_min) {
    std::erase_if(by_hash_, [](const auto& known) { return known.second.expired(); });
    pruned_size_ = by_hash_.size();
  }
  const base::ByteView bytes = message->body();
  auto& known = by_hash_[std::hash<std::string_view>{}(base::as_text(bytes))];
  SharedBody body = known.lock();
  // Two bodies may have one hash. The later one is then remembered.
  if (!body || base::as_text(*body) != base::as_text(bytes)) {
    body = std::make_shared<const base::Bytes>(bytes.begin(), bytes.end());
    known = body;
  }
  Envelope sharing =
      Envelope::sharing(message->type_id, message->shape(), std::move(body), Answerable::no);
  sharing->target = message->target;
  sharing->sender = message->sender;
  sharing->deadline = message->deadline;
  sharing->by_name = message->by_name;
  sharing->is_accepted = message->is_accepted;
  message = std::move(sharing);
}

}  // namespace troupe::actors
