#include "actors/message/topic_label.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

struct LabelledText {
  std::string text;
  TROUPE_MESSAGE(LabelledText, text)
};

TEST(TopicLabels, LeaveTheMessageAsItWas) {
  const Envelope object =
      Envelope::of(BlockKind::message, message_type<LabelledText>, LabelledText{"odd"});
  const Envelope encoded = encoded_copy(*object);
  const std::string topic(242, 't');
  for (const MessageBlock* message : {&*object, &*encoded}) {
    EXPECT_FALSE(TopicLabel::of(*message));
    const Envelope copy = TopicLabel{topic, 7}.on_copy_of(*message);
    const TopicLabel label = TopicLabel::of(*copy).value_or(TopicLabel{});
    EXPECT_EQ(label.topic, topic);
    EXPECT_EQ(label.type, 7U);
    EXPECT_TRUE(is_from_topic(*copy));
    EXPECT_TRUE(std::ranges::equal(encoded_copy(*copy)->body(), encoded->body()));
  }
}

}  // namespace
}  // namespace troupe::actors
