#include <gtest/gtest.h>

#include "store/gathered_calls.hpp"
#include "store/group_commit.hpp"

namespace troupe::store {
namespace {

/// Notes how many reads each request has. The state "large" has 3 MiB.
class ReadCountingTable final : public StateTable {
 public:
  explicit ReadCountingTable(std::vector<std::size_t>& requests) : requests_(requests) {}

  base::Result<void> save(std::span<Save>) override { return {}; }
  base::Result<void> open(std::span<Open>) override { return {}; }
  base::Result<void> erase(const std::string&) override { return {}; }
  base::Result<std::vector<StateStore::Row>> list(const std::string&) override {
    return std::vector<StateStore::Row>{};
  }
  base::Result<State> read(const std::string& name) override {
    return State{.version = 1, .fields = base::Bytes(name == "large" ? 3U << 20U : 1U)};
  }
  base::Result<EntryPages> read_many_entries(
      std::span<const StateStore::EntryQuery> queries) override {
    auto pages = StateTable::read_many_entries(queries);
    requests_.push_back(pages->size());
    return pages;
  }

 private:
  std::vector<std::size_t>& requests_;
};

class EntryReadsTest : public ::testing::Test {
 protected:
  auto note(const std::string& what) {
    return [this, what](const auto& result) { answers_ += what + (result.ok() ? " " : "? "); };
  }
  void read(const std::string& name, const std::string& what) {
    commits_->read_entries({.name = name}, note(what));
  }
  static void turn(GroupCommit& commits) {
    commits.commit();
    commits.answer();
  }

  base::ManualClock clock_;
  std::vector<std::size_t> requests_;
  std::string answers_;
  std::unique_ptr<GroupCommit> reader_ = std::make_unique<GroupCommit>(
      std::make_unique<ReadCountingTable>(requests_), clock_, base::Random{1}, [] {});
  std::unique_ptr<GroupCommit> commits_ = std::make_unique<GroupCommit>(
      std::make_unique<ReadCountingTable>(requests_), clock_, base::Random{1}, [] {},
      reader_.get());
};

TEST_F(EntryReadsTest, GoTogetherWithinABoundOfBytesAndWaitForNoOtherName) {
  commits_->save("other", 1, {}, note("saved"));
  for (const char* what : {"1", "2", "3", "4", "5"}) {
    read("large", what);
  }
  turn(*reader_);
  turn(*reader_);
  EXPECT_EQ(answers_, "1 2 3 4 5 ");
  EXPECT_EQ(requests_, (std::vector<std::size_t>{3, 2}));
}

TEST_F(EntryReadsTest, FollowTheEarlierCallsOfTheirNameButNoLaterCommit) {
  commits_->save("a", 1, {}, note("first"));
  commits_->commit();
  read("a", "1");
  commits_->save("a", 1, {}, [this](const auto& saved) {
    turn(*reader_);  // as a reader that has worked during this commit
    note("second")(saved);
  });
  read("a", "2");
  turn(*reader_);
  EXPECT_EQ(answers_, "");
  commits_->answer();
  commits_->commit();
  read("a", "3");
  turn(*reader_);
  EXPECT_EQ(answers_, "first 1 second ");
  commits_->answer();
  turn(*commits_);
  turn(*reader_);
  EXPECT_EQ(answers_, "first 1 second 2 3 ");
}

TEST_F(EntryReadsTest, OfABodyWaitForNoSave) {
  commits_->save("a", 1, {}, note("saved"));
  commits_->read_entries({.name = "a", .prefix = "~value/to/7/"}, note("body"));
  commits_->read_entries({.name = "a", .prefix = "~value/in-1/"}, note("page"));
  turn(*reader_);
  EXPECT_EQ(answers_, "body ");
  turn(*commits_);
  turn(*reader_);
  EXPECT_EQ(answers_, "body saved page ");
}

TEST_F(EntryReadsTest, FollowALargeSaveThatTakesSeveralCommits) {
  State large{.version = 1, .fields = {}};
  for (const char* key : {"~value/1", "~value/2", "~value/3"}) {
    large.entries[key].resize(1U << 20U);
  }
  commits_->save("a", 1, std::move(large), note("saved"));
  turn(*commits_);
  read("a", "read");
  for (int i = 0; i < 10; ++i) {
    turn(*reader_);
    turn(*commits_);
  }
  EXPECT_EQ(answers_, "saved read ");
}

TEST_F(EntryReadsTest, FailWhenTheStoreIsClosed) {
  commits_->erase("a", note("erased"));
  commits_->commit();
  read("a", "behind");
  read("b", "free");
  commits_->answer();
  commits_.reset();
  reader_.reset();
  EXPECT_EQ(answers_, "erased free? behind? ");
}

}  // namespace
}  // namespace troupe::store
