#include "registry/names/store_state.hpp"

#include <gtest/gtest.h>

#include <string>

#include "base/random.hpp"

namespace troupe::registry {
namespace {

const base::NodeId n1{"n1", 1};
const base::NodeId n2{"n2", 2};

Record held(const std::string& name, const base::NodeId& holder) {
  Record record;
  record.name = name;
  record.holder = holder;
  record.state = NameState::bound;
  return record;
}

/// Sends the requests of one life, as its node does.
class Sender {
 public:
  Sender(StoreState& state, base::NodeId life) : state_(state), life_(std::move(life)) {}

  StoreAnswer send(std::vector<Put> puts = {}, std::vector<Ending> endings = {},
                   std::vector<base::NodeId> silent = {}) {
    last_ = {++number_, seen_, boot_, std::move(puts), std::move(endings), std::move(silent)};
    return repeat();
  }
  StoreAnswer repeat() {
    state_.apply(life_, last_);
    StoreAnswer answer = state_.answer(life_, last_);
    seen_ = answer.revision;
    boot_ = answer.boot;
    return answer;
  }

 private:
  StoreState& state_;
  base::NodeId life_;
  std::uint64_t number_ = 0;
  std::uint64_t seen_ = 0;
  std::uint64_t boot_ = 0;
  StoreRequest last_;
};

TEST(StoreState, RemembersTheLastRequestOfANodeWithoutMarks) {
  const StoreRequest first{.number = 1, .keeps_marks = true};
  StoreState state;
  state.apply(n1, first);
  EXPECT_EQ(state.answer(n1, first).unmarked_at, 0U);
  const std::uint64_t revision = Sender{state, n2}.send().revision;
  state.apply(n1, {.number = 2, .puts = {{held("a", n1)}}, .keeps_marks = true});
  StoreState copy;
  ASSERT_TRUE(copy.restore(state.snapshot()));
  EXPECT_EQ(copy.answer(n1, first).unmarked_at, revision);
}

TEST(StoreState, CutsAllLivesOffOnceIfSeveralReportOneLoss) {
  StoreState state;
  Sender old{state, n1};
  const std::uint64_t boot = old.send({{held("a", n1)}}).boot;
  state.raise_epochs(50'000'000, boot);
  EXPECT_NE(old.send().ended, 0U);
  Sender fresh{state, n2};
  (void)fresh.send();
  state.raise_epochs(90'000'000, boot);
  state.apply(n1, {.number = 9, .boot = boot, .epoch_min = 1});
  const StoreAnswer answer = fresh.send({{held("a", n2)}, {held("b", n2)}});
  EXPECT_EQ(answer.written, (std::vector{false, true})) << "n1 may still have a lease";
  EXPECT_GT(answer.changed.at(0).epoch, 90'000'000U);
}

TEST(StoreState, TellsAllLivesOfDeathsUntilTheyArePardoned) {
  StoreState state;
  Sender other{state, n2};
  EXPECT_EQ(other.send().deaths.value().size(), 0U);
  const base::ProcessDeath death{.process = "n3#1", .actor = "a"};
  state.apply(n1, {.number = 1, .deaths = {death, death, {.process = "n4#1", .actor = "b"}}});
  ASSERT_TRUE(state.restore(state.snapshot()));
  EXPECT_EQ(other.send().deaths.value().size(), 2U);
  EXPECT_FALSE(other.send().deaths.has_value());
  state.apply(n1, {.number = 2, .pardons = {"a"}});
  EXPECT_EQ(other.send().deaths.value().at(0).actor, "b");
}

TEST(StoreState, LetsTheFirstOfTwoClaimsWin) {
  StoreState state;
  Sender a{state, n1};
  Sender b{state, n2};
  a.send();
  b.send();
  EXPECT_EQ(a.send({{held("x", n1)}}).written, std::vector<bool>{true});
  const StoreAnswer late = b.send({{held("x", n2)}});
  EXPECT_EQ(late.written, std::vector<bool>{false});
  ASSERT_EQ(late.changed.size(), 1U);
  EXPECT_EQ(late.changed[0].holder, n1);
  EXPECT_GT(late.changed[0].epoch, 0U);
}

TEST(StoreState, ChangesAHolderOnlyAfterItsLifeHasEnded) {
  StoreState state;
  Sender a{state, n1};
  Sender b{state, n2};
  a.send({{held("x", n1)}});
  b.send();
  EXPECT_EQ(b.send({{held("x", n2)}}).written, std::vector<bool>{false});
  const Ending dead{n1, Ending::How::if_dead, 0};
  EXPECT_EQ(b.send({{held("x", n2)}}, {dead}).written, std::vector<bool>{true});
  const StoreAnswer answer = a.send({{held("y", n1)}});
  EXPECT_EQ(answer.ended, n1.incarnation);
  EXPECT_EQ(b.send().changed.size(), 0U);
}

TEST(StoreState, EndsALifeOnlyIfItWasNotRenewedSince) {
  StoreState state;
  Sender a{state, n1};
  Sender b{state, n2};
  a.send();
  const std::uint64_t renewals = b.send().lives[0].renewals;
  a.send();
  EXPECT_EQ(b.send({}, {{n1, Ending::How::if_unrenewed, renewals}}).lives.size(), 2U);
  EXPECT_EQ(b.send({}, {{n1, Ending::How::if_unrenewed, renewals + 1}}).lives.size(), 1U);
}

TEST(StoreState, RefusesALifeThatMostOthersDoNotHear) {
  struct Case {
    std::vector<std::vector<int>> sides;
    std::vector<bool> refused;
  };
  for (const Case& c :
       {Case{{{0}, {1, 2}}, {true, false, false}},
        Case{{{0, 1}, {2, 3, 4}}, {true, true, false, false, false}},
        Case{{{0, 3}, {1, 2}}, {false, true, true, false}}, Case{{{0}, {1}}, {false, true}}}) {
    StoreState state;
    std::vector<base::NodeId> lives;
    std::vector<Sender> senders;
    for (std::uint64_t i = 0; i < c.refused.size(); ++i) {
      lives.push_back({"n" + std::to_string(i), i + 1});
      senders.emplace_back(state, lives.back());
      senders.back().send();
    }
    for (int round = 0; round < 2; ++round) {
      for (const std::vector<int>& side : c.sides) {
        std::vector<base::NodeId> silent = lives;
        for (const int i : side) {
          std::erase(silent, lives[static_cast<std::size_t>(i)]);
        }
        if (2 * side.size() < lives.size()) {
          silent.clear();
        }
        for (const int i : side) {
          const auto at = static_cast<std::size_t>(i);
          const bool is_refused = senders[at].send({}, {}, silent).ended != 0;
          EXPECT_TRUE(round == 0 || is_refused == c.refused[at]) << i;
        }
      }
    }
  }
}

TEST(StoreState, CarriesOutARepeatedRequestOnce) {
  StoreState state;
  Sender a{state, n1};
  const StoreAnswer first = a.send({{held("x", n1)}});
  const StoreAnswer second = a.repeat();
  EXPECT_EQ(second.written, first.written);
  EXPECT_EQ(second.revision, first.revision);
}

TEST(StoreState, ForgetsReleasedNamesOnceAllHaveSeenIt) {
  StoreState state;
  Sender a{state, n1};
  Sender b{state, n2};
  a.send({{held("x", n1)}});
  b.send();
  Record released = held("x", n1);
  released.state = NameState::released;
  a.send({{released}});
  const std::size_t with_release = state.snapshot().size();
  a.send();
  EXPECT_EQ(b.send().changed.size(), 1U);
  b.send();
  EXPECT_LT(state.snapshot().size(), with_release);
  EXPECT_EQ(a.send({{held("x", n1)}}).written, std::vector<bool>{true});
}

TEST(StoreState, EndsAllLivesWhenItsMachineWasStartedAnew) {
  StoreState state;
  Sender a{state, n1};
  const StoreAnswer before = a.send({{held("x", n1)}});
  state.reboot(1'000'000);
  EXPECT_NE(a.send().ended, 0U);
  const StoreAnswer after = Sender{state, n2}.send();
  EXPECT_GT(after.revision, 1'000'000U);
  ASSERT_EQ(after.changed.size(), 1U);
  EXPECT_EQ(after.changed[0].epoch, before.changed[0].epoch);
}

TEST(StoreState, NamesTheHighestIncarnationAlsoIfThatLifeHasNotEnded) {
  StoreState state;
  Sender{state, {"n1", 100}}.send();
  Sender{state, {"n1", 101}}.send({}, {{{"n1", 100}, Ending::How::if_dead, 0}});
  Sender{state, {"n2", 500}}.send();
  EXPECT_EQ(Sender(state, {"n1", 7}).send().ended, 101U);
}

TEST(StoreState, LeavesItsNamesAfterARebootToALifeThatMayStillAct) {
  StoreState state;
  Sender remote{state, n1};
  remote.send({{held("a", n1)}});
  Sender{state, n2}.send();
  state.reboot(0, [](const base::NodeId& life) { return life == n1; });
  EXPECT_FALSE(state.knows(n2));
  EXPECT_NE(remote.send().ended, 0U) << "it cannot renew its lease";
  const base::NodeId n3{"n3", 3};
  Sender next{state, n3};
  next.send();
  EXPECT_FALSE(next.send({{held("a", n3)}}).written.at(0));
  EXPECT_TRUE(next.send({{held("a", n3)}}, {{n1, Ending::How::if_unrenewed, 1}}).written.at(0));
}

TEST(StoreState, HasOutrunItsDiskAfterEachLeapOfItsEpochs) {
  StoreState state;
  Sender{state, n1}.send({{held("a", n1)}});
  EXPECT_FALSE(state.has_outrun(0));
  state.reboot(0);
  EXPECT_TRUE(state.has_outrun(0));
  const std::uint64_t synced = state.revision();
  EXPECT_FALSE(state.has_outrun(synced));
  state.raise_epochs(1, state.boot());
  EXPECT_TRUE(state.has_outrun(synced));
}

TEST(StoreState, DoesNotGrowWithTheNumberOfNodesThatHaveEnded) {
  StoreState state;
  Sender watcher{state, {"watcher", 10'000}};
  watcher.send();
  for (std::uint64_t i = 1; i <= 5000; ++i) {
    const base::NodeId node{"pod-" + std::to_string(i), i};
    Sender{state, node}.send();
    watcher.send({}, {{node, Ending::How::if_dead, 0}});
  }
  EXPECT_LT(state.snapshot().size(), 20'000U);
  StoreState copy;
  ASSERT_TRUE(copy.restore(state.snapshot()));
  for (const std::uint64_t i : {1, 2500, 5000}) {
    const base::NodeId node{"pod-" + std::to_string(i), i};
    EXPECT_GE(Sender(copy, node).send().ended, i) << "its first request came again";
  }
  EXPECT_EQ(Sender(copy, {"pod-1", 5001}).send().ended, 0U);
}

TEST(StoreState, RefusesALaterRequestOfALifeThatItHasForgotten) {
  StoreState state;
  const StoreRequest second{.number = 2};
  state.apply(n1, second);
  EXPECT_NE(state.answer(n1, second).ended, 0U);
}

TEST(StoreState, RefusesALifeFromBeforeARebootWhoseFirstRequestComesAgain) {
  StoreState before;
  Sender a{before, n1};
  const StoreAnswer first = a.send();
  StoreState after;  // it has lost everything
  after.reboot(1);
  after.apply(n1, {.number = 1});
  const StoreRequest second{.number = 2, .seen = first.revision, .boot = first.boot};
  after.apply(n1, second);
  EXPECT_NE(after.answer(n1, second).ended, 0U);
}

TEST(StoreState, GoesOnFromItsSnapshot) {
  base::Random random{1};
  StoreState original;
  StoreState copy;
  std::vector<std::uint64_t> numbers(4);
  for (int step = 0; step < 2000; ++step) {
    if (step == 1000) {
      ASSERT_TRUE(copy.restore(original.snapshot()));
    }
    const std::uint64_t node = random.below(4);
    const base::NodeId life{"n" + std::to_string(node), 1 + numbers[node] / 100};
    StoreRequest request{.number = 1 + numbers[node]++ % 100, .seen = random.below(3000)};
    Record record = held("x" + std::to_string(random.below(20)), life);
    record.state = static_cast<NameState>(random.below(name_state_count));
    request.puts.push_back({record});
    if (random.chance(0.1)) {
      request.endings.push_back({{"n" + std::to_string(random.below(4)), 1 + random.below(4)}});
    }
    original.apply(life, request);
    if (step >= 1000) {
      copy.apply(life, request);
      ASSERT_EQ(base::to_wire(copy.answer(life, request)),
                base::to_wire(original.answer(life, request)));
    }
  }
  EXPECT_EQ(copy.snapshot(), original.snapshot());
  EXPECT_FALSE(copy.restore(base::ByteView{}));
  EXPECT_EQ(copy.snapshot(), original.snapshot());
}

}  // namespace
}  // namespace troupe::registry
