#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <type_traits>
#include <utility>

#include "actors/actor_system.hpp"

namespace troupe::compat {

/// Is troupe::Routing in a program that defines TROUPE_ROUTING_FUNCTIONS.
class Routing {
 public:
  using Kind = actors::Routing;
  /// The hash of a message's key. 0 for a message that cannot be read.
  using Key = std::function<std::uint64_t(actors::MessageBlock& message, const void* context)>;

  Routing(Kind kind) : kind_(kind) {}  // NOLINT(google-explicit-constructor): stands for it

  static Routing round_robin() { return Kind::round_robin; }
  static Routing random() { return Kind::random; }
  static Routing least_loaded() { return Kind::least_loaded; }
  static Routing broadcast() { return Kind::broadcast; }
  static Routing on_demand() { return Kind::on_demand; }
  /// Messages with equal keys go to one worker, as long as the pool keeps its size. `key` takes
  /// each message of the protocol, and returns an integer, an enumeration or a text.
  template <class Worker, class Function>
  static Routing by_key(Function key) {
    Routing routing{Kind::by_key};
    routing.key_ = key_among(std::move(key), std::type_identity<actors::ProtocolOf<Worker>>{});
    return routing;
  }

  [[nodiscard]] Kind kind() const { return kind_; }
  [[nodiscard]] const Key& key() const { return key_; }

 private:
  template <class Value>
  static std::uint64_t hash_of(const Value& value) {
    constexpr bool is_text = std::is_convertible_v<Value, std::string_view>;
    return std::hash<std::conditional_t<is_text, std::string_view, Value>>{}(value);
  }
  template <class M, class Function>
  static std::uint64_t key_of(const Function& key, actors::MessageBlock& message,
                              const void* context) {
    if (message.type == &actors::message_type<M>) {
      return hash_of(key(std::as_const(message.as<M>())));
    }
    base::Bytes body;
    encode_body(message, body, true);
    const auto decoded = base::from_wire<M>(body, context);
    return decoded.ok() ? hash_of(key(decoded.value())) : 0;
  }
  template <class Function, class... M>
  static Key key_among(Function key, std::type_identity<actors::Protocol<M...>>) {
    return [key = std::move(key)](actors::MessageBlock& message, const void* context) {
      return (
          (message.type_id == actors::message_type<M>.id ? key_of<M>(key, message, context) : 0) |
          ...);
    };
  }

  Kind kind_;
  Key key_;
};

/// Lets the size of a pool follow its load. Off while `workers_max` is 0.
struct PoolScaling {
  std::uint32_t workers_min = 1;
  std::uint32_t workers_max = 0;
  base::Duration interval = std::chrono::milliseconds{100};
  std::uint32_t grow_after = 2;     ///< intervals in which messages waited; then by a quarter
  std::uint32_t shrink_after = 20;  ///< intervals in which a worker was idle; then by one
};

struct PoolOptions {
  std::uint32_t workers = 4;
  Routing routing = Routing::round_robin();
  PoolScaling scaling{};
  actors::SpawnOptions pool{};
  actors::SpawnOptions worker{.mailbox_messages_max = 100};
  /// Of each worker.
  actors::RestartPolicy restart{.restarts_max = actors::RestartPolicy::restarts_unlimited,
                                .backoff_min = std::chrono::milliseconds{10},
                                .backoff_max = std::chrono::seconds{1}};
};

struct PoolStatus {
  std::uint32_t workers = 0;
  std::uint64_t waiting = 0;   ///< messages in the pool, without those in its mailbox
  std::uint64_t replaced = 0;  ///< restarts of workers
};

namespace detail {

/// Shared by a pool and its references.
struct PoolBoard {
  void resize(const actors::AnyRef& pool, std::uint32_t count);

  actors::ActorSystem* system = nullptr;
  std::atomic<std::uint32_t> wanted{0};
  std::atomic<std::uint32_t> workers{0};
  std::atomic<std::uint64_t> waiting{0};
  std::atomic<std::uint64_t> replaced{0};
};

struct PoolParts {
  const actors::ActorType& worker;
  const actors::ActorType& pool;
  actors::ActorFactory make_worker;
  PoolOptions options;
  std::shared_ptr<PoolBoard> board;
};
[[nodiscard]] actors::ActorType pool_type_for(const actors::ActorType& worker);
[[nodiscard]] base::Result<actors::AnyRef> spawn_pool_of(actors::ActorSystem& system,
                                                         PoolParts parts);
[[nodiscard]] base::Result<actors::AnyRef> spawn_pool_of(actors::Actor& parent, PoolParts parts);

}  // namespace detail

/// Thread-safe.
template <class Worker>
class PoolRef : public actors::ActorRef<Worker> {
 public:
  PoolRef() = default;
  PoolRef(const actors::AnyRef& pool, std::shared_ptr<detail::PoolBoard> board)
      : actors::ActorRef<Worker>(pool), board_(std::move(board)) {}

  /// Holds for all messages that are sent afterwards.
  void resize(std::uint32_t workers) const { board_->resize(*this, workers); }
  [[nodiscard]] PoolStatus status() const {
    return {board_->workers, board_->waiting, board_->replaced};
  }

 private:
  std::shared_ptr<detail::PoolBoard> board_;
};

/// `parent` is an ActorSystem, or the actor that calls this. `args` are copied for each worker.
template <class Worker, class Parent, class... Args>
[[deprecated("use spawn() with .workers")]] base::Result<PoolRef<Worker>> spawn_pool(
    Parent& parent, PoolOptions options, Args... args) {
  static const actors::ActorType type = detail::pool_type_for(actors::actor_type<Worker>());
  const auto board = std::make_shared<detail::PoolBoard>();
  const auto pool = detail::spawn_pool_of(
      parent, {actors::actor_type<Worker>(), type, actors::detail::factory_of<Worker>(args...),
               std::move(options), board});
  if (!pool.ok()) {
    return pool.error();
  }
  return PoolRef<Worker>{pool.value(), board};
}

}  // namespace troupe::compat
