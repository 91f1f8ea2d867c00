#include "node/monitoring/otlp_verdict.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

TEST(OtlpVerdict, RetriesOnlyWhatTheSpecificationAllows) {
  for (const int status : {400, 401, 404, 429, 500, 502, 503, 504}) {
    const OtlpVerdict verdict = otlp_verdict(HttpAnswer{status, "", std::chrono::seconds{7}}, 5);
    const bool may_retry = status == 429 || status > 500;
    EXPECT_EQ(verdict.may_retry, may_retry) << status;
    EXPECT_EQ(verdict.retry_after.has_value(), may_retry) << status;
    EXPECT_EQ(verdict.rejected_spans, may_retry ? 0U : 5U) << status;
  }
  EXPECT_TRUE(otlp_verdict(base::Error{base::Errc::timed_out, ""}, 5).may_retry);
}

TEST(OtlpVerdict, CountsTheSpansOfAPartialSuccess) {
  const auto of = [](const std::string& fields) {
    return otlp_verdict(HttpAnswer{200, R"({"partialSuccess": {)" + fields + "}}"}, 5);
  };
  EXPECT_EQ(of("").problem, "");
  EXPECT_EQ(of(R"("errorMessage": "old")").problem, "warns: old");
  EXPECT_EQ(of(R"("rejectedSpans": "2", "errorMessage": "quota")").problem,
            "rejects 2 of 5 spans: quota");
  EXPECT_EQ(of(R"("rejectedSpans": 9)").rejected_spans, 5U);
  EXPECT_FALSE(of(R"("rejectedSpans": 9)").may_retry);
  EXPECT_EQ(otlp_verdict(HttpAnswer{200, "no JSON"}, 5).problem, "");
}

}  // namespace
}  // namespace troupe::node
