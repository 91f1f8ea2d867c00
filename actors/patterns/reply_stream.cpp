#include "actors/patterns/reply_stream.hpp"

#include <algorithm>
#include <exception>
#include <limits>

#include "actors/cell/stored_actor.hpp"

namespace troupe::actors::detail {

namespace {

/// The source sends it to itself when no reader has come in time, or when the reader has ended.
struct StreamUnread {
  bool was_open = false;
  TROUPE_MESSAGE(StreamUnread, was_open)
};

/// The source sends it to itself when an item waits for a full link.
struct StreamHeldUp {
  TROUPE_MESSAGE(StreamHeldUp)
};

/// Takes the reader's demand, sends again what a full link refused, and ends with the reader.
class StreamSource final : public Actor {
 public:
  using Protocol = actors::Protocol<StreamDemand, StreamByName, StreamUnread, StreamHeldUp>;
  explicit StreamSource(std::shared_ptr<StreamDoor> door) : door_(std::move(door)) {}
  ~StreamSource() override { door_->close(); }

  void on_start() override { after(stream_open_max, StreamUnread{}); }
  void on(const StreamDemand& m) {
    if (!is_open_) {
      is_open_ = true;
      watch(m.to);
    }
    door_->demand(m);
  }
  void on(const StreamByName&) { door_->encode_by_name(); }
  void on(const StreamHeldUp&) {
    if (!door_->send_kept()) {
      after(stream_retry_pause, StreamHeldUp{});
    }
  }
  void on(const StreamUnread& m) {
    if (m.was_open || !is_open_) {
      stop();
    }
  }
  void on(const Terminated&) {
    // After the loss of its node, the reader's last demand may still be in the mailbox.
    if (self_as<StreamSource>().tell(StreamUnread{.was_open = true}) != base::Outcome::accepted) {
      stop();
    }
  }

 private:
  std::shared_ptr<StreamDoor> door_;
  bool is_open_ = false;
};

/// A StreamItem<T> as a StreamItem<base::Bytes>.
Envelope with_encoded_value(const MessageBlock& item) {
  base::Bytes map;
  encode_body(item, map, true);
  base::WireReader in{map};
  std::uint32_t fields = 0;
  StreamItem<base::Bytes> encoded;
  const bool is_at_value = in.enter_map(fields) && in.skip() &&
                           in.unsigned_integer(encoded.number, UINT64_MAX) && in.skip();
  TROUPE_CHECK(is_at_value, "an item has its number before its value");
  base::append(encoded.value, base::ByteView{map}.last(in.remaining_bytes()));
  return Envelope::of(BlockKind::message, message_type<StreamItem<base::Bytes>>, std::move(encoded));
}

/// At most two demands and two messages of its own are under way.
constexpr std::uint32_t source_messages_max = 8;

}  // namespace

StreamDoor::Entry StreamDoor::enter() {
  base::MutexLock lock{mutex_};
  if (is_closed_ || end_) {
    return Entry::over;
  }
  if (!is_granted()) {
    return Entry::wait;
  }
  --credit_;
  return Entry::granted;
}

void StreamDoor::wait(Suspension writer) {
  {
    base::MutexLock lock{mutex_};
    if (!is_closed_ && !end_ && !is_granted()) {
      std::swap(writer_, writer);
    }
  }
  if (writer) {
    writer.resume();
  }
}

base::Outcome StreamDoor::send(Envelope item) {
  AnyRef reader;
  bool is_by_name = false;
  {
    base::MutexLock lock{mutex_};
    reader = reader_;
    is_by_name = is_by_name_;
  }
  if (is_by_name) {
    item = with_encoded_value(*item);
  }
  const base::Outcome outcome = send_when_stored(reader, std::move(item));
  if (outcome != base::Outcome::accepted) {
    end(false, {AskError::Kind::may_have_run, outcome, "an item of the stream was not accepted"});
  }
  return outcome;
}

/// If the writer has TROUPE_STATE, the message waits like all that the writer sends.
base::Outcome StreamDoor::send_when_stored(const AnyRef& reader, Envelope message) {
  StoredActor* writer = ActorCell::current_stored();
  if (writer == nullptr) {
    return send_or_keep(reader, std::move(message));
  }
  message->sender = writer->cell().id();
  writer->keeper().call_when_stored(
      [self = shared_from_this(), reader, held = std::make_shared<Envelope>(std::move(message))] {
        (void)self->send_or_keep(reader, std::move(*held));
      });
  return base::Outcome::accepted;
}

/// Sends the message, or keeps it behind those that wait already.
base::Outcome StreamDoor::send_or_keep(const AnyRef& reader, Envelope message) {
  message->target = reader.id();
  if (const ActorCell* sender = ActorCell::current()) {
    message->sender = sender->id();
  }
  if (!is_held_up()) {
    const base::Outcome outcome = reader.deliver(std::move(message));
    if (outcome != base::Outcome::mailbox_full) {
      if (outcome != base::Outcome::accepted && reader) {
        reader.sink()->system().reject(message, outcome);
      }
      return outcome;
    }
  }
  AnyRef source;
  {
    base::MutexLock lock{mutex_};
    kept_.push_back(std::move(message));
    source = std::exchange(is_held_up_, true) ? AnyRef{} : source_;
  }
  if (source) {
    (void)ActorRef<Protocol<StreamHeldUp>>{source}.tell(StreamHeldUp{});
  }
  return base::Outcome::accepted;
}

bool StreamDoor::send_kept() {
  for (;;) {
    Envelope next;
    AnyRef reader;
    Suspension writer;
    {
      base::MutexLock lock{mutex_};
      reader = reader_;
      if (kept_.empty()) {
        is_held_up_ = false;
        writer = is_granted() ? std::exchange(writer_, Suspension{}) : Suspension{};
      } else {
        next = std::move(kept_.front());
        kept_.pop_front();
      }
    }
    if (!next) {
      writer.resume();
      return true;
    }
    const base::Outcome outcome = reader.deliver(std::move(next));
    if (outcome == base::Outcome::mailbox_full) {
      base::MutexLock lock{mutex_};
      kept_.push_front(std::move(next));
      return false;
    }
    if (outcome != base::Outcome::accepted && reader) {
      reader.sink()->system().reject(next, outcome);
    }
  }
}

bool StreamDoor::is_held_up() const {
  base::MutexLock lock{mutex_};
  return is_held_up_;
}

void StreamDoor::set_source(const AnyRef& source) {
  base::MutexLock lock{mutex_};
  source_ = source;
}

void StreamDoor::end(bool is_complete, AskError error) {
  AnyRef reader;
  // The end stays behind the items, unless their handler may have failed and is never stored.
  const bool is_in_order = is_complete || error.outcome != base::Outcome::stopped;
  StreamEnd how{sent_, is_complete, std::move(error)};
  Suspension writer;
  {
    base::MutexLock lock{mutex_};
    if (end_ || is_closed_) {
      return;
    }
    end_ = how;
    reader = reader_;
    writer = std::exchange(writer_, Suspension{});
  }
  if (writer) {
    writer.resume();
  }
  if (reader) {
    Envelope message = Envelope::of(BlockKind::message, message_type<StreamEnd>, std::move(how));
    (void)(is_in_order ? send_when_stored(reader, std::move(message))
                       : send_or_keep(reader, std::move(message)));
  }
}

void StreamDoor::let_go() {
  if (is_handled_ && std::uncaught_exceptions() > 0) {
    is_let_go_ = true;
    return;
  }
  end(false, {AskError::Kind::may_have_run, base::Outcome::stopped,
              "the actor let go of the stream before its end"});
}

StreamDoor::Handling::~Handling() {
  door_.is_handled_ = false;
  if (door_.is_let_go_) {
    door_.let_go();
  }
}

bool StreamDoor::is_over() const {
  base::MutexLock lock{mutex_};
  return is_closed_ || end_.has_value();
}

void StreamDoor::demand(const StreamDemand& demand) {
  Suspension writer;
  std::optional<StreamEnd> late;
  {
    base::MutexLock lock{mutex_};
    if (!reader_) {
      reader_ = demand.to;
      late = end_;
    }
    credit_ += std::min(demand.items, std::numeric_limits<std::uint64_t>::max() - credit_);
    if (is_granted()) {
      writer = std::exchange(writer_, Suspension{});
    }
  }
  if (late) {
    (void)send_or_keep(demand.to,
                       Envelope::of(BlockKind::message, message_type<StreamEnd>, std::move(*late)));
  }
  if (writer) {
    writer.resume();
  }
}

void StreamDoor::encode_by_name() {
  base::MutexLock lock{mutex_};
  is_by_name_ = true;
}

void StreamDoor::close() {
  Suspension writer;
  std::deque<Envelope> kept;
  {
    base::MutexLock lock{mutex_};
    is_closed_ = true;
    kept.swap(kept_);
    writer = std::exchange(writer_, Suspension{});
  }
  if (writer) {
    writer.resume();
  }
}

ActorRef<Protocol<StreamDemand>> spawn_source(ActorCell& cell, std::shared_ptr<StreamDoor> door) {
  auto source = cell.system().handle().spawn_any(
      actor_type<StreamSource>(),
      [door]() -> std::unique_ptr<Actor> { return std::make_unique<StreamSource>(door); },
      {.mailbox_messages_max = source_messages_max, .restart = {.restart = Restart::temporary}},
      &cell);
  if (!source.ok()) {
    door->close();
    return {};
  }
  door->set_source(source.value());
  return ActorRef<Protocol<StreamDemand>>{source.value()};
}

}  // namespace troupe::actors::detail
