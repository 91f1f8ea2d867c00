// Actors with maps of several pages and with large fields meet the faults of their store.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

#include "actors/durable/page_request.hpp"
#include "actors/state/testing/processes.hpp"
#include "actors/system/load_sizes.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

/// Replaces all items. Their keys begin with `first`, and each has that as its value.
struct Restock {
  std::int64_t first = 0;
  TROUPE_MESSAGE(Restock, first)
};
struct Relabel {
  std::string letter;
  bool throws = false;
  TROUPE_MESSAGE(Relabel, letter, throws)
};
struct RemindOfTally {
  std::int64_t hours = 0;
  TROUPE_MESSAGE(RemindOfTally, hours)
};
/// The reply has the number of items, and the sum of their values.
struct Tally {
  using Reply = std::string;
  TROUPE_MESSAGE(Tally)
};

class Depot final : public Actor {
 public:
  using Protocol = actors::Protocol<Restock, Relabel, RemindOfTally, Tally>;
  void on(const Restock& m) {
    items_.clear();
    for (std::int64_t i = 0; i < 20; ++i) {
      items_[m.first + i] = m.first;
    }
  }
  void on(const Relabel& m) {
    label_.assign(5'000, m.letter.at(0));
    if (m.throws) {
      throw std::runtime_error{"a bug"};
    }
  }
  void on(const RemindOfTally& m) { remind(std::chrono::hours{m.hours}, Relabel{"r"}); }
  [[nodiscard]] std::string on(const Tally& /*unused*/) const {
    std::int64_t sum = 0;
    for (const auto& [key, value] : items_) {
      sum += value;
    }
    return std::to_string(items_.size()) + " " + std::to_string(sum) + label_.substr(0, 1);
  }

 private:
  std::string label_;
  StoredMap<std::int64_t, std::int64_t> items_;
  TROUPE_STATE(label_, items_)
};

class LargeStates : public ::testing::Test {
 protected:
  LargeStates() {
    world_.database.items_a_page = 5;
    tell(first_->spawn<Depot>("depot", 1), Restock{1});
  }

  template <class Message>
  void tell(const ActorRef<Depot>& depot, Message message) {
    EXPECT_EQ(depot.tell(std::move(message)), base::Outcome::accepted);
    run_for(2s);
  }
  void run_for(base::Duration time) { world_.run_for(time, first_, second_, third_); }
  std::string tally(const ActorRef<Depot>& depot) {
    auto asked = depot.ask(Tally{}, 5s);
    run_for(6s);
    return asked.get().value_or("no answer");
  }

  /// Starts the holder with epoch 2, and lets it read one page of three.
  ActorRef<Depot> load_a_part() {
    second_->system.core().set_page_gate([this](PageRequest request) {
      if (request.step == PageRequest::Step::read && pages_allowed_-- > 0) {
        request.go();
      } else {
        last_request_ = std::move(request);
      }
    });
    const auto depot = second_->spawn<Depot>("depot", 2);
    run_for(1s);
    EXPECT_EQ(world_.database.item_pages, 1U);
    EXPECT_EQ(second_->system.core().loading(), 1U);
    return depot;
  }
  void load_the_rest() {
    pages_allowed_ = 1'000;
    std::exchange(last_request_.go, {})();
  }

  int pages_allowed_ = 1;
  PageRequest last_request_;
  testing::Processes world_;
  std::unique_ptr<testing::Process> first_ = world_.start();
  std::unique_ptr<testing::Process> second_ = world_.start();
  std::unique_ptr<testing::Process> third_ = world_.start();
};

TEST_F(LargeStates, HandleNoMessageBeforeTheLastPage) {
  const auto depot = load_a_part();
  auto asked = depot.ask(Tally{}, 1min);
  run_for(10s);
  EXPECT_FALSE(asked.is_ready());
  load_the_rest();
  run_for(1s);
  EXPECT_EQ(asked.get().value(), "20 20");
  EXPECT_EQ(last_request_.step, PageRequest::Step::leave);
  EXPECT_EQ(second_->system.core().loading(), 0U);
}

TEST_F(LargeStates, LoadAlthoughHalfOfAllRequestsFail) {
  world_.database.failing = 0.5;
  for (std::uint64_t epoch = 2; epoch < 12; ++epoch) {
    const auto depot = second_->spawn<Depot>("depot", epoch);
    run_for(1min);
    EXPECT_EQ(tally(depot), "20 20");
    SystemCore::stop(depot);
    run_for(1s);
  }
}

TEST_F(LargeStates, EndIfASuccessorHasTakenOverBetweenTwoPages) {
  const auto depot = load_a_part();
  const auto successor = third_->spawn<Depot>("depot", 3);
  tell(successor, Restock{5});
  load_the_rest();
  EXPECT_EQ(tally(depot), "no answer");
  EXPECT_EQ(second_->system.core().loading(), 0U);
  EXPECT_EQ(tally(successor), "20 100");
}

TEST_F(LargeStates, TakeNoPagesOfANewStateThatHasTheSameVersion) {
  const auto depot = load_a_part();
  ASSERT_TRUE(world_.database.connect()->erase("depot").ok());
  tell(third_->spawn<Depot>("depot", 3), Restock{5});
  ASSERT_EQ(world_.database.connect()->read("depot")->version, 1U);
  load_the_rest();
  EXPECT_EQ(tally(depot), "no answer");
}

TEST_F(LargeStates, BeginEmptyIfTheyAreErasedBetweenTwoPages) {
  const auto depot = load_a_part();
  ASSERT_TRUE(world_.database.connect()->erase("depot").ok());
  load_the_rest();
  EXPECT_EQ(tally(depot), "0 0");
  tell(depot, Restock{5});
  EXPECT_EQ(tally(third_->spawn<Depot>("depot", 3)), "20 100");
}

TEST_F(LargeStates, LoadAgainIfTheirFieldsAreSetBetweenTwoPages) {
  const auto depot = load_a_part();
  const base::Bytes fields = base::to_wire(std::map<std::string, std::string>{{"label", "s"}});
  ASSERT_TRUE(world_.database.connect()->set_fields("depot", fields).ok());
  load_the_rest();
  EXPECT_EQ(tally(depot), "20 20s");
}

TEST_F(LargeStates, ReleaseAllAndChangeNothingIfTheyAreStoppedBetweenTwoPages) {
  const auto depot = load_a_part();
  const auto late_permission = last_request_.go;
  SystemCore::stop(depot);
  run_for(1s);
  late_permission();
  run_for(1s);
  EXPECT_EQ(last_request_.step, PageRequest::Step::leave);
  EXPECT_EQ(second_->system.core().load_sizes().reserved(), 0U);
  EXPECT_EQ(tally(third_->spawn<Depot>("depot", 3)), "20 20");
}

TEST_F(LargeStates, DeleteItemsThatCameInPages) {
  tell(second_->spawn<Depot>("depot", 2), Restock{100});
  EXPECT_EQ(tally(third_->spawn<Depot>("depot", 3)), "20 2000");
}

// The simulated store checks each such claim against what it has.
TEST_F(LargeStates, SayThatTheirFieldsAreTheSameOnlyIfAllBytesAre) {
  const std::uint64_t& same = world_.database.saves_of_same_fields;
  const auto depot = second_->spawn<Depot>("depot", 2);
  tell(depot, Relabel{"a"});
  tell(depot, Restock{4});  // its first save with an entry, from which on it keeps a copy
  EXPECT_EQ(same, 0U);
  tell(depot, Restock{2});
  EXPECT_EQ(same, 1U);
  tell(depot, Relabel{"b"});
  tell(depot, RemindOfTally{1});  // one small reminder lies among the fields
  tell(depot, RemindOfTally{2});
  EXPECT_EQ(same, 1U);
  tell(depot, Relabel{"c", true});
  const auto successor = third_->spawn<Depot>("depot", 3);
  tell(successor, Restock{3});
  EXPECT_EQ(same, 2U);
  EXPECT_EQ(tally(successor), "20 60b");
}

}  // namespace
}  // namespace troupe::actors
