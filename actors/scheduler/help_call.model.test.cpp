#include "actors/scheduler/help_call.hpp"

#include <gtest/gtest.h>

#include <memory>

#include "actors/testing/model/explorer.hpp"

namespace troupe::actors {
namespace {

using testing::Explorer;

/// Two busy workers offer work, while a third one searches and then parks.
Explorer::Result explore_help_call(bool answers_first) {
  struct Pool {
    BasicHelpCall<testing::ModelAtomics> call;
    testing::ModelAtomic<int> offers{0};
    testing::ModelMutex mutex;
    int seen = 0;
    bool is_parked = false;
  };
  return Explorer{{3}}.explore([=](Explorer::Case& made) {
    const auto pool = std::make_shared<Pool>();
    for (const char* const name : {"busy 1", "busy 2"}) {
      made.thread(name, [pool] {
        pool->offers.fetch_add(1);
        if (pool->call.raise()) {
          const std::lock_guard lock{pool->mutex};
          pool->is_parked = false;
        }
      });
    }
    made.thread("searcher", [=] {
      for (bool parks = false; !parks;) {
        if (answers_first) {
          (void)pool->call.answer();
        }
        pool->seen = pool->offers.load();
        if (!answers_first) {
          (void)pool->call.answer();
        }
        const std::lock_guard lock{pool->mutex};
        parks = pool->is_parked = !pool->call.is_raised();
      }
    });
    made.at_end([pool] {
      Explorer::expect(!pool->is_parked || (pool->seen == 2 && !pool->call.is_raised()),
                       "a worker sleeps beside an offer");
    });
  });
}

TEST(HelpCallModel, LetsNoWorkerSleepBesideAnOffer) {
  const auto result = explore_help_call(true);
  EXPECT_EQ(result.failure, "") << result.trace;
  EXPECT_TRUE(result.is_complete);
}

TEST(HelpCallModel, FindsASearcherThatAnswersTooLate) {
  EXPECT_NE(explore_help_call(false).failure, "");
}

}  // namespace
}  // namespace troupe::actors
