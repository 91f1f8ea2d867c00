#include "actors/state/job_context.hpp"

#include <gtest/gtest.h>

#include "actors/request/coded_reason.hpp"
#include "actors/state/delivery.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(RetryAfter, TravelsAsItsText) {
  EXPECT_STREQ((RetryAfter{30s, "429: slow down"}.what()),
               "it asks for a retry after 30s: 429: slow down");
  EXPECT_EQ(CodedReason::in(RetryAfter{1500ms, "a: b"}.what()).delay, 1500ms);
  EXPECT_EQ(CodedReason::in(RetryAfter{-1s}.what()).delay, 1ms);
  EXPECT_EQ(CodedReason::in(RetryAfter{base::Duration::max()}.what()).delay, 365 * 24h);
  EXPECT_EQ(CodedReason::in("the actor crashed: it asks for a retry after 1s"), CodedReason{});
}

TEST(JobContext, OfAMessageThatIsNoJobIsNeverStopped) {
  const JobContext job;
  job.progress(1, 2);
  EXPECT_FALSE(job.stop_requested());
  EXPECT_FALSE(job.stop_token().stop_possible());
  EXPECT_EQ(job.attempt(), 1U);
}

struct SearchStep {
  std::vector<SearchStep> next;
  TROUPE_MESSAGE(SearchStep, next)
};

TEST(JobContext, ReadsACheckpointThatIsDeeperThanAMessage) {
  SearchStep first;
  SearchStep* last = &first;
  for (int i = 0; i < 20; ++i) {
    last = &last->next.emplace_back();
  }
  const JobContext job{std::make_shared<detail::JobState>()};
  job.checkpoint(first);
  EXPECT_EQ(base::to_wire(job.last_checkpoint<SearchStep>().value_or(SearchStep{})),
            base::to_wire(first));
}

TEST(DeliveryOptions, MayStillBeAConstant) {
  static constexpr DeliveryOptions options{.attempts = 3};
  EXPECT_EQ(options.attempts, 3U);
}

}  // namespace
}  // namespace troupe::actors
