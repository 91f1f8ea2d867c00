#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "actors/patterns/topic_protocol.hpp"

namespace troupe::actors {

/// The incarnations of a topic that have ended in order right before the present one. An
/// incarnation may be over before a relay has found it. That relay then gets its messages from a
/// later incarnation (G16).
class TopicHistory {
 public:
  static constexpr std::size_t lives_max = 16;
  /// So that all of it fits into one message. A relay counts the rest as missed.
  static constexpr std::size_t bytes_max = std::size_t{8} << 20U;

  /// In any order, and any number of times.
  void add(TopicLife incarnation);
  /// The incarnation with this series and the later ones. Empty if it is not known.
  [[nodiscard]] std::vector<TopicLife> since(std::uint64_t series) const;
  /// The oldest comes first.
  [[nodiscard]] const std::vector<TopicLife>& lives() const { return incarnations_; }
  void forget_messages();

 private:
  std::vector<TopicLife> incarnations_;
};

}  // namespace troupe::actors
