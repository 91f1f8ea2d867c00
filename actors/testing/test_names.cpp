#include "actors/testing/test_names.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "actors/host_rules.hpp"
#include "actors/patterns/topic.hpp"
#include "actors/pool/pool.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/system/activations.hpp"
#include "actors/testing/own_process.hpp"
#include "base/wire/record.hpp"

namespace troupe::testing {

/// The name of a probe or of a spawned actor in a TestSystem. A stored message needs it, because it
/// keeps only the name of its receiver. Not thread-safe.
class SpawnedName final : public actors::MessageSink {
 public:
  SpawnedName(std::string name, const actors::AnyRef& actor)
      : MessageSink(actor.sink()->system()), name_(std::move(name)), actor_(actor) {}

  void pass_to(const actors::AnyRef& next) { actor_ = next; }

  [[nodiscard]] base::Outcome deliver(actors::Envelope&& message) override {
    if (const base::Outcome outcome = prospect({}); outcome != base::Outcome::accepted) {
      return outcome;
    }
    message->target = actor_.id();
    return actor_.deliver(std::move(message));
  }
  /// As on a node, the name is free once its actor has ended.
  [[nodiscard]] base::Outcome prospect(base::ActorId /*target*/) override {
    const bool lives = actor_ && actor_.sink()->prospect(actor_.id()) == base::Outcome::accepted;
    return lives ? base::Outcome::accepted : base::Outcome::no_such_actor;
  }
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId /*actor*/) const override {
    return {{}, {}, name_};
  }
  [[nodiscard]] Reached reached(base::ActorId /*actor*/) override {
    return {actor_.sink(), actor_.id()};
  }

 private:
  const std::string name_;
  actors::AnyRef actor_;
};

TestNames::TestNames(actors::ActorSystem& system) : system_(system), topics_(std::make_unique<actors::Topics>(system)) {}

TestNames::~TestNames() = default;

void TestNames::subscribe_any(const std::string& topic, actors::Subscription subscription) {
  topics_->subscribe(topic, std::move(subscription));
}

void TestNames::unsubscribe_any(const std::string& topic, const actors::Subscription& subscription) {
  topics_->unsubscribe(topic, subscription);
}

void TestNames::host(const std::string& names, Host host) {
  actors::check_host(names, *host.type, host.options).value();
  if (hosts_.contains(names)) {
    base::Result<void>{actors::already_hosted(names)}.value();
  }
  if (is_in_use_) {
    base::Result<void>{actors::hosted_too_late(names)}.value();
  }
  if (std::exchange(host.options.own_process, false)) {
    host.options.own_thread = true;
    detail::check_process_messages(names, *host.type);
    host.factory = detail::as_process_worker(std::move(host.factory));
  }
  hosts_[names] = std::move(host);
  checked_finds_.clear();
}

base::Result<void> TestNames::check_spawn(const std::string& name) const {
  if (name.empty()) {
    return {};
  }
  if (!actors::is_actor_name(name)) {
    return base::Error{base::Errc::invalid_argument, std::string{actors::actor_name_rule}};
  }
  if (const std::string host = host_of(name); host.ends_with("/*")) {
    return base::Error{base::Errc::invalid_argument,
                       "'" + name + "' belongs to '" + host + "'; its first message starts it"};
  }
  if (const auto holder = actors_.find(name);
      holder != actors_.end() &&
      holder->second.sink()->prospect(holder->second.id()) == base::Outcome::accepted) {
    return base::Error{base::Errc::already_exists, "another actor has the name '" + name + "'"};
  }
  return {};
}

actors::AnyRef TestNames::set_spawned(const std::string& name, const actors::AnyRef& actor) {
  actors_[name] = actor;
  if (const auto earlier = spawned_.find(name); earlier != spawned_.end()) {
    // As on a node, the references to all actors of one name are equal.
    earlier->second->pass_to(actor);
    probes_.erase(name);
    named_refs_[actor.id().value] =
        system_.core().activations().ref(*actor.sink(), {system_.node(), actor.id(), name}, *this);
  }
  return with_name(name, actor);
}

actors::AnyRef TestNames::set_probe(const std::string& name, const actors::AnyRef& probe) {
  actors_[name] = probe;
  actors::AnyRef named = with_name(name, probe);
  probes_.insert(named.address().name);
  return named;
}

/// The result equals `actor`, and acts like it. But deliver() can store it, as self() of a name.
actors::AnyRef TestNames::with_name(const std::string& name, const actors::AnyRef& actor) {
  if (name.empty() || !actor) {
    return actor;
  }
  actors::AnyRef& named = named_refs_[actor.id().value];
  if (!named) {
    // Several probes may have one name, and each gets only the messages for it.
    const std::string own =
        spawned_.contains(name) ? name + "#" + std::to_string(spawned_.size()) : name;
    spawned_[own] = std::make_unique<SpawnedName>(own, actor);
    named = system_.core().activations().ref(*actor.sink(), {system_.node(), actor.id(), own}, *this);
  }
  return named;
}

/// No host() can mend such a name, which may come from a client's text.
bool TestNames::has_broken_key(const std::string& name) const {
  return name.size() > base::record_name_bytes_max ||
         (name.ends_with('/') && host_of(name).empty());
}

void TestNames::check_known(const std::string& name) const {
  if (actors_.contains(name) || !host_of(name).empty()) {
    return;
  }
  std::vector<std::string> known;
  for (const auto& [names, host] : hosts_) {
    known.push_back(names);
  }
  // On a node, another member may host the name, now or later. Here its reference would stay empty,
  // and the test would pass although the messages are lost.
  throw std::logic_error{actors::explain_unknown_name(name, known) +
                         ". In a TestSystem, first host() or spawn() it, or give a probe its name"};
}

void TestNames::check_find(const std::string& name, const Expected& as) {
  if (actors_.contains(name) || has_broken_key(name)) {
    return;
  }
  check_known(name);
  const auto found = hosts_.find(host_of(name));
  const Host& host = found->second;
  const auto is_for_pool = [&host](std::string_view message) {
    return host.options.workers > 0 && message == actors::message_type<actors::Resize>.name;
  };
  // Different Protocols have one name, so their functions tell them apart.
  std::pair checked{found->first, reinterpret_cast<std::uintptr_t>(as.protocol)};
  if (checked_finds_.contains(checked)) {
    return;
  }
  if (const std::string why = actors::why_wrong_class(name, *host.type, as, is_for_pool);
      !why.empty()) {
    throw std::logic_error{why};
  }
  checked_finds_.insert(std::move(checked));
}

actors::AnyRef TestNames::find_as(const std::string& name, const Expected& as) {
  check_find(name, as);
  return find_any(name);
}

std::optional<bool> TestNames::hosts_message(const std::string& name,
                                             std::uint32_t /*type_id*/) const {
  // A probe has no class, so it learns from each delivery whether its sender knows one.
  return probes_.contains(name) ? std::nullopt : std::optional{false};
}

/// The name itself, or the longest pattern that fits. Empty if there is none.
std::string TestNames::host_of(const std::string& name) const {
  std::string best;
  for (const auto& [names, host] : hosts_) {
    const bool is_pattern = names.ends_with("/*");
    const std::string start = names.substr(0, names.size() - 1);
    if (names == name || (is_pattern && name.size() > start.size() && name.starts_with(start) &&
                          best != name && names.size() > best.size())) {
      best = names;
    }
  }
  return best;
}

actors::AnyRef TestNames::find_any(const std::string& name) {
  const auto known = actors_.find(name);
  if (known != actors_.end()) {
    return with_name(name, known->second);
  }
  HostedName* const sink = hosted(name);
  if (sink == nullptr) {
    return {};
  }
  sink->activate();
  return {*sink, {}};
}

HostedName* TestNames::hosted(const std::string& name) {
  const auto found = hosts_.find(host_of(name));
  const bool is_broken = has_broken_key(name);
  if (found == hosts_.end() && !is_broken) {
    return nullptr;
  }
  std::unique_ptr<HostedName>& sink = hosted_[name];
  if (!sink && is_broken) {
    Host none{};
    none.options.name = name;
    sink = std::make_unique<HostedName>(system_, std::move(none));
    sink->close();
  } else if (!sink) {
    Host host = found->second;
    const bool is_stored = host.type->state != nullptr && host.options.workers == 0;
    host.options.name = name;
    host.options.epoch = std::max<std::uint64_t>(host.options.epoch, 1);
    if (is_stored && host.options.store == nullptr) {
      host.options.store = &states_;
    }
    if (!is_stored || !found->first.ends_with("/*")) {
      host.options.idle = base::Duration::max();
    }
    sink = std::make_unique<HostedName>(system_, std::move(host));
  }
  return sink.get();
}

void TestNames::start_any(const std::string& name) {
  check_known(name);
  if (HostedName* const sink = actors_.contains(name) ? nullptr : hosted(name)) {
    sink->start();
  }
}

void TestNames::stop(const std::string& name) {
  if (const auto known = actors_.find(name); known != actors_.end()) {
    system_.stop(known->second);
  } else if (HostedName* const sink = hosted(name)) {
    sink->stop();
  }
}

base::Outcome TestNames::publish_any(const std::string& topic, actors::Envelope&& message) {
  return actors::broken_topic_rule(topic).empty() ? topics_->publish(topic, std::move(message))
                                                  : base::Outcome::refused;
}

actors::Send TestNames::publish_any_when_room(const std::string& topic, actors::Envelope&& message,
                                              base::Duration timeout) {
  return actors::broken_topic_rule(topic).empty()
             ? topics_->publish(topic, std::move(message), timeout)
             : actors::Send{base::Outcome::refused};
}

actors::MessageSink* TestNames::sink_for(const actors::ActorAddress& address) {
  if (const auto spawned = spawned_.find(address.name); spawned != spawned_.end()) {
    return spawned->second.get();
  }
  actors::MessageSink* const sink =
      address.name.empty() ? system_.sink_of(address.actor) : hosted(address.name);
  if (sink == nullptr && !nobody_) {
    nobody_ = std::make_unique<HostedName>(system_, Host{});
    nobody_->close();
  }
  return sink != nullptr ? sink : nobody_.get();
}

void TestNames::close() {
  for (const auto& [name, sink] : hosted_) {
    sink->close();
  }
}

std::string TestNames::key_of(const std::string& name) const {
  const std::string host = host_of(name);
  return host.ends_with("/*") ? name.substr(host.size() - 1) : std::string{};
}

}  // namespace troupe::testing
