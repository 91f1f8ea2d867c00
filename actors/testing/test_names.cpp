#include "actors/testing/test_names.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/activations.hpp"
#include "actors/host_rules.hpp"
#include "actors/patterns/topic.hpp"
#include "actors/pool/pool.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/testing/own_process.hpp"
#include "actors/testing/spawned_name.hpp"
#include "actors/testing/warning.hpp"
#include "base/wire/record.hpp"

namespace troupe::testing {

namespace {

void warn_of_refusal(const std::string& call, const std::string& why) {
  detail::warn("a node refuses this " + call + ": " + why);
}

}  // namespace

TestNames::TestNames(actors::ActorSystem& system) : system_(system), topics_(std::make_unique<actors::Topics>(system)) {}

TestNames::~TestNames() = default;

void TestNames::subscribe_any(const std::string& topic, actors::Subscription subscription) {
  topics_->subscribe(topic, std::move(subscription));
}

void TestNames::unsubscribe_any(const std::string& topic, const actors::Subscription& subscription) {
  topics_->unsubscribe(topic, subscription);
}

void TestNames::host(const std::string& names, Host host) {
  if (const auto checked = actors::check_host(names, *host.type, host.options); !checked.ok()) {
    warn_of_refusal("host()", checked.error().context);
  }
  if (hosts_.contains(names)) {
    warn_of_refusal("host()", actors::already_hosted(names).context);
  }
  (void)host.type->protocol();  // warns of the fields that would not reach another node
  if (std::exchange(host.options.own_process, false)) {
    host.options.own_thread = true;
    detail::check_process_messages(names, *host.type);
    host.factory = detail::as_process_worker(std::move(host.factory));
  }
  hosts_[names] = std::move(host);
  checked_finds_.clear();
}

void TestNames::check_spawn(const std::string& name, const actors::ActorType& type) const {
  if (name.empty()) {
    return;
  }
  (void)type.protocol();  // as in host()
  const std::string call = "spawn() of '" + name + "'";
  const auto holder = actors_.find(name);
  if (!actors::is_actor_name(name)) {
    warn_of_refusal(call, std::string{actors::actor_name_rule});
  } else if (const std::string host = host_of(name); host.ends_with("/*")) {
    warn_of_refusal(call, "it belongs to '" + host + "'; its first message starts it");
  } else if (holder != actors_.end() &&
             holder->second.sink()->prospect(holder->second.id()) == base::Outcome::accepted) {
    warn_of_refusal(call, "another actor has this name");
  }
}

actors::AnyRef TestNames::set_probe(const std::string& name, const actors::AnyRef& probe) {
  set(name, probe);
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

void TestNames::check_find(const std::string& name, const Expected& as) {
  if (actors_.contains(name)) {
    return;
  }
  const auto found = hosts_.find(host_of(name));
  if (found == hosts_.end() || name.size() > base::record_name_bytes_max) {
    std::vector<std::string> known;
    for (const auto& [names, host] : hosts_) {
      known.push_back(names);
    }
    // The names of one mistyped pattern share a warning.
    if (checked_finds_.emplace(name.substr(0, name.find('/')), 0).second) {
      detail::warn("find() returns an empty reference: " + actors::explain_unknown_name(name, known));
    }
    return;
  }
  const Host& host = found->second;
  const auto is_for_pool = [&host](std::string_view message) {
    return host.options.workers > 0 && message == actors::message_type<actors::Resize>.name;
  };
  // Different Protocols have one name, so their functions tell them apart.
  if (checked_finds_.emplace(found->first, reinterpret_cast<std::uintptr_t>(as.protocol)).second) {
    if (const std::string why = actors::why_wrong_class(name, *host.type, as, is_for_pool);
        !why.empty()) {
      warn_of_refusal("find()", why);
    }
  }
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
  if (found == hosts_.end() || name.size() > base::record_name_bytes_max) {
    return nullptr;
  }
  std::unique_ptr<HostedName>& sink = hosted_[name];
  if (!sink) {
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
