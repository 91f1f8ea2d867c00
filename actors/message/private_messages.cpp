#include "actors/message/private_messages.hpp"

#include <algorithm>
#include <atomic>

#include "actors/message/protocol.hpp"

namespace troupe::actors {

namespace {

constinit std::atomic<const PrivateMessages*> latest_private_messages{nullptr};

}  // namespace

PrivateMessages::PrivateMessages(Describe whole, Describe public_part,
                                 std::span<const MessageType* const> types)
    : whole_(whole),
      public_part_(public_part),
      types_(types),
      next_(latest_private_messages.load()) {
  while (!latest_private_messages.compare_exchange_weak(next_, this)) {
  }
}

const PrivateMessages* PrivateMessages::of(Describe whole) {
  const PrivateMessages* one = latest_private_messages.load();
  while (one != nullptr && one->whole_ != whole) {
    one = one->next_;
  }
  return one;
}

bool PrivateMessages::contains(std::uint32_t type_id) const {
  return std::ranges::any_of(types_,
                             [type_id](const MessageType* one) { return one->has_id(type_id); });
}

ProtocolInfo public_part_of(PrivateMessages::Describe whole) {
  const PrivateMessages* const hidden = PrivateMessages::of(whole);
  return hidden != nullptr ? hidden->public_part_() : whole();
}

}  // namespace troupe::actors
