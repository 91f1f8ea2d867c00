#include "actors/durable/outbox.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/durable/testing/outbox_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

/// For a receiver with state, and for a job.
class AnyOutboxEntry : public testing::OutboxTest, public ::testing::WithParamInterface<bool> {
 protected:
  void send(const DeliveryOptions& options = {}) { deliver(options, GetParam()); }
  /// The receiver's handler ends so. After a notice has failed, the sender only asks again.
  void end_attempt(RunReport::State state, const std::string& why = {}) {
    if (GetParam()) {
      ASSERT_TRUE(owner.requests.at(0).to == "runner" || begin_job());
      report(state, why);
      return;
    }
    const auto request = owner.take_request();
    if (state == RunReport::State::replied) {
      request.reply();
    } else if (state == RunReport::State::failed) {
      request.fail(AskError::of_exception(AskError::Kind::may_have_run, why));
    } else {
      request.fail(Refusal{why}.error());
    }
    owner.run_for({});
  }
  void recall() {
    owner.handle([this] { EXPECT_TRUE(outbox().recall("b").has_value()); });
  }
};

TEST_P(AnyOutboxEntry, EndsWithOneNotice) {
  owner.wants_replies = true;
  send();
  EXPECT_EQ(owner.waiting, 1);
  end_attempt(RunReport::State::replied);
  send();
  end_attempt(RunReport::State::refused, std::string(100'000, 'x'));
  EXPECT_EQ(owner.notices, (std::vector<std::string>{
                               "Replied", "Undelivered: " + std::string(1'021, 'x') + "..."}));
  EXPECT_TRUE(owner.disk.state.entries.empty());
  EXPECT_EQ(owner.waiting, 0);
}

TEST_P(AnyOutboxEntry, OfAHandlerThatThrowsIsNeitherStoredNorSent) {
  owner.handle([this] {
    add({}, GetParam());
    throw std::runtime_error{"a bug"};
  });
  EXPECT_TRUE(owner.requests.empty() && owner.disk.state.entries.empty());
}

TEST_P(AnyOutboxEntry, IsNotSentAgainBecauseAnotherHandlerThrows) {
  send();
  owner.handle([] { throw std::runtime_error{"another handler"}; });
  EXPECT_EQ(owner.requests.size(), 1U);
}

TEST_P(AnyOutboxEntry, KeepsItsBackoffThroughRestarts) {
  send({.attempts = 3, .backoff = 1h});
  end_attempt(RunReport::State::failed, "down");
  for (int i = 0; i < 4; ++i) {
    owner.restart();
    owner.handle([] { throw std::runtime_error{"another handler"}; });
    owner.run_for(10min);
    EXPECT_TRUE(owner.requests.empty());
  }
  EXPECT_EQ(status().failures, 1U);
  EXPECT_EQ(status().failure, "down");
  owner.run_for(33min);
  EXPECT_EQ(owner.requests.size(), 1U);
}

TEST_P(AnyOutboxEntry, DoesNotWaitForACalendarThatWasAhead) {
  for (const int restarts : {0, 1, 20}) {
    send();
    owner.time.ahead += 24h;
    end_attempt(RunReport::State::failed);
    owner.time.ahead -= 24h;
    for (int i = 0; i < restarts; ++i) {
      owner.restart();
      owner.run_for(100ms);
    }
    owner.run_for(restarts == 20 ? 0ms : 1200ms);
    ASSERT_EQ(owner.requests.size(), 1U) << restarts;
    end_attempt(RunReport::State::replied);
  }
}

TEST_P(AnyOutboxEntry, WhoseNoticeThrowsPausesAndIsNamed) {
  owner.wants_replies = true;
  owner.throwing = "Replied";
  send();
  end_attempt(RunReport::State::replied);
  owner.restart();
  EXPECT_TRUE(owner.requests.empty());
  EXPECT_EQ(status().failure, "its sender's handler of Replied fails: a bug");
  owner.throwing.clear();
  owner.run_for(2s);
  end_attempt(RunReport::State::replied);
  EXPECT_EQ(owner.notices, (std::vector<std::string>{"Replied", "Replied"}));
  EXPECT_EQ(outbox().size(), 0U);
}

TEST_P(AnyOutboxEntry, WhoseNoticesAlwaysThrowCanBeRecalled) {
  owner.wants_replies = true;
  owner.knows_reply_dropped = !GetParam();
  owner.throwing = "Replied";
  send();
  end_attempt(RunReport::State::replied);
  owner.throwing = "Undelivered";
  recall();
  for (int i = 0; i < 2; ++i) {
    end_attempt(RunReport::State::replied);
    EXPECT_EQ(owner.notices.back(),
              "Undelivered: it was handled, but an operator has recalled its reply");
    EXPECT_EQ(status().failure, "its sender's handler of Undelivered fails: a bug");
    owner.run_for(10s);
  }
  end_attempt(RunReport::State::replied);
  EXPECT_TRUE(owner.dead_letters.empty()) << "one recall drops no notice";
  recall();
  end_attempt(RunReport::State::replied);
  EXPECT_EQ(owner.dead_letters.size(), 1U);
  EXPECT_TRUE(owner.disk.state.entries.empty());
}

INSTANTIATE_TEST_SUITE_P(Outbox, AnyOutboxEntry, ::testing::Bool(),
                         [](const auto& each) { return each.param ? "Job" : "Delivery"; });

}  // namespace
}  // namespace troupe::actors
