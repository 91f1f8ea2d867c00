#include "compat/link.hpp"

#include <map>
#include <stdexcept>
#include <utility>

#include "actors/actor_system.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

namespace {

/// The links of this process. An actor has no place for its own.
class LinkTable {
 public:
  using End = std::pair<const MessageSink*, base::ActorId>;
  using Key = std::pair<End, End>;

  static LinkTable& of_process() {
    static auto* const table = new LinkTable;  // an actor system may outlive any static object
    return *table;
  }
  static Key key_of(const AnyRef& one, const AnyRef& other) {
    const End first{one.sink(), one.id()};
    const End second{other.sink(), other.id()};
    return first < second ? Key{first, second} : Key{second, first};
  }

  /// Returns the number of the new link, or 0 if the two are linked already.
  std::uint64_t add(const Key& key) {
    const base::MutexLock lock{mutex_};
    return links_.try_emplace(key, ++last_).second ? last_ : 0;
  }
  /// Returns false if there is no such link. The number 0 stands for any.
  bool remove(const Key& key, std::uint64_t number) {
    const base::MutexLock lock{mutex_};
    const auto found = links_.find(key);
    return found != links_.end() && (number == 0 || found->second == number) &&
           links_.erase(key) != 0;
  }

 private:
  base::Mutex mutex_;
  std::map<Key, std::uint64_t> links_ TROUPE_GUARDED_BY(mutex_);
  std::uint64_t last_ TROUPE_GUARDED_BY(mutex_) = 0;
};

/// Watches both ends, and ends with the first. It has no parent, so that it outlives their
/// restarts.
class Link final : public Actor {
 public:
  using Protocol = actors::Protocol<>;

  Link(const AnyRef& one, const AnyRef& other, std::uint64_t number)
      : one_(one), other_(other), number_(number) {}
  ~Link() override { end(); }

  void on_start() override {
    watch(one_);
    watch(other_);
  }
  void on(const Terminated& notice) {
    stop();
    if (!end() || notice.reason == ExitReason::stopped) {
      return;
    }
    (void)system().call(notice.actor == one_ ? other_ : one_, [notice] {
      const ActorCell& survivor = *ActorCell::current();
      if (!survivor.type().traps_exits || survivor.type().terminated == nullptr) {
        throw std::runtime_error{"a linked actor has ended: " + notice.text};
      }
      survivor.type().terminated(survivor.object(), notice);
    });
  }

 private:
  bool end() { return LinkTable::of_process().remove(LinkTable::key_of(one_, other_), number_); }

  AnyRef one_;
  AnyRef other_;
  std::uint64_t number_;
};

ActorCell& linking_cell() {
  if (ActorCell::current() == nullptr) {
    throw std::logic_error{"link() and unlink() are for the handlers of an actor"};
  }
  return *ActorCell::current();
}

}  // namespace

void detail::link_running_actor(const AnyRef& actor) {
  ActorCell& cell = linking_cell();
  const LinkTable::Key key = LinkTable::key_of(cell.ref(), actor);
  const std::uint64_t number = LinkTable::of_process().add(key);
  if (number != 0 && !cell.system().handle().spawn<Link>({}, cell.ref(), actor, number).ok()) {
    LinkTable::of_process().remove(key, number);  // the system is ending
  }
}

void detail::unlink_running_actor(const AnyRef& actor) {
  LinkTable::of_process().remove(LinkTable::key_of(linking_cell().ref(), actor), 0);
}

}  // namespace troupe::actors
