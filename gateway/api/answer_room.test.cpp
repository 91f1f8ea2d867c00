#include "gateway/api/answer_room.hpp"

#include <gtest/gtest.h>

#include "gateway/api/testing/fake_exchange.hpp"

namespace troupe::node::gateway {
namespace {

class AnswerRoomTest : public ::testing::Test {
 protected:
  static constexpr std::size_t mib = std::size_t{1} << 20U;

  /// Answers may have 28 MiB. The rest is kept for the other uses.
  AnswerRoomTest() {
    constexpr std::size_t uses = base::TransitBudget::use_names.size();
    budget_.set_limit(28 * mib * 2 * uses / (uses + 1));
  }

  /// A client that gets an answer of this size as soon as it has room.
  std::shared_ptr<FakeExchange> request(const std::string& source, std::size_t bytes) {
    auto client = std::make_shared<FakeExchange>("GET", "/", HttpHeaders{});
    AnswerRoom& room = is_on_other_thread_ ? other_room_ : room_;
    room.book(source, [this, &room, source, bytes, client](AnswerRoom::Booking booking) {
      served_ += source;
      room.hold(client, bytes, std::move(booking));
      client->unsent = bytes;
    });
    run_posted();
    return client;
  }
  void run_posted() {
    while (!posted_.empty()) {
      for (const auto& work : std::exchange(posted_, {})) {
        work();
      }
    }
  }
  void pass_interval() {
    for (const auto& work : std::exchange(timers_, {})) {
      work();
    }
    run_posted();
  }
  [[nodiscard]] std::size_t used() const { return budget_.used(base::TransitBudget::Use::answers); }

  base::TransitBudget budget_;
  std::vector<std::function<void()>> posted_;
  std::vector<std::function<void()>> timers_;
  RunAfter run_after_{[this](base::Duration delay, std::function<void()> work) {
    (delay == base::Duration{} ? posted_ : timers_).push_back(std::move(work));
  }};
  std::shared_ptr<AnswerQueue> queue_ = std::make_shared<AnswerQueue>();
  AnswerRoom room_{budget_, queue_, run_after_};
  AnswerRoom other_room_{budget_, queue_, run_after_};
  bool is_on_other_thread_ = false;
  std::string served_;
};

TEST_F(AnswerRoomTest, AnswersCountUntilTheyAreSentAndSourcesTakeTurns) {
  std::vector<std::shared_ptr<FakeExchange>> clients;
  for (const char* source : {"a", "a", "a", "a", "b"}) {
    is_on_other_thread_ = clients.size() >= 3;
    clients.push_back(request(source, 13 * mib));
  }
  EXPECT_EQ(served_, "a");
  EXPECT_EQ(used(), 13 * mib);
  for (int round = 0; round < 5; ++round) {
    std::ranges::for_each(clients, [](const auto& client) { client->kept.clear(); });
    run_posted();
  }
  EXPECT_EQ(served_, "aabaa");
  EXPECT_EQ(used(), 0U);
}

TEST_F(AnswerRoomTest, HangsUpOnSlowClientsOnlyAsFarAsOthersNeedTheirRoom) {
  const auto small = request("a", mib);
  const auto fast = request("a", 9 * mib);
  const auto stalled = request("a", 2 * mib);
  pass_interval();
  pass_interval();
  EXPECT_TRUE(small->is_open() && fast->is_open() && stalled->is_open());
  const auto fresh = request("a", 2 * mib);
  const auto waiting = request("b", 1);
  EXPECT_EQ(served_, "aaaa");
  fast->unsent -= mib;
  pass_interval();
  EXPECT_EQ(served_, "aaaab");
  EXPECT_FALSE(stalled->is_open());
  EXPECT_TRUE(small->is_open() && fast->is_open() && fresh->is_open());
}

TEST_F(AnswerRoomTest, HangsUpOnTheLargestSlowAnswerOfAllThreads) {
  const auto small = request("a", mib);
  is_on_other_thread_ = true;
  const auto large = request("a", 13 * mib);
  pass_interval();
  pass_interval();
  const auto waiting = request("b", 1);
  pass_interval();
  EXPECT_EQ(served_, "aab");
  EXPECT_TRUE(small->is_open());
  EXPECT_FALSE(large->is_open());
}

TEST_F(AnswerRoomTest, CountsLargeAnswersThatWereNotBooked) {
  const auto client = std::make_shared<FakeExchange>("GET", "/", HttpHeaders{});
  room_.hold(client, AnswerRoom::small_bytes_max, nullptr);
  EXPECT_EQ(used(), 0U);
  room_.hold(client, 30 * mib, nullptr);
  client->unsent = 30 * mib;
  EXPECT_EQ(used(), 30 * mib);
  pass_interval();
  pass_interval();
  EXPECT_EQ(used(), 0U);
}

}  // namespace
}  // namespace troupe::node::gateway
