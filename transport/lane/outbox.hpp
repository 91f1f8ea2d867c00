#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.hpp"
#include "base/outcome.hpp"
#include "transport/frame.hpp"
#include "transport/lane/flow_table.hpp"
#include "transport/lane/frame_memory.hpp"
#include "transport/transport.hpp"

namespace troupe::transport {

/// Notices have room of their own, which messages cannot fill.
enum class Room : std::uint8_t { of_messages, of_notices };

struct OutboxOptions {
  /// Bytes that are not sent or not acknowledged yet. Further records end as mailbox_full.
  std::size_t bytes_max = 64U << 20U;
  /// Additional room, for notices only.
  std::size_t notice_bytes_max = 1U << 20U;
  /// A batch of this size is closed; with records of 1 KiB or more, one of four times the size.
  /// A single larger record still fits.
  std::size_t batch_bytes_max = 64U << 10U;
};

/// The bytes in all outboxes of a transport, and the memory for their frames. Thread-safe. Shared by
/// them.
struct OutboxTotal {
  explicit OutboxTotal(std::size_t max) : bytes_max(max) {}
  const std::shared_ptr<FrameMemory> memory = std::make_shared<FrameMemory>();
  std::atomic<std::size_t> bytes{0};  ///< without the open frame of each outbox
  const std::size_t bytes_max;        ///< beyond it no outbox begins another frame with messages
};

/// The records that wait to be sent to one peer, gathered into batches.
///
/// Thread-safe, but one thread at a time may take() and release(). Owns the records
/// until take(). A full outbox refuses a record; it never blocks.
class Outbox {
 public:
  /// A frame with room for its header in front.
  struct Gathered {
    base::Bytes frame;
    std::uint32_t record_count = 0;
    std::uint32_t tell_count = 0;  ///< of those that put() has taken
  };
  struct Pushed {
    base::Outcome outcome;
    bool ring;  ///< the caller has to tell the transport that there are frames
    bool is_frame_full = false;  ///< a frame is complete, and should leave soon
  };

  /// Without `total` only its own bytes are bounded.
  explicit Outbox(OutboxOptions options, std::shared_ptr<OutboxTotal> total = nullptr)
      : options_(options), total_(std::move(total)) {}
  ~Outbox();
  Outbox(const Outbox&) = delete;
  Outbox& operator=(const Outbox&) = delete;

  /// Takes whole records, among which are so many `tells`.
  [[nodiscard]] Pushed push(base::ByteView records, Room room = Room::of_messages,
                            std::uint32_t tells = 0) TROUPE_EXCLUDES(mutex_);
  /// Takes a message if the peer has a place for it, else returns mailbox_full. Names its receiver
  /// only if that differs from the last one in the frame.
  [[nodiscard]] Pushed put(const Outgoing& message) TROUPE_EXCLUDES(mutex_);

  /// The peer tells how many messages it takes for an actor. If that ends the flow, the answer is
  /// written here, behind all messages.
  [[nodiscard]] Pushed hear(const base::Credit& credit) TROUPE_EXCLUDES(mutex_);

  /// The next frame, or nothing if the outbox is empty. The next push() then rings.
  [[nodiscard]] std::optional<Gathered> take() TROUPE_EXCLUDES(mutex_);
  /// Makes room for as many bytes as the peer has acknowledged. True if a notice or
  /// put() was refused before: try it again.
  [[nodiscard]] bool release(std::size_t bytes) TROUPE_EXCLUDES(mutex_);
  /// Returns the frames that were not taken. Every later push() ends as node_lost.
  [[nodiscard]] std::vector<Gathered> close() TROUPE_EXCLUDES(mutex_);

  [[nodiscard]] std::size_t bytes() const TROUPE_EXCLUDES(mutex_);
  /// Without `heard_frames`.
  [[nodiscard]] LinkProgress progress() const TROUPE_EXCLUDES(mutex_);

 private:
  /// The sums of all frames up to one that has tells.
  struct Sums {
    std::uint64_t bytes = 0;
    std::uint64_t tells = 0;
  };

  /// Fills places of a flow. Returns false if there is none.
  bool fill(std::uint64_t flow, std::uint32_t places, bool may_exceed) TROUPE_REQUIRES(mutex_);
  Pushed put_large(const Outgoing& message, std::uint64_t flow, std::uint32_t places)
      TROUPE_EXCLUDES(mutex_);
  /// Puts records into frames of their own.
  Pushed push_large(base::ByteView records, Room room, std::uint32_t tells) TROUPE_EXCLUDES(mutex_);
  [[nodiscard]] std::size_t batch_bytes_with(std::size_t record_bytes) const;
  /// Whether so many bytes may be added.
  base::Outcome check_room(std::size_t bytes, Room room) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] Pushed write(base::ByteView records, Room room) TROUPE_REQUIRES(mutex_);
  /// Makes sure that the open frame has room for `bytes` more. Returns where they go, or null and
  /// why not.
  std::byte* make_room(std::size_t bytes, Room room, base::Outcome& outcome)
      TROUPE_REQUIRES(mutex_);
  Pushed finish(const std::byte* end) TROUPE_REQUIRES(mutex_);
  void seal() TROUPE_REQUIRES(mutex_);
  /// Counts these bytes in the total, or not any more.
  void count(std::size_t bytes) TROUPE_REQUIRES(mutex_);
  void discount(std::size_t bytes) TROUPE_REQUIRES(mutex_);

  // put() needs the first three cache lines. Several threads that send at once pass them on.
  alignas(64) mutable base::Mutex mutex_;
  /// The open frame. Its first used_ bytes are written; 0 if there is none.
  std::size_t used_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t bytes_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool known_ TROUPE_GUARDED_BY(mutex_) = false;
  bool has_refused_ TROUPE_GUARDED_BY(mutex_) = false;
  bool closed_ TROUPE_GUARDED_BY(mutex_) = false;
  bool has_sealed_ TROUPE_GUARDED_BY(mutex_) = false;  ///< since the last finish()
  Gathered open_ TROUPE_GUARDED_BY(mutex_);
  /// The receiver that the open frame has named last.
  std::optional<base::To> named_ TROUPE_GUARDED_BY(mutex_);
  FlowTable flows_ TROUPE_GUARDED_BY(mutex_);
  const OutboxOptions options_;

  const std::shared_ptr<OutboxTotal> total_;
  std::deque<Gathered> sealed_ TROUPE_GUARDED_BY(mutex_);
  std::size_t counted_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< in the total
  std::size_t reserve_bytes_ TROUPE_GUARDED_BY(mutex_) = 512;
  Sums taken_ TROUPE_GUARDED_BY(mutex_);
  Sums released_ TROUPE_GUARDED_BY(mutex_);
  std::deque<Sums> in_flight_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::transport
