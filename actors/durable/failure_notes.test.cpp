#include "actors/durable/failure_notes.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class FailureNotesTest : public ::testing::Test {
 protected:
  void add(const std::string& id, FailureNote::Shelf shelf = FailureNote::Shelf::failed_jobs) {
    owner.tables().get<FailureNotes>().add({.shelf = shelf, .id = id, .receiver = "pool"});
  }
  static std::string first_id(testing::FakeOwner::Request& request) {
    return value_in<KeepFailureNotes>(*request.message).value().notes.at(0).id;
  }

  testing::FakeOwner owner;
};

TEST_F(FailureNotesTest, KeepANoteUntilTheHistoryHasIt) {
  owner.handle([&] { add("a"); });
  owner.take_request().fail({AskError::Kind::may_have_run, base::Outcome::node_lost, "it died"});
  owner.run_for(10s);
  EXPECT_EQ(owner.requests.size(), 1U);
  EXPECT_EQ(owner.tables().needs().due, base::StateStore::due_at_once);

  owner.restart();
  auto again = owner.take_request();
  EXPECT_EQ(first_id(again), "a");
  again.reply();
  owner.run_for({});
  EXPECT_TRUE(owner.disk.state.entries.empty());
  EXPECT_FALSE(owner.tables().needs().has_entries);
}

TEST_F(FailureNotesTest, GatherForAMomentAfterARequest) {
  owner.handle([&] { add("first"); });
  owner.take_request().reply();
  owner.run_for({});
  owner.handle([&] { add("second"); });
  owner.handle([&] { add("third"); });
  EXPECT_TRUE(owner.requests.empty());

  owner.run_for(20ms);
  auto request = owner.take_request();
  EXPECT_EQ(value_in<KeepFailureNotes>(*request.message).value().notes.size(), 2U);
  request.reply();
  owner.run_for(20ms);
  owner.handle([&] { add("after a calm"); });
  EXPECT_EQ(owner.requests.size(), 1U);
}

TEST_F(FailureNotesTest, DoNotGatherWhenARequestIsFull) {
  owner.handle([&] {
    for (int i = 0; i < 100; ++i) {
      add(std::to_string(i));
    }
  });
  owner.take_request().reply();
  owner.run_for({});
  EXPECT_EQ(owner.requests.size(), 1U);
}

TEST_F(FailureNotesTest, TellNothingOfAHandlerThatThrows) {
  owner.handle([&] {
    add("a");
    throw std::runtime_error{"a bug"};
  });
  EXPECT_TRUE(owner.requests.empty() && owner.disk.state.entries.empty());
}

TEST_F(FailureNotesTest, DropCancelledJobsFirstAtTheirBound) {
  owner.handle([&] {
    add("failed");
    for (std::size_t i = 0; i < FailureNotes::notes_max + 10; ++i) {
      add("cancelled", FailureNote::Shelf::cancelled_jobs);
    }
  });
  EXPECT_EQ(owner.disk.state.entries.size(), FailureNotes::notes_max);
  auto request = owner.take_request();
  EXPECT_EQ(first_id(request), "failed");
}

}  // namespace
}  // namespace troupe::actors
