#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "actors/message/message_type.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

/// The message types of a peer: whether it reads their fields by position.
///
/// Thread-safe and without a lock, but set() comes first. Remembers the answers for the types in
/// use.
class KnownTypes {
 public:
  /// As in a hello: type << 32 | shape.
  void set(std::vector<std::uint64_t> types) {
    std::sort(types.begin(), types.end());
    types_ = std::move(types);
  }
  [[nodiscard]] bool contains(const actors::MessageType& type) const {
    // The lowest bit of the address is the answer.
    const auto address = reinterpret_cast<std::uintptr_t>(&type);
    std::atomic<std::uintptr_t>& remembered = remembered_[address / 16 % remembered_.size()];
    std::uintptr_t answer = remembered.load(std::memory_order_relaxed);
    if ((answer & ~std::uintptr_t{1}) != address) {
      answer = address | (find(type.id, type.shape()) ? 1 : 0);
      remembered.store(answer, std::memory_order_relaxed);
    }
    return (answer & 1) != 0;
  }
  /// The same for an encoded value. `id` is 0 for a reply, which does not tell its type.
  [[nodiscard]] bool contains(std::uint32_t id, std::uint32_t shape) const {
    return id != 0 ? find(id, shape) : std::ranges::any_of(types_, [shape](std::uint64_t type) {
      return static_cast<std::uint32_t>(type) == shape;
    });
  }
  /// Which limit keeps the peer from decoding a body of this type. Empty if there is none.
  [[nodiscard]] std::string exceeded_limit(std::uint32_t id, base::ByteView body) const {
    const auto known = std::lower_bound(types_.begin(), types_.end(), std::uint64_t{id} << 32U);
    if (known == types_.end() || *known >> 32U != id) {
      return {};  // it may pass the body on to a worker in Python, which has no such limits
    }
    return base::exceeded_limit(body, {.counts_numbers = types_.front() != transport::exact_values_type});
  }

 private:
  [[nodiscard]] bool find(std::uint32_t id, std::uint32_t shape) const {
    return std::ranges::binary_search(types_, std::uint64_t{id} << 32U | shape);
  }

  std::vector<std::uint64_t> types_;
  mutable std::array<std::atomic<std::uintptr_t>, 64> remembered_{};
};

}  // namespace troupe::node
