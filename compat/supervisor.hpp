#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"

namespace troupe::compat {

/// Whether a supervisor ends when significant children have ended for good.
enum class AutoShutdown : std::uint8_t { never, any_significant, all_significant };

struct ChildSpec {
  /// `restart.restart` says when the child starts again. The rest of the policy is the
  /// supervisor's.
  actors::SpawnOptions options;
  bool significant = false;
  const actors::ActorType* type = nullptr;
  std::function<actors::MakerPtr()> maker;
};

template <class A, class... Args>
[[nodiscard, deprecated("use spawn(), or start() with SpawnOptions::strategy")]] ChildSpec
child_spec(actors::SpawnOptions options, Args... args) {
  if constexpr (!actors::detail::Copyable<Args...>) {
    (void)mistake::ArgumentCannotBeCopied<A, Args...>{};
  }
  return {std::move(options), false, &actors::actor_type<A>(),
          [args...] { return actors::make_maker<A, Args...>(args...); }};
}

struct SupervisorOptions {
  actors::Strategy strategy = actors::Strategy::one_for_one;
  actors::RestartPolicy restarts{};
  AutoShutdown auto_shutdown = AutoShutdown::never;
  std::vector<ChildSpec> children{};  ///< in the order of their start
};

struct ChildInfo {
  std::string name;
  actors::AnyRef actor;
  std::string state;  ///< "running", "restarting" or "ended"
  TROUPE_MESSAGE(ChildInfo, name, actor, state)
};
struct ChildList {
  std::vector<ChildInfo> children;
  TROUPE_MESSAGE(ChildList, children)
};
struct WhichChildren {
  using Reply = ChildList;
  TROUPE_MESSAGE(WhichChildren)
};
struct RestartChild {
  std::string name;
  TROUPE_MESSAGE(RestartChild, name)
};
struct RemoveChild {
  std::string name;
  TROUPE_MESSAGE(RemoveChild, name)
};

/// Spawns children in order, and stops them in reverse order. Fails when their restarts are used
/// up.
///
/// With `one_for_one`, each child restarts by itself, with a budget of its own, and keeps its
/// reference and its mailbox. The other strategies, and RestartChild, stop children and spawn new
/// ones, which have new references.
class Supervisor : public actors::Actor {
 public:
  using Protocol = actors::Protocol<WhichChildren, RestartChild, RemoveChild>;

  explicit Supervisor(SupervisorOptions options);

  /// Starts the children. An override must call it.
  void on_start() override;
  [[nodiscard]] ChildList on(const WhichChildren&) const;
  [[nodiscard]] base::Result<void> on(const RestartChild& m) { return restart_child(m.name); }
  [[nodiscard]] base::Result<void> on(const RemoveChild& m) { return remove_child(m.name); }

 protected:
  /// Fails with already_exists if the name is taken.
  base::Result<actors::AnyRef> add_child(ChildSpec spec);
  /// Both fail with not_found.
  base::Result<void> restart_child(const std::string& name);
  base::Result<void> remove_child(const std::string& name);
  /// Empty unless it runs.
  [[nodiscard]] actors::AnyRef child(const std::string& name) const;
  template <class A>
  [[nodiscard]] actors::ActorRef<A> child_as(const std::string& name) const {
    return actors::ActorRef<A>{child(name)};
  }

 private:
  struct Child {
    ChildSpec spec;
    actors::AnyRef ref{};     ///< empty after its end
    std::uint64_t life = 0;   ///< counts its spawns
    bool comes_back = false;  ///< it is stopped and spawned again
    bool is_stopping = false;
  };

  /// 0 if there is none.
  [[nodiscard]] std::uint64_t place_of(const std::string& name) const;
  base::Result<void> spawn_child(std::uint64_t place, Child& entry);
  void on_end(std::uint64_t place, std::uint64_t life, actors::ExitReason reason,
              const std::string& text);
  void restart_group(std::uint64_t failed, actors::ExitReason reason, const std::string& text);
  void ended_for_good(std::uint64_t place);
  void go_on_restarting();
  void later(base::Duration pause, std::function<void()> function);

  SupervisorOptions options_;
  actors::RestartTracker restarts_;
  std::map<std::uint64_t, Child> children_;  ///< by their place in the order of start
  std::uint64_t last_place_ = 0;
  std::uint32_t pauses_ = 0;  ///< backoffs that have not passed
  /// Expires with this object, for functions that run later.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace troupe::compat
