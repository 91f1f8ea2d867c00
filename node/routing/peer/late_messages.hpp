#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.hpp"

namespace troupe::node {

/// Decides when a node that leaves may turn away a client's late messages. The client sends each to
/// another node at once, where it must not overtake an accepted one for the same name. So it is
/// held until those have their answers, or have reached their actor's node.
///
/// Not thread-safe.
class LateMessages {
 public:
  /// More than a client of this project keeps open.
  static constexpr std::size_t held_max = std::size_t{1} << 17U;

  struct Request {
    std::uint64_t number = 0;
    base::TimePoint deadline{};
  };
  struct Released {
    std::vector<std::uint64_t> free;     ///< in their order
    std::vector<std::uint64_t> expired;  ///< these must not go on
  };

  void note_accepted(const std::string& name) { ++queues_[name].accepted; }
  void note_answer(const std::string& name);
  /// The accepted messages for this name can no longer be overtaken.
  void note_arrival(const std::string& name);

  [[nodiscard]] bool must_hold(std::string_view name) const;
  /// Returns false if `held_max` are held.
  [[nodiscard]] bool hold(std::string_view name, Request request);
  /// Answer the result before the next call. Later messages are held until then, to stay behind it.
  [[nodiscard]] Released release(base::TimePoint now);

  /// The names for which note_arrival() would release a message.
  [[nodiscard]] std::vector<std::string> held_names() const;
  /// The number of accepted messages without an answer, by name.
  [[nodiscard]] std::map<std::string, std::uint32_t> accepted() const;

 private:
  struct Queue {
    std::uint32_t accepted = 0;
    bool has_arrived = false;
    bool is_free = false;
    std::vector<Request> held;
  };

  std::map<std::string, Queue, std::less<>> queues_;
  std::size_t held_ = 0;
};

}  // namespace troupe::node
