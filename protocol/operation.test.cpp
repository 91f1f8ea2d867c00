#include "protocol/operation.hpp"

#include <gtest/gtest.h>

#include <set>

#include "protocol/permissions.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {
namespace {

/// As "NAME|TARGET|DETAIL".
template <class Message>
std::string words_for(const Message& message, std::string_view to = control::actor_name) {
  const Operation operation =
      operation_of(to, base::fnv1a(Message::troupe_message_name()), base::to_wire(message));
  return operation.name + "|" + operation.target + "|" + operation.detail;
}

TEST(Operation, NamesTheTargetAndNoPayload) {
  using namespace control;
  const base::Bytes payload = base::to_wire(std::string{"private"});
  EXPECT_EQ(words_for(SetState{"till/7", payload}), "SetState|till/7|");
  EXPECT_EQ(words_for(Spawn{"counter", "hits", "n2", payload}), "Spawn|hits|counter");
  EXPECT_EQ(words_for(Drain{}), "Drain|this node|");
  EXPECT_EQ(words_for(Cordon{"n2", false}), "Cordon|n2|uncordon");
  EXPECT_EQ(words_for(SteerPool{"mail", true, 3}), "SteerPool|mail|pause running_jobs_max=3");
  EXPECT_EQ(words_for(CancelWork{.all = true}), "CancelWork|all work|");
  EXPECT_EQ(words_for(CancelWork{{.receiver = "mail", .failure = "private"}}),
            "CancelWork|receiver=mail by_failure=true|");
  EXPECT_EQ(words_for(RetryWork{{.ids = {"a/1", "b/2"}}}), "RetryWork|a/1 b/2|");
  EXPECT_EQ(words_for(SteerJob{"mail", "Send", 7, true}, "system/batch/night"),
            "SteerJob|night/7|cancel");
  EXPECT_EQ(words_for(SetSchedule{"mail", "Send", "@daily", "UTC", {payload}}, "system/schedule/x"),
            "SetSchedule|x|mail:Send");
}

TEST(Operation, OfAProgramsActorIsNotReadAsOneOfAService) {
  const std::uint32_t stop = base::fnv1a("Stop");
  EXPECT_FALSE(is_administrative("pump/7", stop));
  EXPECT_EQ(operation_of("pump/7", stop, base::to_wire(control::Stop{"private"})).target, "pump/7");
}

TEST(Operation, IsAdministrativeUnlessItIsKnownToChangeNothing) {
  const std::set<std::string_view> others{"ShowWork", "ReadOutput", "States",  "ReadState",
                                          "Listen",   "ReadStream", "Publish", "Work"};
  for (const Permission& one : control_permissions()) {
    EXPECT_EQ(is_administrative(control::actor_name, base::fnv1a(one.message)),
              one.role != transport::Role::observe && !others.contains(one.message))
        << one.message;
  }
}

}  // namespace
}  // namespace troupe::node
