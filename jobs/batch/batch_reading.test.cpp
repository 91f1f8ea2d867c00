#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/state/attempt_log.hpp"
#include "jobs/batch/end_recorder.hpp"
#include "jobs/batch/job_listing.hpp"
#include "jobs/batch/job_lookup.hpp"

namespace troupe::node {
namespace {

class BatchReadingTest : public ::testing::Test {
 protected:
  actors::DeferredValues& values() { return owner.tables().get<actors::DeferredValues>(); }
  /// Each job is its own message and reply.
  void end(std::uint64_t index, bool fails = false) {
    const base::Bytes body = base::to_wire(std::map<std::string, std::uint64_t>{{"n", index}});
    actors::AttemptLog log;
    log.add({.number = 1,
             .end = fails ? actors::AttemptEnd::failed : actors::AttemptEnd::succeeded,
             .ended_ms = 100'000 + static_cast<std::int64_t>(batch.results.end),
             .ran_ms = 250,
             .node = "worker-" + std::to_string(index % 3),
             .why = fails ? "cold" : ""});
    const base::Bytes attempts = log.bytes();
    batch.status.size = std::max(batch.status.size, index + 1);
    record_end(batch, values(), index, body,
               {.is_reply = !fails, .reply = body, .why = "cold", .attempts = attempts, .runs = 1},
               {});
  }
  /// As a node of 0.2.0 does it.
  void end_without_history(std::uint64_t index, bool fails) {
    const base::Bytes body = base::to_wire(std::map<std::string, std::uint64_t>{{"n", index}});
    batch.status.size = std::max(batch.status.size, index + 1);
    batch.results.append(values(), base::to_wire(control::BatchResult{
                                       batch.results.end, index, fails ? base::Bytes{} : body,
                                       fails ? "attempts_used" : "", fails ? "cold" : ""}));
    if (fails) {
      batch.failures.append(values(), base::to_wire(PagedJob{index, body}));
    }
  }
  /// Returns how many reads it has taken.
  int serve(BatchReading& search) {
    int reads = 0;
    for (auto query = search.wanted(); query; query = search.wanted(), ++reads) {
      owner.handle(
          [&] { values().read(*query, [&](auto found) { search.take(std::move(found)); }); });
    }
    return reads;
  }
  JobLookup::Found find(std::uint64_t index, int reads_max = 1'000) {
    JobLookup lookup{base::from_wire<BatchFields>(base::to_wire_by_name(batch)).value(), index};
    EXPECT_LE(serve(lookup), reads_max) << index;
    return lookup.take_found();
  }
  std::vector<std::string> list(const control::WorkFilter& filter, std::size_t limit) {
    std::vector<std::string> ids;
    std::optional<std::uint64_t> from;
    do {
      JobListing listing{batch, filter, from, limit};
      serve(listing);
      for (const control::JobStatus& job : listing.take_jobs()) {
        ids.push_back(job.id);
      }
      from = listing.next();
    } while (from);
    return ids;
  }
  static std::uint64_t number_in(const base::Bytes& body) {
    return base::from_wire<std::map<std::string, std::uint64_t>>(body).value().at("n");
  }

  actors::testing::FakeOwner owner;
  BatchFields batch{.status = {.id = "b"},
                    .inputs = {"in", 512},
                    .results = {"out", 512},
                    .failures = {"failed", 512}};
};

TEST_F(BatchReadingTest, FindsAnyOfManyJobsWithFewReadsAndFewBytes) {
  constexpr std::uint64_t jobs = 20'000;
  owner.handle([&] {
    for (std::uint64_t position = 0; position < jobs; ++position) {
      const std::uint64_t index = position ^ 63U;  // not quite in their order
      end(index < jobs ? index : position, index == 7'777);
    }
  });
  for (const std::uint64_t index : {0, 63, 12'345, 19'999}) {
    const control::JobStatus job = find(index, 3).job;
    EXPECT_EQ(std::tuple(job.state, number_in(job.reply), job.node),
              std::tuple("succeeded", index, "worker-" + std::to_string(index % 3)));
  }
  EXPECT_EQ(number_in(find(7'777, 2).job.input), 7'777U);
  JobListing failed{batch, {.state = "failed"}, {}, 10};
  EXPECT_EQ(serve(failed), 2);
  EXPECT_EQ(failed.take_jobs().size(), 1U);
  EXPECT_EQ(list({.node = "worker-1"}, 1'000).size(), 6'667U);

  std::size_t bytes = 0;
  for (const auto& [key, value] : owner.disk.state.entries) {
    bytes += key.starts_with("~value/ends-") ? key.size() + value.size() : 0;
  }
  EXPECT_LT(bytes, 14 * jobs);
}

TEST_F(BatchReadingTest, FindsTheJobsThatAnEarlierReleaseHasEnded) {
  owner.handle([&] {
    for (std::uint64_t index = 0; index < 400; ++index) {
      if (index / 100 % 2 == 0) {
        end(index, index % 100 == 50);
      } else {
        end_without_history(index, index % 100 == 50);
      }
    }
  });
  for (std::uint64_t index = 25; index < 400; index += 25) {
    const JobLookup::Found found = find(index);
    const bool fails = index % 100 == 50;
    EXPECT_EQ(found.job.state, fails ? "failed" : "succeeded");
    EXPECT_EQ(number_in(fails ? found.job.input : found.job.reply), index);
    EXPECT_EQ(found.failure.has_value(), fails);
  }
  EXPECT_THAT(list({.state = "failed"}, 1),
              ::testing::ElementsAre("b/350", "b/250", "b/150", "b/50"));
  EXPECT_EQ(list({}, 7).size(), 400U);
}

}  // namespace
}  // namespace troupe::node
