#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "actors/cell/control.hpp"
#include "actors/cell/parts/by_actor.hpp"

namespace troupe::actors {

/// The watches of one actor, in both directions: the actors that it watches, and those that watch
/// it.
///
/// Belongs to the actor's turn. `self` is a reference to the actor.
class Watchers {
 public:
  /// Another actor wants to hear of this one's end.
  void add(const AnyRef& watcher) { watchers_.add(watcher); }
  void remove(const AnyRef& watcher) { watchers_.erase(watcher); }

  /// One Control::terminated follows, also if `actor` is gone or empty. Without effect if `self`
  /// watches it already.
  void watch(const AnyRef& self, const AnyRef& actor);
  void unwatch(const AnyRef& self, const AnyRef& actor);
  /// The notice for the handler of an actor that has a running object; none if the watch is over.
  [[nodiscard]] std::optional<Terminated> take_notice(const Ending& ending);
  /// Keeps an end for the object that the restart makes.
  void keep(const Ending& ending) { kept_.push_back(ending); }
  [[nodiscard]] std::vector<Ending> take_kept() { return std::exchange(kept_, {}); }

  [[nodiscard]] bool is_empty() const { return watchers_.is_empty() && watched_.is_empty(); }
  /// Whether there is no watch but that of the relay of its topics.
  [[nodiscard]] bool is_only_subscribed() const;

  /// Ends all watches: `ending` is the end of `self`.
  void end(const Ending& ending) const;

 private:
  struct Nothing {};

  [[nodiscard]] AnyRef actual_of(const AnyRef& actor);
  void ask_for(const AnyRef& self, const AnyRef& actor);
  void begin(const AnyRef& self, const AnyRef& actor, const AnyRef& actual);

  detail::ByActor<Nothing> watchers_;
  /// By the actor that is watched: the reference that watch() was given, which may be a name's.
  detail::ByActor<AnyRef> watched_;
  bool has_names_ = false;
  std::vector<Ending> kept_;
};

}  // namespace troupe::actors
