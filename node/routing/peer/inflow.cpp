#include "node/routing/peer/inflow.hpp"

#include <algorithm>
#include <atomic>
#include <string>
#include <vector>

#include "actors/activation.hpp"
#include "actors/mailbox/reservation.hpp"
#include "node/routing/name_directory.hpp"

namespace troupe::node {

using base::Outcome;

namespace {

/// About so many flows are looked at in one go.
constexpr std::size_t looks_max = 1'000;

}  // namespace

struct Inflow::Flow {
  Flow(std::uint64_t to, std::string_view to_name) : target(to), name(to_name) {}

  const std::uint64_t target;  ///< as in base::Credit
  const std::string name;      ///< empty if the receiver has a number
  /// In the mailbox of the actor that gets the messages. Null if there is none here. Written by the
  /// thread that delivers, with the lock.
  std::shared_ptr<Places> places;
  /// The places of all messages that have come. Written by the thread that delivers.
  std::atomic<std::uint32_t> came{0};
  /// Once so many have come, it is time for more places.
  std::atomic<std::uint32_t> asks_at{base::first_credit / 2};

  // With the lock.
  std::uint32_t total = base::first_credit;  ///< as told to the other node
  std::uint32_t wanted = base::first_credit;
  std::uint32_t seen = 0;  ///< had come at the last look
  bool is_asking = false;
  std::uint32_t end = 0;  ///< Credit::outcome, unless that is `idle`
  bool is_forgotten = false;

  [[nodiscard]] bool needs_places() const {
    return static_cast<std::int32_t>(came.load() - asks_at.load()) >= 0;
  }
};

class Inflow::Places final : public actors::Reservation {
 public:
  Places(Inflow& owner, std::shared_ptr<Flow> flow, base::ActorId actor, actors::Activation to)
      : Reservation(actor), receiver(to), owner_(owner.weak_from_this()), flow_(std::move(flow)) {}

  const actors::Activation receiver;
  bool is_over = false;  ///< with the lock of the owner

 private:
  void on_places(std::uint32_t places) override {
    if (const std::shared_ptr<Inflow> owner = owner_.lock()) {
      base::MutexLock lock{owner->mutex_};
      if (!is_over) {
        flow_->is_asking = false;
        owner->grant(*flow_, places);
      }
    }
  }
  void on_end() override {
    if (const std::shared_ptr<Inflow> owner = owner_.lock()) {
      base::MutexLock lock{owner->mutex_};
      if (!std::exchange(is_over, true)) {
        flow_->is_asking = false;
        if (flow_->name.empty()) {
          owner->end(*flow_, Outcome::stopped);
        }
      }
    }
  }

  const std::weak_ptr<Inflow> owner_;
  const std::shared_ptr<Flow> flow_;
};

Outcome Inflow::deliver(actors::Envelope&& message, std::string_view name) {
  const std::uint32_t places = base::places_for(message->body().size());
  if (message->reply() && !message->wants_receipt && !name.empty() && count_as_brief(name, places)) {
    return give_by_name(name, message);
  }
  // The mailboxes of subscribers that have moved here come as tells to their names, with the
  // fields by name. Nodes of one version send other tells by position, which spares them the hash.
  if (message->by_name && !name.empty() && !message->reply() &&
      message->body().size() > actors::unshared_bytes_max) [[unlikely]] {
    bodies_.share(message);
  }
  Flow& flow = flow_to(message->target, name);
  if (flow.name != name) {
    // Another name with the same number.
    flow.came.store(flow.came.load(std::memory_order_relaxed) + places, std::memory_order_relaxed);
    return names_.deliver(std::string{name}, std::move(message), NameSink::Origin::other_node);
  }
  const Outcome outcome = give(flow, message);
  if (outcome == Outcome::stopped || outcome == Outcome::no_such_actor) [[unlikely]] {
    flow.came.store(flow.came.load(std::memory_order_relaxed) + places, std::memory_order_relaxed);
    base::MutexLock lock{mutex_};
    end(flow, outcome);
  } else {
    if (outcome == Outcome::mailbox_full && message && message->wants_receipt) [[unlikely]] {
      // Its sender tries again, and would lose each free place to those that wait in the queue.
      flow.asks_at.store(flow.came.load(std::memory_order_relaxed));
    }
    note_came(flow, places);
  }
  return outcome;
}

bool Inflow::deliver(const actors::MessageChain::Common& common,
                     std::span<const base::ByteView> bodies, std::string_view name) {
  Flow& flow = flow_to(common.target, name);
  if (flow.places == nullptr || flow.name != name ||
      !flow.places->receiver.deliver_reserved(common, bodies, *flow.places)) {
    return false;
  }
  note_came(flow, static_cast<std::uint32_t>(bodies.size()));
  return true;
}

void Inflow::note_came(Flow& flow, std::uint32_t places) {
  const std::uint32_t came = flow.came.load(std::memory_order_relaxed) + places;
  flow.came.store(came, std::memory_order_relaxed);
  if (static_cast<std::int32_t>(came - flow.asks_at.load(std::memory_order_relaxed)) >= 0)
      [[unlikely]] {
    ask_for_places(flow);
  }
}

Outcome Inflow::give(Flow& flow, actors::Envelope& message) {
  const auto give_to_actor = [&] {
    message->target = flow.places->actor();
    return flow.places->receiver.deliver_reserved(std::move(message), *flow.places);
  };
  Outcome outcome = flow.places != nullptr ? give_to_actor() : Outcome::no_such_actor;
  if (flow.name.empty() || (flow.places != nullptr && outcome != Outcome::stopped)) [[likely]] {
    return outcome;
  }
  // The name may have another holder by now.
  bind(flow, names_.holder_here(flow.name));
  outcome = flow.places != nullptr ? give_to_actor() : Outcome::stopped;
  return outcome == Outcome::stopped
             ? names_.deliver(flow.name, std::move(message), NameSink::Origin::other_node)
             : outcome;
}

/// Returns false if the flow is not brief.
bool Inflow::count_as_brief(std::string_view name, std::uint32_t places) {
  if (last_ != nullptr && last_->name == name) {
    return false;
  }
  const std::uint64_t target = base::flow_of_name(name);
  base::MutexLock lock{mutex_};
  if (const std::shared_ptr<Flow>* known = flows_.find(target)) {
    last_ = known->get();
    return false;
  }
  if (is_lost_ || !brief_.count(target, places)) {
    return false;
  }
  look_later();
  return true;
}

Outcome Inflow::give_by_name(std::string_view name, actors::Envelope& ask) {
  Outcome outcome = Outcome::stopped;
  if (const base::ActorId holder = names_.holder_here(name)) {
    outcome = system_.deliver_here(holder, std::move(ask));
  }
  return outcome == Outcome::stopped
             ? names_.deliver(std::string{name}, std::move(ask), NameSink::Origin::other_node)
             : outcome;
}

Inflow::Flow& Inflow::flow_to(base::ActorId actor, std::string_view name) {
  const std::uint64_t target = name.empty() ? actor.value : base::flow_of_name(name);
  if (last_ == nullptr || last_->target != target) {
    last_ = &find_flow(target, name);
  }
  return *last_;
}

Inflow::Flow& Inflow::find_flow(std::uint64_t target, std::string_view name) {
  bool is_new = false;
  Flow* flow = nullptr;
  {
    base::MutexLock lock{mutex_};
    std::shared_ptr<Flow>& known = flows_[target];
    is_new = known == nullptr;
    if (is_new) {
      known = std::make_shared<Flow>(target, name);
      known->came = brief_.take(target);
      known->is_forgotten = is_lost_;
      looks_.push_back(known);
      look_later();
    }
    flow = known.get();
  }
  if (is_new && name.empty()) {
    bind(*flow, {target});
  }
  return *flow;
}

/// Sets the actor that gets the messages of a flow; 0 if there is none here.
void Inflow::bind(Flow& flow, base::ActorId actor) {
  if (!actor && flow.places == nullptr) {
    return;
  }
  const auto receiver = actors::Activation::behind(actor ? system_.sink_of(actor) : nullptr);
  std::shared_ptr<Places> before;
  {
    base::MutexLock lock{mutex_};
    before = std::exchange(
        flow.places, !receiver
                         ? nullptr
                         : std::make_shared<Places>(*this, flows_[flow.target], actor, receiver));
    if (before != nullptr && !std::exchange(before->is_over, true)) {
      flow.is_asking = false;
    }
  }
  if (before != nullptr) {
    before->receiver.release(*before);
  }
}

void Inflow::ask_for_places(Flow& flow) {
  std::shared_ptr<Places> places;
  std::uint32_t wanted = 0;
  {
    base::MutexLock lock{mutex_};
    // Again, because grant() may just have moved asks_at.
    if (flow.is_asking || flow.is_forgotten || flow.end != 0 || !flow.needs_places()) {
      return;
    }
    wanted = flow.wanted;
    flow.wanted = std::min(2 * wanted, credit_max);
    if (flow.places == nullptr || flow.places->is_over) {
      // Messages for a name wait until it has a holder.
      const std::size_t parked = names_.parked_for(flow.name);
      if (parked + base::first_credit <= NameSink::parked_max) {
        grant(flow, std::min(wanted, static_cast<std::uint32_t>(NameSink::parked_max - parked)));
      }
      return;
    }
    flow.is_asking = true;
    places = flow.places;
  }
  places->receiver.reserve(places, wanted);
}

void Inflow::grant(Flow& flow, std::uint32_t places) {
  if (flow.is_forgotten || flow.end != 0) {
    return;
  }
  const std::uint32_t came = flow.came.load();
  if (static_cast<std::int32_t>(came - flow.total) > 0) {
    flow.total = came;  // a large message has used more than there was
  }
  flow.total += places;
  const std::uint32_t left = flow.total - came;
  flow.asks_at.store(flow.total - (left - 1) / 2);
  tell_({flow.target, flow.total, 0});
}

void Inflow::end(Flow& flow, Outcome outcome) {
  if (!flow.is_forgotten && flow.end == 0) {
    flow.end = static_cast<std::uint32_t>(outcome);
    tell_({flow.target, flow.total, flow.end});
  }
}

void Inflow::done(std::uint64_t target) {
  std::shared_ptr<Flow> flow;
  {
    base::MutexLock lock{mutex_};
    const auto found = flows_.find(target);
    if (found == nullptr) {
      brief_.take(target);
      return;
    }
    flow = *found;
    flow->is_forgotten = true;
  }
  last_ = nullptr;
  bind(*flow, {});
  base::MutexLock lock{mutex_};
  flows_.erase(target);
}

void Inflow::lose() {
  std::vector<std::shared_ptr<Places>> all;
  {
    base::MutexLock lock{mutex_};
    is_lost_ = true;
    brief_ = {};
    flows_.for_each([&](std::uint64_t, const std::shared_ptr<Flow>& flow) {
      flow->is_forgotten = true;
      if (flow->places != nullptr) {
        flow->places->is_over = true;
        all.push_back(flow->places);
      }
    });
  }
  for (const auto& places : all) {
    places->receiver.release(*places);
  }
}

void Inflow::clear() {
  lose();
  free_flows();
}

void Inflow::free_flows() {
  last_ = nullptr;
  base::MutexLock lock{mutex_};
  flows_.for_each([&](std::uint64_t, const std::shared_ptr<Flow>& flow) {
    flow->places.reset();  // which points to the flow
  });
  flows_ = {};
  looks_.clear();
  looks_.shrink_to_fit();
}

Inflow::~Inflow() {
  free_flows();
}

std::size_t Inflow::size() const {
  base::MutexLock lock{mutex_};
  return flows_.size() + brief_.size();
}

/// How many calls of look() see all flows.
std::size_t Inflow::rounds() const {
  return std::max<std::size_t>((looks_.size() + brief_.polls()) / looks_max, 1);
}

/// Looks at each flow once in idle_time.
void Inflow::look_later() {
  if (is_armed_ || looks_.size() + brief_.polls() == 0) {
    return;
  }
  is_armed_ = true;
  const base::Duration pause = idle_time / static_cast<base::Duration::rep>(rounds());
  const auto timer = system_.timers().add(system_.clock().now() + pause, [owner = weak_from_this()] {
    if (const std::shared_ptr<Inflow> self = owner.lock()) {
      self->look();
    }
  });
  system_.timers().set_slack(timer);
}

void Inflow::look() {
  std::vector<std::shared_ptr<Flow>> hungry;
  {
    base::MutexLock lock{mutex_};
    is_armed_ = false;
    const auto share_of = [all = rounds()](std::size_t looks) { return (looks + all - 1) / all; };
    brief_.poll(share_of(brief_.polls()), tell_);
    for (std::size_t i = share_of(looks_.size()); i != 0; --i) {
      const std::shared_ptr<Flow> flow = looks_.front().lock();
      looks_.pop_front();
      if (flow == nullptr || flow->is_forgotten) {
        continue;
      }
      looks_.push_back(flow);
      const std::uint32_t came = flow->came.load();
      const bool is_idle = came == std::exchange(flow->seen, came) && !flow->is_asking;
      if (flow->end != 0) {
        tell_({flow->target, came, flow->end});
      } else if (!flow->is_asking && flow->needs_places()) {
        hungry.push_back(flow);  // its name had no holder, and too many messages waited
      } else if (is_idle && (flow->places == nullptr || !flow->places->receiver.mailbox().is_full)) {
        // In a full mailbox, a new flow would exceed the limit by first_credit once more.
        tell_({flow->target, came, base::Credit::idle});
      }
    }
    look_later();
  }
  for (const auto& flow : hungry) {
    ask_for_places(*flow);
  }
}

}  // namespace troupe::node
