// Each kind of stored work meets each way in which a handler can fail.
#include <gtest/gtest.h>

#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "actors/state/testing/names.hpp"
#include "actors/state/testing/processes.hpp"
#include "actors/system/observer.hpp"
#include "actors/testing/memory_store.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using Int = std::int64_t;

/// Its handler changes the state, waits if `waits`, and then ends as `how` says.
struct Charge {
  using Reply = Int;
  static constexpr bool idempotent = true;
  std::string how;
  bool waits = false;
  std::optional<std::string> id{};
  static constexpr auto once = &Charge::id;
  TROUPE_MESSAGE(Charge, how, waits, id)
};
/// The same by a ReplyTo.
struct Chore {
  using Reply = Int;
  static constexpr bool idempotent = true;
  std::string how;
  bool waits = false;
  TROUPE_MESSAGE(Chore, how, waits)
};
struct Act {
  using Reply = Int;
  TROUPE_MESSAGE(Act)
};
struct Ring {
  TROUPE_MESSAGE(Ring)
};

struct Till;
struct Script {
  std::function<void(Till&)> act;
  std::function<void(Till&)> on_notice = [](Till&) {};
  int failures = 1'000;  ///< later handlers end well
  int rings = 0;
  std::vector<base::TimePoint> begun;
  std::vector<std::string> notices;
};

AskError not_run() {
  return {AskError::Kind::not_run, base::Outcome::no_such_actor, "nobody"};
}

struct Clerk : Actor {
  using Protocol = actors::Protocol<Chore>;
  explicit Clerk(Script* given) : script(*given) {}

  /// Returns the way to end.
  std::string begin(const std::string& how) {
    script.begun.push_back(now());
    ++charges;
    return script.failures-- > 0 ? how : "";
  }
  Task<> on(Chore m, ReplyTo<Int> reply) {
    const std::string how = begin(m.how);
    if (m.waits) {
      co_await delay(1ms);
    }
    if (how == "throw") {
      throw std::runtime_error{"a bug"};
    }
    if (how == "fail") {
      reply.fail(not_run());
    } else if (how == "refuse") {
      reply.refuse("no");
    } else if (how == "forward" || how == "forward to one that lacks it") {
      (void)reply.forward(
          ActorRef<Clerk>{how == "forward" ? AnyRef{} : AnyRef{find<Protocol>("deaf")}}, m);
    } else if (how != "drop") {
      reply.send(charges);
    }
  }

  Script& script;
  Int charges = 0;
};

struct Deaf : Actor {
  using Protocol = actors::Protocol<>;
};

struct Till : Clerk {
  using Protocol = actors::Protocol<Charge, Chore, Act, Ring>;
  using Actor::deliver, Actor::erase_state, Actor::find, Actor::remind, Clerk::Clerk, Clerk::on;

  Task<AskResult<Int>> on(Charge m) {
    const std::string how = begin(m.how);
    if (how == "erase") {
      erase_state();
    }
    remind(1h, Ring{});
    if (m.waits) {
      co_await delay(1s);
    }
    if (how == "refuse") {
      throw Refusal{"no"};
    }
    co_return how == "return" ? AskResult<Int>{not_run()} : AskResult<Int>{charges};
  }
  Int on(const Act&) {
    script.act(*this);
    return charges;
  }
  void on(const Ring&) { ++script.rings; }
  void on(const Replied<Chore>&) { notice("Replied"); }
  void on(const Replied<Charge>&) { notice("Replied"); }
  void on(const Undelivered& u) { notice(u.why); }
  void notice(const std::string& text) {
    script.on_notice(*this);
    script.notices.push_back(text);
  }
  TROUPE_STATE(charges)
};

class StoredWorkTest : public ::testing::Test {
 protected:
  StoredWorkTest() {
    system_.host<Till>("till/*", {.idle = 5s, .store = &store_}, &script_);
    system_.host<Clerk>("pool", {.workers = 1}, &script_);
    system_.host<Clerk>("clerk", {}, &script_);
    system_.spawn<Deaf>({.name = "deaf"});
  }
  Int act(const std::string& name, const std::function<void(Till&)>& function = [](Till&) {}) {
    script_.act = function;
    return system_.ask(system_.find<Till>("till", name), Act{}).value_or(-1);
  }
  template <class M>
  void deliver(const M& message, const DeliveryOptions& options = {}, const char* to = "till/b") {
    act("a", [&](Till& till) { till.deliver(till.find<Protocol<M>>(to), message, options); });
  }
  [[nodiscard]] bool has_event(std::string_view what, std::string_view text) {
    return std::ranges::any_of(
        system_.system().core().observer().events().since(0), [&](const EventRing::Group& group) {
          return group.incident.what == what && group.incident.text.find(text) != std::string::npos;
        });
  }

  Script script_;
  troupe::testing::MemoryStore store_;
  troupe::testing::TestSystem system_;
};

/// How the handler fails, and whether it has waited before.
class FailingHandler : public StoredWorkTest,
                       public ::testing::WithParamInterface<std::tuple<std::string, bool>> {
 protected:
  template <class Send>
  void with_message(const Send& send) {
    const auto& [how, waits] = GetParam();
    if (how == "return") {
      send(Charge{how, waits});
    } else {
      send(Chore{how, waits});
    }
  }
  void expect_pauses(base::Duration first) {
    ASSERT_EQ(script_.begun.size(), 3U);
    EXPECT_GE(script_.begun[1] - script_.begun[0], first * 4 / 5);
    EXPECT_GE(script_.begun[2] - script_.begun[1], first * 8 / 5);
    EXPECT_LE(script_.begun[2] - script_.begun[0], first * 4 + 2s);
  }
};

TEST_P(FailingHandler, OfADeliveryIsUndoneUntilItSucceeds) {
  system_.allow_exception("a bug");
  script_.failures = 2;
  with_message([this](const auto& message) { deliver(message, {.backoff = 1min}); });
  system_.advance(10min);
  expect_pauses(1min);
  EXPECT_EQ(script_.notices, std::vector<std::string>{"Replied"});
  EXPECT_EQ(act("b"), 1);
}

TEST_P(FailingHandler, OfADeliveryUsesItsAttemptsAndChangesNothing) {
  system_.allow_exception("a bug");
  with_message([this](const auto& message) { deliver(message, {.attempts = 3}); });
  system_.advance(2h);
  expect_pauses(1s);
  ASSERT_EQ(script_.notices.size(), 1U);
  EXPECT_TRUE(script_.notices[0].starts_with("all 3 attempts have failed: ")) << script_.notices[0];
  EXPECT_EQ(act("b"), 0);
  EXPECT_EQ(script_.rings, 0);
}

TEST_P(FailingHandler, OfAJobUsesItsAttempts) {
  system_.allow_exception("a bug");
  const auto& [how, waits] = GetParam();
  deliver(Chore{how == "return" ? "fail" : how, waits}, {.attempts = 3, .backoff = 1min}, "pool");
  system_.advance(1h);
  expect_pauses(1min);
  ASSERT_EQ(script_.notices.size(), 1U);
  EXPECT_TRUE(script_.notices[0].starts_with("all 3 attempts have failed: ")) << script_.notices[0];
}

TEST_P(FailingHandler, OfAReminderIsUndoneUntilItSucceeds) {
  system_.allow_exception("a bug");
  script_.failures = 2;
  with_message(
      [this](const auto& message) { act("b", [&](Till& till) { till.remind(1s, message); }); });
  system_.advance(10min);
  expect_pauses(1s);
  EXPECT_EQ(act("b"), 1);
  EXPECT_TRUE(has_event("reminder", ""));
}

TEST_P(FailingHandler, OfAnAskNeverSaysNotRun) {
  system_.allow_exception("a bug");
  with_message([this](const auto& message) {
    EXPECT_EQ(system_.ask(system_.find<Till>("till/b"), message).error().kind,
              AskError::Kind::may_have_run);
  });
  EXPECT_EQ(script_.begun.size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(StoredWork, FailingHandler,
                         ::testing::Combine(::testing::Values("throw", "return", "fail", "drop",
                                                              "forward",
                                                              "forward to one that lacks it"),
                                            ::testing::Bool()));

TEST_F(StoredWorkTest, AnErrorUndoesARequestWithOnce) {
  script_.failures = 2;
  for (const bool is_ok : {false, false, true, true}) {
    EXPECT_EQ(system_.ask(system_.find<Till>("till/b"), Charge{"return", true, "x"}).ok(), is_ok);
  }
  EXPECT_EQ(act("b"), 1);
}

TEST_F(StoredWorkTest, ARefusalUndoesTheRemindersOfACoroutine) {
  deliver(Charge{"refuse", true});
  system_.advance(2h);
  EXPECT_EQ(script_.notices, std::vector<std::string>{"no"});
  EXPECT_EQ(act("b"), 0);
  EXPECT_EQ(script_.rings, 0);
}

TEST_F(StoredWorkTest, ACoroutineErasesWhenItHasEnded) {
  deliver(Charge{"erase", true});
  system_.advance(2h);
  EXPECT_EQ(script_.begun.size(), 1U);
  EXPECT_EQ(script_.notices, std::vector<std::string>{"Replied"});
  EXPECT_EQ(act("b"), 0);
}

TEST_F(StoredWorkTest, ANoticeErasesOnlyAfterTheWaitingDelivery) {
  script_.on_notice = [](Till& till) {
    if (till.charges >= 100) {
      till.erase_state();
    }
  };
  for (const bool refuses : {false, true}) {
    act("b", [](Till& till) {
      till.charges = 100;
      till.deliver(till.find<Till>("till/c"), Chore{"", true});
    });
    deliver(Charge{refuses ? "refuse" : "", true});
    system_.advance(1min);
    EXPECT_EQ(script_.notices.back(), refuses ? "no" : "Replied");
    EXPECT_EQ(std::exchange(script_.begun, {}).size(), 2U) << "neither delivery has come again";
    EXPECT_EQ(act("b"), 0);
  }
}

TEST_F(StoredWorkTest, RemindersThatThrowHoldUpNeitherAnotherOneNorTheMailbox) {
  system_.allow_exception("a bug");
  act("b", [](Till& till) {
    for (int i = 0; i < 100; ++i) {
      till.remind(1s, Chore{"throw"}, std::to_string(i));
    }
    till.remind(3s, Ring{});
  });
  system_.advance(3s);
  EXPECT_EQ(script_.rings, 1);
  const base::TimePoint before = system_.now();
  EXPECT_EQ(act("b"), 0);
  EXPECT_EQ(system_.now(), before);
  EXPECT_LE(script_.begun.size(), 300U);
}

TEST_F(StoredWorkTest, ANoticeThatThrowsPausesAndHoldsUpNoOtherMessage) {
  system_.allow_exception("bug ");
  int tries = 0;
  script_.on_notice = [&tries](Till&) {
    throw std::runtime_error{"bug " + std::to_string(++tries)};
  };
  deliver(Chore{});
  deliver(Chore{}, {}, "pool");
  system_.advance(1min);
  EXPECT_LE(tries, 22);
  EXPECT_TRUE(has_event("delivery", "handler of Replied fails: the actor crashed: bug"));
  EXPECT_FALSE(has_event("given_up", ""));
  script_.on_notice = [](Till&) {};
  system_.advance(11s);
  EXPECT_EQ(script_.notices, (std::vector<std::string>{"Replied", "Replied"}));
  EXPECT_EQ(script_.begun.size(), 2U);
}

TEST_F(StoredWorkTest, JobsThatThrowHoldUpNoOtherAtAPlainActor) {
  system_.allow_exception("a bug");
  for (int i = 0; i < 20; ++i) {
    deliver(Chore{"throw", i % 2 == 0}, {}, "clerk");
  }
  deliver(Chore{}, {}, "clerk");
  system_.advance(100ms);
  EXPECT_EQ(script_.notices, std::vector<std::string>{"Replied"});
}

TEST_F(StoredWorkTest, WorkGoesOnAfterARestartThatTakesItsTime) {
  system_.allow_exception("a bug");
  act("a", [](Till& till) {
    till.deliver(till.find<Till>("till/b"), Chore{"", true});
    till.deliver(till.find<Clerk>("pool"), Chore{"", true});
  });
  EXPECT_EQ(act("a", [](Till&) { throw std::runtime_error{"a bug"}; }), -1);
  system_.advance(1s);
  EXPECT_EQ(script_.notices, (std::vector<std::string>{"Replied", "Replied"}));
  EXPECT_EQ(script_.begun.size(), 2U);
}

// Versions of one message.

struct OldCredit {
  static constexpr bool idempotent = true;
  Int cents = 0;
  TROUPE_MESSAGE(Credit, cents)
};
struct NewCredit {
  static constexpr bool idempotent = true;
  Int amount = 0;
  TROUPE_MESSAGE(Credit, amount)
};
struct DeclaredCredit : NewCredit {
  static constexpr base::FormerField former_fields[] = {{.name = "cents", .now = "amount"}};
};

template <class Credit>
struct Payee : Actor {
  using Protocol = actors::Protocol<Credit>;
  explicit Payee(std::vector<Int>* given) : got(*given) {}
  void on(const Credit& m) {
    m.troupe_fields()([this](Int value) { got.push_back(value); });
  }
  std::vector<Int>& got;
};

/// Delivers to itself, to a pool, and to an actor that lacks the message.
template <class Credit>
struct Payer : Payee<Credit> {
  using Payee<Credit>::on;
  Payer(std::vector<Int>* given, testing::SharedNames* all) : Payee<Credit>(given), names(*all) {}
  void on_start() override {
    if constexpr (std::is_same_v<Credit, OldCredit>) {
      this->remind(1s, Credit{1});
      Int cents = 1;
      for (const char* name : {"payer", "pool", "deaf"}) {
        this->deliver(ActorRef<actors::Protocol<Credit>>{names.find(name)}, Credit{++cents});
      }
      this->stop();
    }
  }
  void on(const Replied<Credit>& r) { this->on(r.message); }
  void on(const Undelivered& u) {
    if (const auto message = u.message<Credit>()) {
      this->on(*message);
    }
  }
  testing::SharedNames& names;
  TROUPE_STATE()
};

TEST(StoredMessages, WithARenamedFieldWaitUntilThatIsDeclared) {
  testing::Processes processes;
  std::vector<Int> got;
  std::vector<std::string> events;
  const auto run = [&]<class Credit>(Credit, std::uint64_t epoch) {
    const auto network = processes.start();
    testing::SharedNames names{network->system.core()};
    const auto process = processes.start();
    process->system.set_resolver(&names);
    names.bind("payer", process->spawn<Payer<Credit>>("payer", epoch, &got, &names));
    if (epoch > 1) {
      names.bind("pool", process->system.spawn<Payee<Credit>>({.workers = 1}, &got).value());
      names.bind("deaf", process->system.spawn<Deaf>({}).value());
    }
    for (int i = 0; i < 600; ++i) {
      processes.run_for(100ms, network, process);
    }
    events.clear();
    for (const EventRing::Group& group : process->system.core().observer().events().since(0)) {
      const std::string& text = group.incident.text;
      if (group.incident.what != "failure" && group.incident.what != "unreadable" &&
          text.find("/amount") != std::string::npos && text.find("'cents'") != std::string::npos) {
        events.push_back(std::string{group.incident.what} + " " + group.incident.actor);
      }
    }
    std::ranges::sort(events);
  };
  run(OldCredit{}, 1);
  run(NewCredit{}, 2);
  EXPECT_EQ(got, std::vector<Int>{});
  EXPECT_EQ(events, (std::vector<std::string>{"delivery deaf", "delivery payer", "delivery pool",
                                              "reminder payer"}));
  run(DeclaredCredit{}, 3);
  std::ranges::sort(got);
  EXPECT_EQ(got, (std::vector<Int>{1, 2, 2, 3, 3, 4})) << "2 and 3 are in their Replied too";
}

}  // namespace
}  // namespace troupe::actors
