// Also for MarkWalk and FailureSifter, which the steps use.

#include <gtest/gtest.h>

#include <set>
#include <tuple>

#include "node/testing/mail_fixture.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

class FailedJobs : public testing::MailFixture {
 protected:
  using Ids = std::multiset<std::string>;

  /// Returns how many jobs have changed.
  std::uint64_t steer(control::SteerFailedJobs command) {
    for (int steps = 0; steps < 50; ++steps) {
      const control::FailedJobsSteered step = ask(command).value();
      EXPECT_EQ(step.unknown, std::vector<std::string>{});
      settle();
      command.after = step.next;
      if (step.next.empty()) {
        return step.changed;
      }
    }
    ADD_FAILURE() << "the steps do not end";
    return 0;
  }
  Ids listed(const control::WorkFilter& filter = {.state = "failed"}, std::uint32_t limit = 70) {
    Ids ids;
    control::ListEndedJobs request{.filter = filter, .limit = limit};
    do {
      const control::EndedJobs page = ask(request).value();
      for (const control::JobStatus& job : page.jobs) {
        ids.insert(job.id);
      }
      request.after = page.next;
    } while (!request.after.empty());
    return ids;
  }
  Ids with_runs(int runs) const {
    Ids ids;
    for (const auto& [id, count] : server.runs) {
      if (count == runs) {
        ids.insert(id);
      }
    }
    return ids;
  }
};

TEST_F(FailedJobs, ReachesMoreThanTheHistoryKeepsAndEndsAlthoughTheyFailAgain) {
  constexpr std::uint64_t jobs = 1'020;
  for (std::uint64_t job = 0; job < jobs; ++job) {
    submit("m" + std::to_string(job), {"down"});
  }
  settle();
  EXPECT_EQ(listed({.state = "failed"}, 505), with_runs(1));
  std::uint64_t grouped = 0;
  const auto page = ask(control::ListEndedJobs{{.state = "failed"}, {}, 1, true}).value();
  for (const control::JobFailures& group : page.failures) {
    grouped += group.jobs;
  }
  EXPECT_EQ(grouped, jobs);
  EXPECT_EQ(steer({.receiver = "mail"}), jobs);
  EXPECT_EQ(std::tuple(with_runs(2).size(), load().failed), std::tuple(jobs, jobs));
}

TEST_F(FailedJobs, ListsThoseOfAnOpenBatchBehindABacklog) {
  for (int job = 0; job < 200; ++job) {
    submit("later" + std::to_string(job), {""}, {.delay = 1h});
  }
  submit("open", {"a", "hang", "b", "c"});
  submit("over", {"a"});
  settle();
  EXPECT_EQ(listed({.state = "failed"}, 1), (Ids{"open/0", "open/2", "open/3", "over/0"}));
}

TEST_F(FailedJobs, SelectsByPoolTextAndTime) {
  submit("early", {"down"});
  settle();
  const base::WallTime middle = ask(control::ShowBatch{}, "early").value().created + 2s;
  submit("late", {"down", "no address"});
  submit("eu", {"down"}, {}, "mail/eu");
  submit("us", {"down"}, {}, "mail/us");
  settle();
  server.is_up = true;
  EXPECT_EQ(steer({.receiver = "*", .failure = "down", .is_dry_run = true}), 4U);
  EXPECT_EQ(steer({.receiver = "mail", .failure = "down", .since = middle}), 1U);
  EXPECT_EQ(steer({.receiver = "mail/us"}), 1U);
  EXPECT_EQ(with_runs(2), (Ids{"late/0", "us/0"}));
  EXPECT_EQ(steer({.receiver = "ma*", .until = middle}), 1U);
  EXPECT_EQ(listed(), (Ids{"eu/0", "late/1"}));
}

TEST_F(FailedJobs, RetriesAPartOfALargeBatchAndLeavesTheOthersAsTheyWere) {
  std::vector<std::string> errors;
  for (int job = 0; job < 150; ++job) {
    errors.insert(errors.end(), {"down", job % 5 == 0 ? "" : "no address"});
  }
  submit("all", errors, {.delay = 1s});
  ASSERT_TRUE(ask(control::SteerJob{.index = 2, .cancels = true}, "all").ok());
  settle();
  ASSERT_TRUE(ask(control::SteerJob{.index = 4}, "all").ok());
  settle();
  const auto story = [this] {
    return base::to_wire(ask(control::ShowJob{.index = 3}, "all").value());
  };
  const base::Bytes before = story();
  EXPECT_EQ(steer({.receiver = "mail", .failure = "down"}), 149U);
  EXPECT_EQ(load().failed, 269U);
  world.crash("n1");
  ASSERT_TRUE(world.start_all());
  server.is_up = true;
  EXPECT_EQ(steer({.receiver = "mail", .failure = "down"}), 149U);
  EXPECT_EQ(std::tuple(with_runs(3).size(), with_runs(4), listed().size(), load().failed),
            std::tuple(148U, Ids{"all/4"}, 120U, 120U));
  EXPECT_EQ(story(), before);

  const auto reasons = [this](auto request) {
    std::map<std::string, int> all;
    for (bool is_over = false; !is_over;) {
      const control::BatchResults page = ask(request, "all").value();
      for (const control::BatchResult& result : page.results) {
        ++all[result.reason];
      }
      request.from = page.next;
      is_over = page.is_over;
    }
    return all;
  };
  const std::map<std::string, int> expected{{"", 179}, {"cancelled", 1}, {"refused", 120}};
  EXPECT_EQ(reasons(control::ReadBatch{}), expected);
  EXPECT_EQ(reasons(control::ReadBatchInOrder{}), expected);

  EXPECT_EQ(steer({.receiver = "mail"}), 120U);
  EXPECT_EQ(listed({.state = "cancelled"}), Ids{"all/2"});
  ASSERT_TRUE(ask(control::RetryBatch{}, "all").ok());
  settle();
  EXPECT_EQ(ask(control::ShowBatch{}, "all").value().replied, 300U);
}

TEST_F(FailedJobs, AcceptsThoseOfEndedBatchesAndNamesTheOthers) {
  submit("over", {"down", "down"});
  submit("open", {"down", "hang"});
  settle();
  const auto step = ask(control::SteerFailedJobs{.receiver = "mail", .accepts = true}).value();
  EXPECT_EQ(std::tuple(step.total, step.changed, load().failed), std::tuple(3U, 2U, 1U));
  EXPECT_NE(step.unknown.at(0).find("'open'"), std::string::npos);
}

TEST_F(FailedJobs, RefusesBadCommandsAndPassesOverADamagedBatch) {
  using SentCommand = control::SteerFailedJobs;
  for (const SentCommand& command :
       {SentCommand{}, SentCommand{.receiver = "mail", .after = "x"},
        SentCommand{.receiver = "mail", .failure = "a", .accepts = true}}) {
    EXPECT_EQ(ask(command).error().code, base::Errc::invalid_argument);
  }
  submit("damaged", {"down"});
  submit("whole", {"down"});
  settle();
  ASSERT_TRUE(world.states().connect()->set_fields("system/batch/damaged", base::to_wire(7)).ok());
  const auto step = ask(SentCommand{.receiver = "mail"}).value();
  EXPECT_EQ(std::tuple(step.changed, step.unknown.size()), std::tuple(1U, 1U));
  world.states().is_away = true;
  EXPECT_EQ(ask(SentCommand{.receiver = "mail"}).error().code, base::Errc::unavailable);
}

}  // namespace
}  // namespace troupe::node
