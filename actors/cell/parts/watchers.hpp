#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "actors/cell/parts/by_actor.hpp"
#include "actors/cell/parts/watch_lookups.hpp"
#include "actors/system/control.hpp"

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
  /// Removes the watchers whose node is lost, and which therefore never unwatch.
  void remove_lost();

  /// One Control::terminated follows, also if `actor` is gone or empty. Without effect if `self`
  /// watches it already.
  void watch(const AnyRef& self, const AnyRef& actor);
  void unwatch(const AnyRef& self, const AnyRef& actor);
  void take_found(const AnyRef& self, const FoundActor& found);
  /// Undoes a watch that has reached `actor` by its name, and is not wanted any more.
  static void withdraw(const AnyRef& self, const AnyRef& actor);
  /// Control::terminated has come. Returns false unless it is the first for a watch.
  [[nodiscard]] bool note_end(const Ending& ending);
  /// The notice for the handler of an actor that has a running object; none if the watch is over.
  [[nodiscard]] std::optional<Terminated> take_notice(const AnyRef& self, const Ending& ending);
  /// `self` restarts, and is about to stop these children. Its next object hears nothing of them.
  void note_restart(const AnyRef& self, const std::vector<base::ActorId>& children);
  /// Keeps an end for the object that the restart makes.
  void keep(const Ending& ending) { kept_.push_back(ending); }
  [[nodiscard]] std::vector<Ending> take_kept() { return std::exchange(kept_, {}); }

  [[nodiscard]] bool is_empty() const { return watchers_.is_empty() && !is_watching(); }
  /// Whether it watches an actor of this name, and its handler has not heard of the end.
  [[nodiscard]] bool awaits_end_of(const AnyRef& name) const { return !actors_of(name).empty(); }
  /// Whether there is no watch but that of the relay of its topics.
  [[nodiscard]] bool is_only_subscribed() const;

  /// Ends all watches: `ending` is the end of `self`.
  void end(const Ending& ending) const;

 private:
  struct Nothing {};
  struct Watch {
    /// What watch() was given: the actor, its name, or self() of earlier activations. Each gets a
    /// notice.
    std::vector<AnyRef> given;
    AnyRef name{};  ///< if one of them has it
    bool has_ended = false;
    std::shared_ptr<const Ending> known_end{};  ///< see tell_known_end()
  };
  /// Only for a watcher of named actors.
  struct Named {
    explicit Named(const AnyRef& self) : lookups(self) {}
    WatchLookups lookups;
    std::multimap<const MessageSink*, AnyRef> actors;  ///< the watched ones, by their names
  };

  [[nodiscard]] bool is_watching() const {
    return !watched_.is_empty() || (named_ && !named_->lookups.is_empty());
  }
  [[nodiscard]] Named& use_named(const AnyRef& self);
  [[nodiscard]] std::vector<AnyRef> actors_of(const AnyRef& name) const;
  void watch_name(const AnyRef& self, const AnyRef& given, const AnyRef& name);
  [[nodiscard]] bool note(const AnyRef& self, const AnyRef& given, const AnyRef& actual);
  void begin(const AnyRef& self, const AnyRef& given, const AnyRef& actual);
  void tell_known_end(const AnyRef& self, const Ending& ending);
  void forget(const AnyRef& actual);

  detail::ByActor<Nothing> watchers_;
  detail::ByActor<Watch> watched_;  ///< by the actor that is watched
  std::unique_ptr<Named> named_;
  std::vector<Ending> kept_;
};

}  // namespace troupe::actors
