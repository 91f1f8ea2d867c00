#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "node/batch_protocol.hpp"

namespace troupe::clients {

/// Cuts the encoded messages of a batch into parts. It sends nothing.
///
/// Not thread-safe. It holds the messages of one part.
class BatchParts {
 public:
  /// `terms` has what all parts share: the pool, the type of the messages and the options.
  explicit BatchParts(node::control::SubmitBatch terms) : terms_(std::move(terms)) {}

  /// The part must have room for the message.
  void add(base::Bytes message);
  /// Takes the messages out, as the next request.
  [[nodiscard]] node::control::SubmitBatch cut(bool is_last);
  /// The part that was cut last is stored. `next` comes from its reply.
  void continue_after(std::string next) { terms_.after = std::move(next); }

  /// An empty part has room for any message.
  [[nodiscard]] bool has_room_for(const base::Bytes& message) const;
  [[nodiscard]] std::size_t count_held() const { return messages_.size(); }
  /// The messages of all parts that were cut.
  [[nodiscard]] std::uint64_t count_cut() const { return count_cut_; }

 private:
  node::control::SubmitBatch terms_;
  std::vector<base::Bytes> messages_;
  std::size_t bytes_ = 0;
  std::uint64_t count_cut_ = 0;
};

}  // namespace troupe::clients
