#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/message/envelope.hpp"

namespace troupe::actors {

/// What a subscriber has lost at one position of its mailbox, after the relay had given it (G16).
/// Not thread-safe.
class TopicGaps {
 public:
  /// Counts a message that no handler will get, if it has a TopicLabel. A lost Missed adds its
  /// count.
  void add(const MessageBlock& lost);
  void add(const TopicGaps& other);
  [[nodiscard]] bool is_empty() const { return counts_.empty(); }

  /// One Missed for each topic.
  [[nodiscard]] std::vector<Envelope> take_notices(base::ActorId subscriber);

 private:
  void add(const std::string& topic, std::uint64_t count);

  std::map<std::string, std::uint64_t> counts_;  ///< as Missed::count
};

/// The gaps between the messages of a PolicyLane, which knows each message by a number above 0.
/// They take no position in the lane. Not thread-safe.
class LaneGaps {
 public:
  /// `before` is the last message of its priority in front of it, or 0.
  void note_dropped(const MessageBlock& message, std::uint64_t number, std::uint64_t before);
  /// For the message that leaves next. Returns it as one with the notices that are due, so that no
  /// further gap can open between them.
  [[nodiscard]] Envelope with_notices(Envelope message, std::uint64_t number, bool is_last);

 private:
  void move_gaps(std::uint64_t from, std::uint64_t to);

  std::map<std::uint64_t, TopicGaps> behind_;  ///< those at 0 are due
};

}  // namespace troupe::actors
