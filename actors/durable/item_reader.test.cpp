#include "actors/durable/item_reader.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using Step = PageRequest::Step;

class ItemReaderTest : public ::testing::Test {
 protected:
  /// The open has given the first `opened` items.
  void begin(std::size_t items, std::size_t opened, std::uint64_t version = 0) {
    ItemReader::State state{.version = version, .fields = {}, .entries = {{"to/1", {}}}};
    for (std::size_t i = 0; i < items; ++i) {
      const std::string& key = stored_.emplace_back("map/m/" + std::to_string(100'000 + i));
      owner_.disk.state.entries[key] = base::to_wire(i);
      if (i < opened) {
        state.entries[key] = base::to_wire(i);
      }
    }
    const auto take = [this](std::string_view key, const base::Bytes& /*value*/) {
      taken_.emplace_back(key);
    };
    const auto end = [this](base::Result<ItemReader::State>& result) {
      reader_.reset();
      result_ = std::move(result);
    };
    reader_ =
        std::make_unique<ItemReader>(owner_, owner_.disk, gate_, ItemReader::Calls{take, end});
    reader_->begin(std::move(state));
  }
  void let_page_pass() {
    ASSERT_EQ(requests_.back().step, Step::read);
    requests_.back().go();
    owner_.run_for({});
  }

  testing::FakeOwner owner_;
  std::vector<std::string> stored_;
  std::vector<std::string> taken_;
  std::vector<PageRequest> requests_;
  ItemReader::Gate gate_ = [this](PageRequest request) { requests_.push_back(std::move(request)); };
  base::Result<ItemReader::State> result_ = base::Error{base::Errc::unavailable, "not yet"};
  std::unique_ptr<ItemReader> reader_;
};

TEST_F(ItemReaderTest, ReadsGrowingPagesEachWithThePermissionOfTheGate) {
  begin(10'000, 256);
  owner_.run_for(1s);
  EXPECT_EQ(owner_.disk.reads, 0);
  for (const std::size_t taken : {1'280U, 5'376U, 9'472U, 10'000U}) {
    const std::uint64_t asked_for = requests_.back().bytes;
    let_page_pass();
    EXPECT_EQ(taken_.size(), taken);
    EXPECT_GT(asked_for, 128 * taken);
  }
  EXPECT_EQ(taken_, stored_);
  EXPECT_EQ(result_.value().entries.size(), 1U);
  ASSERT_EQ(requests_.size(), 6U);
  EXPECT_EQ(requests_[4].step, Step::decode);
  EXPECT_EQ(requests_[5].step, Step::leave);
}

TEST_F(ItemReaderTest, NeedsNeitherAGateNorAFirstItem) {
  gate_ = {};
  begin(2'000, 0);
  owner_.run_for({});
  EXPECT_EQ(taken_, stored_);
  EXPECT_TRUE(result_.ok());
}

TEST_F(ItemReaderTest, ReadsAFailedPageAgainAndLetsOthersPassMeanwhile) {
  begin(2'000, 256);
  let_page_pass();
  owner_.disk.is_away = true;
  for (int attempt = 0; attempt < 3; ++attempt) {
    let_page_pass();
    EXPECT_EQ(requests_.back().step, Step::leave);
    owner_.run_for(1s);
  }
  owner_.disk.is_away = false;
  let_page_pass();
  EXPECT_EQ(taken_, stored_);
  EXPECT_TRUE(result_.ok());
}

TEST_F(ItemReaderTest, TakesNoPageOfAnotherVersion) {
  begin(300, 256, 7);
  let_page_pass();
  owner_.run_for(1s);
  EXPECT_EQ(taken_.size(), 256U);
  EXPECT_EQ(result_.error().code, base::Errc::refused);
}

}  // namespace
}  // namespace troupe::actors
