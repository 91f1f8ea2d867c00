#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "protocol/watch_protocol.hpp"

namespace troupe::node {

/// The last messages of a topic, for readers that each have their own position. When it is full it
/// drops the oldest, and readers learn how many they have missed. Not thread-safe.
class TopicRing {
 public:
  static constexpr std::size_t bytes_max = std::size_t{4} << 20U;
  /// A reply ends with the message that exceeds this.
  static constexpr std::size_t reply_bytes = std::size_t{48} << 10U;

  /// `series` tells its positions from those of other rings.
  explicit TopicRing(std::uint64_t series);

  void add(std::string message, base::Bytes body);
  /// Messages did not arrive. 0: nobody knows how many.
  void skip(std::uint64_t count);
  /// See control::Listen.
  [[nodiscard]] control::ListenReply read(const std::string& after) const;
  /// The position behind all that it has.
  [[nodiscard]] std::string end() const { return id_of(last_); }

 private:
  struct Entry {
    std::uint64_t number = 0;
    std::uint64_t uncounted_before = 0;  ///< the value of uncounted_ when it came
    std::string message;
    base::Bytes body;
    [[nodiscard]] std::size_t bytes() const { return sizeof(Entry) + message.size() + body.size(); }
  };

  [[nodiscard]] std::string id_of(std::uint64_t number) const;

  std::string prefix_;
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
  std::uint64_t last_ = 0;
  std::uint64_t uncounted_ = 0;  ///< the number that stands for the last gap of unknown size
};

}  // namespace troupe::node
