#include "cluster-tests/all-features/mishaps.hpp"

#include <array>
#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

// Each errand has a message for a handler that is a coroutine, and one for a handler with a
// ReplyTo. Jobs have their own two, because only they are idempotent.
struct Haggle {
  using Reply = Id;
  Errand errand;
  TROUPE_MESSAGE(Haggle, errand)
};
struct Refer {
  using Reply = Id;
  Errand errand;
  TROUPE_MESSAGE(Refer, errand)
};
struct HaggleJob {
  using Reply = Id;
  Errand errand;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(HaggleJob, errand)
};
struct ReferJob {
  using Reply = Id;
  Errand errand;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(ReferJob, errand)
};
/// Its receiver stores the errand as a delivery, a job or a reminder.
struct Engage {
  using Reply = Id;
  Id id = 0;
  Errand errand;
  Way way = Way::delivery;
  static constexpr auto once = &Engage::id;
  TROUPE_MESSAGE(Engage, id, errand, way)
};
struct Ponder {
  using Reply = Id;
  TROUPE_MESSAGE(Ponder)
};

bool needs_coroutine(const Errand& errand) {
  return errand.mishap == Mishap::returns_missing_name || errand.mishap == Mishap::returns_timeout;
}

/// Answers too late.
class Ponderer final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Ponder>;
  static constexpr bool reentrant = true;
  actors::Task<Id> on(Ponder /*unused*/) {
    co_await delay(100ms);
    co_return 0;
  }
};

class Agent : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Haggle, Refer, HaggleJob, ReferJob>;
  using Answer = actors::Task<actors::AskResult<Id>>;
  explicit Agent(History& history) : history_(history) {}

  Answer on(Haggle m) { return haggle(m.errand); }
  Answer on(HaggleJob m) { return haggle(m.errand); }
  void on(const Refer& m, actors::ReplyTo<Id> reply) { refer(m.errand, std::move(reply)); }
  void on(const ReferJob& m, actors::ReplyTo<Id> reply) { refer(m.errand, std::move(reply)); }

 protected:
  /// Also a handler that is going to fail calls it, so that there is something to undo.
  virtual void take_effect(Id /*errand*/) {}
  [[nodiscard]] History& history() const { return history_; }

 private:
  /// Returns whether this attempt fails.
  bool begin(const Errand& errand) {
    const Id now_ms = history_.true_time().time_since_epoch() / 1ms;
    history_.add({"tried", errand.id, 1, name(), std::to_string(now_ms)});
    return errand.always_fails || (history_.phase() == Phase::load && random().chance(0.5));
  }

  Answer haggle(Errand errand) {
    actors::AskResult<Id> result{errand.id};
    if (begin(errand)) {
      const bool expires = errand.mishap == Mishap::returns_timeout;
      auto asking = find<Ponderer::Protocol>(expires ? "ponderer/1" : "nobody")
                        .ask(Ponder{}, expires ? 20ms : 200ms);
      result = co_await std::move(asking);
      if (result.ok()) {  // a node that was frozen may meet the late reply before its timer
        result = actors::AskError{};
      }
    }
    take_effect(errand.id);
    co_return result;
  }

  void refer(const Errand& errand, actors::ReplyTo<Id> reply) {
    take_effect(errand.id);
    if (!begin(errand)) {
      reply.send(errand.id);
    } else if (errand.mishap == Mishap::forwards_to_missing_name) {
      (void)reply.forward(find<Ponderer::Protocol>("nobody"), Ponder{});
    } else if (errand.mishap == Mishap::fails_as_not_run) {
      using base::Outcome;
      constexpr std::array outcomes{Outcome::no_such_actor, Outcome::mailbox_full,
                                    Outcome::node_lost, Outcome::stopped};
      reply.fail({actors::AskError::Kind::not_run, outcomes.at(random().below(outcomes.size())),
                  "passed on"});
    }
  }

  History& history_;
};

class Broker final : public Agent {
 public:
  using Protocol = actors::Protocol<Haggle, Refer, Engage, ShowErrands>;
  using Agent::Agent;
  using Agent::on;

  Id on(const Engage& m) {
    const base::WallTime long_ago{1s};  // due by every calendar
    const std::string key = std::to_string(m.id);
    if (needs_coroutine(m.errand)) {
      remind(long_ago, Haggle{m.errand}, key);
    } else {
      remind(long_ago, Refer{m.errand}, key);
    }
    facts_[m.id].emplace_back("engaged");
    return m.id;
  }
  void on(const ShowErrands& /*unused*/) {
    for (const auto& [id, facts] : facts_) {
      for (const std::string& fact : facts) {
        history().add({fact, id, 1, name()});
      }
    }
  }

 private:
  void take_effect(Id errand) override { facts_[errand].emplace_back("took_effect"); }

  actors::StoredMap<Id, std::vector<std::string>> facts_;
  TROUPE_STATE(facts_)
};

/// Sends the deliveries and jobs, and keeps their notices.
class Principal final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Engage, ShowErrands>;
  explicit Principal(History& history) : history_(history) {}

  Id on(const Engage& m) {
    const auto send = [&](const auto& to, auto message) {
      deliver(to, std::move(message),
              {.attempts = m.errand.always_fails ? errand_attempts : 0, .backoff = 100ms});
    };
    if (m.way == Way::job) {
      const auto to = find<Agent>(random().chance(0.5) ? "agents" : "agent/1");
      if (needs_coroutine(m.errand)) {
        send(to, HaggleJob{m.errand});
      } else {
        send(to, ReferJob{m.errand});
      }
    } else {
      const auto to = find<Broker>("broker/1");
      if (needs_coroutine(m.errand)) {
        send(to, Haggle{m.errand});
      } else {
        send(to, Refer{m.errand});
      }
    }
    facts_[m.id].emplace_back("engaged");
    return m.id;
  }
  void on(const actors::Replied<Haggle>& r) { note_reply(r); }
  void on(const actors::Replied<Refer>& r) { note_reply(r); }
  void on(const actors::Replied<HaggleJob>& r) { note_reply(r); }
  void on(const actors::Replied<ReferJob>& r) { note_reply(r); }
  void on(const actors::Undelivered& u) {
    const auto note = [this](const auto& message) {
      if (message) {
        facts_[message->errand.id].emplace_back("given_up");
      }
    };
    note(u.message<Haggle>());
    note(u.message<Refer>());
    note(u.message<HaggleJob>());
    note(u.message<ReferJob>());
  }
  void on(const ShowErrands& /*unused*/) {
    for (const auto& [id, facts] : facts_) {
      for (const std::string& fact : facts) {
        history_.add({fact, id, 1, name()});
      }
    }
  }

 private:
  template <class M>
  void note_reply(const actors::Replied<M>& notice) {
    facts_[notice.reply].emplace_back("succeeded");
  }

  History& history_;
  actors::StoredMap<Id, std::vector<std::string>> facts_;
  TROUPE_STATE(facts_)
};

}  // namespace

actors::Ask<Id> send_errand(node::Node& node, Way way, const Errand& errand,
                            base::Duration timeout) {
  if (way != Way::ask) {
    return node.find<actors::Protocol<Engage>>(way == Way::reminder ? "broker/1" : "principal/1")
        .ask(Engage{errand.id, errand, way}, timeout);
  }
  constexpr std::array names{"broker/1", "agent/1", "agents"};
  const auto to = node.find<actors::Protocol<Haggle, Refer>>(
      names.at(static_cast<std::size_t>(errand.id) % names.size()));
  return needs_coroutine(errand) ? to.ask(Haggle{errand}, timeout) : to.ask(Refer{errand}, timeout);
}

void host_mishaps(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Ponderer>("ponderer/*");
  node.host<Agent>("agents", {.workers = 2}, std::ref(history));
  node.host<Agent>("agent/*", options, std::ref(history));
  node.host<Broker>("broker/*", options, std::ref(history));
  node.host<Principal>("principal/*", options, std::ref(history));
}

}  // namespace troupe::all_features
