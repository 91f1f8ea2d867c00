#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "actors/message/envelope.hpp"
#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// Knows of which message types some other node has another version. Such a message carries the
/// former names of its renamed fields too, or an old program would read their defaults.
///
/// It looks at all nodes, because a message may be passed on. Thread-safe. The types are sorted, as
/// in readable_types().
class PeerTypes {
 public:
  void set_own(std::vector<std::uint64_t> types);
  void add(const base::NodeId& peer, const std::vector<std::uint64_t>& types);
  void remove(const base::NodeId& peer);

  [[nodiscard]] bool has_other_version(const MessageType& type) const {
    return are_any_different() && find_other_version(type);
  }
  /// The number under which all nodes understand the message: that of a former name, while a node
  /// has only that.
  [[nodiscard]] std::uint32_t id_for_all(const MessageBlock& message) const {
    return are_any_different() ? find_id(message) : message.type_id;
  }
  /// The message or reply as a map with both names. Empty if it needs no former name. `context`
  /// resolves the references in it. Throws what a field's own codec throws.
  [[nodiscard]] base::Bytes with_former_names(const MessageBlock& message,
                                              const void* context) const {
    return are_any_different() ? encode(message, context) : base::Bytes{};
  }

 private:
  [[nodiscard]] bool are_any_different() const {
    return are_any_different_.load(std::memory_order_acquire);
  }
  [[nodiscard]] bool find_other_version(const MessageType& type) const;
  [[nodiscard]] std::uint32_t find_id(const MessageBlock& message) const;
  [[nodiscard]] base::Bytes encode(const MessageBlock& message, const void* context) const;

  mutable base::Mutex mutex_;
  std::vector<std::uint64_t> own_ TROUPE_GUARDED_BY(mutex_);
  /// The types of each peer that this node lacks or has renamed. A peer without any is left out.
  std::map<base::NodeId, std::vector<std::uint64_t>> foreign_ TROUPE_GUARDED_BY(mutex_);
  std::atomic<bool> are_any_different_{false};
};

}  // namespace troupe::actors
