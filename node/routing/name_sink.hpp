#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/message/message_sink.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "node/routing/name_index.hpp"

namespace troupe::node {

class NameDirectory;

/// Starts actors for the messages that come for them. Thread-safe.
class NameStarter {
 public:
  virtual ~NameStarter() = default;
  /// `accepted` if a message may start the actor of this name. Otherwise how the message ends:
  /// `no_such_actor` if no node hosts the name, `stopped` if it rests until it is started again.
  [[nodiscard]] virtual base::Outcome check_start(const std::string& name) const = 0;
  /// A message waits for the name, which has no holder. Bind the name when its actor runs.
  virtual void start_for_message(const std::string& name) = 0;
  /// Finds the actor of a name that another node holds; see MessageSink::ask_for_reached().
  using Found = std::function<void(actors::MessageSink::Reached)>;
  virtual void locate(const std::string& name, Found found) = 0;
};

/// Sends messages to the actor that holds a name. While the name has no holder, or the holder
/// cannot be reached, up to `parked_max` messages wait here in order. Each waits until its
/// deadline, at most for `parked_time_max`. If the name is hosted, the first of them starts the
/// actor.
///
/// Thread-safe. Owned by a NameDirectory. A program may speak to a million names, so a sink is
/// small while no message waits: its text and 56 bytes.
class NameSink final : public actors::MessageSink {
 public:
  static constexpr std::size_t parked_max = 10'000;
  static constexpr base::Duration parked_time_max = std::chrono::seconds{10};

  [[nodiscard]] static NameSink* make(actors::SystemCore& system, NameDirectory& directory,
                                      std::string_view name);
  ~NameSink() override;
  static void operator delete(NameSink* sink, std::destroying_delete_t);

  base::Outcome deliver(actors::Envelope&& envelope) override;
  /// Takes a message from the mailbox of an actor that has moved or ended. It goes to the next
  /// holder before all later ones.
  [[nodiscard]] base::Outcome deliver_left(actors::Envelope&& envelope);
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId actor) const override;
  [[nodiscard]] base::Outcome prospect(base::ActorId actor) override;
  [[nodiscard]] Reached reached(base::ActorId actor) override;
  void ask_for_reached(std::function<void(Reached)> found) override;
  bool call_when_room(base::ActorId actor, std::function<bool()> retry) override;

  /// Sets the holder and sends it the waiting messages. A holder on another node without a number
  /// gets them by name.
  void bind(actors::AnyRef holder);
  /// The name has no holder at the moment, but will have one.
  void expect();
  /// The name is free. Waiting messages start its actor, or they end as NameStarter says.
  void release();
  /// Tries to send the waiting messages.
  void flush();
  /// The node ends. Waiting messages become dead letters (stopped). Returns their number.
  std::size_t close();

  [[nodiscard]] std::size_t parked() const;
  [[nodiscard]] std::string_view name() const;

 private:
  friend class NameDirectory;
  friend class NameIndex<NameSink>;
  struct Parked {
    actors::Envelope message;
    base::TimePoint expires;  ///< here; what is passed on keeps its own deadline
  };
  struct Waiting {
    actors::AnyRef holder;
    bool is_flushing = false;
    bool is_noted = false;  ///< in the directory, as a sink with messages
    std::vector<Parked> left;
    std::vector<Parked> parked;
    [[nodiscard]] bool is_empty() const { return left.empty() && parked.empty(); }
  };
  static constexpr std::uint64_t is_remote = std::uint64_t{1} << 63U;

  NameSink(actors::SystemCore& system, NameDirectory& directory, std::string_view name);

  // With the lock of mutex().
  [[nodiscard]] base::Mutex& mutex() const;
  [[nodiscard]] actors::AnyRef holder() const { return waiting_ ? waiting_->holder : direct(); }
  void set_holder(const actors::AnyRef& holder, bool is_expected);
  [[nodiscard]] Waiting& waiting();
  void settle();
  [[nodiscard]] bool can_pass() const;
  [[nodiscard]] std::vector<actors::Envelope> take_waiting();

  [[nodiscard]] actors::AnyRef direct() const;
  [[nodiscard]] actors::AnyRef here(std::uint64_t actor) const;
  [[nodiscard]] static std::uint64_t as_direct(const actors::AnyRef& holder);
  base::Outcome deliver_or_park(actors::Envelope&& envelope, bool is_left, bool may_start = false);
  /// Gives the message to the holder. If the holder has just ended and the name is hosted, the
  /// message waits for the next one.
  base::Outcome send_to(const actors::AnyRef& holder, actors::Envelope&& envelope);
  base::Outcome give(const actors::AnyRef& holder, actors::Envelope& envelope);
  void expire_later(base::TimePoint expires);
  [[nodiscard]] base::Outcome check_start() const;
  void expire();

  NameDirectory& directory_;
  /// The holder, for sending without the lock: the number of an actor of this node, or `is_remote`
  /// and the address of the sink to another node. 0 if there is none, or while waiting_ exists.
  std::atomic<std::uint64_t> direct_{0};
  /// Exists while messages wait, or if the holder does not fit into direct_.
  std::unique_ptr<Waiting> waiting_;
  bool is_expected_ = false;
  // Under the directory's lock.
  bool is_referenced_ : 1 = false;
  bool is_resolved_ : 1 = false;  ///< the registry has reported its state
  std::atomic<std::uint16_t> users_{0};  ///< threads that found it by its name
  const std::uint32_t name_bytes_;
  NameSink* next_ = nullptr;  ///< in the NameIndex
  // The text follows in memory.
};
static_assert(sizeof(NameSink) == 56, "names that sleep must stay small");

/// The names that this node can send to: all names of the cluster, and free ones with references to
/// them. Thread-safe, but the events of the registry come from one thread.
class NameDirectory {
 public:
  explicit NameDirectory(actors::SystemCore& system, NameStarter* starter = nullptr)
      : system_(system), starter_(starter) {}
  ~NameDirectory();
  NameDirectory(const NameDirectory&) = delete;
  NameDirectory& operator=(const NameDirectory&) = delete;

  /// The sink for references to a name. It lives as long as the node.
  [[nodiscard]] NameSink& sink(const std::string& name);
  [[nodiscard]] actors::AnyRef ref(const std::string& name);
  [[nodiscard]] bool contains(const std::string& name) const;
  /// Sends to a name. Does not keep a sink for it.
  enum class Origin : std::uint8_t {
    sender,
    former_holder,  ///< NameSink::deliver_left()
  };
  [[nodiscard]] base::Outcome deliver(const std::string& name, actors::Envelope&& envelope,
                                      Origin origin = Origin::sender);

  // Events of the registry; see NameSink.
  void bind(const std::string& name, actors::AnyRef holder);
  void expect(const std::string& name);
  void release(const std::string& name);

  /// The known names whose slots have this number; see registry/slots.hpp.
  [[nodiscard]] std::vector<std::string> names_in(std::size_t slot) const;

  /// Before the node has joined a cluster, every name may have a holder. The first call releases
  /// the names that the registry does not know.
  void set_ready();
  /// The node joins again. All names but that of its own service may have new holders.
  void expect_all();
  /// Tries to send all waiting messages.
  void flush();
  /// Closes all sinks, and later ones, too. Returns the number of waiting messages.
  std::size_t close();
  [[nodiscard]] std::uint64_t parked() const;
  /// The actor of this node that holds the name, if messages for it need not wait; else 0.
  [[nodiscard]] base::ActorId holder_here(std::string_view name) const;
  /// The number of messages that wait for the name.
  [[nodiscard]] std::size_t parked_for(std::string_view name) const;
  /// The number of known names.
  [[nodiscard]] std::size_t size() const;
  /// See NameStarter.
  [[nodiscard]] base::Outcome check_start(const std::string& name) const {
    return starter_ != nullptr ? starter_->check_start(name) : base::Outcome::no_such_actor;
  }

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

  NameSink& known(const std::string& name) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] std::vector<User> with_messages() const;
  /// Whether messages wait in a sink. Called with the sink's lock.
  void note_waiting(NameSink& sink, bool is_waiting);
  void expire(const std::string& name);

  actors::SystemCore& system_;
  NameStarter* const starter_;
  /// Of the sinks. Each has one of them.
  std::array<base::Mutex, 64> sink_mutexes_;
  std::atomic<bool> is_closed_{false};
  mutable base::Mutex mutex_;
  bool is_ready_ TROUPE_GUARDED_BY(mutex_) = false;
  NameIndex<NameSink> sinks_ TROUPE_GUARDED_BY(mutex_);
  mutable base::Mutex waiting_mutex_;
  std::set<NameSink*> waiting_ TROUPE_GUARDED_BY(waiting_mutex_);
};

}  // namespace troupe::node
