#include "cluster-tests/all-features/tenants.hpp"

#include <chrono>
#include <functional>
#include <set>
#include <stdexcept>

#include "node/node_core.hpp"
#include "registry/slots.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t tenant_count = 64;
/// A node that has lost all its slots gets one for a trial after three minutes.
constexpr base::Duration healing_time_max = 8min;
constexpr int watched_seconds = 8;

struct Consult {
  std::int64_t ms = 0;
  TROUPE_MESSAGE(Consult, ms)
};

class Tenant final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Consult>;
  explicit Tenant(const std::string* broken) : broken_(*broken) {}
  void on_start() override {
    if (broken_ == "all" || broken_ == system().node().name || key().starts_with("unknown")) {
      throw std::runtime_error{"the price list has no answer"};
    }
  }
  void on(const Consult& /*unused*/) { is_known_ = true; }

 private:
  const std::string& broken_;
  bool is_known_ = false;  ///< a stored state tells a failing tenant from a bad key
  TROUPE_STATE(is_known_)
};

struct Sage final : actors::Actor {
  using Protocol = actors::Protocol<Consult>;
  actors::Task<> on(Consult m) { co_await delay(m.ms * 1ms); }
};

}  // namespace

void Tenants::host(node::Node& node) const {
  node.host<Tenant>("tenant/*", {.idle = 2s}, &broken_);
  node.host<Sage>("sage/*");
}

template <class M>
auto Tenants::ask(const std::string& kind, const std::string& key, const M& message,
                  base::Duration time) {
  const std::vector<std::string> nodes = world_.running();
  node::Node& from = world_.node(nodes[random_.below(nodes.size())]);
  return world_.follow(from.find<actors::Protocol<M>>(kind, key).ask(message, time));
}

void Tenants::visit(int count) {
  for (int i = 0; i < count; ++i) {
    asked_.push_back(ask("tenant", std::to_string(++visits_ % tenant_count), Consult{}, 3s));
  }
}

void Tenants::ask_for_bad_keys() {
  // They repeat, because one failed start has no consequence anyway.
  for (int i = 0; i < 2; ++i) {
    (void)ask("tenant", "unknown" + std::to_string(random_.below(4)), Consult{}, 3s);
  }
}

/// The quick asks wait for each other, but each can be answered in half of its time.
void Tenants::ask_beside_slow_neighbours(int second) {
  for (int key = 0; second == 0 && key < 40; ++key) {
    asked_.push_back(ask("sage", std::to_string(key), Consult{3'000}, 1min));
  }
  if (second == 0) {
    asked_.push_back(ask("sage", "quick", Consult{}, 1min));
  }
  for (int i = 0; second == 4 && i < 4; ++i) {
    asked_.push_back(ask("sage", "quick", Consult{100}, 1s));
  }
}

void Tenants::disturb() {
  const base::TimePoint now = world_.now();
  if (outage_from_ == base::time_never && history_.phase() == Phase::load) {
    outage_from_ = now + 1s * random_.below(15);
    // Short outages move nothing, because other starts have just worked.
    outage_until_ = outage_from_ + 3s + 1s * random_.below(22);
  }
  const bool is_out = now >= outage_from_ && now < outage_until_;
  if (is_out == broken_.empty()) {
    broken_ = !is_out               ? ""
              : random_.chance(0.6) ? "all"
                                    : "n" + std::to_string(1 + random_.below(4));
    history_.add(
        {"fault", 0, 1, is_out ? broken_ : "-", is_out ? "no tenant starts" : "tenants start"});
  }
  if (is_out && now >= acts_at_ && !world_.running().empty()) {
    acts_at_ = now + 1s;
    visit(10);
    ask_for_bad_keys();
  }
}

void Tenants::serve() {
  visit(8);
  world_.run_for(1s);
}

std::string Tenants::imbalance(bool only_tenants) {
  for (const std::string& name : world_.running()) {
    node::NodeCore& core = world_.node(name).core();
    std::set<std::string> awake;
    for (const node::Hosting::Movable& each : core.hosting().movable_actors(1)) {
      awake.insert(each.slot);
    }
    for (const registry::Misplaced& each : core.cluster().misplaced(world_.now(), true)) {
      // Also without a fault, awake actors and topics may pin a slot, and hot stalls stay where
      // they have room.
      const bool may_stay = only_tenants || !registry::is_slot(each.name) ||
                            awake.contains(each.name) || each.name.starts_with("system/topic/") ||
                            each.name.starts_with("stall/");
      if (!may_stay || each.name.starts_with("tenant/")) {
        return name + " keeps " + each.name + " from " + each.wanted.name;
      }
    }
  }
  return {};
}

std::string Tenants::complaint() {
  for (const std::string& name : world_.running()) {
    const node::control::HealthReply health = world_.node(name).health();
    for (const auto& condition : health.conditions) {
      // These two faults last for the whole run. Reminders that always fail go on giving the
      // ponderer less time than it needs.
      const bool has_lasting_cause =
          (condition.code == "old_snapshot" && !world_.states().old_snapshot.empty()) ||
          condition.text.ends_with("asks to ponderer/* wait so long that some are not run");
      if (!has_lasting_cause) {
        return name + " has " + condition.code + ": " + condition.text;
      }
    }
    if (!health.ready) {
      return name + " is not ready";
    }
  }
  return {};
}

void Tenants::check_for_scars() {
  if (random_.chance(0.3)) {
    history_.add({"fault", 0, 1, "n5", "a node joins afterwards"});
    world_.start("n5");
  }
  const base::TimePoint end = world_.now() + healing_time_max;
  std::string scar;
  do {
    serve();
    scar = imbalance(false) + complaint();
  } while (!scar.empty() && world_.now() < end);
  if (!scar.empty()) {
    world_.problem("broken: a remedy leaves no scar: " + scar);
  }

  // Neither bad keys nor slow neighbours are a fault of the cluster.
  asked_.clear();
  scar.clear();
  for (int second = 0; second < watched_seconds && scar.empty(); ++second) {
    ask_for_bad_keys();
    ask_beside_slow_neighbours(second);
    serve();
    scar = imbalance(true) + complaint();
  }
  for (const auto& each : asked_) {
    if (each->result && !each->result->ok()) {
      scar = each->result->error().text();
    }
  }
  if (!scar.empty()) {
    world_.problem("broken: bad keys and slow neighbours harm nobody else: " + scar);
  }
}

}  // namespace troupe::all_features
