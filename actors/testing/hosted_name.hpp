#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/rules/exit_report.hpp"

namespace troupe::testing {

/// A hosted name of a TestSystem. References lead to it, and so to each of its actors in turn. What
/// follows the end of an actor is as on a node: see actors::after_exit(). Not thread-safe.
class HostedName final : public actors::MessageSink {
 public:
  struct Host {
    const actors::ActorType* type = nullptr;
    actors::SpawnOptions options;
    actors::ActorFactory factory;
  };

  /// The options have the name. Without a type, messages end with the rule that its key breaks.
  HostedName(actors::ActorSystem& actors, Host host);

  /// Starts an actor, unless one runs or the name backs off.
  void activate(actors::SpawnOptions::Woken woken = actors::SpawnOptions::Woken::no);
  void start();
  void stop();
  /// The test ends: waiting messages become dead letters, and no actor starts.
  void close();

  [[nodiscard]] base::Outcome deliver(actors::Envelope&& message) override;
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId) const override {
    return {{}, {}, host_.options.name};
  }
  [[nodiscard]] Reached reached(base::ActorId) override {
    return actor_ ? Reached{actor_.sink(), actor_.id()} : Reached{};
  }

 private:
  void on_exit(const actors::ExitReport& exit);
  void fail_waiting(const actors::AskError& error, bool only_requests);
  void run_after(base::Duration delay, const std::function<void()>& work);

  actors::ActorSystem& actors_;
  Host host_;
  actors::AnyRef actor_;
  std::vector<actors::Envelope> waiting_;
  std::ptrdiff_t left_ = 0;  ///< so many of them, from the front, came out of the last mailbox
  std::string failure_;      ///< while it backs off
  std::uint64_t activations_ = 0;
  std::uint32_t failed_starts_ = 0;
  bool is_started_ = false;
  bool is_stopped_by_name_ = false;
  bool is_closed_ = false;
};

}  // namespace troupe::testing
