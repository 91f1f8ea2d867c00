#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "actors/actor_ref.hpp"
#include "actors/actor_system.hpp"
#include "actors/coroutine/suspension.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// Asks the source of a stream for more items, and says where to send them.
struct StreamDemand {
  std::uint64_t items = 0;
  AnyRef to;
  TROUPE_MESSAGE(StreamDemand, items, to)
};

/// Before the first demand: the reader does not know the items' type. It wants each as base::Bytes,
/// with structs as maps by field name.
struct StreamByName {
  TROUPE_MESSAGE(StreamByName)
};

/// Items are numbered from 0 without gaps.
template <class T>
struct StreamItem {
  std::uint64_t number = 0;
  T value{};
  TROUPE_MESSAGE(StreamItem, number, value)
};

struct StreamEnd {
  std::uint64_t items = 0;  ///< how many items were sent
  bool is_complete = false;
  AskError error;  ///< only if the stream is not complete
  TROUPE_MESSAGE(StreamEnd, items, is_complete, error)
};

namespace detail {

/// How long to wait before sending again over a full link.
inline constexpr base::Duration stream_retry_pause = std::chrono::milliseconds{5};

/// The state that a writer shares with its source. Thread-safe.
class StreamDoor : public std::enable_shared_from_this<StreamDoor> {
 public:
  enum class Entry : std::uint8_t { granted, wait, over };

  /// Reserves the right to send one item.
  [[nodiscard]] Entry enter();
  /// Wakes the writer when it may write the next item, when the stream ends, or when another writer
  /// waits.
  void wait(Suspension writer);
  /// Sends an item after enter() has allowed it. If the link to the reader's node is full, the item
  /// waits here, and no other may be sent before it.
  [[nodiscard]] base::Outcome send(Envelope item);
  /// Whether an item waits for a full link.
  [[nodiscard]] bool is_held_up() const;
  [[nodiscard]] std::uint64_t next_number() { return sent_++; }
  /// Ends the stream. Only the first call counts.
  void end(bool is_complete, AskError error);
  /// Ends the stream because the writer was destroyed. The reader gets an error.
  void let_go();
  /// Lives while the handler that got the writer runs. If the handler throws, the exception ends
  /// the stream. Belongs to the writer.
  class Handling {
   public:
    explicit Handling(StreamDoor& door) : door_(door) { door_.is_handled_ = true; }
    ~Handling();
    Handling(const Handling&) = delete;
    Handling& operator=(const Handling&) = delete;

   private:
    StreamDoor& door_;
  };
  [[nodiscard]] bool is_over() const;

  // The functions below belong to the source.
  void set_source(const AnyRef& source);
  /// Sends the items that wait for a full link. Returns false if the link is still full.
  [[nodiscard]] bool send_kept();
  void demand(const StreamDemand& demand);
  void encode_by_name();
  /// Ends the stream because the reader has gone.
  void close();

 private:
  [[nodiscard]] base::Outcome send_when_stored(const AnyRef& reader, Envelope message);
  [[nodiscard]] base::Outcome send_or_keep(const AnyRef& reader, Envelope message);
  [[nodiscard]] bool is_granted() const TROUPE_REQUIRES(mutex_) {
    return credit_ != 0 && !is_held_up_;
  }

  mutable base::Mutex mutex_;
  AnyRef source_ TROUPE_GUARDED_BY(mutex_);
  AnyRef reader_ TROUPE_GUARDED_BY(mutex_);
  /// Items that wait for a full link: at most one, and the end of the stream.
  std::deque<Envelope> kept_ TROUPE_GUARDED_BY(mutex_);
  bool is_held_up_ TROUPE_GUARDED_BY(mutex_) = false;
  std::uint64_t credit_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::optional<StreamEnd> end_ TROUPE_GUARDED_BY(mutex_);
  bool is_by_name_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_closed_ TROUPE_GUARDED_BY(mutex_) = false;
  Suspension writer_ TROUPE_GUARDED_BY(mutex_);
  // The members below belong to the writer.
  std::uint64_t sent_ = 0;
  bool is_handled_ = false;
  bool is_let_go_ = false;
};

/// Spawns the source as a child of the running actor. Returns an empty reference if that actor is
/// ending.
[[nodiscard]] ActorRef<Protocol<StreamDemand>> spawn_source(ActorCell& cell,
                                                            std::shared_ptr<StreamDoor> door);

}  // namespace detail

}  // namespace troupe::actors
