#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "base/clock.hpp"
#include "transport/frame.hpp"

namespace troupe::transport {

struct SessionOptions {
  /// A received batch is acknowledged after this time at the latest.
  base::Duration acknowledgement_delay = std::chrono::milliseconds{20};
  /// It is acknowledged at once if this many bytes wait for it.
  std::size_t acknowledgement_bytes = 1U << 20U;
};

/// One lane between two node incarnations, in both directions. It numbers frames, keeps them until
/// they are acknowledged, and repeats them after a break. So frames arrive exactly once and in
/// order.
///
/// Has no socket and no clock. Not thread-safe. Shares sent frames with the network until they are
/// acknowledged. The caller of keep() bounds their bytes (see Outbox).
class Session {
 public:
  enum class Arrival {
    deliver,    ///< the next in order: deliver its records
    duplicate,  ///< has been delivered before
    gap,        ///< an earlier one is missing; the sender repeats both
    control,    ///< sequence 0: only an acknowledgement
  };
  struct Received {
    Arrival arrival = Arrival::control;
    std::size_t released_bytes = 0;    ///< of sent frames that are acknowledged now
    bool acknowledges_unsent = false;  ///< the acknowledgement was wrong and is ignored
    std::optional<base::TimePoint> asked{};  ///< when the newest of these frames was made
  };

  explicit Session(SessionOptions options = {}) : options_(options) {}

  /// The sequence that the next kept frame must carry.
  [[nodiscard]] std::uint64_t next_sequence() const { return first_ + kept_.size(); }
  [[nodiscard]] BatchHeader next_header(std::uint8_t lane, base::TimePoint now) const {
    return {.lane = lane, .sequence = next_sequence(), .acknowledgement = arrived_, .sent = now};
  }
  void keep(Frame frame, base::TimePoint made = {});

  /// The oldest frame that was not written to the current connection, or null.
  [[nodiscard]] const Frame* unwritten() const;
  /// Marks the frame of unwritten() as written. Returns whether an earlier connection had written
  /// it.
  bool mark_written(base::TimePoint now);
  /// A new connection is open. All kept frames are written again, and the last acknowledgement,
  /// too, because the old connection may have lost them.
  void reconnected(base::TimePoint now);

  /// Takes a batch of the other side. `bytes` is the size of its frame.
  [[nodiscard]] Received receive(const BatchHeader& header, std::size_t bytes, base::TimePoint now);

  /// The last sequence that has arrived. Every outgoing header carries it.
  [[nodiscard]] std::uint64_t acknowledgement() const { return arrived_; }
  /// A header with acknowledgement() was written.
  void mark_acknowledged();
  /// The latest time for the next acknowledgement, or time_never if none is due.
  [[nodiscard]] base::TimePoint acknowledgement_due() const { return due_; }

  /// When the other side acknowledged something last while frames were waiting; time_never if none
  /// waits.
  [[nodiscard]] base::TimePoint waiting_since() const;

  /// A frame has arrived that the other side made at this time of our clock.
  void note_made(base::TimePoint made, base::TimePoint now) {
    lag_ = now - made;
    arrived_at_ = now;
  }
  /// When the connection counts as broken, unless an acknowledgement comes before. That is
  /// `timeout` after waiting_since(), and later on a link that has proved slow.
  [[nodiscard]] base::TimePoint silent_at(base::Duration timeout) const;
  /// The connection is given up at silent_at(), although the other side is heard.
  void note_stall();

  /// Kept frames, oldest first.
  [[nodiscard]] const std::deque<Frame>& unacknowledged() const { return kept_; }

 private:
  Received release_up_to(std::uint64_t acknowledged, base::TimePoint now);

  SessionOptions options_;
  std::deque<Frame> kept_;
  std::deque<base::TimePoint> made_;   // for each of kept_
  std::uint64_t first_ = 1;            // the sequence of kept_.front()
  std::size_t written_ = 0;            // how many of kept_ this connection has carried
  std::uint64_t highest_written_ = 0;  // by any connection
  base::TimePoint progress_at_{};
  std::uint32_t stalls_ = 0;  // since everything was acknowledged
  base::Duration lag_{};      // of the last frame that has arrived
  base::TimePoint arrived_at_{};

  std::uint64_t arrived_ = 0;
  std::size_t bytes_unacknowledged_ = 0;
  base::TimePoint due_ = base::time_never;
};

}  // namespace troupe::transport
