#include "actors/durable/deferred_values.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

class DeferredValuesTest : public ::testing::Test {
 protected:
  DeferredValues& values() { return owner.tables().get<DeferredValues>(); }
  std::vector<DeferredValues::Value> read(const std::string& from) {
    std::vector<DeferredValues::Value> found;
    owner.handle([&] { values().read({"a", from}, [&](auto read) { found = std::move(read); }); });
    return found;
  }

  testing::FakeOwner owner;
};

TEST_F(DeferredValuesTest, AreReadWholeAndFewAtATime) {
  base::Bytes large(5 * DeferredValues::part_bytes + 1);
  large.back() = std::byte{7};
  owner.handle([&] {
    values().put("a/1", base::Bytes(1));
    values().put("a/2", large);
    values().put("b/1", base::Bytes(1));
  });
  owner.restart();
  ASSERT_EQ(read("").size(), 1U) << "the large one does not fit beside it";
  const auto rest = read("a/2");
  ASSERT_EQ(rest.size(), 1U);
  EXPECT_EQ(rest[0].key, "a/2");
  EXPECT_TRUE(rest[0].bytes == large);

  owner.disk.state.entries.erase("~value/a/2/03-06");
  EXPECT_TRUE(read("a/2").empty()) << "a value that lacks a part is none";
  owner.handle([&] { values().remove("a/2", large.size()); });
  EXPECT_EQ(owner.disk.state.entries.size(), 2U);
}

TEST_F(DeferredValuesTest, GoWithAHandlerThatThrows) {
  owner.handle([&] {
    values().put("a/1", base::Bytes(1));
    throw std::runtime_error{"a bug"};
  });
  EXPECT_TRUE(read("").empty());
}

}  // namespace
}  // namespace troupe::actors
