#include "jobs/batch/submission.hpp"

#include <gtest/gtest.h>

#include <map>

#include "actors/request/ask_error.hpp"
#include "base/wire/whole_floats.hpp"
#include "protocol/batch_messages.hpp"

namespace troupe::node {
namespace {

control::SubmitBatch part_of(const std::vector<int>& numbers, const Submission& before = {},
                             bool is_last = false) {
  control::SubmitBatch part{
      .to = "pool", .message = "Job", .after = before.text(), .is_last = is_last};
  for (const int number : numbers) {
    part.messages.push_back(base::to_wire(std::map<std::string, int>{{"n", number}}));
  }
  return part;
}

TEST(SubmissionTest, TakesARepeatWithOtherCutsButNoOtherMessages) {
  const Submission stored = Submission{}.follow(part_of({1, 2, 3}), false).after;
  const Submission::Step first = stored.follow(part_of({1}), false);
  EXPECT_EQ(first.known, 1U);
  const Submission::Step second = stored.follow(part_of({2, 3, 4}, first.after), false);
  EXPECT_EQ(second.known, 2U);
  EXPECT_EQ(second.after.size, 4U);

  const Submission other = stored.follow(part_of({9}), false).after;
  EXPECT_THROW((void)stored.follow(part_of({2, 3, 4}, other), false), actors::Refusal);
  EXPECT_THROW((void)stored.follow(part_of({1, 2}, {}, true), false), actors::Refusal) << "fewer";
  EXPECT_THROW((void)stored.follow(part_of({4}, stored), true), actors::Refusal) << "closed";
  EXPECT_THROW((void)Submission{}.follow(part_of({4}, stored), false), actors::Refusal)
      << "expired";
}

TEST(SubmissionTest, TakesAPartAheadOfItsReplyOnlyBehindThePartThatItNames) {
  const Submission stored = Submission{}.follow(part_of({1, 2}), false).after;
  PartLabels labels;
  labels.note("mine", stored.text());
  labels.note("other", stored.follow(part_of({9}), false).after.text());
  control::SubmitBatch ahead = part_of({3, 4});
  ahead.after = "@mine";
  EXPECT_EQ(stored.follow(ahead, false, labels).after.size, 4U);
  for (const char* before : {"@other", "@lost"}) {
    ahead.after = before;
    EXPECT_THROW((void)stored.follow(ahead, false, labels), actors::Refusal) << before;
  }
  for (std::size_t i = 0; i < PartLabels::labels_max; ++i) {
    labels.note(std::to_string(i), {});
  }
  EXPECT_FALSE(labels.next_of("other").has_value());
}

TEST(SubmissionTest, TheStoredHashIsTheSameInAllReleases) {
  EXPECT_EQ(Submission{}.follow(part_of({200}), false).after.hash, 0x832414018C4A7D38U);
}

TEST(SubmissionTest, RefusesBadInput) {
  const std::vector<std::function<void(control::SubmitBatch&)>> mistakes{
      [](auto& part) { part.after = "7"; },
      [](auto& part) { part.messages[0] = base::to_wire(1); },
      [](auto& part) { part.messages[0].pop_back(); },
      [](auto& part) { part.messages[0].resize(control::batch_value_bytes_max + 1); },
      [](auto& part) { part.to = "system/control"; },
      [](auto& part) { part.message = "StoredDelivery"; },
      [](auto& part) { part.priority = 128; },
      [](auto& part) { part.retention = {}; }};
  const auto take = [](const control::SubmitBatch& part) {
    check_first_part(part);
    (void)Submission{}.follow(part, false);
  };
  EXPECT_NO_THROW(take(part_of({1})));
  for (const auto& make_wrong : mistakes) {
    control::SubmitBatch part = part_of({1});
    make_wrong(part);
    EXPECT_THROW(take(part), actors::Refusal) << &make_wrong - mistakes.data();
  }
}

TEST(SubmissionTest, TakesARepeatWhoseWholeFloatsHaveAnotherForm) {
  const std::map<std::string, double> message{{"x", 2}};
  const auto [bytes, offsets, spans] = base::to_compact_by_name(message);
  const control::SubmitBatch released{.messages = {bytes}};
  const control::SubmitBatch marked{.messages = {bytes}, .whole_floats = {offsets}};
  const control::SubmitBatch python{.messages = {base::to_wire_by_name(message)}};
  EXPECT_EQ(job_body(marked, 0), python.messages[0]);

  const auto submit_thrice = [](control::SubmitBatch part, Submission stored = {}) {
    const bool is_closed = stored.size > 0;
    for (const bool is_last : {false, false, true}) {
      part.is_last = is_last;
      const Submission::Step step = stored.follow(part, is_closed);
      part.after = step.next;
      stored = step.known == 0 ? step.after : stored;
    }
    return stored;
  };
  EXPECT_EQ(submit_thrice(marked), submit_thrice(released)) << "so 0.4.0 can go on with it";
  for (const Submission stored : {submit_thrice(released), submit_thrice(python)}) {
    EXPECT_EQ(submit_thrice(marked, stored), stored);
    EXPECT_EQ(submit_thrice(python, stored), stored);
    EXPECT_THROW(submit_thrice(part_of({2}), stored), actors::Refusal);
  }
}

/// {"c": '\xE4', "x": 2.0} as four builds send it.
std::vector<base::CompactValue> message_of_each_build() {
  using namespace std::string_literals;
  std::vector<base::CompactValue> all;
  for (const std::string& letter : {"\xE4"s, "\xCC\xE4"s}) {
    for (const std::string& number : {"\x02"s, "\xCB\x40\0\0\0\0\0\0\0"s}) {
      base::CompactValue& message = all.emplace_back();
      base::append(message.bytes,
                   base::as_bytes("\x82\xA1\x63"s.append(letter).append("\xA1x").append(number)));
      message.char_spans = {3, static_cast<std::uint32_t>(3 + letter.size())};
    }
  }
  return all;
}

/// Begins anew, and sends each part twice, as if its reply was lost.
void submit_in_parts(Submission& stored, const base::CompactValue& message,
                     const std::vector<int>& sizes) {
  std::string next;
  for (const int size : sizes) {
    control::SubmitBatch part{.after = next, .is_last = false};
    for (int i = 0; i < size; ++i) {
      control::add_to_part(part, message);
    }
    for (int i = 0; i < 2; ++i) {
      const Submission::Step step = stored.follow(part, false);
      stored = step.known < part.messages.size() ? step.after : stored;
      next = step.next;
    }
  }
}

TEST(SubmissionTest, AnyBuildContinuesAnOpenBatch) {
  const auto builds = message_of_each_build();
  for (std::size_t order = 0; order < 64; ++order) {
    Submission stored;
    submit_in_parts(stored, builds[order % 4], {2});
    submit_in_parts(stored, builds[order / 4 % 4], {1, 1, 0, 1});
    submit_in_parts(stored, builds[order / 16], {2, 2, 1});
    submit_in_parts(stored, builds[order % 4], {6});
    EXPECT_EQ(stored.size, 6U) << order;
  }
}

TEST(SubmissionTest, ContinuesWhatAnEarlierReleaseHasHashedWithFloats) {
  auto builds = message_of_each_build();
  Submission stored;
  submit_in_parts(stored, builds[3], {2});
  stored.value_hash = 0;
  builds[0].whole_floats = {6};
  submit_in_parts(stored, builds[0], {2, 1});
  submit_in_parts(stored, builds[1], {4});
  EXPECT_EQ(stored.size, 4U);
}

TEST(SubmissionTest, DoesNotTakeAnIntegerForAChar) {
  const auto builds = message_of_each_build();
  Submission stored;
  submit_in_parts(stored, builds[0], {1});
  EXPECT_THROW(submit_in_parts(stored, {builds[2].bytes}, {1}), actors::Refusal);
}

}  // namespace
}  // namespace troupe::node
