#include "node/check/batch_jobs.hpp"

#include <gtest/gtest.h>

#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node::batch_job_tests {
namespace {

/// Each message is the index of its job.
base::Bytes page_of(std::uint64_t first, std::uint64_t end) {
  base::Bytes page;
  for (std::uint64_t index = first; index < end; ++index) {
    base::append(page, base::to_wire(PagedJob{index, base::to_wire(index)}));
  }
  return page;
}

std::vector<int> waiting_in(const std::string& name, const base::Bytes& fields,
                            const std::vector<actors::DeferredValues::Value>& values = {}) {
  std::vector<int> found;
  const auto take = [&found](base::ByteView body) {
    found.push_back(base::from_wire<int>(body).value());
  };
  if (const auto jobs = BatchJobs::of(name, fields)) {
    jobs->visit_fields(take);
    for (const auto& value : values) {
      if (jobs->has_messages_in(value.key)) {
        jobs->visit_value(value, take);
      }
    }
  }
  return found;
}

TEST(BatchJobs, AreThoseThatHaveNeitherLeftNorEnded) {
  BatchFields batch{
      .status = {.id = "b", .to = "pool", .message = "Run", .size = 5},
      .inputs = {.name = "in-1", .begin = 1, .paged = 4, .end = 5, .tail = page_of(4, 5)},
      .failures = {.name = "failed-1", .paged = 2, .end = 2},
      .retried_failures = 1};
  batch.use_trouble().cancelled = {2};
  const std::vector<actors::DeferredValues::Value> values{
      {"failed-1/000000000002", page_of(10, 12)},
      {"in-0/000000000004", page_of(20, 24)},
      {"in-1/000000000004", page_of(0, 4)},
      {"paused-in-1/1-0", base::to_wire(BackoffJobs::Job{30, base::to_wire(30)})}};
  EXPECT_EQ(waiting_in("system/batch/b", base::to_wire_by_name(batch), values),
            (std::vector{4, 10, 1, 3, 30}));
}

TEST(BatchJobs, OfAScheduleAreAllItsMessages) {
  const ScheduleFields schedule{
      .terms = {.to = "pool", .message = "Run", .messages = {base::to_wire(1), base::to_wire(2)}}};
  EXPECT_EQ(waiting_in("system/schedule/s", base::to_wire_by_name(schedule)), (std::vector{1, 2}));
  EXPECT_TRUE(waiting_in("shop/s", base::to_wire_by_name(schedule)).empty());
}

}  // namespace
}  // namespace troupe::node::batch_job_tests
