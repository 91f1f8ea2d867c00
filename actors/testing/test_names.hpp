#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/names.hpp"
#include "actors/testing/hosted_name.hpp"
#include "actors/testing/memory_store.hpp"

namespace troupe::actors {
class Topics;
}  // namespace troupe::actors

namespace troupe::testing {

class SpawnedName;

/// The names of a TestSystem, which owns it. A hosted actor starts when it is found, and keeps
/// its TROUPE_STATE in memory. Started names form no trees. Not thread-safe.
class TestNames final : public actors::Names, public actors::RefResolver {
 public:
  using Host = HostedName::Host;

  explicit TestNames(actors::ActorSystem& system);
  ~TestNames() override;

  /// `names` is a name or a pattern such as "account/*". Throws what a node throws.
  void host(const std::string& names, Host host);
  /// The test does what would start a node, so host() fails from now on.
  void note_use() { is_in_use_ = true; }
  /// Fails if a node would not spawn an actor under this name.
  [[nodiscard]] base::Result<void> check_spawn(const std::string& name) const;
  // These return the actor as find() does.
  actors::AnyRef set_spawned(const std::string& name, const actors::AnyRef& actor);
  actors::AnyRef set_probe(const std::string& name, const actors::AnyRef& probe);

  [[nodiscard]] actors::AnyRef find_any(const std::string& name) override;
  /// Throws std::logic_error for a wrong class, and for a name that nothing has or hosts.
  [[nodiscard]] actors::AnyRef find_as(const std::string& name, const Expected& as) override;
  [[nodiscard]] std::optional<bool> hosts_message(const std::string& name,
                                                  std::uint32_t type_id) const override;
  /// Throws std::logic_error for a name that nothing has or hosts.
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
  void subscribe_any(const std::string& topic, actors::Subscription subscription) override;
  void unsubscribe_any(const std::string& topic,
                       const actors::Subscription& subscription) override;
  /// For the references in stored states.
  [[nodiscard]] actors::MessageSink* sink_for(const actors::ActorAddress& address) override;
  /// The test ends: no hosted actor starts any more.
  void close();

 private:
  /// Null if nothing hosts the name, although something could.
  [[nodiscard]] HostedName* hosted(const std::string& name);
  [[nodiscard]] actors::AnyRef with_name(const std::string& name, const actors::AnyRef& actor);
  [[nodiscard]] bool has_broken_key(const std::string& name) const;
  void check_known(const std::string& name) const;
  void check_find(const std::string& name, const Expected& as);
  [[nodiscard]] std::string host_of(const std::string& name) const;

  actors::ActorSystem& system_;
  std::unique_ptr<actors::Topics> topics_;
  std::map<std::string, Host> hosts_;
  std::map<std::string, actors::AnyRef> actors_;  ///< spawned ones, and probes
  std::map<std::string, std::unique_ptr<HostedName>> hosted_;
  std::map<std::string, std::unique_ptr<SpawnedName>> spawned_;
  std::map<std::uint64_t, actors::AnyRef> named_refs_;  ///< by the number of their actor
  std::set<std::string> probes_;                        ///< keys of `spawned_`
  std::set<std::pair<std::string, std::uintptr_t>> checked_finds_;  ///< the host and the class
  std::unique_ptr<HostedName> nobody_;
  MemoryStore states_;
  bool is_in_use_ = false;
};

}  // namespace troupe::testing
