#include "protocol/lost_ask.hpp"

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <optional>

namespace troupe::node {
namespace {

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
