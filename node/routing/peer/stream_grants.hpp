#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "actors/actor_system.hpp"
#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "base/wire/message.hpp"
#include "protocol/stream_protocol.hpp"

namespace troupe::node {

/// Between nodes: whether this one has a grant for the request. A client may read a stream through
/// another node than the one that it has asked.
struct HasStreamGrant {
  using Reply = bool;
  std::string key{};
  base::Bytes stream{};  ///< as in control::ReadStream
  TROUPE_MESSAGE(HasStreamGrant, key, stream)
};

/// The streams and readers that this node has given to keys with patterns. Such a key may read only
/// these, because anybody can guess the number of another client's stream.
///
/// Thread-safe. A grant outlasts the time for which a stream waits for its reader, unless
/// `grants_max` newer ones displace it.
class StreamGrants {
 public:
  static constexpr std::size_t grants_max = 65'536;

  explicit StreamGrants(const base::Clock& clock) : clock_(clock) {}

  /// For the reply of a program's actor. No effect unless it is a stream.
  void note_reply(const std::string& key, const actors::MessageBlock& reply);
  void note_reader(const std::string& key, std::uint64_t reader);
  [[nodiscard]] bool allows(const std::string& key, const control::ReadStream& request);

 private:
  using Grant = std::pair<std::string, std::string>;  ///< the key, and what it may read

  void add(Grant grant) TROUPE_EXCLUDES(mutex_);
  void forget_old() TROUPE_REQUIRES(mutex_);

  const base::Clock& clock_;
  base::Mutex mutex_;
  std::set<Grant> newer_ TROUPE_GUARDED_BY(mutex_);
  std::set<Grant> older_ TROUPE_GUARDED_BY(mutex_);
  base::TimePoint newer_until_ TROUPE_GUARDED_BY(mutex_) = base::TimePoint::min();
};

/// The same text for each encoding of one stream's handle. Empty if these bytes are no handle.
[[nodiscard]] std::string text_of_stream(base::ByteView body);

/// Finds out whether the actor with this name declares a stream as its reply to this message. The
/// bytes of a reply cannot tell, because an actor may repeat what a client has sent.
///
/// Calls `done` once, on any thread, unless the system ends first.
void check_reply_is_stream(actors::ActorSystem& system, std::string name, std::uint32_t type,
                           const std::function<void(bool)>& done);

}  // namespace troupe::node
