#pragma once

#include <functional>
#include <string>

#include "actors/rules/exit_report.hpp"
#include "node/hosting/hosting_parts.hpp"
#include "registry/record.hpp"

namespace troupe::node {

/// An actor that the user's program starts with Node::spawn().
struct OwnActor {
  const actors::ActorType* type = nullptr;
  actors::ActorFactory factory;
  actors::SpawnOptions options;  ///< with its name
};

/// Makes the actor of a name, with its options, epoch, store and hooks. Owned by the cluster
/// thread.
class Activator : private HostingParts {
 public:
  /// Runs on the cluster thread, after the user's hook. `proceed` tells the watchers.
  using OnExit = std::function<void(const std::string& name, const actors::ExitReport&,
                                    const std::function<void()>& proceed)>;
  /// Valid only during activate(), because it refers to the values of its caller.
  struct Request {
    const std::string& name;
    const std::string& kind;
    std::uint64_t epoch = 0;
    base::ByteView args{};
    base::ByteView options{};       ///< as in registry::Record; empty: those of the kind
    const OwnActor* own = nullptr;  ///< in place of the kind
    bool may_sleep = false;
    /// What the actor leaves in its mailbox goes to the next one, unless the user gave `on_left`.
    bool has_successor = false;
    /// Has the last word on the options. May be empty.
    actors::BlockFunction<void(actors::SpawnOptions&)> adjust{};
    const OnExit* on_exit = nullptr;  ///< outlives the actor
  };

  explicit Activator(const HostingParts& parts) : HostingParts(parts) {}

  /// Fails if this node lacks the kind, the arguments do not fit, or the store cannot be opened.
  [[nodiscard]] base::Result<actors::AnyRef> activate(const Request& request);

 private:
  [[nodiscard]] base::Result<OwnActor> actor_of_kind(const Request& request) const;
  [[nodiscard]] actors::ExitHook exit_hook(const Request& request, actors::ExitHook users);
};

}  // namespace troupe::node
