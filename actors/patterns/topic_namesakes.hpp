#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "actors/message/message_type.hpp"
#include "actors/patterns/topic_history.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// Warns if two types of this program have one name, and meet on a topic. A topic knows only that
/// name, so a subscriber of one type gets both. It cannot refuse them, because they may be two
/// versions of one message.
///
/// Thread-safe. Warns once for each name. A type without a namesake takes no lock and no memory.
class TopicNamesakes {
 public:
  /// Further topics are not checked.
  static constexpr std::size_t topics_max = 16'384;

  /// This node publishes the type, or subscribes to it.
  void note(const std::string& topic, const MessageType& type);
  /// Looks whether another node has published a namesake of the noted type. Only other fields show
  /// that. To save time, it decodes the first messages of a topic, and then a sample.
  void inspect(const TopicMessage& message, const void* context);

 private:
  void warn(const std::string& topic, const MessageType& one, const MessageType& other);

  std::atomic<bool> is_empty_{true};
  base::Mutex mutex_;
  /// The first type of each topic and name.
  std::map<std::pair<std::string, std::uint32_t>, const MessageType*> types_
      TROUPE_GUARDED_BY(mutex_);
  std::set<std::uint32_t> warned_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
