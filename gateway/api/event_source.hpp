#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "gateway/api/batch_reads.hpp"
#include "gateway/api/calls.hpp"
#include "gateway/api/converter.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node::gateway {

/// Some server-sent events.
struct EventBatch {
  std::string text{};
  std::int64_t count = 0;
  std::int64_t missed = 0;  ///< before these; -1: nobody knows how many
  bool is_last = false;
  base::Duration pause{};         ///< before the next batch is asked for
  AnswerRoom::Booking booking{};  ///< if they were booked before they were read
};

/// Turns the replies to a repeated control message into events. Owned by one HTTP thread.
class EventSource {
 public:
  using Got = std::function<void(Checked<EventBatch>)>;

  virtual ~EventSource() = default;
  /// One call at a time, which the source outlives. The first one does not wait for events.
  virtual void next(Got got) = 0;
  /// Nobody reads any more.
  virtual void close() {}
};

/// The empty topic has the groups of control::Events.
[[nodiscard]] std::unique_ptr<EventSource> topic_source(Calls& calls, std::string topic);
/// The items of a reply of the type troupe::Stream, then the event `end` or `error`.
[[nodiscard]] std::unique_ptr<EventSource> stream_source(Calls& calls, Converter& converter,
                                                         base::Bytes stream);
/// The event `result` for each from a position on, and `status` after each change. Then `end`, or
/// `error` if the batch has expired. A cursor follows each result as a bare id.
[[nodiscard]] std::unique_ptr<EventSource> batch_source(Calls& calls, BatchReads& reads,
                                                        Converter& converter,
                                                        control::BatchStatus batch,
                                                        std::uint64_t from);
/// A plain position stays as it is. Fails with 404 for the cursor of another batch.
[[nodiscard]] Checked<std::uint64_t> position_in(const control::BatchStatus& batch,
                                                 std::uint64_t cursor);

}  // namespace troupe::node::gateway
