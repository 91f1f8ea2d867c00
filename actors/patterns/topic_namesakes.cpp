#include "actors/patterns/topic_namesakes.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

#include "actors/message/readable_types.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

/// A prime, so that types that take turns all come into the sample.
constexpr std::uint64_t inspection_interval = 101;

/// A plugin has its own copy of a type, so addresses do not tell.
bool are_one_type(const MessageType& a, const MessageType& b) {
  return &a == &b || a.identity == nullptr || b.identity == nullptr ||
         std::string_view{a.identity->name()} == b.identity->name();
}

}  // namespace

void TopicNamesakes::note(const std::string& topic, const MessageType& type) {
  if (std::ranges::all_of(readable_namesakes(type), [&type](const ReadableType* one) {
        return are_one_type(one->type(), type);
      })) {
    return;
  }
  const MessageType* first = &type;
  {
    const base::MutexLock lock{mutex_};
    if (const auto found = types_.find({topic, type.id}); found != types_.end()) {
      first = found->second;
    } else if (types_.size() < topics_max) {
      types_[{topic, type.id}] = &type;
      is_empty_.store(false);
    }
  }
  if (!are_one_type(*first, type)) {
    warn(topic, *first, type);
  }
}

void TopicNamesakes::inspect(const TopicMessage& message, const void* context) {
  const std::uint64_t number = message.number.last;
  if (is_empty_.load() || (number > inspection_interval && number % inspection_interval != 0)) {
    return;
  }
  const MessageType* noted = nullptr;
  {
    const base::MutexLock lock{mutex_};
    const auto found = types_.find({message.topic, message.number.type});
    if (found == types_.end() || warned_.contains(message.number.type)) {
      return;
    }
    noted = found->second;
  }
  std::vector<const ReadableType*> writers = readable_namesakes(*noted);
  std::erase_if(writers,
                [&](const ReadableType* one) { return !one->could_write(message.body, context); });
  // A body that no type here could have written is of another version, which is no mistake.
  if (!writers.empty() && std::ranges::none_of(writers, [noted](const ReadableType* one) {
        return are_one_type(one->type(), *noted);
      })) {
    warn(message.topic, *noted, writers.front()->type());
  }
}

void TopicNamesakes::warn(const std::string& topic, const MessageType& one,
                          const MessageType& other) {
  if (const base::MutexLock lock{mutex_}; !warned_.insert(one.id).second) {
    return;
  }
  base::log(base::LogLevel::warn, "actors",
            "{} and {} are both called '{}' on the topic '{}', so subscribers of one get the other "
            "too, with default values. Give them different topics, or different names in "
            "TROUPE_MESSAGE",
            base::detail::qualified_name(*one.identity),
            base::detail::qualified_name(*other.identity), one.name, topic);
}

}  // namespace troupe::actors
