#include "node/control/stream_relay.hpp"

#include <memory>
#include <optional>
#include <utility>

#include "actors/patterns/reply_stream.hpp"

namespace troupe::node {

namespace {

using EncodedStream = actors::detail::AnyStream;

struct TakeStreamItems {
  using Reply = control::StreamItems;
  bool close = false;
  TROUPE_MESSAGE(TakeStreamItems, close)
};
struct StreamSecond {
  TROUPE_MESSAGE(StreamSecond)
};

/// Reads at most one reply ahead of its client.
class StreamRelay final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<TakeStreamItems, StreamSecond>;
  static constexpr bool reentrant = true;

  StreamRelay(const EncodedStream& stream, std::shared_ptr<void> held)
      : stream_(stream), held_(std::move(held)) {}

  void on_start() override { every(std::chrono::seconds{1}, StreamSecond{}); }
  void on(const actors::Terminated&) { stop(); }

  void on(const StreamSecond&) {
    if (!client_ && ++idle_ > actors::stream_open_max) {
      stop();
    }
    answer();
  }

  actors::Task<> on(TakeStreamItems request, actors::ReplyTo<control::StreamItems> client) {
    idle_ = {};
    client_ = std::move(client);
    is_over_ |= request.close;
    if (is_over_ || !items_.empty()) {
      answer();
    }
    if (is_over_ || std::exchange(is_reading_, true)) {
      co_return;
    }
    if (reader_ == nullptr) {
      co_await open();
    }
    while (!is_over_ && items_.size() < items_max && bytes_ < bytes_max) {
      auto next = co_await reader_->next();
      if (!next.ok()) {
        end(next.error());
      } else if (std::optional<base::Bytes>& item = next.value()) {
        bytes_ += item->size();
        items_.push_back(std::move(*item));
        answer();
      } else {
        end(std::nullopt);
      }
    }
    is_reading_ = false;
  }

 private:
  static constexpr std::size_t items_max = 256;
  static constexpr std::size_t bytes_max = 65'536;

  actors::Task<> open() {
    if (const base::ActorId connection = client_.asker()) {
      watch(system().ref_of(connection));
    }
    const actors::AnyRef& any = stream_.source;
    const actors::ActorRef<actors::Protocol<actors::StreamByName>> source{any};
    auto asking = source.ask(actors::StreamByName{});
    const auto told = co_await std::move(asking);
    if (told.ok()) {
      reader_ = std::make_unique<actors::StreamReader<base::Bytes>>(
          stream_, actors::StreamOptions{.item_max = base::Duration::max()});
    } else {
      end(actors::AskError{actors::AskError::Kind::may_have_run, base::Outcome::stopped,
                           "the stream's sender has ended: " + told.error().reason});
    }
  }

  void end(std::optional<actors::AskError> error) {
    is_over_ = true;
    error_ = std::move(error);
    answer();
  }

  void answer() {
    if (!client_) {
      return;
    }
    const bool is_last = is_over_ && (!error_ || items_.empty());
    if (is_last && error_) {
      actors::detail::right_of(client_).fail(*error_);
    } else {
      bytes_ = 0;
      client_.send({self().id().value, std::exchange(items_, {}), is_last});
    }
    if (is_last) {
      stop();
    }
  }

  EncodedStream stream_;
  std::shared_ptr<void> held_;
  std::unique_ptr<actors::StreamReader<base::Bytes>> reader_;
  actors::ReplyTo<control::StreamItems> client_;
  std::vector<base::Bytes> items_;
  std::size_t bytes_ = 0;
  std::optional<actors::AskError> error_;
  std::chrono::seconds idle_{};
  bool is_reading_ = false;
  bool is_over_ = false;
};

}  // namespace

void read_stream(actors::ActorSystem& system, const actors::RefResolver& resolver,
                 const control::ReadStream& request, actors::ReplyTo<control::StreamItems> reply,
                 const std::shared_ptr<void>& held) {
  actors::AnyRef relay;
  if (request.reader != 0) {
    relay = system.ref_of({request.reader});
  } else if (auto stream = base::from_wire<EncodedStream>(request.stream, &resolver); stream.ok()) {
    if (request.close) {  // the client has read nothing, but its first request may be under way
      actors::detail::steer_stream(stream->source, actors::detail::StreamUnread{.was_open = true});
      reply.send({.reader = 0, .items = {}, .is_over = true});
      return;
    }
    stream->source.claim();  // the client may go before the relay has a reader
    relay =
        system
            .spawn<StreamRelay>({.restart = {.restart = actors::Restart::temporary}}, *stream, held)
            .value_or({});
  }
  if (!relay || !relay.sink()->is_local_actor()) {
    reply.refuse("not_found: this node reads no such stream", base::Errc::not_found);
    return;
  }
  actors::detail::relay(reply, actors::ActorRef<StreamRelay>{relay},
                        TakeStreamItems{request.close});
}

}  // namespace troupe::node
