#pragma once

#include <cstddef>
#include <memory>
#include <unordered_map>

#include "actors/message/envelope.hpp"

namespace troupe::actors {

/// Lets messages with equal bytes share one body.
///
/// The subscribers of a topic share the body of each message. When they move to another node, each
/// sends its mailbox there on its own. That node finds the equal bodies here.
///
/// Not thread-safe. Owns no body: each is freed with its last message.
class EqualBodies {
 public:
  /// Replaces the message by one that shares its body. Precondition: it is an encoded tell.
  void share(Envelope& message);

  /// The bodies that it remembers. Some of them may have been freed.
  [[nodiscard]] std::size_t size() const { return by_hash_.size(); }

 private:
  std::unordered_map<std::size_t, std::weak_ptr<const base::Bytes>> by_hash_;
  std::size_t pruned_size_ = 0;
};

}  // namespace troupe::actors
