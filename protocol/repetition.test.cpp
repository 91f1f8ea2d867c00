#include "protocol/repetition.hpp"

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>
#include <string>

namespace troupe::node {
namespace {

using Fate = actors::AskError::Kind;

template <class Enum>
std::map<std::string, Enum> by_name(Enum last) {
  std::map<std::string, Enum> values;
  for (int number = 0; number <= static_cast<int>(last); ++number) {
    values.emplace(to_string(static_cast<Enum>(number)), static_cast<Enum>(number));
  }
  return values;
}

TEST(FailedRequest, IsRepeatedAsTheVectorsSay) {
  const std::map<std::string, Fate> fates{{"unsent", Fate::not_run},
                                          {"not_run", Fate::not_run},
                                          {"may_have_run", Fate::may_have_run},
                                          {"refusal", Fate::refusal}};
  const std::map<std::string, Repetition> repetitions{
      {"never", Repetition::never},
      {"at_another_node", Repetition::at_another_node},
      {"briefly", Repetition::briefly},
      {"patiently", Repetition::patiently}};
  const auto outcomes = by_name(base::Outcome::cancelled);
  const auto codes = by_name(base::Errc::stale_incarnation);
  std::ifstream file{TROUPE_REPEAT_VECTORS};
  int rows = 0;
  for (std::string line; std::getline(file, line);) {
    if (line.empty() || line.starts_with('#')) {
      continue;
    }
    std::istringstream row{line};
    std::map<std::string, std::string> words;
    for (const char* column : {"kind", "outcome", "code", "twice", "served", "repetition"}) {
      row >> words[column];
    }
    const actors::AskError error{fates.at(words["kind"]), outcomes.at(words["outcome"]), "",
                                 codes.at(words["code"])};
    const FailedRequest last{.error = error,
                             .may_run_twice = words["twice"] == "yes",
                             .was_sent = words["kind"] != "unsent",
                             .is_served = words["served"] == "yes"};
    EXPECT_EQ(repetition_after(last), repetitions.at(words["repetition"])) << line;
    ++rows;
  }
  EXPECT_GT(rows, 0);
}

// The Python client raises ValueError for these before it has a request, so they are no vectors.
TEST(FailedRequest, IsNeverRepeatedIfTheClientCannotSendIt) {
  for (const base::Errc code : {base::Errc::invalid_argument, base::Errc::limit_exceeded}) {
    const actors::AskError error{Fate::not_run, base::Outcome::refused, "", code};
    EXPECT_EQ(repetition_after({.error = error, .may_run_twice = true, .was_sent = false}),
              Repetition::never);
  }
}

TEST(LostAsk, IsRepeatedOnlyIfThatIsSafeAndCanSucceed) {
  using enum actors::AskError::Kind;
  using enum base::Outcome;
  using std::chrono::milliseconds;
  constexpr base::Errc exception = base::Errc::internal;
  constexpr base::Duration second = milliseconds{1'000};
  constexpr std::nullopt_t unknown = std::nullopt;
  struct Row {
    const char* what = "";
    FailedAttempt last;
    bool is_repeated = false;
  };
  const std::array<Row, 14> table{{
      {"its node is lost", {{may_have_run, node_lost, ""}, true, false, second}, true},
      {"it must not run twice", {{may_have_run, node_lost, ""}, false, false, second}, false},
      {"it never left", {{not_run, node_lost, ""}, false, unknown, second}, true},
      {"its holder ended meanwhile", {{may_have_run, stopped, ""}, true, unknown, second}, true},
      {"the same for a plain one", {{may_have_run, stopped, ""}, false, unknown, second}, false},
      {"its holder ended before", {{not_run, stopped, ""}, true, false, second}, true},
      {"its name is stopped", {{may_have_run, stopped, ""}, true, true, second}, false},
      {"its name seems stopped", {{not_run, stopped, ""}, true, unknown, second}, false},
      {"its handler threw", {{may_have_run, stopped, "", exception}, true, false, second}, false},
      {"it was refused", {{refusal, node_lost, ""}, true, false, second}, false},
      {"it has expired", {{may_have_run, expired, ""}, true, false, second}, false},
      {"the mailbox is full", {{not_run, mailbox_full, ""}, true, false, second}, false},
      {"there is no such name", {{not_run, no_such_actor, ""}, true, false, second}, false},
      {"no time is left", {{not_run, node_lost, ""}, true, false, milliseconds{100}}, false},
  }};
  for (const Row& row : table) {
    EXPECT_EQ(pause_before_repeat(row.last).value_or(base::Duration{}),
              milliseconds{row.is_repeated ? 100 : 0})
        << row.what;
  }
}

}  // namespace
}  // namespace troupe::node
