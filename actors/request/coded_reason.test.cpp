#include "actors/request/coded_reason.hpp"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

// Released nodes and clients send and read exactly these sentences.
std::vector<std::pair<CodedReason, std::string>> released_sentences() {
  return {
      {{ReasonCode::retry_after, 1500ms}, "it asks for a retry after 1500ms"},
      {{ReasonCode::recalled}, "an operator has recalled it"},
      {{ReasonCode::attempts_used, {}, 1}, "its only attempt has failed"},
      {{ReasonCode::attempts_used, {}, 12}, "all 12 attempts have failed"},
      {{ReasonCode::crew_stays_busy}, "all workers of its node stayed busy"},
      {{ReasonCode::worker_left}, "its handler ignores the stop token"},
      {{ReasonCode::no_function}, "the worker has no function for this message"},
  };
}

TEST(CodedReason, KeepsTheSentencesOfTheReleases) {
  for (const auto& [reason, sentence] : released_sentences()) {
    EXPECT_EQ(reason.text(), sentence);
    EXPECT_EQ(CodedReason::in(sentence), reason) << sentence;
  }
}

TEST(CodedReason, IsInNoOtherText) {
  for (const char* text :
       {"", "all ", "all 1 attempts have failed", "all 3 attempts have failed: x",
        "it asks for a retry after lunch", "the actor crashed: it asks for a retry after 1s"}) {
    EXPECT_EQ(CodedReason::in(text), CodedReason{}) << text;
    EXPECT_EQ(without_code(text), text);
  }
}

TEST(CodedReason, IsInNoTextOfAHandler) {
  for (const auto& [reason, sentence] : released_sentences()) {
    EXPECT_EQ(CodedReason::in(without_code(sentence)), CodedReason{}) << sentence;
    EXPECT_TRUE(without_code(sentence).ends_with(sentence));
  }
  EXPECT_EQ(CodedReason::of(Refusal{"it asks for a retry after 1s"}.error()), CodedReason{});
}

TEST(CodedReason, OfARetryAfterLosesItsMarkButNotItsTextWhenItIsPassedOn) {
  const AskError thrown = thrown_retry_after("it asks for a retry after 1s: busy");
  EXPECT_TRUE(is_thrown_retry_after(thrown));
  EXPECT_FALSE(is_thrown_retry_after(thrown.passed_on()));
  EXPECT_EQ(thrown.passed_on().text(), thrown.text());
  EXPECT_FALSE(thrown.passed_on().is_exception());
}

}  // namespace
}  // namespace troupe::actors
