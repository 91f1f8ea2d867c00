#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "base/bytes.hpp"
#include "protocol/batch_messages.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::clients {

/// Cuts the encoded messages of a batch into parts, and keeps each until it is stored. It sends
/// nothing.
///
/// Not thread-safe. It holds the part that is being filled, and the open ones: those that are cut,
/// and not yet known to be stored.
class BatchParts {
 public:
  static constexpr std::size_t open_parts_max = 8;
  static constexpr std::size_t open_bytes_max = open_parts_max * node::control::batch_part_bytes;

  /// `terms` has what all parts share: the pool, the type of the messages and the options. No other
  /// submitter of the batch has this `name`.
  BatchParts(node::control::SubmitBatch terms, std::string name)
      : terms_(std::move(terms)), name_(std::move(name)) {}

  /// The part must have room for the message.
  void add(base::CompactValue message);
  /// Takes the messages out, as the last open part. It may be sent before the others are answered.
  const node::control::SubmitBatch& cut(bool is_last);
  /// The first open part is stored. From now on the next one may be sent by itself.
  void note_stored(const node::control::BatchSubmitted& reply);

  /// A part without messages that follows the stored ones.
  [[nodiscard]] const node::control::SubmitBatch& terms() const { return terms_; }
  /// An empty part has room for any message.
  [[nodiscard]] bool has_room_for(const base::Bytes& message) const;
  [[nodiscard]] const std::deque<node::control::SubmitBatch>& open() const { return open_; }
  /// Whether parts may be sent before their turn. That holds once the first one is stored.
  [[nodiscard]] bool may_send_ahead() const { return may_send_ahead_; }
  /// Whether a part has to be stored before another one is cut.
  [[nodiscard]] bool must_wait() const;
  [[nodiscard]] std::size_t count_held() const { return held_.messages.size(); }
  /// The messages of all parts that are stored.
  [[nodiscard]] std::uint64_t count_stored() const { return count_stored_; }

 private:
  node::control::SubmitBatch terms_;
  std::string name_;
  node::control::SubmitBatch held_;  ///< has only messages
  std::size_t bytes_ = 0;
  std::deque<node::control::SubmitBatch> open_;
  std::size_t open_bytes_ = 0;
  std::uint64_t parts_cut_ = 0;
  std::uint64_t count_stored_ = 0;
  bool may_send_ahead_ = false;
};

}  // namespace troupe::clients
