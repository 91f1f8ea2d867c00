#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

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

/// Ends a source. It comes when no reader has come in time, none will come, or the reader has ended.
struct StreamUnread {
  bool was_open = false;  ///< else it does not end a stream that has a reader
  TROUPE_MESSAGE(StreamUnread, was_open)
};

/// A pool asks a source. The answer comes when the handler that got the writer has returned.
struct StreamHandled {
  TROUPE_MESSAGE(StreamHandled)
};

/// How long to wait before sending again over a full link.
inline constexpr base::Duration stream_retry_pause = std::chrono::milliseconds{5};

/// Tells a source or an inbox one of the few messages that steer it. The message does not wait for
/// the running actor's store, needs no room in the mailbox, and is no dead letter if it is refused.
/// Returns false if the link has no room for it.
template <class M>
bool steer_stream(const AnyRef& to, M message) {
  Envelope envelope = Envelope::of(BlockKind::message, message_type<M>, std::move(message));
  envelope->target = to.id();
  envelope->is_accepted = true;
  return to.deliver(std::move(envelope)) != base::Outcome::mailbox_full;
}

/// The reference to a source in a Stream. The copies of a reply share a claim on the stream. If the
/// last one is destroyed while it has the claim, nobody can read the stream, and so that ends.
class StreamHandle : public ActorRef<Protocol<StreamDemand>> {
 public:
  StreamHandle() = default;
  explicit(false) StreamHandle(const ActorRef& source) : ActorRef(source) {}

  void claim();
  /// A reader has the stream, or the reference is encoded and so may be anywhere. Thread-safe.
  void release() const;
  /// Shares the claim of a reply, which is decoded and gets a claim if it has none. Returns false
  /// if the reply is no Stream.
  bool take_from(Envelope& reply, const void* context);
  /// Gives a claim to a reply from another node, if its shape shows that it is a Stream.
  static void claim_if_stream(Envelope& reply, const void* context);

 private:
  struct Claim;
  std::shared_ptr<Claim> claim_;
};

/// The state that a writer shares with its source. An item leaves when the writer's state is
/// stored, the reader has asked for it, and the link has room. The end follows the last item.
///
/// Thread-safe. Holds at most the reader's window of items, or `early_items_max` before it comes.
class StreamDoor : public std::enable_shared_from_this<StreamDoor> {
 public:
  enum class Caller : std::uint8_t { may_wait, has_waited, cannot_wait };
  static constexpr std::uint64_t early_items_max = 64;

  /// Spawns a source, and answers the request in hand with it. For a tell, the door is closed.
  [[nodiscard]] static std::shared_ptr<StreamDoor> open(ActorCell& writer);

  /// Reserves the right to send one item, and sets its number. Returns mailbox_full if the writer
  /// has to wait, and `stopped` after the end.
  [[nodiscard]] base::Outcome enter(Caller caller, std::uint64_t& number);
  /// Wakes the writer when it may write the next item, when the stream ends, or when another writer
  /// waits.
  void wait(Suspension writer);
  /// Sends an item after enter() has allowed it.
  [[nodiscard]] base::Outcome send(Envelope item);
  /// Whether an item waits for a full link.
  [[nodiscard]] bool is_held_up() const;
  /// Ends the stream. Only the first call counts.
  void end(bool is_complete, AskError error);
  /// Ends it with the exception that is being handled, and throws that on unless it is a Refusal.
  void end_by_exception();
  /// Ends the stream because the writer was destroyed. The reader gets an error.
  void let_go();
  /// Lives while the handler that got the writer runs.
  class Handling {
   public:
    explicit Handling(StreamDoor& door) : door_(door) {}
    ~Handling();
    Handling(const Handling&) = delete;
    Handling& operator=(const Handling&) = delete;

   private:
    StreamDoor& door_;
  };
  [[nodiscard]] bool is_over() const;

  // The functions below belong to the source.
  /// Tries a full link again.
  void retry();
  void demand(const StreamDemand& demand);
  void encode_by_name();
  void answer_when_handled(ReplyRight pool);
  /// Ends the stream because the reader has gone.
  void close();

 private:
  class Unstored;

  void send_ready();
  [[nodiscard]] Envelope take_ready() TROUPE_REQUIRES(mutex_);
  void note_refusal(Envelope message, AskError error) TROUPE_REQUIRES(mutex_);
  void set_end(bool is_complete, AskError error) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] AskError error_of_writer(const std::string& what) const;
  [[nodiscard]] bool is_granted() const TROUPE_REQUIRES(mutex_) {
    return written_ < demanded_ && !is_held_up_;
  }

  // Set by open().
  SystemCore* system_ = nullptr;
  base::ActorId actor_;
  AnyRef source_;

  mutable base::Mutex mutex_;
  AnyRef reader_ TROUPE_GUARDED_BY(mutex_);
  /// Items that wait for demand, or for a full link.
  std::deque<Envelope> kept_ TROUPE_GUARDED_BY(mutex_);
  // Numbers of items since the stream began.
  std::uint64_t demanded_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint64_t written_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint64_t sent_ TROUPE_GUARDED_BY(mutex_) = 0;
  /// How many items and ends wait for the store.
  std::uint64_t unstored_ TROUPE_GUARDED_BY(mutex_) = 0;
  /// Of an item that could not be sent. No later one is sent.
  base::Outcome refusal_ TROUPE_GUARDED_BY(mutex_) = base::Outcome::accepted;
  std::optional<StreamEnd> end_ TROUPE_GUARDED_BY(mutex_);
  bool is_end_sent_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_sending_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_held_up_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_by_name_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_closed_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_handled_ TROUPE_GUARDED_BY(mutex_) = true;
  bool is_let_go_ TROUPE_GUARDED_BY(mutex_) = false;
  /// In SystemCore::finished_streams().
  bool is_counted_ TROUPE_GUARDED_BY(mutex_) = false;
  Suspension writer_ TROUPE_GUARDED_BY(mutex_);
  /// Keeps the writing actor from sleeping and from moving.
  std::shared_ptr<void> pin_ TROUPE_GUARDED_BY(mutex_);
  std::vector<ReplyRight> pools_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace detail

}  // namespace troupe::actors

template <>
struct troupe::base::WireCodec<troupe::actors::detail::StreamHandle>
    : WireCodec<troupe::actors::AnyRef> {
  static void encode(WireWriter& out, const actors::detail::StreamHandle& handle) {
    handle.release();
    actors::detail::encode_ref(out, handle);
  }
};
