#include "registry/membership/store_pace.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <vector>

#include "base/clock.hpp"
#include "registry/store.hpp"

namespace troupe::registry {
namespace {

using std::chrono::milliseconds;

/// The pace of n1 beside two other nodes, with the default lease.
class PaceOfANode : public ::testing::Test {
 protected:
  /// Answers come after each `gap`, in which the others renew `renewals` times.
  void renew(int answers, milliseconds gap, std::uint64_t renewals) {
    for (int answer = 0; answer < answers; ++answer) {
      pass(gap, renewals);
      pace.on_renewal(lives, lease_end, now);
      lease_end = now - gap + lives.front().lease;
    }
  }
  void look(int answers, milliseconds gap, std::uint64_t renewals) {
    for (int answer = 0; answer < answers; ++answer) {
      pass(gap, renewals);
      pace.on_look(lives, now);
    }
  }
  void join() {
    pace.on_ready(now);
    renew(20, milliseconds{1000}, 1);
  }
  void pass(milliseconds gap, std::uint64_t renewals) {
    now += gap;
    for (Life& life : lives) {
      life.renewals += renewals;
    }
  }

  StorePace pace{"n1"};
  std::vector<Life> lives{{.id = {"n2", 2}}, {.id = {"n3", 3}}};
  base::TimePoint now{};
  base::TimePoint lease_end{};
};

TEST_F(PaceOfANode, LagsWhileItIsMostlyPausedAndOthersAreQuick) {
  join();
  renew(2, milliseconds{2400}, 2);
  EXPECT_FALSE(pace.is_lagging());
  renew(2, milliseconds{2400}, 2);
  EXPECT_EQ(pace.lag(), milliseconds{2400});
  renew(1, milliseconds{10}, 0);
  EXPECT_FALSE(pace.is_lagging());
}

TEST_F(PaceOfANode, CallsAnotherOneQuickOnlyIfItStaysSo) {
  join();
  renew(2, milliseconds{2400}, 2);
  EXPECT_FALSE(pace.is_quick(lives.front().id));
  renew(1, milliseconds{2400}, 2);
  EXPECT_TRUE(pace.is_quick(lives.front().id));
}

TEST_F(PaceOfANode, DoesNotLagIfItPausesOnlyBriefly) {
  join();
  renew(20, milliseconds{1800}, 2);
  EXPECT_FALSE(pace.is_lagging());
}

TEST_F(PaceOfANode, DoesNotLagIfTheOthersPauseToo) {
  join();
  renew(20, milliseconds{2400}, 1);
  EXPECT_FALSE(pace.is_lagging());
  renew(20, milliseconds{4000}, 2);
  EXPECT_FALSE(pace.is_lagging());
}

TEST_F(PaceOfANode, LagsBesideOneQuickNodeAndOneThatIsCutOff) {
  join();
  for (int answer = 0; answer < 4; ++answer) {
    lives.front().renewals += 2;
    renew(1, milliseconds{2400}, 0);
  }
  EXPECT_TRUE(pace.is_lagging());
}

TEST_F(PaceOfANode, DoesNotLagAfterAnOutageFromWhichBusyNodesReturnFirst) {
  join();
  renew(1, milliseconds{60'000}, 500);
  EXPECT_FALSE(pace.is_lagging());
}

TEST_F(PaceOfANode, HoldsItBackUntilItsPollsAreNoSlowerThanTheOthers) {
  pace.await_quick_polls();
  look(20, milliseconds{2400}, 2);
  look(2, milliseconds{250}, 0);
  look(1, milliseconds{2400}, 2);
  look(2, milliseconds{2400}, 1);
  EXPECT_TRUE(pace.holds_back());
  EXPECT_TRUE(pace.was_slow(now));
  look(1, milliseconds{2400}, 1);
  EXPECT_FALSE(pace.holds_back());
}

TEST_F(PaceOfANode, WasSlowIfItsIncarnationEndsWithoutAnAnswer) {
  pace.on_ready(now);
  EXPECT_TRUE(pace.was_slow(now + milliseconds{4000}));
  join();
  EXPECT_FALSE(pace.was_slow(now + milliseconds{4000}));
}

}  // namespace
}  // namespace troupe::registry
