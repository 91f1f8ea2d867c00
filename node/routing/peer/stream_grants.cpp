#include "node/routing/peer/stream_grants.hpp"

#include <fmt/format.h>

#include <tuple>

#include "actors/patterns/reply_stream.hpp"

namespace troupe::node {

namespace {

/// The reply that names a stream may wait for a slow client for as long again.
constexpr base::Duration grant_kept = 2 * actors::stream_open_max;
/// A reference has the names of a node and of an actor, and two numbers.
constexpr std::size_t stream_bytes_max = 512;

/// An actors::Stream as it travels. A client may encode it anew, so its bytes do not identify it.
struct EncodedSource {
  std::tuple<std::string, std::uint64_t, std::uint64_t, std::string> source;
  TROUPE_MESSAGE(EncodedSource, source)
};

/// Empty if these bytes are no stream.
std::string text_of_stream(base::ByteView body) {
  if (body.size() > stream_bytes_max) {
    return {};
  }
  const EncodedSource stream = base::from_wire<EncodedSource>(body).value_or({});
  const auto& [node, incarnation, actor, name] = stream.source;
  return actor == 0 ? "" : fmt::format("stream {} {} {} {}", node, incarnation, actor, name);
}

std::string text_of_reader(std::uint64_t reader) {
  return fmt::format("reader {}", reader);
}

}  // namespace

void StreamGrants::note_reply(const std::string& key, const actors::MessageBlock& reply) {
  // A reply that another node has encoded by name has no shape, so only its bytes can tell.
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
