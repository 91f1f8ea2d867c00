#include "node/routing/peer/stream_grants.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "actors/names.hpp"
#include "actors/patterns/reply_stream.hpp"
#include "base/json/json_payload.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node {

namespace {

/// The reply that names a stream may wait for a slow client for as long again.
constexpr base::Duration grant_kept = 2 * actors::stream_open_max;

std::string text_of_reader(std::uint64_t reader) {
  return fmt::format("reader {}", reader);
}

/// A reference has the names of a node and of an actor, and two numbers.
constexpr std::size_t stream_bytes_max = 512;
/// The control service waits less than a second for another node, which may be busy for longer.
constexpr int stream_checks_max = 5;

/// An actors::Stream as it travels. A client may encode it anew, so its bytes do not identify it.
struct EncodedSource {
  std::tuple<std::string, std::uint64_t, std::uint64_t, std::string> source;
  TROUPE_MESSAGE(EncodedSource, source)
};

bool declares_stream(const control::KindRow& kind, std::uint32_t type) {
  return std::ranges::any_of(kind.messages, [&](const control::MessageRow& message) {
    return base::fnv1a(message.name) == type && base::json::is_stream(kind.structs, message.reply);
  });
}

struct CheckStream {
  TROUPE_MESSAGE(CheckStream)
};

class StreamChecker final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<CheckStream>;

  StreamChecker(std::string receiver, std::uint32_t type, std::function<void(bool)> done)
      : receiver_(std::move(receiver)), type_(type), done_(std::move(done)) {}

  actors::Task<> on(CheckStream /*unused*/) {
    std::optional<bool> is_stream;
    for (int check = 0; check < stream_checks_max && !is_stream; ++check) {
      is_stream = co_await inspect();
    }
    done_(is_stream.value_or(false));
    stop();
  }

 private:
  /// Empty if a node that may know it has not answered.
  actors::Task<std::optional<bool>> inspect() {
    using Service = actors::Protocol<control::Describe, control::Types>;
    const auto service = system().core().names()->find<Service>(control::actor_name);
    const control::Describe question{receiver_};
    const auto described = co_await service.ask(question);
    if (described.ok() && !described.value().kind.messages.empty()) {
      co_return declares_stream(described.value().kind, type_);
    }
    // A stream outlives its writer, whose name may be gone.
    const std::string known = described.ok() ? described.value().where.kind : std::string{};
    auto listing = service.ask(control::Types{});
    const auto types = co_await std::move(listing);
    if (!types.ok()) {
      co_return std::nullopt;
    }
    for (const control::KindRow& kind : types.value().kinds) {
      if ((known.empty() || kind.kind == known) && declares_stream(kind, type_)) {
        co_return true;
      }
    }
    co_return types.value().unanswered.empty() ? std::optional{false} : std::nullopt;
  }

  const std::string receiver_;
  const std::uint32_t type_;
  const std::function<void(bool)> done_;
};

}  // namespace

std::string text_of_stream(base::ByteView body) {
  if (body.size() > stream_bytes_max) {
    return {};
  }
  const EncodedSource stream = base::from_wire<EncodedSource>(body).value_or({});
  const auto& [node, incarnation, actor, name] = stream.source;
  return actor == 0 ? "" : fmt::format("stream {} {} {} {}", node, incarnation, actor, name);
}

void check_reply_is_stream(actors::ActorSystem& system, std::string name, std::uint32_t type,
                           const std::function<void(bool)>& done) {
  const auto checker = system.spawn<StreamChecker>(
      {.restart = {.restart = actors::Restart::temporary}}, std::move(name), type, done);
  if (!checker.ok() || checker.value().tell(CheckStream{}) != base::Outcome::accepted) {
    done(false);
  }
}

void StreamGrants::note_reply(const std::string& key, const actors::MessageBlock& reply) {
  // A reply that was encoded by name has no shape. ClientAsks has checked its declared type.
  const bool may_be_stream = reply.shape() == base::fingerprint_of<actors::detail::AnyStream>() ||
                             (reply.type == nullptr && reply.shape() == 0);
  if (reply.kind != actors::BlockKind::reply || !may_be_stream) {
    return;
  }
  base::Bytes encoded;
  if (reply.type != nullptr) {
    actors::encode_body(reply, encoded, true);
  }
  std::string stream = text_of_stream(reply.type != nullptr ? encoded : reply.body());
  if (!stream.empty()) {
    add({key, std::move(stream)});
  }
}

void StreamGrants::note_reader(const std::string& key, std::uint64_t reader) {
  add({key, text_of_reader(reader)});
}

bool StreamGrants::allows(const std::string& key, const control::ReadStream& request) {
  // As in read_stream(), the reader wins if a request has both.
  const Grant grant{
      key, request.reader != 0 ? text_of_reader(request.reader) : text_of_stream(request.stream)};
  const base::MutexLock lock{mutex_};
  forget_old();
  return newer_.contains(grant) || older_.contains(grant);
}

void StreamGrants::add(Grant grant) {
  const base::MutexLock lock{mutex_};
  forget_old();
  newer_.insert(std::move(grant));
}

void StreamGrants::forget_old() {
  const base::TimePoint now = clock_.now();
  if (now < newer_until_ && newer_.size() < grants_max) {
    return;
  }
  older_ = std::exchange(newer_, {});
  if (now >= newer_until_ + grant_kept) {
    older_.clear();
  }
  newer_until_ = now + grant_kept;
}

}  // namespace troupe::node
