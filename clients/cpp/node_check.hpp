#pragma once

#include <chrono>
#include <map>
#include <string>

#include "base/clock.hpp"

namespace troupe::clients {

/// Decides when a client asks its node for its health, and whether it should try another node.
/// A node that is cut off from its store or its cluster still gives signs of life, but lets
/// messages wait.
///
/// Not thread-safe. It remembers one time for each node that the client has left lately.
class NodeCheck {
 public:
  /// Between two questions, while requests are open.
  static constexpr base::Duration interval = std::chrono::seconds{2};
  /// So long the first messages of a link wait for the answer, so that they can go elsewhere.
  static constexpr base::Duration hold_max = std::chrono::milliseconds{500};
  /// A client that finds itself back at a node stays this long, because no other one is better.
  static constexpr base::Duration stay_time = std::chrono::seconds{10};

  /// The client has a new link, to the node with this address.
  void begin(const std::string& node, base::TimePoint now);
  /// Returns whether to ask now. A request for the node's own status is no message.
  [[nodiscard]] bool take_question(bool has_message, base::TimePoint now);
  void note_answer(bool serves, base::TimePoint now);
  /// The client leaves its node, as wants_move() has advised.
  void note_move(base::TimePoint now);
  /// A move would break a stream, also between two of its requests.
  void note_stream(base::TimePoint now) { stays_until_ = now + stay_time; }

  [[nodiscard]] bool wants_move(base::TimePoint now) const;
  [[nodiscard]] bool holds_messages(base::TimePoint now) const;

 private:
  std::string node_;
  std::map<std::string, base::TimePoint> left_at_;
  base::TimePoint asks_at_{};  ///< never while a question is open
  base::TimePoint holds_until_{};
  base::TimePoint stays_until_{};
  bool has_asked_ = false;
  bool serves_ = true;
};

}  // namespace troupe::clients
