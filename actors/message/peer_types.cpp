#include "actors/message/peer_types.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/message/readable_types.hpp"

namespace troupe::actors {

void PeerTypes::set_own(std::vector<std::uint64_t> types) {
  const base::MutexLock lock{mutex_};
  own_ = std::move(types);
}

void PeerTypes::add(const base::NodeId& peer, const std::vector<std::uint64_t>& types) {
  const base::MutexLock lock{mutex_};
  std::vector<std::uint64_t> foreign;
  std::ranges::set_difference(types, own_, std::back_inserter(foreign));
  // This node may have the former type too, for another class.
  std::vector<std::uint64_t> lacked;
  std::ranges::set_difference(own_, types, std::back_inserter(lacked));
  for (const std::uint64_t entry : lacked) {
    const auto id = static_cast<std::uint32_t>(entry >> 32U);
    for (const ReadableType* own : readable_namesakes({.name = {}, .id = id})) {
      if (const std::uint32_t former = former_id_in(types, own->type())) {
        std::ranges::copy_if(types, std::back_inserter(foreign),
                             [former](std::uint64_t one) { return one >> 32U == former; });
      }
    }
  }
  std::ranges::sort(foreign);
  if (!foreign.empty()) {
    foreign_[peer] = std::move(foreign);
  }
  are_any_different_.store(!foreign_.empty(), std::memory_order_release);
}

void PeerTypes::remove(const base::NodeId& peer) {
  const base::MutexLock lock{mutex_};
  foreign_.erase(peer);
  are_any_different_.store(!foreign_.empty(), std::memory_order_release);
}

bool PeerTypes::find_other_version(const MessageType& type) const {
  if (type.shape == nullptr) {
    return false;
  }
  const std::uint32_t shape = type.shape();
  const base::MutexLock lock{mutex_};
  return std::ranges::any_of(foreign_, [&](const auto& peer) {
    return lists_other_version(peer.second, type.id, shape) || former_id_in(peer.second, type) != 0;
  });
}

std::uint32_t PeerTypes::find_id(const MessageBlock& message) const {
  const MessageType* type = message.type;
  if (type == nullptr) {  // it came from a client or from another node
    const auto& namesakes = readable_namesakes({.name = {}, .id = message.type_id});
    type = namesakes.empty() ? nullptr : &namesakes.front()->type();
  }
  if (type != nullptr && !type->former_names.empty()) {
    const base::MutexLock lock{mutex_};
    for (const auto& [peer, types] : foreign_) {
      if (const std::uint32_t former = former_id_in(types, *type)) {
        return former;
      }
    }
  }
  return message.type_id;
}

base::Bytes PeerTypes::encode(const MessageBlock& message, const void* context) const {
  if (message.type != nullptr) {
    return find_other_version(*message.type)
               ? encode_with_former_names(*message.type, message.value())
               : base::Bytes{};
  }
  // It came from a client or from another node. A copy of the list, because decoding may look too.
  const std::vector<const ReadableType*> namesakes =
      readable_namesakes({.name = {}, .id = message.type_id});
  for (const ReadableType* own : namesakes) {
    const bool fits = message.shape() == 0 || message.shape() == own->type().shape();
    if (fits && find_other_version(own->type())) {
      if (base::Bytes both = own->add_former_names(message.body(), context); !both.empty()) {
        return both;
      }
    }
  }
  return {};
}

}  // namespace troupe::actors
