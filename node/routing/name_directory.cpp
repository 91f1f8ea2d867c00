#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/cell/system_core.hpp"
#include "node/control_protocol.hpp"
#include "node/routing/name_directory.hpp"

namespace troupe::node {

using actors::Envelope;
using base::Outcome;

NameDirectory::~NameDirectory() {
  base::MutexLock lock{mutex_};
  sinks_.for_each([](NameSink& sink) { delete &sink; });
}

/// The sink of a name, a new one if need be.
NameSink& NameDirectory::known(const std::string& name) {
  if (NameSink* const known = sinks_.find(name)) {
    return *known;
  }
  NameSink* const fresh = NameSink::make(system_, *this, name);
  fresh->is_expected_ = !is_ready_;
  sinks_.add(*fresh);
  return *fresh;
}

NameSink& NameDirectory::sink(const std::string& name) {
  base::MutexLock lock{mutex_};
  NameSink& sink = known(name);
  sink.is_referenced_ = true;
  return sink;
}

actors::AnyRef NameDirectory::ref(const std::string& name) {
  return {sink(name), {}};
}

actors::AnyRef NameDirectory::known_ref(const std::string& name) {
  base::MutexLock lock{mutex_};
  NameSink* const sink = sinks_.find(name);
  if (sink == nullptr) {
    return {};
  }
  sink->is_referenced_ = true;
  return {*sink, {}};
}

bool NameDirectory::contains(const std::string& name) const {
  base::MutexLock lock{mutex_};
  return sinks_.find(name) != nullptr;
}

Outcome NameDirectory::deliver(const std::string& name, Envelope&& envelope, Origin origin) {
  std::optional<User> sink = use(name);
  if (!sink) {
    const Outcome start = check_start(name);
    base::MutexLock lock{mutex_};
    if (is_ready_ ? start != Outcome::accepted : sinks_.size() >= unresolved_max) {
      return is_ready_ ? start : Outcome::mailbox_full;
    }
    sink.emplace(known(name));
  }
  return (*sink)->deliver_from(origin, std::move(envelope));
}

base::ActorId NameDirectory::holder_here(std::string_view name) const {
  base::MutexLock lock{mutex_};
  const NameSink* const sink = sinks_.find(name);
  const std::uint64_t direct = sink != nullptr ? sink->direct_.load(std::memory_order_acquire) : 0;
  return {(direct & NameSink::is_remote) != 0 ? 0 : direct};
}

std::size_t NameDirectory::parked_for(std::string_view name) const {
  base::MutexLock lock{mutex_};
  const NameSink* const sink = sinks_.find(name);
  return sink != nullptr ? sink->parked() : 0;
}

void NameDirectory::bind(const std::string& name, actors::AnyRef holder) {
  NameSink* sink = nullptr;
  {
    base::MutexLock lock{mutex_};
    sink = &known(name);
    sink->is_resolved_ = true;
  }
  sink->bind(holder);
}

void NameDirectory::expect(const std::string& name) {
  NameSink* sink = nullptr;
  {
    base::MutexLock lock{mutex_};
    sink = &known(name);
    sink->is_resolved_ = true;
  }
  sink->expect();
}

void NameDirectory::release(const std::string& name) {
  NameSink* sink = nullptr;
  {
    base::MutexLock lock{mutex_};
    sink = sinks_.find(name);
    if (sink == nullptr) {
      return;
    }
    sink->is_resolved_ = false;
  }
  sink->release();
  base::MutexLock lock{mutex_};
  // A message may wait for the next actor, or be about to.
  if (!sink->is_referenced_ && sink->users_ == 0 && sink->parked() == 0) {
    sinks_.erase(*sink);
    delete sink;
  }
}

std::vector<std::string> NameDirectory::names_in(std::size_t slot) const {
  std::vector<std::string> names;
  base::MutexLock lock{mutex_};
  sinks_.for_each_in(slot, [&](const NameSink& sink) { names.emplace_back(sink.name()); });
  return names;
}

void NameDirectory::set_ready() {
  std::vector<std::string> unresolved;
  {
    base::MutexLock lock{mutex_};
    if (std::exchange(is_ready_, true)) {
      return;
    }
    sinks_.for_each([&](const NameSink& sink) {
      if (!sink.is_resolved_) {
        unresolved.emplace_back(sink.name());
      }
    });
  }
  std::sort(unresolved.begin(), unresolved.end());  // so that a seeded run repeats
  for (const std::string& name : unresolved) {
    release(name);
  }
}

void NameDirectory::expect_all() {
  base::MutexLock lock{mutex_};
  is_ready_ = false;
  sinks_.for_each([](NameSink& sink) {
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
  base::MutexLock lock{mutex_};
  NameSink* const found = sinks_.find(name);
  return found != nullptr ? std::optional<User>{std::in_place, *found} : std::nullopt;
}

void NameDirectory::refuse(const std::string& name, const std::string& why, bool drops_messages) {
  expect(name);
  if (const std::optional<User> sink = use(name)) {
    (*sink)->refuse(why, drops_messages);
  }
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
  base::MutexLock lock{mutex_};
  const NameSink* const sink = sinks_.find(name);
  return sink != nullptr && sink->users_ != 0;
}

void NameDirectory::flush() {
  for (const User& sink : with_messages()) {
    sink->flush();
  }
}

std::size_t NameDirectory::close() {
  is_closed_ = true;
  std::size_t waited = 0;
  for (const User& sink : with_messages()) {
    waited += sink->close();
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
  base::MutexLock lock{mutex_};
  return sinks_.size();
}

}  // namespace troupe::node
