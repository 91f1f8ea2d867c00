#include "actors/message/equal_bodies.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "actors/mailbox/mailbox_policy.hpp"
#include "actors/message/topic_label.hpp"

namespace troupe::actors {
namespace {

constexpr std::uint32_t shared_type = 7;
constexpr std::uint32_t shared_shape = 9;

Envelope tell_with_text(const std::string& text) {
  return Envelope::encoded(BlockKind::message, shared_type, shared_shape, base::as_bytes(text));
}

Envelope shared_tell(EqualBodies& bodies, const std::string& text) {
  Envelope message = tell_with_text(text);
  bodies.share(message);
  return message;
}

void expect_tell_of(const MessageBlock& message, const std::string& text) {
  EXPECT_EQ(base::as_text(message.body()), text);
  EXPECT_EQ(message.type_id, shared_type);
  EXPECT_EQ(message.shape(), shared_shape);
}

TEST(EqualBodies, AreKeptOnceUntilTheirLastMessageEnds) {
  EqualBodies bodies;
  Envelope first = shared_tell(bodies, "news");
  const Envelope other = shared_tell(bodies, "olds");
  Envelope second = shared_tell(bodies, "news");
  EXPECT_EQ(first->body().data(), second->body().data());
  expect_tell_of(*other, "olds");
  const std::weak_ptr<const base::Bytes> body = *first->shared_body();
  first = {};
  expect_tell_of(*second, "news");
  second = {};
  EXPECT_TRUE(body.expired());
}

TEST(EqualBodies, LeaveTheHeadOfAMessageAsItWas) {
  Envelope message = tell_with_text("news");
  message->target = {1};
  message->sender = {2};
  message->deadline = base::TimePoint{std::chrono::seconds{3}};
  message->by_name = true;
  message->is_accepted = true;
  EqualBodies{}.share(message);
  expect_tell_of(*message, "news");
  EXPECT_EQ(message->target.value, 1U);
  EXPECT_EQ(message->sender.value, 2U);
  EXPECT_EQ(message->deadline, base::TimePoint{std::chrono::seconds{3}});
  EXPECT_TRUE(message->by_name && message->is_accepted);
}

TEST(EqualBodies, ForgetThoseThatWereFreed) {
  EqualBodies bodies;
  const Envelope kept = shared_tell(bodies, "kept");
  for (int i = 0; i < 1'000; ++i) {
    (void)shared_tell(bodies, std::to_string(i));
  }
  EXPECT_LT(bodies.size(), 100U);
  EXPECT_EQ(shared_tell(bodies, "kept")->body().data(), kept->body().data());
}

TEST(SharedBodies, StayWithEachKindOfCopy) {
  const std::string text(5'000, 'x');
  const std::string topic(242, 't');
  const auto body = std::make_shared<const base::Bytes>(text.size(), std::byte{'x'});
  {
    const Envelope original = Envelope::sharing(shared_type, shared_shape, body, Answerable::no);
    const Envelope labelled = TopicLabel{topic, 3}.on_copy_of(*original);
    const Envelope copy = copy_message(*labelled, Answerable::no);
    const Envelope answerable = make_answerable(TopicLabel{topic, 3}.on_copy_of(*labelled));
    for (const MessageBlock* message : {&*labelled, &*copy, &*answerable}) {
      expect_tell_of(*message, text);
      EXPECT_EQ(message->body().data(), body->data());
    }
    EXPECT_TRUE(answerable->is_answerable);
    EXPECT_EQ(TopicLabel::of(*labelled).value_or(TopicLabel{}).topic, topic);
    EXPECT_EQ(bytes_of(*copy), bytes_of(*tell_with_text(text)));
  }
  EXPECT_EQ(body.use_count(), 1);
}

TEST(SharedBodies, AreCopiedIntoATracedMessage) {
  EqualBodies bodies;
  const std::string text(5'000, 'x');
  Envelope message = shared_tell(bodies, text);
  base::TraceContext trace;
  trace.span = 1;
  add_trace(message, trace, base::ManualClock{});
  bodies.share(message);
  EXPECT_TRUE(message->is_traced);
  expect_tell_of(*message, text);
}

}  // namespace
}  // namespace troupe::actors
