#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/waiting_list.hpp"

namespace troupe::actors {

/// What one sender waits for. Senders that wait for the same get the same waiting list, so one of
/// them that goes on tells that the others can.
///
/// Not thread-safe.
class SenderWait {
 public:
  /// A pause ends then, or a reminder comes.
  void add_time(base::WallTime time);
  /// Work waits until this receiver, or one of its workers, takes it.
  void add_receiver(std::string_view receiver, bool is_job, int priority);
  /// See base::WaitingList::unstarted.
  void set_unstarted() { list_without_receiver_ = base::WaitingList::unstarted; }

  [[nodiscard]] base::WaitingList list() const;

 private:
  struct Group {
    std::uint32_t part = 0;  ///< of its names
    int priority = 0;        ///< the highest
  };

  std::map<std::string, Group> groups_;  ///< by WorkCounters::queue_of()
  base::WallTime time_ = base::WallTime::max();
  std::uint32_t list_without_receiver_ = base::WaitingList::only_time;
};

}  // namespace troupe::actors
