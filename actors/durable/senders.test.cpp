#include "actors/durable/senders.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(Senders, KeepARefusalUntilItsSenderHasStoredIt) {
  Senders senders;
  senders.add({.key = {"a", 1, 1}, .is_refusal = true, .body = base::to_wire(1)});
  senders.add({.key = {"a", 1, 2}});
  EXPECT_TRUE(senders.find({"a", 1, 1})->is_refusal);
  EXPECT_EQ(senders.find({"a", 1, 3}), nullptr);
  EXPECT_TRUE(senders.is_early({.key = {"a", 1, 4}, .previous = {1, 3}}));
  senders.forget_answers_before({.key = {"a", 1, 3}, .first = {1, 2}});
  Senders::Entries save;
  senders.write(save);
  EXPECT_TRUE(save.at("refused/1/1/a").empty());
  EXPECT_EQ(senders.find({"a", 1, 1})->key.number, 2U);
}

TEST(Senders, AreQuietAlsoIfAWrongCalendarSaysOtherwise) {
  const base::WallTime now{1000h};
  Senders senders;
  senders.add({.key = {"ahead", 1, 1}, .kept_until_ms = StoredAnswer::ms_of(now + 24h)});
  senders.add({.key = {"busy", 1, 1}, .kept_until_ms = StoredAnswer::ms_of(now + 1min)});
  senders.add({.key = {"quiet", 1, 1}, .kept_until_ms = StoredAnswer::ms_of(now)});
  EXPECT_EQ(senders.quiet_at(now), (std::vector<RequestKey>{{"ahead", 1, 1}, {"quiet", 1, 1}}));
}

}  // namespace
}  // namespace troupe::actors
