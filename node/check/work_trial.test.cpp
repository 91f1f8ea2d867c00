#include "node/check/work_trial.hpp"

#include <gtest/gtest.h>

#include <array>
#include <map>

#include "actors/durable/deferred_values.hpp"
#include "actors/state/large_body.hpp"
#include "actors/state/unknown_fields.hpp"

namespace troupe::node::work_trials {
namespace {

using namespace std::chrono_literals;
using actors::StoredAnswer;
using Fields = std::map<std::string, int>;

struct Receipt {
  int amount = 0;
  TROUPE_MESSAGE(Receipt, amount)
};
struct Debit {
  using Reply = Receipt;
  std::string id;
  int amount = 0;
  actors::AnyRef payer;
  static constexpr auto once = &Debit::id;
  static constexpr std::array former_names{"Withdraw"};
  TROUPE_MESSAGE(Debit, id, amount, payer)
};
struct Audit {
  int depth = 0;
  TROUPE_MESSAGE(Audit, depth)
};

struct Till : actors::Actor {
  using Protocol = actors::Protocol<Debit, Audit>;
  Receipt on(const Debit& /*unused*/) { return {}; }
  void on(const Audit& /*unused*/) {}
  void on(const actors::Replied<Debit>& /*unused*/) {}
  void on(const actors::Undelivered& /*unused*/) {}
  TROUPE_STATE()
};
struct Mute : actors::Actor {
  using Protocol = actors::Protocol<>;
  TROUPE_STATE()
};

class WorkTrials : public ::testing::Test {
 protected:
  WorkTrials() {
    kinds_.host<Till>("till/*", {}).value();
    kinds_.host<Mute>("mute/*", {}).value();
    begin("till/1");
  }

  void begin(const std::string& name) { trial_.add_state(name, base::to_wire(Fields{})); }
  template <class Entry>
  void add(const std::string& key, const Entry& entry) {
    trial_.add_entry(key, base::to_wire(entry));
  }
  static actors::ForeignOutboxEntry delivery(const std::string& type, const Fields& fields,
                                             const std::string& to = "till/2") {
    return {.to = actors::StoredAddress{{}, 0, 0, to},
            .content = {.key = {"till/1", 1, 1},
                        .type_id = base::fnv1a(type),
                        .body = base::to_wire(fields)},
            .type = type};
  }
  static StoredAnswer answer(const std::string& id, const Fields& reply, base::Duration left = 1h) {
    const std::int64_t end = StoredAnswer::ms_of(now + left);
    return {.key = {id},
            .shape = 1,
            .body = base::to_wire(reply),
            .kept_until_ms = end,
            .retained_until_ms = end};
  }
  /// The exit code, and whether the report has this text.
  ::testing::AssertionResult ends_with(int exit_code, std::string_view text) {
    trial_.finish();
    const std::string report = report_.text();
    return report_.exit_code() == exit_code && report.find(text) != std::string::npos
               ? ::testing::AssertionSuccess()
               : ::testing::AssertionFailure() << report_.exit_code() << ": " << report;
  }

  static constexpr base::WallTime now{24h * 365};
  Kinds kinds_;
  StateTrial reader_{kinds_};
  CheckReport report_;
  WorkTrial trial_{kinds_, reader_, report_, now};
};

TEST_F(WorkTrials, PassWorkThatIsReadUnderItsFormerName) {
  const std::map<std::string, actors::StoredAddress> with_payer{{"payer", {{}, 0, 0, "till/9"}}};
  add("once/1", answer("Withdraw/7", {{"amount", 1}}));
  add("remind/Withdraw/",
      actors::ReminderEntry{.type = "Withdraw", .key = "", .body = base::to_wire(with_payer)});
  auto entry = delivery("Withdraw", {{"amount", 1}});
  entry.content.wants_reply = true;
  add("to/0", entry);
  EXPECT_TRUE(ends_with(0, "stored work: 3 checked, 0 refused, 0 at risk"));
}

TEST_F(WorkTrials, NameTheReminderAmongTheFieldsAndItsCure) {
  const actors::ReminderEntry close{.type = "Close", .key = "", .body = base::to_wire(Fields{})};
  trial_.add_state("till/3", actors::with_field(base::to_wire(Fields{}),
                                                {actors::ReminderEntry::field, close.bytes()}));
  EXPECT_TRUE(ends_with(1, "such as till/3): the reminder Close: "));
  EXPECT_TRUE(ends_with(1, R"(former_names[] = {"Close"})"));
}

TEST_F(WorkTrials, UnwrapTheMessageOfASchedule) {
  add("remind/Audit/", actors::ReminderEntry{.type = "Audit",
                                             .key = "",
                                             .body = base::to_wire(base::to_wire(Fields{{"a", 1}})),
                                             .schedule = actors::CronSchedule{"@daily"}});
  EXPECT_TRUE(ends_with(1, "the schedule Audit: "));
  EXPECT_TRUE(ends_with(1, "former_fields"));
}

TEST_F(WorkTrials, ReadALargeBodyFromItsParts) {
  const base::Bytes body =
      base::to_wire(std::map<std::string, std::string>{{"amount", std::string(700'000, 'x')}});
  auto entry = delivery("Debit", {});
  entry.content.body = actors::LargeBody::of(body, true).wrapped();
  add("to/0", entry);
  base::StateStore::Entries parts;
  actors::DeferredValues::put(parts, "to/0", body);
  for (const auto& [key, part] : parts) {
    trial_.add_entry(key, part);
  }
  EXPECT_TRUE(ends_with(1, "the delivery Debit: /amount: expected"));
}

TEST_F(WorkTrials, RefuseANoticeWithoutItsHandler) {
  auto entry = delivery("Audit", {});
  entry.content.wants_reply = true;
  add("to/0", entry);
  begin("mute/1");
  add("to/0", delivery("Audit", {}));
  EXPECT_TRUE(ends_with(1, "no handler of Replied<Audit>"));
  EXPECT_TRUE(ends_with(1, "no handler of Undelivered"));
}

TEST_F(WorkTrials, JudgeOnlyTheSideThatTheProgramHosts) {
  add("to/0", delivery("Render", {}, "films/7"));
  EXPECT_TRUE(ends_with(0, "not checked (1, such as films/7)"));
  begin("other/1");
  add("to/0", delivery("Render", {}));
  EXPECT_TRUE(ends_with(1, "such as other/1): the delivery Render"));
}

TEST_F(WorkTrials, RefuseAnUnreadableReplyOnlyWhileItsSenderWaits) {
  StoredAnswer reply = answer("till/1", {{"cents", 1}});
  reply.key = {"till/1", 1, 1};
  begin("till/0");
  add("from/till/1", reply);
  EXPECT_TRUE(ends_with(0, "0 refused"));
  add("from/till/1", reply);
  begin("till/1");
  auto entry = delivery("Debit", {}, "till/0");
  entry.content.wants_reply = true;
  add("to/0", entry);
  EXPECT_TRUE(ends_with(1, "such as till/1): the reply to Debit"));
}

TEST_F(WorkTrials, FindTheAnswersThatARepeatWouldMissUntilTheyExpire) {
  add("once/1", answer("Refund/1", {}, -1s));
  EXPECT_TRUE(ends_with(0, "0 at risk"));
  add("~answers/0", std::vector{answer("Refund/2", {}), answer("Audit/1", {})});
  add("once/2", answer("Debit/1", {{"cents", 1}}));
  EXPECT_TRUE(ends_with(2, R"(former_names[] = {"Refund"})"));
  EXPECT_TRUE(ends_with(2, "the answer to Audit: the message has no `once`"));
  EXPECT_TRUE(ends_with(2, "the answer to Debit: /amount"));
}

TEST_F(WorkTrials, FindTheAnswersOfAnErasedState) {
  trial_.add_state("till/3", {});
  add("once/1", answer("Refund/1", {}));
  EXPECT_TRUE(ends_with(2, "the answer to Refund"));
}

TEST_F(WorkTrials, FindARequestThatStaysOpen) {
  StoredAnswer open = answer("Refund/1", {});
  open.kept_until_ms = StoredAnswer::open_ms;
  open.retained_until_ms = 1'000;
  add("once/1", open);
  EXPECT_TRUE(ends_with(2, "the answer to Refund"));
}

}  // namespace
}  // namespace troupe::node::work_trials
