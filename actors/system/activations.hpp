#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>

#include "actors/system/activation_sink.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// The activations of named actors, of any node, to which this process has a reference from self().
/// It tells those references when their activation has stopped.
///
/// Thread-safe. Keeps no sink alive.
class Activations : public std::enable_shared_from_this<Activations> {
 public:
  /// So many stops are remembered, in about 6 MB, for references that still lie in a message or in
  /// the store. One that is decoded later than that follows its name.
  static constexpr std::size_t stops_max = 65'536;

  /// `address` has a number and a name. `actual` is the sink of that number.
  [[nodiscard]] AnyRef ref(MessageSink& actual, ActorAddress address, RefResolver& resolver);
  /// An activation has ended, and neither sleeps nor moves.
  void note_stop(const base::NodeId& node, base::ActorId actor);
  /// The actor system ends.
  void close();

 private:
  friend class ActivationSink;
  using Key = std::array<std::uint64_t, 3>;

  [[nodiscard]] static Key key_of(const base::NodeId& node, base::ActorId actor);
  void forget(const ActivationSink& sink);

  base::Mutex mutex_;
  std::map<Key, ActivationSink*> sinks_ TROUPE_GUARDED_BY(mutex_);
  std::set<Key> stops_ TROUPE_GUARDED_BY(mutex_);
  std::deque<std::set<Key>::iterator> stops_by_age_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
