#include "node/routing/client_gate.hpp"

#include <gtest/gtest.h>

#include "actors/testing/stepped_test.hpp"
#include "base/wire/record.hpp"
#include "protocol/repetition.hpp"
#include "transport/testing/fake_link.hpp"

namespace troupe::node {
namespace {

class ClientGateTest : public troupe::testing::SteppedTest {
 protected:
  using Numbers = std::vector<std::uint64_t>;

  ClientGateTest() { gate.add(link); }
  void TearDown() override {
    gate.remove({});
    SteppedTest::TearDown();
  }

  /// As the router does. Returns 0 if the node does not take it.
  base::ActorId request(std::string_view name, std::string_view message = "Add") {
    const auto asks = gate.find({});
    const base::ActorId own = asks->open({++last_number}, base::time_never, false,
                                         {use_of_request(name, base::fnv1a(message)), name});
    return asks->turn_away(own, base::time_never) ? base::ActorId{} : own;
  }
  void answer(base::ActorId own) {
    actors::ReplyRight{{&system.requests(), own}, true, base::time_never}.fail({});
  }
  static Numbers turned_away_in(const std::vector<base::Bytes>& frames) {
    Numbers numbers;
    for (const base::Bytes& frame : frames) {
      base::RecordReader reader{frame};
      std::uint64_t number = 0;
      for (base::Record record; reader.next(record) && record.take(number);) {
        if (is_turned_away(*base::from_wire<actors::AskError>(record.content))) {
          numbers.push_back(number);
        }
      }
    }
    return numbers;
  }
  base::Bytes last_records() { return gate.find({})->last_records(false).value_or(base::Bytes{}); }

  NameDirectory names{system.core(), nullptr};
  ClientGate gate{system.core(), names};
  std::shared_ptr<transport::testing::FakeLink> link =
      std::make_shared<transport::testing::FakeLink>();
  std::uint64_t last_number = 0;
};

TEST_F(ClientGateTest, OwesWhatItHasTakenAndTurnsAwayTheRest) {
  const base::ActorId early = request("till/1");
  gate.set_intake(ClientIntake::no_messages);
  EXPECT_FALSE(request("till/2"));
  EXPECT_TRUE(request("system/batch/b", "SubmitBatch"));
  EXPECT_TRUE(request("system/batch/b", "ReadBatch"));
  gate.set_intake(ClientIntake::no_orders);
  EXPECT_FALSE(request("system/batch/b", "SubmitBatch"));
  EXPECT_TRUE(request("system/control", "Health"));
  EXPECT_EQ(turned_away_in(link->records), (Numbers{2, 5}));
  EXPECT_EQ(gate.debts().messages.at("till/1"), 1U);
  EXPECT_EQ(gate.debts().orders, 1U);
  answer(early);
  EXPECT_TRUE(gate.debts().messages.empty());
}

TEST_F(ClientGateTest, LetsNoLateMessageOvertakeAnAcceptedOne) {
  const base::ActorId early = request("system/control", "Publish");
  gate.set_intake(ClientIntake::no_messages);
  EXPECT_FALSE(request("system/control", "Publish"));
  gate.advance();
  EXPECT_EQ(turned_away_in(link->records), Numbers{});
  EXPECT_EQ(turned_away_in({last_records()}), Numbers{all_unanswered_requests});
  answer(early);
  gate.advance();
  EXPECT_EQ(turned_away_in(link->records), Numbers{2});
  gate.set_intake(ClientIntake::all);
  EXPECT_FALSE(request("system/control", "Publish"));
}

TEST_F(ClientGateTest, SaysAtLastWhatHasNotRun) {
  EXPECT_TRUE(request("till/1"));
  EXPECT_TRUE(request("system/control", "Listen"));
  EXPECT_FALSE(gate.find({})->last_records(true));
  EXPECT_EQ(turned_away_in({last_records()}), (Numbers{2, all_unanswered_requests}));
}

TEST_F(ClientGateTest, ClaimsNothingAfterALostAnswer) {
  link->state = link->notice_state = base::Outcome::mailbox_full;
  answer(request("till/1"));
  EXPECT_TRUE(last_records().empty());
}

}  // namespace
}  // namespace troupe::node
