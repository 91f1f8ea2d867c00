#include "actors/jobs/busy_keys.hpp"

#include <gtest/gtest.h>

#include <map>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/jobs/dispatcher.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

/// Within a dispatcher. The first letter of a job's label is its routing key.
class BusyKeysTest : public ::testing::Test {
 protected:
  void SetUp() override {
    dispatcher.set_keys({key_of, [this](BusyKeys::Key key) { return running.contains(key); }});
  }
  static BusyKeys::Key key_of(MessageBlock& offer) {
    return static_cast<unsigned char>(offer.as<JobOffer>().terms.key.at(0));
  }
  void push(const std::vector<std::string>& labels, int priority = 0) {
    for (const std::string& label : labels) {
      Envelope offer = request_of(JobOffer{.job = {.key = {"sender", 1, ++last_number}},
                                           .sender = {},
                                           .terms = {.priority = priority, .key = label}});
      offer->set_reply({&sender, {1}});
      offer->deadline = now + 1h;
      dispatcher.push(std::move(offer), now);
    }
  }
  std::string begin_all() {
    std::string labels;
    while (Envelope next = dispatcher.next({}, now)) {
      labels += next->as<JobOffer>().terms.key + " ";
      const BusyKeys::Key key = key_of(*next);
      EXPECT_TRUE(running.emplace(key, std::move(next)).second);
    }
    return labels;
  }
  void end(BusyKeys::Key key) {
    running.erase(key);
    dispatcher.free_key(key);
  }

  testing::FakeSink sender{"sender"};
  Dispatcher dispatcher;
  std::map<BusyKeys::Key, Envelope> running;
  base::TimePoint now{1s};
  std::uint64_t last_number = 0;
};

TEST_F(BusyKeysTest, HoldOnlyTheJobsOfTheirKeyAndKeepTheirOrder) {
  push({"a1", "a2", "a3", "b1"});
  EXPECT_EQ(begin_all(), "a1 b1 ");
  push({"a4"});
  for (const char* next : {"a2 ", "a3 ", "a4 "}) {
    end('a');
    EXPECT_EQ(begin_all(), next);
  }
  EXPECT_TRUE(dispatcher.is_empty());
}

TEST_F(BusyKeysTest, LetHigherPrioritiesGoFirst) {
  push({"a1", "a2", "b1", "b2"});
  EXPECT_EQ(begin_all(), "a1 b1 ");
  push({"b9"}, 1);
  push({"c1"}, 2);
  push({"d1"}, -1);
  end('a');
  end('b');
  EXPECT_EQ(begin_all(), "c1 b9 a2 d1 ");
}

TEST_F(BusyKeysTest, ShareTheRateWithOtherKeys) {
  push({"a1", "a2", "a3", "a4"});
  EXPECT_EQ(begin_all(), "a1 ");
  dispatcher.set_limits({.per_second = 1});
  push({"b1", "c1"});
  for (const char* next : {"a2 ", "b1 ", "a3 ", "c1 ", "a4 "}) {
    end('a');
    EXPECT_EQ(begin_all(), "");
    now += 1s;
    EXPECT_EQ(begin_all(), next);
  }
}

TEST_F(BusyKeysTest, PutAnOfferThatComesBackFirst) {
  push({"a1", "a2"});
  EXPECT_EQ(begin_all(), "a1 ");
  dispatcher.give_back(std::move(running.at('a')), now);
  end('a');
  EXPECT_EQ(begin_all(), "a1 ");
}

TEST_F(BusyKeysTest, AnswerOffersThatAreWithdrawnExpireOrAreRefused) {
  push({"a1", "a2", "a3", "b1", "b2"});
  EXPECT_EQ(begin_all(), "a1 b1 ");
  dispatcher.push(
      request_of(JobOffer{.job = {.key = {"sender", 1, 2}}, .sender = {}, .withdraws = true}), now);
  EXPECT_EQ(dispatcher.busy_keys().size_of('a'), 1U);
  now += 2h;
  end('a');
  EXPECT_EQ(begin_all(), "");
  dispatcher.refuse_all("it ends");
  EXPECT_TRUE(dispatcher.is_empty());
  EXPECT_EQ(sender.got.size(), 3U);
}

}  // namespace
}  // namespace troupe::actors
