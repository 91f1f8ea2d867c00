#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/message/block_allocator.hpp"
#include "node/routing/fresh_starts.hpp"
#include "node/routing/name_sink.hpp"
#include "node/routing/unknown_names.hpp"

namespace troupe::node {

/// The names that this node can send to: those without "*", those of its own actors, and those
/// that it refers to or has used lately. Thread-safe, but the events of the registry and tidy()
/// come from one thread.
///
/// Each slot number has a part with a lock of its own. Locks are taken in this order: a part's, a
/// sink's, that of the set of waiting sinks or of the timers.
class NameDirectory {
 public:
  explicit NameDirectory(actors::SystemCore& system, NameStarter* starter = nullptr)
      : system_(system), starter_(starter) {}
  ~NameDirectory();
  NameDirectory(const NameDirectory&) = delete;
  NameDirectory& operator=(const NameDirectory&) = delete;

  /// Call it before the first message.
  void set_starter(NameStarter& starter) { starter_ = &starter; }

  /// This sink lives as long as the node. That of ref() goes after the last reference.
  [[nodiscard]] NameSink& sink(const std::string& name);
  [[nodiscard]] actors::AnyRef ref(const std::string& name);
  /// Like ref(), but empty if the name has no sink yet.
  [[nodiscard]] actors::AnyRef known_ref(const std::string& name);
  /// Remembers for each name one type of message that its class is known to have.
  [[nodiscard]] bool understands(const std::string& name, std::uint32_t type) const;
  void note_understood(const std::string& name, std::uint32_t type);
  /// Forgets names that nothing needs. Call it each second: it looks at each name once in 12 calls.
  void tidy();
  using Origin = NameSink::Origin;
  /// Sends to a name. Does not keep a sink for it.
  [[nodiscard]] base::Outcome deliver(const std::string& name, actors::Envelope&& envelope,
                                      Origin origin = Origin::sender);

  [[nodiscard]] FreshStarts& fresh_starts() { return fresh_starts_; }

  // Events of the registry; see NameSink.
  void bind(const std::string& name, actors::AnyRef holder);
  void expect(const std::string& name);
  void release(const std::string& name);
  void refuse(const std::string& name, const std::string& why, bool drops_messages);
  std::size_t fail_requests(const std::string& name, const actors::AskError& error,
                            const std::function<bool(const actors::MessageBlock&)>& fits);
  /// The other node that holds a slot of a pattern, or none. A first message to one of its names
  /// goes there at once. Call it before you tell the slot's known names, so that none is missed.
  void bind_slot(const std::string& slot, const actors::AnyRef& holder);

  /// No waiting message expires in the next NameSink::parked_time_max, except by its own deadline.
  void extend_waits();
  /// The names for which a message waits that fits. `fits` runs with a lock.
  [[nodiscard]] std::vector<std::string> awaited_by(
      const std::function<bool(const actors::MessageBlock&)>& fits) const;
  /// Whether a thread may be giving a message to a holder that the name had before.
  [[nodiscard]] bool is_sending(std::string_view name) const;
  /// A request that this node passes on for another one holds this until its answer.
  [[nodiscard]] std::shared_ptr<void> relay() const { return relays_; }
  [[nodiscard]] std::size_t open_relays() const {
    return static_cast<std::size_t>(relays_.use_count() - 1);
  }

  /// The known names with this prefix whose slots have this number; see registry/slots.hpp.
  [[nodiscard]] std::vector<std::string> names_in(std::size_t slot,
                                                  std::string_view prefix = {}) const;

  /// Before the node has joined a cluster, every name may have a holder. The first call releases
  /// the names that the registry does not know.
  void set_ready();
  /// The node joins again. All names but that of its own service may have new holders.
  void expect_all();
  /// Tries to send all waiting messages.
  void flush();
  /// Closes all sinks, and later ones, too. Returns the number of waiting messages that count.
  std::size_t close(const NameSink::MessageFilter& counts = {});
  [[nodiscard]] std::uint64_t parked() const;
  /// The actor of this node that holds the name, if messages for it need not wait; else 0.
  [[nodiscard]] base::ActorId holder_here(std::string_view name) const;
  /// The number of messages that wait for the name. 0 if only watches do.
  [[nodiscard]] std::size_t parked_for(std::string_view name) const;
  /// See NameSink.
  [[nodiscard]] bool is_forwarding(std::string_view name) const;
  /// The number of known names.
  [[nodiscard]] std::size_t size() const;
  /// See NameStarter.
  [[nodiscard]] base::Outcome check_start(const std::string& name) const {
    return starter_ != nullptr ? starter_->check_start(name) : base::Outcome::no_such_actor;
  }
  /// See actors::RefResolver.
  std::string report_unknown(const std::string& name, bool is_asked);

 private:
  friend class NameSink;
  /// The number of names with waiting messages before the node has joined a cluster.
  static constexpr std::size_t unresolved_max = 10'000;

  /// A sink that is not deleted before the end of this object.
  class User {
   public:
    explicit User(NameSink& sink) : sink_(&sink) { ++sink.users_; }
    User(User&& other) noexcept : sink_(std::exchange(other.sink_, nullptr)) {}
    User& operator=(User&& other) noexcept {
      std::swap(sink_, other.sink_);
      return *this;
    }
    ~User() {
      if (sink_ != nullptr) {
        --sink_->users_;
      }
    }
    NameSink* operator->() const { return sink_; }

   private:
    NameSink* sink_;
  };

  struct alignas(64) Part {
    base::Mutex mutex;
    NameIndex<NameSink> sinks TROUPE_GUARDED_BY(mutex);
    std::map<std::string, actors::AnyRef> slot_holders TROUPE_GUARDED_BY(mutex);
  };
  /// Calls `function` with the name's sink or null, under the lock of its part.
  template <class Function>
  auto with_sink(std::string_view name, bool creates, Function function) const;
  template <class Function>
  void for_each_sink(Function function);
  void bind_by_slot(NameSink& sink);
  NameSink& resolved(const std::string& name);
  [[nodiscard]] std::vector<User> with_messages() const;
  /// Whether messages wait in a sink. Called with the sink's lock.
  void note_waiting(NameSink& sink, bool is_waiting);
  [[nodiscard]] std::optional<User> use(const std::string& name) const;

  actors::SystemCore& system_;
  NameStarter* starter_;
  FreshStarts fresh_starts_;
  UnknownNames unknown_;
  /// Of the sinks. Each has one of them.
  std::array<base::Mutex, 64> sink_mutexes_;
  std::atomic<bool> is_closed_{false};
  std::atomic<base::TimePoint> waits_until_{};
  const std::shared_ptr<void> relays_ = std::make_shared<char>();
  std::atomic<bool> is_ready_{false};
  mutable std::vector<Part> parts_{registry::slots_of_a_pattern};
  std::size_t next_untidy_ = 0;
  mutable base::Mutex waiting_mutex_;
  actors::BlockSet<NameSink*> waiting_ TROUPE_GUARDED_BY(waiting_mutex_);
};

}  // namespace troupe::node
