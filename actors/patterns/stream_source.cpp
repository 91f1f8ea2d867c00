#include "actors/patterns/stream_source.hpp"

#include <algorithm>
#include <exception>
#include <limits>

#include "actors/cell/cell_parts.hpp"
#include "actors/patterns/reply_stream.hpp"

namespace troupe::actors::detail {

namespace {

/// To a source: an item waits for a full link.
struct StreamHeldUp {
  bool has_waited = false;
  TROUPE_MESSAGE(StreamHeldUp, has_waited)
};

/// The timer of a source that waits for a reader on another node.
struct StreamUnopened {
  TROUPE_MESSAGE(StreamUnopened)
};
constexpr base::Duration unopened_interval = std::chrono::milliseconds{250};

/// Only a few demands, requests of pools and messages of its own are under way.
constexpr std::uint32_t source_messages_max = 16;

/// Takes the reader's demand, sends again what a full link refused, and ends with the reader.
///
/// It is no child of the writer. The notice of its end would overtake the items that wait for the
/// store or lie on a link, and the reader of a finished stream would get an error.
class StreamSource final : public Actor {
 public:
  using Protocol = actors::Protocol<StreamDemand, StreamByName, StreamUnread, StreamHandled,
                                    StreamHeldUp, StreamUnopened>;
  /// `request` is empty unless an actor on another node has asked.
  StreamSource(std::shared_ptr<StreamDoor> door, const AnyRef& request)
      : door_(std::move(door)), request_(request) {}
  ~StreamSource() override { door_->close(); }

  void on_start() override {
    after(stream_open_max, StreamUnread{});
    if (request_) {
      after(unopened_interval, StreamUnopened{});
    }
  }
  void on(const StreamDemand& m) {
    if (!reader_) {
      reader_ = m.to;
      watch(m.to);
    }
    if (m.to == reader_) {
      door_->demand(m);
    } else {  // its demand would overfill the window of the first reader
      steer_stream(m.to,
                   StreamEnd{.error = {AskError::Kind::may_have_run, base::Outcome::refused,
                                       "the stream has a reader already: ask once for each"}});
    }
  }
  void on(const StreamByName&) { door_->encode_by_name(); }
  void on(const StreamHandled&, ReplyTo<void> pool) { door_->answer_when_handled(right_of(pool)); }
  void on(const StreamHeldUp& m) {
    if (m.has_waited) {
      door_->retry();
    } else {
      after(stream_retry_pause, StreamHeldUp{.has_waited = true});
    }
  }
  void on(const StreamUnopened& m) {
    if (reader_) {
      return;
    }
    // The claim on the stream is lost with that node, so nothing else would free the writer.
    if (request_.sink()->prospect(request_.id()) == base::Outcome::node_lost) {
      stop();
    } else {
      after(unopened_interval, m);
    }
  }
  void on(const StreamUnread& m) {
    if (m.was_open || !reader_) {
      stop();
    }
  }
  void on(const Terminated&) {
    // After the loss of its node, the reader's last demand may still be in the mailbox.
    steer_stream(self(), StreamUnread{.was_open = true});
  }

 private:
  std::shared_ptr<StreamDoor> door_;
  AnyRef request_;
  AnyRef reader_;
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
  return Envelope::of(BlockKind::message, message_type<StreamItem<base::Bytes>>,
                      std::move(encoded));
}

/// Returns why the message was not sent. It stays with the caller then.
std::optional<AskError> send_to_reader(const AnyRef& reader, base::ActorId writer,
                                       Envelope& message, bool is_by_name) {
  Envelope encoded;
  try {
    if (is_by_name && message->type != &message_type<StreamEnd>) {
      encoded = with_encoded_value(*message);
    }
  } catch (...) {  // a field's own codec
    return AskError{AskError::Kind::may_have_run, base::Outcome::refused,
                    "an item of the stream could not be encoded: " + text_of_exception()};
  }
  Envelope& sent = encoded ? encoded : message;
  sent->target = reader.id();
  sent->sender = writer;
  const base::Outcome outcome = reader.deliver(std::move(sent));
  if (outcome == base::Outcome::accepted) {
    return std::nullopt;
  }
  // NOLINTNEXTLINE(bugprone-use-after-move): a refused message stays with the caller
  if (outcome != base::Outcome::mailbox_full && reader && sent) {
    reader.sink()->system().reject(sent, outcome);
  }
  return AskError{AskError::Kind::may_have_run, outcome, "an item of the stream was not accepted"};
}

}  // namespace

/// An item, or the end if it is empty, that waits like all that an actor with TROUPE_STATE sends.
/// The door has counted it in `unstored_`.
class StreamDoor::Unstored {
 public:
  static void hold(StoredActor& writer, StreamDoor& door, Envelope item) {
    // As a message, so that it is undone with its handler.
    (void)writer.keeper().send_when_stored({}, held_call(call_for(door, std::move(item))));
  }
  /// An error holds even so.
  static void hold_error(StoredActor& writer, StreamDoor& door) {
    writer.keeper().call_when_stored(call_for(door, {}));
  }

  Unstored(StreamDoor& door, Envelope item)
      : door_(door.shared_from_this()), item_(std::move(item)) {}
  Unstored(const Unstored&) = delete;
  Unstored& operator=(const Unstored&) = delete;
  /// If its step was rolled back or its save has failed, a finish() does not count either (G15).
  ~Unstored() {
    if (!door_) {
      return;
    }
    StreamDoor& door = *door_;
    AskError error =
        door.error_of_writer("its writer was undone or has ended before its state was stored");
    {
      base::MutexLock lock{door.mutex_};
      --door.unstored_;
      const bool is_refused =
          item_ && door.end_ && door.end_->error.kind == AskError::Kind::refusal;
      if (!door.end_ || !(door.end_->error.is_exception() || is_refused)) {
        door.set_end(false, std::move(error));
      }
    }
    door.send_ready();
  }

 private:
  static BlockFunction<void()> call_for(StreamDoor& door, Envelope item) {
    return [held = std::make_shared<Unstored>(door, std::move(item))] { held->on_stored(); };
  }
  void on_stored() {
    const std::shared_ptr<StreamDoor> owner = std::exchange(door_, nullptr);
    StreamDoor& door = *owner;
    {
      base::MutexLock lock{door.mutex_};
      --door.unstored_;
      if (item_) {
        door.kept_.push_back(std::move(item_));
      }
    }
    door.send_ready();
  }

  std::shared_ptr<StreamDoor> door_;
  Envelope item_;
};

std::shared_ptr<StreamDoor> StreamDoor::open(ActorCell& writer) {
  auto door = std::make_shared<StreamDoor>();
  StreamDoor& own = *door;
  own.system_ = &writer.system();
  own.actor_ = writer.id();
  if (!writer.is_asked()) {
    own.close();
    return door;
  }
  const auto cut_off = [weak = own.weak_from_this()] {
    if (const auto left = weak.lock()) {
      left->let_go();
    }
  };
  {
    base::MutexLock lock{own.mutex_};
    own.pin_ = writer.parts().use_rare().streams.add({.cut_off = cut_off});
  }
  // A client is no actor. It may read through another node than the one that has passed its ask on.
  const ReplyAddress asker = writer.request_in_hand();
  const bool is_remote_actor = asker.sink != &writer.system().requests() &&
                               (writer.sender().value & ~MessageBlock::remote_sender.value) != 0;
  const auto source = writer.system().handle().spawn<StreamSource>(
      {.mailbox_messages_max = source_messages_max, .restart = {.restart = Restart::temporary}},
      door, is_remote_actor ? AnyRef{*asker.sink, asker.request} : AnyRef{});
  AnyStream stream;
  if (source.ok()) {
    own.source_ = source.value();
    stream.source = ActorRef<Protocol<StreamDemand>>{own.source_};
    stream.source.claim();
  } else {
    own.close();
  }
  writer.reply(Envelope::of(BlockKind::reply, message_type<AnyStream>, std::move(stream)));
  if (StoredActor* const stored = ActorCell::current_stored()) {
    stored->keeper().let_reply_outlast_undo();  // a refusal comes through the stream
  }
  return door;
}

// Writing.

base::Outcome StreamDoor::enter(Caller caller, std::uint64_t& number) {
  base::MutexLock lock{mutex_};
  if (is_closed_ || end_) {
    return base::Outcome::stopped;
  }
  // No reader can have asked yet when a handler begins.
  const bool is_early = caller == Caller::cannot_wait && !reader_ && written_ < early_items_max;
  // An earlier item may have left the store and filled the link since the writer was woken.
  const bool was_granted = caller == Caller::has_waited && written_ < demanded_;
  if (!is_granted() && !is_early && !was_granted) {
    return base::Outcome::mailbox_full;
  }
  number = written_++;
  return base::Outcome::accepted;
}

void StreamDoor::wait(Suspension writer) {
  {
    base::MutexLock lock{mutex_};
    if (!is_closed_ && !end_ && !is_granted()) {
      std::swap(writer_, writer);
    }
  }
  writer.resume();
}

base::Outcome StreamDoor::send(Envelope item) {
  if (StoredActor* const stored = ActorCell::current_stored()) {
    {
      base::MutexLock lock{mutex_};
      ++unstored_;
    }
    Unstored::hold(*stored, *this, std::move(item));
    return base::Outcome::accepted;
  }
  {
    base::MutexLock lock{mutex_};
    kept_.push_back(std::move(item));
  }
  send_ready();
  base::MutexLock lock{mutex_};
  return refusal_;
}

bool StreamDoor::is_held_up() const {
  base::MutexLock lock{mutex_};
  return is_held_up_;
}

// Sending.

/// Follows each change. One thread sends at a time, which keeps the items in order (G2).
void StreamDoor::send_ready() {
  Suspension writer;
  bool is_full = false;
  Envelope message;
  std::optional<AskError> error;
  for (bool is_sender = false;; is_sender = true) {
    AnyRef reader;
    bool is_by_name = false;
    {
      base::MutexLock lock{mutex_};
      if (is_sending_ && !is_sender) {
        return;  // that thread looks again
      }
      if (error) {
        is_full = error->outcome == base::Outcome::mailbox_full;
        note_refusal(std::exchange(message, {}), *error);
      }
      message = take_ready();
      is_sending_ = static_cast<bool>(message);
      if (!is_sending_) {
        writer = is_closed_ || end_ || is_granted() ? std::exchange(writer_, {}) : Suspension{};
        break;
      }
      reader = reader_;
      is_by_name = is_by_name_;
    }
    error = send_to_reader(reader, actor_, message, is_by_name);
  }
  if (is_full) {
    steer_stream(source_, StreamHeldUp{});
  }
  writer.resume();
}

/// Empty if nothing can be sent now.
Envelope StreamDoor::take_ready() {
  if (is_closed_ || refusal_ != base::Outcome::accepted) {
    kept_.clear();
  }
  if (!reader_ || is_closed_ || is_held_up_ || is_end_sent_) {
    return {};
  }
  if (!kept_.empty() && sent_ < demanded_) {
    Envelope item = std::move(kept_.front());
    kept_.pop_front();
    ++sent_;
    return item;
  }
  // An error waits too: the writer's stored state counts the earlier items as written.
  if (!end_ || !kept_.empty() || unstored_ > 0) {
    return {};
  }
  is_end_sent_ = true;
  return Envelope::of(BlockKind::message, message_type<StreamEnd>, StreamEnd{*end_});
}

void StreamDoor::note_refusal(Envelope message, AskError error) {
  if (error.outcome == base::Outcome::mailbox_full) {
    is_held_up_ = true;
    if (!std::exchange(is_end_sent_, false)) {
      kept_.push_front(std::move(message));
      --sent_;
    }
  } else if (!is_end_sent_) {
    // Also after finish(): a stream with a gap must not look complete.
    refusal_ = error.outcome;
    set_end(false, std::move(error));
  }
}

// Ending.

void StreamDoor::set_end(bool is_complete, AskError error) {
  end_ = StreamEnd{written_, is_complete, std::move(error)};
  pin_.reset();
  if (is_complete) {
    is_counted_ = true;
    ++system_->finished_streams();
  }
}

void StreamDoor::end(bool is_complete, AskError error) {
  // An actor that ends may save nothing more. Any other end tells of its state (G15).
  StoredActor* const stored = is_complete || error.outcome != base::Outcome::stopped
                                  ? ActorCell::current_stored()
                                  : nullptr;
  {
    base::MutexLock lock{mutex_};
    if (end_ || is_closed_) {
      return;
    }
    // The handler has begun, so the reader must not take a repeat for safe (G7).
    set_end(is_complete,
            error.kind == AskError::Kind::not_run ? error.passed_on() : std::move(error));
    unstored_ += stored != nullptr ? 1 : 0;
  }
  if (stored != nullptr && is_complete) {
    Unstored::hold(*stored, *this, {});
  } else if (stored != nullptr) {
    Unstored::hold_error(*stored, *this);
  }
  send_ready();
}

void StreamDoor::end_by_exception() {
  try {
    throw;
  } catch (const Refusal& refusal) {
    end(false, refusal.error());
    if (StoredActor* const stored = ActorCell::current_stored()) {
      stored->fail_handler({}, refusal.error());
    }
  } catch (...) {
    end(false, AskError::of_exception(AskError::Kind::may_have_run,
                                      "the actor crashed: " + text_of_exception()));
    throw;
  }
}

/// `what`, or the exception if any handler of the actor has just thrown.
AskError StreamDoor::error_of_writer(const std::string& what) const {
  if (ActorCell* const cell = ActorCell::current(); cell != nullptr && cell->id() == actor_ &&
                                                    cell->is_alive() &&
                                                    !cell->parts().rare().crash.text.empty()) {
    return AskError::of_exception(AskError::Kind::may_have_run,
                                  what + ": the actor crashed: " + cell->parts().rare().crash.text);
  }
  return {AskError::Kind::may_have_run, base::Outcome::stopped, what};
}

void StreamDoor::let_go() {
  if (base::MutexLock lock{mutex_}; is_handled_ && std::uncaught_exceptions() > 0) {
    is_let_go_ = true;  // end_by_exception() is likely to follow, and knows more
    return;
  }
  end(false, error_of_writer("the actor let go of the stream before its end"));
}

StreamDoor::Handling::~Handling() {
  bool is_let_go = false;
  std::vector<ReplyRight> pools;
  {
    base::MutexLock lock{door_.mutex_};
    door_.is_handled_ = false;
    is_let_go = door_.is_let_go_;
    pools.swap(door_.pools_);
  }
  if (is_let_go) {
    door_.let_go();
  }
  for (ReplyRight& pool : pools) {
    door_.answer_when_handled(std::move(pool));
  }
}

bool StreamDoor::is_over() const {
  base::MutexLock lock{mutex_};
  return is_closed_ || end_.has_value();
}

// The source.

void StreamDoor::retry() {
  {
    base::MutexLock lock{mutex_};
    is_held_up_ = false;
  }
  send_ready();
}

void StreamDoor::demand(const StreamDemand& demand) {
  {
    base::MutexLock lock{mutex_};
    reader_ = demand.to;
    demanded_ += std::min(demand.items, std::numeric_limits<std::uint64_t>::max() - demanded_);
  }
  send_ready();
}

void StreamDoor::encode_by_name() {
  base::MutexLock lock{mutex_};
  is_by_name_ = true;
}

void StreamDoor::answer_when_handled(ReplyRight pool) {
  if (base::MutexLock lock{mutex_}; is_handled_) {
    pools_.push_back(std::move(pool));
    return;
  }
  pool.send(done_reply());
}

void StreamDoor::close() {
  {
    base::MutexLock lock{mutex_};
    is_closed_ = true;
    pin_.reset();
    if (std::exchange(is_counted_, false)) {
      --system_->finished_streams();
    }
  }
  send_ready();
}

}  // namespace troupe::actors::detail
