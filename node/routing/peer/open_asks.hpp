#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/message/envelope.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "base/number_map.hpp"

namespace troupe::node {

/// The asks that one peer has to answer. Keeps the messages that may be sent again if the peer is
/// lost. Thread-safe.
class OpenAsks {
 public:
  /// Messages beyond this size are not kept. Their asks then end as may_have_run.
  static constexpr std::size_t bytes_max = std::size_t{64} << 20U;

  struct Ask {
    base::ActorId request;
    std::string name{};          ///< the receiver's name
    actors::Envelope message{};  ///< empty unless it may be sent again
    bool was_sent = true;        ///< false if it certainly never left this node
  };

  /// Returns false after end_all().
  [[nodiscard]] bool add(base::ActorId request, actors::ReplyAddress asker = {})
      TROUPE_EXCLUDES(mutex_);
  /// The asks whose askers no longer wait; see actors::is_given_up(). Returns each of them once.
  [[nodiscard]] std::vector<base::ActorId> take_given_up() TROUPE_EXCLUDES(mutex_);
  /// Keeps the message of an ask that was sent. No effect if its answer is here already, or if the
  /// message must not be handled twice.
  void keep(Ask sent) TROUPE_EXCLUDES(mutex_);
  /// Takes that message back, if there is one. The ask stays open.
  [[nodiscard]] actors::Envelope take_kept(base::ActorId request) TROUPE_EXCLUDES(mutex_);
  void note_never_sent(base::ActorId request) TROUPE_EXCLUDES(mutex_);
  /// The ask has an answer. Returns it with its message, if that was kept.
  Ask end(base::ActorId request) TROUPE_EXCLUDES(mutex_);
  /// Ends all asks, also later ones. The one that was sent first comes first.
  [[nodiscard]] std::vector<Ask> end_all() TROUPE_EXCLUDES(mutex_);
  [[nodiscard]] std::size_t size() const TROUPE_EXCLUDES(mutex_);

 private:
  struct Open {
    std::uint64_t number = 0;  ///< in the order of sending
    std::size_t bytes = 0;
    std::string name{};
    actors::Envelope message{};
    bool was_sent = true;
    actors::ReplyAddress asker{};  ///< empty after take_given_up()
  };
  [[nodiscard]] base::NumberMap<Open>& table_of(base::ActorId request) TROUPE_REQUIRES(mutex_) {
    return unwatched_.size() != 0 && unwatched_.find(request.value) != nullptr ? unwatched_ : asks_;
  }

  mutable base::Mutex mutex_;
  base::NumberMap<Open> asks_ TROUPE_GUARDED_BY(mutex_);
  /// Those without an asker lie apart, so that take_given_up() costs nothing for them.
  base::NumberMap<Open> unwatched_ TROUPE_GUARDED_BY(mutex_);
  std::uint64_t sent_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t bytes_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool has_ended_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::node
