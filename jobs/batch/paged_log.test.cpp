#include "jobs/batch/paged_log.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::node {
namespace {

TEST(PagedLogTest, FindsThePageOfAPositionAndShrinksByPages) {
  actors::testing::FakeOwner owner;
  auto& values = owner.tables().get<actors::DeferredValues>();
  PagedLog log{"log", 4'096};
  owner.handle([&] {
    for (int i = 0; i < 600; ++i) {
      log.append(values, base::to_wire(i));
    }
  });
  EXPECT_EQ(log.paged, 2 * PagedLog::page_records_max);
  const auto lifetime = std::make_shared<int>();
  const auto page_at = [&](std::uint64_t position) {
    std::vector<PagedLog::Page> found;
    owner.handle([&] {
      log.read(values, position, 1, lifetime, [&](auto pages) { found = std::move(pages); });
    });
    return found.at(0);
  };
  EXPECT_EQ(page_at(255).end, 256U);
  const PagedLog::Page second = page_at(256);
  EXPECT_EQ(base::from_wire<int>(second.records().at(0)).value(), 256);

  const PagedLog::Page first = page_at(0);
  owner.handle([&] { log.pop(values, first); });
  EXPECT_EQ(log.begin, 256U);
  EXPECT_EQ(owner.disk.state.entries.size(), 1U);
}

}  // namespace
}  // namespace troupe::node
