#include "jobs/admin/output_cursor.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

class OutputCursorTest : public ::testing::Test {
 protected:
  void begin(std::uint32_t attempt, std::string_view text) {
    outputs.end(run);
    clock.advance(std::chrono::seconds{1});
    outputs.open(++run, {.job = job.id, .attempt = attempt, .began = clock.now()});
    outputs.add(run, text);
    job.attempt = attempt;
  }
  /// "<2>" begins an attempt, and "?" is a gap.
  std::string read() {
    OutputCursor cursor = OutputCursor::parse(after).value_or(OutputCursor{});
    std::string text;
    for (const auto& part :
         cursor.advance(job, {{"n1", outputs.read(job.id, cursor.nodes["n1"].place)}})) {
      text += part.is_first ? '<' + std::to_string(part.attempt) + '>' : "";
      text += (part.gap.empty() ? "" : "?") + part.text;
    }
    after = cursor.text();
    return text;
  }

  base::ManualClock clock;
  actors::RunOutputs outputs{clock};
  control::JobStatus job{.id = "b/0", .state = "running"};
  std::uint64_t run = 0;
  std::string after;
};

TEST_F(OutputCursorTest, GivesTheSameHarmlessTextWhereverTheOutputIsCut) {
  const std::string printed =
      "1%\r2%\r\n\x1b[1;31m€\x1b[0m\t😀\xff\xc2\x9b\x1b]0;x\a\x1b[\n\xe2\x82";
  for (std::size_t cut = 0; cut <= printed.size(); ++cut) {
    begin(1, printed.substr(0, cut));
    const std::string first = read();
    outputs.add(run, printed.substr(cut));
    outputs.end(run);
    EXPECT_EQ(first + read(), "<1>1%\n2%\n€\t😀\\xff\\xc2\\x9b\\x1b]0;x\\x07\\x1b[\n\\xe2\\x82")
        << cut;
  }
}

TEST_F(OutputCursorTest, TakesFromTheHistoryOnlyWhatNoNodeHas) {
  job.attempts = {{.number = 1, .output = "a"}, {.number = 4, .output = "d"}};
  begin(5, "e");
  EXPECT_EQ(read(), "<1>?a<2>?<4>?d<5>e");
  job.attempts.push_back({.number = 5, .output = "e"});
  begin(6, "f");
  EXPECT_EQ(read(), "<6>f");
  EXPECT_EQ(read(), "");
}

TEST_F(OutputCursorTest, TellsOnceOfALostEndAndOfAnAttemptThatItHasMissed) {
  begin(1, "a");
  EXPECT_EQ(read(), "<1>a");
  outputs.end(run);
  clock.advance(actors::RunOutputs::ended_kept);
  outputs.drop_old();
  job.attempt = 2;
  EXPECT_EQ(read(), "?");
  job.state = "succeeded";
  EXPECT_EQ(read(), "<2>?");
  EXPECT_EQ(read(), "");
}

}  // namespace
}  // namespace troupe::node
