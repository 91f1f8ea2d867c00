#include "node/routing/name_directory.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/rules/name_rule.hpp"
#include "actors/system/name_watch.hpp"
#include "actors/system/system_core.hpp"
#include "base/log.hpp"
#include "base/name_hash.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node {

using actors::Envelope;
using base::Outcome;

template <class Function>
auto NameDirectory::with_sink(std::string_view name, bool creates, Function function) const {
  const std::uint64_t hash = base::name_hash(name);
  Part& part = parts_[hash % registry::slots_of_a_pattern];
  base::MutexLock lock{part.mutex};
  NameSink* sink = part.sinks.find(name, hash);
  if (sink != nullptr) {
    sink->is_recent_ = true;
  } else if (creates) {
    sink = NameSink::make(system_, const_cast<NameDirectory&>(*this), name);
    sink->is_expected_ = !is_ready_;
    part.sinks.add(*sink);
  }
  return function(sink);
}

template <class Function>
void NameDirectory::for_each_sink(Function function) {
  for (Part& part : parts_) {
    base::MutexLock lock{part.mutex};
    part.sinks.for_each(function);
  }
}

NameDirectory::~NameDirectory() {
  for_each_sink([](NameSink& sink) {
    sink.waiting_.reset();  // its messages may refer to the name
    sink.abandon();
  });
}

NameSink& NameDirectory::sink(const std::string& name) {
  return *with_sink(name, true, [](NameSink* sink) {
    sink->is_pinned_ = true;
    return sink;
  });
}

actors::AnyRef NameDirectory::ref(const std::string& name) {
  return with_sink(name, true, [](NameSink* sink) { return actors::AnyRef{*sink, {}}; });
}

actors::AnyRef NameDirectory::known_ref(const std::string& name) {
  return with_sink(name, false, [](NameSink* sink) {
    return sink != nullptr ? actors::AnyRef{*sink, {}} : actors::AnyRef{};
  });
}

bool NameDirectory::understands(const std::string& name, std::uint32_t type) const {
  return with_sink(name, false,
                   [type](const NameSink* sink) { return sink != nullptr && sink->understood_ == type; });
}

void NameDirectory::note_understood(const std::string& name, std::uint32_t type) {
  with_sink(name, true, [type](NameSink* sink) { sink->understood_ = type; });
}

Outcome NameDirectory::deliver(const std::string& name, Envelope&& envelope, Origin origin) {
  std::optional<User> sink = use(name);
  if (!sink) {
    const Outcome start = is_ready_                  ? check_start(name)
                          : size() >= unresolved_max ? Outcome::mailbox_full
                                                     : Outcome::accepted;
    if (start != Outcome::accepted && !actors::is_name_watch(*envelope)) {
      return start;
    }
    sink = with_sink(name, true, [](NameSink* fresh) { return User{*fresh}; });
  }
  return (*sink)->deliver_from(origin, std::move(envelope));
}

base::ActorId NameDirectory::holder_here(std::string_view name) const {
  const std::uint64_t direct = with_sink(
      name, false, [](const NameSink* sink) { return sink != nullptr ? sink->direct_.load() : 0; });
  return {(direct & NameSink::is_remote) != 0 ? 0 : direct};
}

std::size_t NameDirectory::parked_for(std::string_view name) const {
  return with_sink(name, false,
                   [](const NameSink* sink) { return sink != nullptr ? sink->demand() : 0; });
}

bool NameDirectory::is_forwarding(std::string_view name) const {
  return with_sink(name, false,
                   [](const NameSink* sink) { return sink != nullptr && sink->is_forwarding(); });
}

NameSink& NameDirectory::resolved(const std::string& name) {
  return *with_sink(name, true, [](NameSink* sink) {
    sink->is_resolved_ = true;
    return sink;
  });
}

void NameDirectory::bind(const std::string& name, actors::AnyRef holder) {
  resolved(name).bind(holder);
}

void NameDirectory::bind_slot(const std::string& slot, const actors::AnyRef& holder) {
  Part& part = parts_[registry::slot_number(slot)];
  base::MutexLock lock{part.mutex};
  if (holder) {
    part.slot_holders.insert_or_assign(slot, holder);
  } else {
    part.slot_holders.erase(slot);
  }
}

void NameDirectory::bind_by_slot(NameSink& sink) {
  const std::string slot = starter_->slot_of(std::string{sink.name()});
  Part& part = parts_[base::slot_of_name(sink.name())];
  base::MutexLock lock{part.mutex};
  if (const auto holder = part.slot_holders.find(slot); holder != part.slot_holders.end()) {
    sink.bind_if_blank(holder->second);
  }
}

void NameDirectory::expect(const std::string& name) {
  resolved(name).expect();
}

void NameDirectory::release(const std::string& name) {
  Part& part = parts_[base::slot_of_name(name)];
  NameSink* sink = nullptr;
  {
    base::MutexLock lock{part.mutex};
    sink = part.sinks.find(name);
    if (sink == nullptr) {
      return;
    }
    sink->is_resolved_ = false;
  }
  sink->release();
  base::MutexLock lock{part.mutex};
  if (sink->is_dispensable()) {
    part.sinks.erase(*sink);
    delete sink;
  }
}

void NameDirectory::tidy() {
  fresh_starts_.expire(system_.clock().now());
  for (std::size_t i = 0; i <= parts_.size() / 12; ++i) {
    Part& part = parts_[next_untidy_++ % parts_.size()];
    base::MutexLock lock{part.mutex};
    std::vector<std::unique_ptr<NameSink>> unused;
    part.sinks.for_each([&unused](NameSink& sink) {
      if (!sink.is_recent_ && sink.is_dispensable()) {
        unused.emplace_back(&sink);
      }
      sink.is_recent_ = false;
    });
    for (const auto& sink : unused) {
      part.sinks.erase(*sink);
    }
    part.sinks.shrink();
  }
}

std::vector<std::string> NameDirectory::names_in(std::size_t slot, std::string_view prefix) const {
  std::vector<std::string> names;
  Part& part = parts_[slot];
  base::MutexLock lock{part.mutex};
  part.sinks.for_each([&](const NameSink& sink) {
    if (sink.name().starts_with(prefix)) {
      names.emplace_back(sink.name());
    }
  });
  return names;
}

void NameDirectory::set_ready() {
  if (is_ready_.exchange(true)) {
    return;
  }
  std::vector<std::string> unresolved;
  for_each_sink([&](const NameSink& sink) {
    if (!sink.is_resolved_) {
      unresolved.emplace_back(sink.name());
    }
  });
  std::sort(unresolved.begin(), unresolved.end());  // so that a seeded run repeats
  for (const std::string& name : unresolved) {
    release(name);
  }
}

void NameDirectory::expect_all() {
  is_ready_ = false;
  for (Part& part : parts_) {
    base::MutexLock lock{part.mutex};
    part.slot_holders.clear();
  }
  for_each_sink([](NameSink& sink) {
    if (sink.name() != control::actor_name) {
      sink.is_resolved_ = false;
      sink.expect();
    }
  });
}

void NameDirectory::note_waiting(NameSink& sink, bool is_waiting) {
  base::MutexLock lock{waiting_mutex_};
  if (is_waiting) {
    waiting_.insert(&sink);
  } else {
    waiting_.erase(&sink);
  }
}

/// The sinks in which messages wait, by name, so that a seeded run repeats.
std::vector<NameDirectory::User> NameDirectory::with_messages() const {
  std::vector<User> users;
  {
    base::MutexLock lock{waiting_mutex_};
    for (NameSink* sink : waiting_) {
      users.emplace_back(*sink);
    }
  }
  std::sort(users.begin(), users.end(),
            [](const User& a, const User& b) { return a->name() < b->name(); });
  return users;
}

std::optional<NameDirectory::User> NameDirectory::use(const std::string& name) const {
  return with_sink(name, false, [](NameSink* sink) {
    return sink != nullptr ? std::optional<User>{std::in_place, *sink} : std::nullopt;
  });
}

void NameDirectory::refuse(const std::string& name, const std::string& why, bool drops_messages) {
  expect(name);
  if (const std::optional<User> sink = use(name)) {
    (*sink)->refuse(why, drops_messages);
  }
}

std::size_t NameDirectory::fail_requests(
    const std::string& name, const actors::AskError& error,
    const std::function<bool(const actors::MessageBlock&)>& fits) {
  const std::optional<User> sink = use(name);
  return sink ? (*sink)->fail_requests(error, fits) : 0;
}

void NameDirectory::extend_waits() {
  waits_until_ = system_.clock().now() + NameSink::parked_time_max;
}

std::vector<std::string> NameDirectory::awaited_by(
    const std::function<bool(const actors::MessageBlock&)>& fits) const {
  std::vector<std::string> names;
  for (const User& sink : with_messages()) {
    if (sink->has_waiting(fits)) {
      names.emplace_back(sink->name());
    }
  }
  return names;
}

bool NameDirectory::is_sending(std::string_view name) const {
  return with_sink(name, false,
                   [](const NameSink* sink) { return sink != nullptr && sink->users_ != 0; });
}

void NameDirectory::flush() {
  for (const User& sink : with_messages()) {
    sink->flush();
  }
}

std::size_t NameDirectory::close(const NameSink::MessageFilter& counts) {
  is_closed_ = true;
  std::size_t waited = 0;
  for (const User& sink : with_messages()) {
    waited += sink->close(counts);
  }
  return waited;
}

std::uint64_t NameDirectory::parked() const {
  std::uint64_t sum = 0;
  for (const User& sink : with_messages()) {
    sum += sink->parked();
  }
  return sum;
}

std::size_t NameDirectory::size() const {
  std::size_t sum = 0;
  for (Part& part : parts_) {
    base::MutexLock lock{part.mutex};
    sum += part.sinks.size();
  }
  return sum;
}

std::string NameDirectory::report_unknown(const std::string& name, bool is_asked) {
  if (starter_ == nullptr || name.starts_with("system/") ||
      check_start(name) != base::Outcome::no_such_actor) {
    return {};
  }
  const bool warns = unknown_.should_warn(name, system_.clock().now());
  std::string why = warns || is_asked ? actors::explain_unknown_name(name, starter_->hosted()) : "";
  if (warns) {
    base::log(base::LogLevel::warn, "node", "{}", why);
  }
  return why;
}

}  // namespace troupe::node
