#include "actors/durable/entry_reader.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class EntryReaderTest : public ::testing::Test {
 protected:
  EntryReaderTest() {
    for (int i = 0; i < 2'500; ++i) {
      owner_.disk.state.entries["~a/" + std::to_string(i)] = base::to_wire(i);
    }
  }
  void read(std::string prefix, bool is_one_key = false, const base::Result<void>& result = {}) {
    reader_.read({std::move(prefix),
                  [this, result](const auto&, const auto&) { return ++taken_, result; },
                  [this] { return ++ends_, base::Result<void>{}; }, is_one_key});
    owner_.run_for(1s);
  }

  testing::FakeOwner owner_;
  EntryReader reader_{owner_.context()};
  int taken_ = 0;
  int ends_ = 0;
};

TEST_F(EntryReaderTest, ReadsAllPagesOrOneKey) {
  read("~a/");
  read("~a/12", true);
  read("~a/", true);
  EXPECT_EQ(taken_, 2'501);
  EXPECT_EQ(ends_, 3);
}

TEST_F(EntryReaderTest, WaitsForTheStoreUntilItIsCancelled) {
  owner_.disk.is_away = true;
  read("~a/1", true);
  reader_.cancel();
  read("~a/2", true);
  EXPECT_EQ(ends_, 0);
  owner_.disk.is_away = false;
  owner_.run_for(1s);
  EXPECT_EQ(ends_, 1);
}

TEST_F(EntryReaderTest, EndsTheActorIfAnEntryCannotBeRead) {
  read("~a/", false, base::Error{base::Errc::malformed, "bad"});
  EXPECT_EQ(owner_.lost, "bad");
  EXPECT_EQ(ends_, 0);
}

}  // namespace
}  // namespace troupe::actors
