#include "actors/durable/once_answers.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

/// With a store that defers entries, and with one that does not.
class OnceAnswersTest : public ::testing::TestWithParam<bool> {
 protected:
  OnceAnswersTest() { owner_.disk.defers = GetParam(); }

  void commit() {
    base::StateStore::State save{.version = ++version_};
    answers_.write(save);
    owner_.store_now(std::move(save));
    answers_.on_stored(version_);
  }
  void add(int count, base::Duration deadline = {}, base::Duration retention = 24h) {
    const base::WallTime now = owner_.time.wall_now();
    for (; count > 0; --count) {
      answers_.add({.key = {std::to_string(next_id_++)},
                    .kept_until_ms = StoredAnswer::ms_of(now + deadline),
                    .retained_until_ms = StoredAnswer::ms_of(now + retention)});
    }
    commit();
  }
  bool has(int id) {
    OnceAnswers::Found found = answers_.find(std::to_string(id));
    for (; found.has_to_wait; found = answers_.find(std::to_string(id))) {
      owner_.run_for({});
    }
    return found.answer.has_value();
  }

  testing::FakeOwner owner_;
  OnceAnswers answers_{owner_.context(), 2'000};
  std::uint64_t version_ = 0;
  int next_id_ = 0;
};

TEST_P(OnceAnswersTest, StayForTheirRetentionTheirDeadlineOrAmongTheNewest) {
  add(1, 1h, 0s);
  add(1, 0s, 0s);
  add(600, 0s, 2h);
  add(1'000, 0s, 0s);
  EXPECT_TRUE(has(0) && !has(1) && has(2));
  owner_.run_for(119min);
  commit();
  EXPECT_TRUE(!has(0) && has(2));
  owner_.run_for(2min);
  commit();
  EXPECT_TRUE(!has(2) && has(602));
}

TEST_P(OnceAnswersTest, OfAnOpenRequestStayUntilItIsClosed) {
  answers_.add({.key = {std::to_string(next_id_++)},
                .kept_until_ms = StoredAnswer::open_ms,
                .retained_until_ms = 7'200'000});
  add(3'000);
  owner_.run_for(100h);
  add(1'500);
  EXPECT_TRUE(has(0) && !has(1));
  answers_.close("0");
  add(1'500, 0s, 0s);
  owner_.run_for(119min);
  commit();
  EXPECT_TRUE(has(0));
  owner_.run_for(2min);
  add(2'500);  // until its batch is full, an answer stays longer
  EXPECT_FALSE(has(0));
}

TEST_P(OnceAnswersTest, ThatHaveNoStoredEndGetOneThatALaterLoadDoesNotMove) {
  const StoredAnswer old{.number = 1, .key = {"old"}, .kept_until_ms = 1};
  ASSERT_TRUE(answers_.load("once/1", old.bytes()).ok());
  commit();
  owner_.run_for(1h);
  OnceAnswers later{owner_.context(), 2'000};
  ASSERT_TRUE(later.load("once/1", owner_.disk.state.entries.at("once/1")).ok());
  EXPECT_TRUE(later.kept_until() == answers_.kept_until());
}

TEST_P(OnceAnswersTest, AreBoundedAndSaySo) {
  add(2'000);
  EXPECT_TRUE(has(0) && owner_.events.empty());
  add(AnswerArchive::run_size + 300);
  EXPECT_TRUE(!has(0) && has(next_id_ - 2'000));
  EXPECT_NE(owner_.events.at(0).find("more than 2000 answers"), std::string::npos);
}

TEST_P(OnceAnswersTest, OfAnErasedActorStayUntilTheLastOneHasExpired) {
  add(300, 0s, 2h);
  add(1'200, 1min, 1h);
  owner_.erased = true;
  const auto sweep_after = [this](base::Duration time) {
    owner_.run_for(time);
    answers_.forget_if_expired();
    commit();
  };
  sweep_after(30min);
  EXPECT_TRUE(has(0) && has(1'499));
  sweep_after(89min);
  EXPECT_TRUE(has(0));
  sweep_after(2min);
  EXPECT_TRUE(!has(0) && !has(1'499));
  EXPECT_TRUE(owner_.disk.state.entries.empty());
}

INSTANTIATE_TEST_SUITE_P(Stores, OnceAnswersTest, ::testing::Bool());

}  // namespace
}  // namespace troupe::actors
