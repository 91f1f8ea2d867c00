#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/actor_system.hpp"
#include "actors/names.hpp"
#include "base/mutex.hpp"
#include "base/state_store.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

class AuditLog;

inline constexpr std::uint32_t scan_wait_default_ms = 20'000;
/// Beyond the time that a node may wait itself.
inline constexpr base::Duration scan_answer_time = std::chrono::seconds{2};

/// `control` is the control service of a node.
template <class Message>
[[nodiscard]] auto ask_node(const actors::AnyRef& control, const Message& message,
                            base::Duration timeout = scan_answer_time) {
  return actors::ActorRef<actors::Protocol<Message>>{control}.ask(message, timeout);
}

template <class Message>
[[nodiscard]] auto ask_batch(actors::ActorSystem& system, const std::string& id,
                             const Message& message, base::Duration timeout) {
  return ask_node(system.core().names()->find_any(control::batch_prefix + id), message, timeout);
}
/// For the error of ask_batch().
[[nodiscard]] inline bool is_batch_gone(const actors::AskError& error) {
  return error.kind == actors::AskError::Kind::refusal && error.code == base::Errc::not_found;
}

/// What the WorkActor needs of the cluster thread, which renews it with each request. Thread-safe.
class WorkDesk {
 public:
  struct Peer {
    std::string node;
    actors::AnyRef control;
  };
  struct View {
    std::vector<Peer> peers{};  ///< the living members, with this one
    actors::AnyRef own_control{};
    bool has_store = false;
    std::weak_ptr<base::StateStore> store{};
    std::string store_failure{};  ///< why it cannot be opened
    std::shared_ptr<AuditLog> audit{};
  };

  void set(View view) {
    const base::MutexLock lock{mutex_};
    view_ = std::move(view);
  }
  [[nodiscard]] View view() const {
    const base::MutexLock lock{mutex_};
    return view_;
  }

 private:
  mutable base::Mutex mutex_;
  View view_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
