#include "cluster-tests/all-features/purses.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "cluster-tests/all-features/application.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

// One message for each signature of a handler.
struct DoAtOnce {
  using Reply = Id;
  std::optional<Id> id;
  Deed deed;
  static constexpr auto once = &DoAtOnce::id;
  TROUPE_MESSAGE(DoAtOnce, id, deed)
};
struct DoAfterWait {
  using Reply = Id;
  std::optional<Id> id;
  Deed deed;
  static constexpr auto once = &DoAfterWait::id;
  TROUPE_MESSAGE(DoAfterWait, id, deed)
};
struct DoByReplyTo {
  using Reply = Id;
  std::optional<Id> id;
  Deed deed;
  static constexpr auto once = &DoByReplyTo::id;
  TROUPE_MESSAGE(DoByReplyTo, id, deed)
};
struct DoAsSaga {
  using Reply = Id;
  Id id = 0;
  Deed deed;
  static constexpr auto once = &DoAsSaga::id;
  TROUPE_MESSAGE(DoAsSaga, id, deed)
};
/// A courier stores the deed as a delivery, and a purse as a reminder.
struct Entrust {
  using Reply = Id;
  Id id = 0;
  Deed deed;
  static constexpr auto once = &Entrust::id;
  TROUPE_MESSAGE(Entrust, id, deed)
};

// These are private.
struct FinishDeed {
  Deed deed;
  TROUPE_MESSAGE(FinishDeed, deed)
};
struct StepReceipt {
  Id id = 0;
  std::string step;
  TROUPE_MESSAGE(StepReceipt, id, step)
};
struct Pledge {
  Deed deed;
  TROUPE_MESSAGE(Pledge, deed)
};
struct Certify {
  using Reply = Id;
  Deed deed;
  TROUPE_MESSAGE(Certify, deed)
};

using Deeds = actors::Protocol<DoAtOnce, DoAfterWait, DoByReplyTo, DoAsSaga, Entrust, ShowDeeds>;
using DeedFacts = actors::StoredMap<Id, std::vector<std::string>>;

/// An exception restarts its actor, and so cuts off the other open handlers. Only purse/2 throws.
const char* purse_of(const Deed& deed) {
  return deed.shape == Deed::Shape::reentrant     ? "kitty/1"
         : deed.end == Deed::End::throws_at_times ? "purse/2"
                                                  : "purse/1";
}

template <class Send>
auto with_message_of(const Deed& deed, const Send& send) {
  const std::optional<Id> id = deed.has_once ? std::optional{deed.id} : std::nullopt;
  switch (deed.shape) {
    case Deed::Shape::plain: return send(DoAtOnce{id, deed});
    case Deed::Shape::forward:
    case Deed::Shape::kept: return send(DoByReplyTo{id, deed});
    case Deed::Shape::saga: return send(DoAsSaga{deed.id, deed});
    default: return send(DoAfterWait{id, deed});
  }
}

/// Returns their number.
Id show_deeds(DeedFacts& all, History& history, const std::string& actor) {
  Id count = 0;
  for (const auto& [id, facts] : all) {
    for (const std::string& fact : facts) {
      history.add({fact, id, 1, actor});
      ++count;
    }
  }
  return count;
}

class Notary final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
  using Internal = actors::Protocol<Certify>;
  static constexpr bool reentrant = true;

  actors::Task<Id> on(Certify m) {
    co_await delay(20ms);
    if (m.deed.end == Deed::End::refuses) {
      throw actors::Refusal{"not certified"};
    }
    co_return m.deed.id;
  }
};

class DeedRegistry final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<ShowDeeds>;
  using Internal = actors::Protocol<StepReceipt, Pledge>;
  explicit DeedRegistry(History& history) : history_(history) {}

  void on(const StepReceipt& m) { facts_[m.id].push_back(m.step + "_received"); }
  void on(const Pledge& m) {
    facts_[m.deed.id].emplace_back("pledged");
    if (m.deed.end == Deed::End::refuses) {
      throw actors::Refusal{"no pledge"};
    }
  }
  void on(const ShowDeeds& /*unused*/) { show_deeds(facts_, history_, name()); }

 private:
  History& history_;
  DeedFacts facts_;
  TROUPE_STATE(facts_)
};

template <bool IsReentrant>
class Purse final : public actors::Actor {
 public:
  using Protocol = Deeds;
  using Internal = actors::Protocol<FinishDeed>;
  static constexpr bool reentrant = IsReentrant;
  explicit Purse(History& history) : history_(history) {}

  Id on(const DoAtOnce& m) {
    step_early(m.deed);
    return finish(m.deed);
  }

  actors::Task<actors::AskResult<Id>> on(DoAfterWait m) {
    step_early(m.deed);
    if (m.deed.shape == Deed::Shape::saved) {
      co_await saved();
    }
    const Id count_before = count_;
    if (m.deed.shape == Deed::Shape::blocking) {
      auto calling = blocking([id = m.deed.id] { return id; });
      const actors::AskResult<Id> called = co_await std::move(calling);
      if (!called.ok()) {
        co_return called;
      }
    } else {
      co_await delay(30ms);
    }
    if (!reentrant) {
      count_ = count_before;  // loses the update of a notice that has run meanwhile
    }
    co_return finish(m.deed);
  }

  void on(const DoByReplyTo& m, actors::ReplyTo<Id> asker) {
    step_early(m.deed);
    if (m.deed.shape == Deed::Shape::forward) {
      step(m.deed, "late");
      throw_at_times(m.deed);
      (void)asker.forward(find<Notary>("notary/1"), Certify{m.deed});
    } else {
      kept_.emplace(m.deed.id, std::move(asker));
      after(30ms, FinishDeed{m.deed});
    }
  }
  void on(const FinishDeed& m) {
    auto kept = kept_.extract(m.deed.id);
    // In a drain, a due timer goes to the next activation, which does not have its ReplyTo.
    if (kept.empty()) {
      return;
    }
    actors::ReplyTo<Id> asker = std::move(kept.mapped());
    const bool refuses = m.deed.end == Deed::End::refuses;
    // The refusal of another request does not undo this handler.
    if (!refuses || m.deed.stores_a_part()) {
      step(m.deed, "late");
    }
    if (refuses) {
      asker.refuse("no");
    } else {
      asker.send(m.deed.id);
    }
  }

  void on(const DoAsSaga& m, actors::StoredReplyTo<Id> asker) {
    step_early(m.deed);
    askers_[m.id] = std::move(asker);
    deliver(registry(), Pledge{m.deed});
    throw_at_times(m.deed);
  }
  void on(const actors::Replied<Pledge>& r) {
    const Deed& deed = r.message.deed;
    end_saga(deed).send(deed.id);
    throw_at_times(deed);
  }
  void on(const actors::Undelivered& u) {
    if (const auto pledge = u.message<Pledge>()) {
      end_saga(pledge->deed).refuse(u.why);
    } else {
      note(0, "wrong");
    }
  }

  void on(const actors::Replied<StepReceipt>& r) { note(r.message.id, "step_confirmed"); }
  Id on(const Entrust& m) {
    with_message_of(m.deed, [&](auto message) {
      remind(base::WallTime{1s}, std::move(message), std::to_string(m.id));  // by any calendar
    });
    note(m.id, "entrusted");
    return m.id;
  }
  void on(const ShowDeeds& /*unused*/) {
    const Id facts = show_deeds(facts_, history_, name());
    history_.add({"purse_count", count_, 1, name(), std::to_string(facts)});
    for (const auto& asker : askers_) {
      history_.add({"saga_open", asker.first, 1, name()});
    }
  }

 private:
  void step_early(const Deed& deed) {
    if (deed.is_one_transaction() || deed.stores_a_part()) {
      step(deed, "early");
    }
  }
  void step(const Deed& deed, const std::string& which) {
    note(deed.id, deed.is_forged ? "forged" : which + "_step");
    deliver(registry(), StepReceipt{deed.id, which});
  }
  Id finish(const Deed& deed) {
    step(deed, "late");
    if (deed.end == Deed::End::refuses) {
      throw actors::Refusal{"no"};
    }
    throw_at_times(deed);
    return deed.id;
  }
  actors::StoredReplyTo<Id> end_saga(const Deed& deed) {
    step(deed, "late");
    actors::StoredReplyTo<Id> asker = askers_[deed.id];
    askers_.erase(deed.id);
    return asker;
  }
  void throw_at_times(const Deed& deed) {
    if (deed.end == Deed::End::throws_at_times && history_.phase() == Phase::load &&
        random().chance(0.3)) {
      throw std::runtime_error{"a bug"};
    }
  }
  void note(Id id, std::string fact) {
    facts_[id].push_back(std::move(fact));
    ++count_;
  }
  actors::ActorRef<DeedRegistry> registry() { return find<DeedRegistry>("registry/1"); }

  History& history_;
  std::multimap<Id, actors::ReplyTo<Id>> kept_;
  DeedFacts facts_;
  Id count_ = 0;  ///< of the facts
  std::map<Id, actors::StoredReplyTo<Id>> askers_;
  TROUPE_STATE(facts_, count_, askers_)
};

/// Sends the deliveries, and keeps their notices.
class DeedCourier final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Entrust, ShowDeeds>;
  explicit DeedCourier(History& history) : history_(history) {}

  Id on(const Entrust& m) {
    with_message_of(m.deed, [&](auto message) {
      deliver(find<Deeds>(purse_of(m.deed)), std::move(message),
              {.attempts = m.deed.attempts, .backoff = 100ms, .key = std::to_string(m.id)});
    });
    facts_[m.id].emplace_back("entrusted");
    return m.id;
  }
  void on(const actors::Replied<DoAtOnce>& r) { note_reply(r.reply); }
  void on(const actors::Replied<DoAfterWait>& r) { note_reply(r.reply); }
  void on(const actors::Replied<DoByReplyTo>& r) { note_reply(r.reply); }
  void on(const actors::Replied<DoAsSaga>& r) { note_reply(r.reply); }
  void on(const actors::Undelivered& u) {
    facts_[std::stoll(u.key)].push_back("deed_" + std::string{to_string(u.reason)});
  }
  void on(const ShowDeeds& /*unused*/) { show_deeds(facts_, history_, name()); }

 private:
  void note_reply(Id id) { facts_[id].emplace_back("deed_replied"); }

  History& history_;
  DeedFacts facts_;
  TROUPE_STATE(facts_)
};

/// The client. It sends rival deeds, so that notices come while a coroutine waits.
class Purser final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  static constexpr bool reentrant = true;
  Purser(node::Node* node, History* history, Id process)
      : node_(*node), history_(*history), next_id_(process << 32U | Id{1} << 30U) {}

  void on_start() override { every(1500ms, Tick{}); }
  void on(const Tick& /*unused*/) {
    if (node_.is_ready() && is_load()) {
      begin(any_deed());
      begin(any_deed());
      // No transaction holds the notices back for this one, but only its wait.
      begin({.id = next_id_++, .shape = Deed::Shape::coroutine, .way = Deed::Way::ask});
    }
  }

 private:
  using Answer = actors::AskResult<Id>;

  Deed any_deed() {
    Deed deed{.id = next_id_++,
              .shape = static_cast<Deed::Shape>(random().below(8)),
              .way = static_cast<Deed::Way>(random().below(7) / 2),
              .end = static_cast<Deed::End>(random().below(3))};
    // A saga needs an id. Without one, a forward stores its changes whatever the answer.
    if (deed.way == Deed::Way::ask &&
        (deed.shape == Deed::Shape::saga || deed.shape == Deed::Shape::forward)) {
      deed.way = Deed::Way::once;
    }
    if (deed.end == Deed::End::throws_at_times &&
        (deed.shape == Deed::Shape::reentrant || deed.shape == Deed::Shape::kept)) {
      deed.end = Deed::End::replies;  // see purse_of()
    }
    deed.attempts = deed.way == Deed::Way::delivery && random().chance(0.4) ? 1 : 0;
    deed.has_once =
        deed.way == Deed::Way::once || (deed.way != Deed::Way::ask && random().chance(0.5));
    return deed;
  }

  void begin(const Deed& deed) {
    history_.add(deed.event());
    if (deed.way == Deed::Way::delivery || deed.way == Deed::Way::reminder) {
      const char* const courier = deed.id % 2 == 0 ? "courier/1" : "courier/2";
      const char* const to = deed.way == Deed::Way::reminder ? purse_of(deed) : courier;
      pipe(find<actors::Protocol<Entrust>>(to).ask(Entrust{deed.id, deed}, 8s),
           [this, deed](const Answer& answer) {
             history_.add({"entrust_" + word_for(answer), deed.id});
           });
      return;
    }
    pipe(ask_purse(deed), [this, deed](const Answer& answer) {
      report(deed, answer);
      if (deed.has_once && is_load()) {
        repeat(deed, word_for(answer));
      }
    });
  }

  void repeat(const Deed& deed, const std::string& first) {
    if (first == "may_have_run") {
      pipe(ask_purse(deed), [this, deed](const Answer& answer) {
        if (word_for(answer) != "not_run") {  // which says nothing about the first request
          report(deed, answer);
        }
      });
    } else if (first != "not_run") {
      Deed forged = deed;
      forged.is_forged = true;
      pipe(ask_purse(forged), [this, deed](const Answer& answer) {
        const bool is_rejected = !answer.ok() && answer.error().code == base::Errc::already_exists;
        history_.add({"forgery", deed.id, 1, "-", is_rejected ? "rejected" : word_for(answer)});
      });
    }
  }

  actors::Ask<Id> ask_purse(const Deed& deed) {
    return with_message_of(deed, [&](auto message) {
      return find<Deeds>(purse_of(deed)).ask(std::move(message), 8s);
    });
  }
  void report(const Deed& deed, const Answer& answer) {
    const std::string text = answer.ok() ? std::to_string(answer.value()) : answer.error().text();
    history_.add({"deed_" + word_for(answer), deed.id, 1, "-", text});
  }
  static std::string word_for(const Answer& answer) {
    using Kind = actors::AskError::Kind;
    return answer.ok()                            ? "replied"
           : answer.error().kind == Kind::refusal ? "refused"
           : answer.error().kind == Kind::not_run ? "not_run"
                                                  : "may_have_run";
  }
  [[nodiscard]] bool is_load() const {
    return history_.phase() == Phase::load && !history_.is_in_long_outage;
  }

  node::Node& node_;
  History& history_;
  Id next_id_;
};

}  // namespace

Event Deed::event() const {
  std::ostringstream text;
  text << "shape " << static_cast<int>(shape) << " way " << static_cast<int>(way) << " end "
       << static_cast<int>(end) << " attempts " << attempts << " once " << has_once;
  return {"deed", id, 1, purse_of(*this), text.str()};
}

Deed Deed::of(const Event& event) {
  std::istringstream text{event.text};
  const auto next = [&text] {
    std::string label;
    std::uint32_t number = 0;
    text >> label >> number;
    return number;
  };
  return {event.id,
          static_cast<Shape>(next()),
          static_cast<Way>(next()),
          static_cast<End>(next()),
          next(),
          next() != 0};
}

void host_purses(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Notary>("notary/*");
  node.host<DeedRegistry>("registry/*", options, std::ref(history));
  node.host<Purse<false>>("purse/*", options, std::ref(history));
  node.host<Purse<true>>("kitty/*", options, std::ref(history));
  node.host<DeedCourier>("courier/*", options, std::ref(history));
}

void spawn_purser(node::Node& node, History& history, Id process) {
  (void)node.system().spawn<Purser>({}, &node, &history, process).value();
}

}  // namespace troupe::all_features
