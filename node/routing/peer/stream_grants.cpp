#include "node/routing/peer/stream_grants.hpp"

#include <fmt/format.h>

#include "actors/patterns/reply_stream.hpp"
#include "node/routing/peer/stream_check.hpp"

namespace troupe::node {

namespace {

/// The reply that names a stream may wait for a slow client for as long again.
constexpr base::Duration grant_kept = 2 * actors::stream_open_max;

std::string text_of_reader(std::uint64_t reader) {
  return fmt::format("reader {}", reader);
}

}  // namespace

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
