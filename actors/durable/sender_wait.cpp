#include "actors/durable/sender_wait.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/observe/work_counters.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

namespace {

/// The names of a pattern share so many lists. With one list, a million senders for one receiver
/// would stand before those of all others. With one for each name, the node would have a million.
constexpr std::uint32_t parts_of_a_group = 16;
constexpr std::uint32_t several_parts = parts_of_a_group;

}  // namespace

void SenderWait::add_time(base::WallTime time) {
  time_ = std::min(time_, time);
}

void SenderWait::add_receiver(std::string_view receiver, bool is_job, int priority) {
  const std::uint32_t part = base::fnv1a(receiver) % parts_of_a_group;
  Group& group =
      groups_.try_emplace(WorkCounters::queue_of(receiver, is_job), Group{part, priority})
          .first->second;
  group.part = group.part == part ? part : several_parts;
  group.priority = std::max(group.priority, priority);
}

base::WaitingList SenderWait::list() const {
  if (groups_.empty()) {
    return {list_without_receiver_, time_};
  }
  std::string all;
  for (const auto& [name, group] : groups_) {
    all += fmt::format("{} {} {}\n", name, group.part, group.priority);
  }
  return {1 + base::fnv1a(all) % (base::WaitingList::unstarted - 1), time_};
}

}  // namespace troupe::actors
