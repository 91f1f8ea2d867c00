#include "cluster-tests/all-features/tabs.hpp"

#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

struct OpenTab {
  RunTab plan;
  TROUPE_MESSAGE(OpenTab, plan)
};
struct Charge {
  RunTab plan;
  TROUPE_MESSAGE(Charge, plan)
};
struct Settle {
  RunTab plan;
  TROUPE_MESSAGE(Settle, plan)
};
struct Statement {
  Id id = 0;
  Id charges = 0;
  TROUPE_MESSAGE(Statement, id, charges)
};
struct TabState {
  bool is_open = false;
  Id charges = 0;
  TROUPE_MESSAGE(TabState, is_open, charges)
};
struct ReadTab {
  using Reply = TabState;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(ReadTab)
};

class Tab final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<OpenTab, Charge, ReadTab>;
  explicit Tab(History& history) : history_(history) {}

  void on(const OpenTab& m) {
    state_.is_open = true;
    deliver(barkeeper(), Settle{m.plan});
  }
  actors::Task<> on(Charge m) {
    is_charging_ = true;
    ++state_.charges;
    co_await delay(150ms);
    is_charging_ = false;
    if (m.plan.is_charge_refused) {
      throw actors::Refusal{"no credit"};
    }
    if (m.plan.charge_throws && history_.phase() == Phase::load && random().chance(0.5)) {
      throw std::runtime_error{"a bug"};
    }
  }
  void on(const actors::Replied<Settle>& /*unused*/) { close(); }
  void on(const actors::Undelivered& /*unused*/) { close(); }
  TabState on(const ReadTab& /*unused*/) const { return state_; }

 private:
  actors::ActorRef<actors::Protocol<Settle, Statement>> barkeeper() {
    return find<actors::Protocol<Settle, Statement>>("barkeeper/1");
  }
  void close() {
    const Id id = std::stoll(key());
    if (is_charging_) {
      history_.add({"erases_while_waiting", id, 1, name()});
    }
    deliver(barkeeper(), Statement{id, state_.charges});
    erase_state();
  }

  History& history_;
  bool is_charging_ = false;
  TabState state_;
  TROUPE_STATE(state_)
};

class Barkeeper final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<RunTab, Settle, Statement, ShowTabs>;
  explicit Barkeeper(History& history) : history_(history) {}

  void on(const RunTab& m) {
    deliver(find<Tab>("tab", m.id), OpenTab{m});
    deliver(find<Tab>("tab", m.id), Charge{m}, {.backoff = 100ms});
    facts_[m.id].emplace_back("opened");
  }
  void on(const Settle& m) const {
    if (m.plan.is_settling_refused) {
      throw actors::Refusal{"not today"};
    }
  }
  void on(const Statement& m) {
    std::vector<std::string>& facts = facts_[m.id];
    facts.emplace_back("closed");
    facts.insert(facts.end(), static_cast<std::size_t>(m.charges), "charged");
  }
  void on(const actors::Replied<Charge>& r) {
    facts_[r.message.plan.id].emplace_back("charge_taken");
  }
  void on(const actors::Undelivered& u) {
    const auto charge = u.message<Charge>();
    facts_[charge ? charge->plan.id : 0].emplace_back(charge ? "charge_returned" : "wrong");
  }
  actors::Task<> on(ShowTabs /*unused*/) {
    std::vector<std::pair<Id, actors::Ask<TabState>>> readings;
    for (const auto& [id, facts] : facts_) {
      for (const std::string& fact : facts) {
        history_.add({fact, id, 1, name()});
      }
      readings.emplace_back(id, find<Tab>("tab", id).ask(ReadTab{}));
    }
    for (auto& reading : readings) {
      const actors::AskResult<TabState> tab = co_await std::move(reading.second);
      show(reading.first, tab);
    }
  }

 private:
  void show(Id id, const actors::AskResult<TabState>& tab) {
    if (!tab.ok()) {
      history_.add({"wrong", id, 1, name(), "a tab does not answer: " + tab.error().text()});
      return;
    }
    if (tab->is_open) {
      history_.add({"still_open", id});
    }
    for (Id i = 0; i < tab->charges; ++i) {
      history_.add({"charged", id});
    }
  }

  History& history_;
  actors::StoredMap<Id, std::vector<std::string>> facts_;
  TROUPE_STATE(facts_)
};

}  // namespace

void host_tabs(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Tab>("tab/*", options, std::ref(history));
  node.host<Barkeeper>("barkeeper/*", options, std::ref(history));
}

}  // namespace troupe::all_features
