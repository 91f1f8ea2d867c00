#include "actors/testing/test_names.hpp"

#include <algorithm>
#include <utility>

#include "actors/rules/name_rule.hpp"
#include "base/wire/record.hpp"

namespace troupe::testing {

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
    return known->second;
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
  return actors::broken_topic_rule(topic).empty() ? topics_.publish(topic, std::move(message))
                                                  : base::Outcome::refused;
}

actors::Send TestNames::publish_any_when_room(const std::string& topic, actors::Envelope&& message,
                                              base::Duration timeout) {
  return actors::broken_topic_rule(topic).empty()
             ? topics_.publish(topic, std::move(message), timeout)
             : actors::Send{base::Outcome::refused};
}

actors::MessageSink* TestNames::sink_for(const actors::ActorAddress& address) {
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
