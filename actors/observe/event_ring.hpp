#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// Something that an operator should know. It never holds the body of a message.
struct Incident {
  std::string_view what;  ///< a literal; see control::EventRow
  std::string actor{};
  std::string_view kind{};  ///< from kind_name()
  std::string message{};
  std::string sender{};
  std::string reason{};       ///< one of a few words
  std::string text{};         ///< may differ within a group; see `pattern`
  std::string job{};          ///< its id. A group has that of its last incident
  std::string pattern{};      ///< set by the ring: errors with different ones form different groups
  std::uint32_t type_id = 0;  ///< of stored work that is "unreadable"
};

/// The text with "#" in place of each word that has a digit, and cut short.
[[nodiscard]] std::string failure_pattern(std::string_view failure);

/// The last incidents of a system. Equal ones form a group.
///
/// Thread-safe. When it is full, the `what` with the most groups loses its oldest. So dead letters
/// to a million names do not hide a failure.
class EventRing {
 public:
  static constexpr std::size_t groups_max = 1'024;
  /// Of one actor and message. Further ones share a group, or errors that each name another file
  /// would push all others out.
  static constexpr std::size_t patterns_max = 8;
  static constexpr std::size_t text_bytes_max = 512;
  static constexpr base::Duration log_interval = std::chrono::seconds{10};

  struct Group {
    Incident incident;
    std::uint64_t id = 0;
    std::uint64_t change = 0;  ///< grows with each incident of the ring
    std::uint64_t count = 0;
    base::WallTime first{};
    base::WallTime last{};
    std::uint64_t logged_count = 0;
    base::TimePoint quiet_until{};
  };

  explicit EventRing(const base::Clock& clock) : clock_(clock) {}

  void add(Incident incident);
  /// The groups with a later `change`.
  [[nodiscard]] std::vector<Group> since(std::uint64_t change) const;
  /// Groups that have grown since this function returned them, at least log_interval ago.
  /// `count_max` is for each `what`.
  [[nodiscard]] std::vector<Group> take_for_log(std::size_t count_max);

 private:
  using Groups = std::list<Group>;  ///< the one that has changed last comes first
  struct ByGroup {
    bool operator()(const Incident* a, const Incident* b) const;
  };

  [[nodiscard]] bool has_room_for_pattern(Incident incident) const TROUPE_REQUIRES(mutex_);
  void drop_one() TROUPE_REQUIRES(mutex_);

  const base::Clock& clock_;
  mutable base::Mutex mutex_;
  std::map<std::string_view, Groups> by_what_ TROUPE_GUARDED_BY(mutex_);
  std::map<const Incident*, Groups::iterator, ByGroup> index_ TROUPE_GUARDED_BY(mutex_);
  std::uint64_t changes_ TROUPE_GUARDED_BY(mutex_) = 0;
};

}  // namespace troupe::actors
