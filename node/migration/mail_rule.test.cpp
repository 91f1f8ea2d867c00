#include "node/migration/mail_rule.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <functional>

namespace troupe::node {
namespace {

/// Actors with the numbers 1 and up. Each handles its admitted messages between two reports.
class MailRuleTest : public ::testing::Test {
 protected:
  struct Model {
    std::deque<std::uint64_t> mailbox;  ///< the senders
    int admitted = 0;
    int handled = 0;
    std::uint64_t tells = 0;      ///< this actor, for each message
    std::uint64_t as_sender = 0;  ///< if not 0, that passes a child with this number
  };

  void add(std::uint64_t number, Model model) {
    rule.watch(std::to_string(number), {number});
    if (!model.mailbox.empty()) {
      rule.cut(std::to_string(number));
    }
    models[number] = std::move(model);
  }
  void inspect(std::uint64_t number, Model& model) {
    const MailPass pass = rule.take_pass(std::to_string(number));
    MailReport seen;
    std::uint64_t place = 0;
    for (const std::uint64_t sender : std::exchange(model.mailbox, {})) {
      if (place++ < pass.first || pass.admits(sender)) {
        seen.taken.insert(sender);
        ++model.admitted;
      } else {
        seen.waiting.insert(sender);
        model.mailbox.push_back(sender);
      }
    }
    seen.has_work = model.admitted > 0;
    rule.on_report(std::to_string(number), seen);
  }
  void run() {
    for (int round = 0; round < 1'000; ++round) {
      for (auto& [number, model] : models) {
        inspect(number, model);
      }
      for (auto& [number, model] : models) {
        for (; model.admitted > 0; --model.admitted) {
          ++model.handled;
          if (models.contains(model.tells)) {
            models[model.tells].mailbox.push_back(model.as_sender != 0 ? model.as_sender : number);
          }
        }
      }
      rule.end_round({});
      if (rule.is_done()) {
        return;
      }
    }
    FAIL() << "it never ends";
  }

  MailRule rule;
  std::map<std::uint64_t, Model> models;
};

TEST_F(MailRuleTest, FollowsAChainAgainstTheOrderOfTheLooks) {
  for (std::uint64_t number = 1; number < 20; ++number) {
    add(number, {.mailbox = {}, .tells = number - 1});
  }
  add(20, {.mailbox = {0, 0, 0}, .tells = 19});
  run();
  EXPECT_EQ(models[1].handled, 3);
}

TEST_F(MailRuleTest, EndsAChainThatIsTooLong) {
  add(1, {.mailbox = {0}, .tells = 2});
  for (std::uint64_t number = 2; number < 100; ++number) {
    add(number, {.mailbox = {}, .tells = number + 1});
  }
  run();
  const std::uint64_t last = 1 + MailRule::hops_max + MailRule::late_rounds_max;
  EXPECT_EQ(models[last].handled, 1);
  EXPECT_EQ(models[last + 1].handled, 0);
}

TEST_F(MailRuleTest, LetsAnActorTellItselfOnlyAfterOtherMail) {
  add(1, {.mailbox = {1}, .tells = 1});
  add(2, {.mailbox = {0, 0}, .tells = 2});
  run();
  EXPECT_EQ(models[1].handled, 1);
  EXPECT_EQ(models[2].handled, 4);
}

TEST_F(MailRuleTest, LetsACircleCloseOnce) {
  add(1, {.mailbox = {2}, .tells = 2});
  add(2, {.mailbox = {}, .tells = 1});
  run();
  EXPECT_EQ(models[1].handled, 2);
  EXPECT_EQ(models[2].handled, 1);
}

TEST_F(MailRuleTest, EndsALoopThroughAChild) {
  add(1, {.mailbox = {0}, .tells = 1, .as_sender = 77});
  run();
  EXPECT_EQ(models[1].handled, 1 + MailRule::late_rounds_max);
}

TEST_F(MailRuleTest, TakesLaterMailFromOutsideOnlyAtACut) {
  add(1, {});
  models[1].mailbox = {MailPass::outside};
  run();
  EXPECT_EQ(models[1].handled, 0);
  rule.cut("1");
  EXPECT_FALSE(rule.is_done());
  run();
  EXPECT_EQ(models[1].handled, 1);
}

TEST_F(MailRuleTest, OwesTheNextActorWhatTheLastOneHasLeft) {
  add(1, {.mailbox = {0, 0, 0}});
  (void)rule.take_pass("1");
  rule.on_report("1", {.has_work = true, .pending = 3, .taken = {0}});
  rule.note_end("1");
  rule.end_round({});
  EXPECT_FALSE(rule.is_done());
  EXPECT_EQ(rule.wanted(), std::vector<std::string>{"1"});
  rule.watch("1", {2});
  EXPECT_EQ(rule.take_pass("1").first, 2U);
}

}  // namespace
}  // namespace troupe::node
