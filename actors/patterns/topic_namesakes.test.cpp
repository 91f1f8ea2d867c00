#include "actors/patterns/topic_namesakes.hpp"

#include <gtest/gtest.h>

#include "actors/testing/test_system.hpp"

namespace troupe::actors {
namespace {

template <class T>
struct Changed {
  T value{};
  TROUPE_MESSAGE(Changed, value)
};
struct Shopper : Actor {
  using Protocol = actors::Protocol<Changed<int>>;
  void on_start() override { subscribe<Changed<int>>("tea"); }
  void on(const Changed<int>&) {}
};

std::string log_of(const std::function<void()>& run) {
  ::testing::internal::CaptureStderr();
  run();
  return ::testing::internal::GetCapturedStderr();
}

TEST(TopicNamesakes, WarnOnceIfTheyShareATopic) {
  troupe::testing::TestSystem system;
  (void)system.spawn<Shopper>();
  system.run_until_idle();
  const auto publish = [&](const char* topic, auto message) {
    return log_of([&] { (void)system.system().core().names()->publish(topic, message); });
  };
  EXPECT_EQ(publish("tea", Changed<int>{}), "");
  EXPECT_EQ(publish("coffee", Changed<short>{}), "");
  EXPECT_NE(publish("tea", Changed<short>{}).find("Changed<short> are both"), std::string::npos);
  EXPECT_EQ(publish("tea", Changed<short>{}), "");
}

TEST(TopicNamesakes, TellANamesakeOfAnotherNodeFromAnotherVersion) {
  const MessageType& text = readable_type<Changed<std::string>>.type();
  TopicNamesakes namesakes;
  namesakes.note("tea", message_type<Changed<int>>);
  const auto receive = [&](const auto& value) {
    const TopicMessage message{
        .topic = "tea", .number = {text.id, 1}, .body = base::to_wire_by_name(value)};
    return log_of([&] { namesakes.inspect(message, nullptr); });
  };
  EXPECT_EQ(receive(Changed<int>{}), "");
  EXPECT_EQ(receive(std::map<std::string, int>{{"value", 1}, {"newer", 2}}), "");
  EXPECT_NE(receive(Changed<std::string>{}).find("Changed<std::string>"), std::string::npos);
}

}  // namespace
}  // namespace troupe::actors
