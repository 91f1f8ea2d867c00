#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/names.hpp"
#include "actors/patterns/topic.hpp"
#include "actors/testing/hosted_name.hpp"
#include "actors/testing/memory_store.hpp"

namespace troupe::testing {

/// The names of a TestSystem, which owns it. A hosted actor starts when it is found, and keeps
/// its TROUPE_STATE in memory. Started names form no trees. Not thread-safe.
class TestNames final : public actors::Names, public actors::RefResolver {
 public:
  using Host = HostedName::Host;

  explicit TestNames(actors::ActorSystem& system) : system_(system) {}

  /// `names` is a name or a pattern such as "account/*".
  void host(const std::string& names, Host host) { hosts_[names] = std::move(host); }
  void set(const std::string& name, const actors::AnyRef& actor) { actors_[name] = actor; }

  [[nodiscard]] actors::AnyRef find_any(const std::string& name) override;
  void start_any(const std::string& name) override;
  void stop(const std::string& name) override;
  /// One node.
  [[nodiscard]] std::vector<actors::Member> members() const override {
    return {{system_.node().name, "up", {}}};
  }
  [[nodiscard]] std::string key_of(const std::string& name) const override;
  [[nodiscard]] base::Outcome publish_any(const std::string& topic,
                                          actors::Envelope&& message) override;
  [[nodiscard]] actors::Send publish_any_when_room(const std::string& topic,
                                                   actors::Envelope&& message,
                                                   base::Duration timeout) override;
  void subscribe_any(const std::string& topic, actors::Subscription subscription) override {
    topics_.subscribe(topic, std::move(subscription));
  }
  void unsubscribe_any(const std::string& topic,
                       const actors::Subscription& subscription) override {
    topics_.unsubscribe(topic, subscription);
  }
  /// For the references in stored states.
  [[nodiscard]] actors::MessageSink* sink_for(const actors::ActorAddress& address) override;
  /// The test ends: no hosted actor starts any more.
  void close();

 private:
  /// Null if nothing hosts the name.
  [[nodiscard]] HostedName* hosted(const std::string& name);
  [[nodiscard]] std::string host_of(const std::string& name) const;

  actors::ActorSystem& system_;
  actors::Topics topics_{system_};
  std::map<std::string, Host> hosts_;
  std::map<std::string, actors::AnyRef> actors_;  ///< spawned ones, and probes
  std::map<std::string, std::unique_ptr<HostedName>> hosted_;
  std::unique_ptr<HostedName> nobody_;
  MemoryStore states_;
};

}  // namespace troupe::testing
