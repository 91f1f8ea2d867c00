#include "protocol/permissions.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <regex>

#include "node/control/control_actor.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {
namespace {

using transport::PeerInfo;
using transport::Role;

template <class Protocol>
struct NamesOf;
template <class... Messages>
struct NamesOf<actors::Protocol<Messages...>> {
  static std::vector<std::string> all() {
    return {std::string{Messages::troupe_message_name()}...};
  }
};

std::map<std::string, std::string> table_in_code() {
  std::map<std::string, std::string> table;
  for (const Permission& one : control_permissions()) {
    table[std::string{one.message}] = transport::to_string(one.role);
  }
  return table;
}

TEST(Permissions, CoverEveryMessageOfTheControlService) {
  const auto table = table_in_code();
  for (const std::string& message : NamesOf<ControlActor::Protocol>::all()) {
    const bool is_between_nodes =
        message == "FindCrew" || message == "AskNames" || message == "WorkElsewhere" ||
        message == "PassMessages" || message == "HoldMessages" || message == "EndActivation" ||
        message == "NameMessage" || message == "SyncNames" || message == "ScanWork" ||
        message == "CountJobs" || message == "AwaitRules" || message == "FenceBatches" ||
        message == "CountStashed" || message == "SumMarks" || message == "MarksChanged" ||
        message == "ReadRunOutputs" || message == "LimitedRequest" || message == "HasStreamGrant" ||
        message == "DoesKindStart" || message == "HasNameStarted";
    EXPECT_EQ(table.contains(message), !is_between_nodes) << message;
  }
}

/// Rows such as "| `Status` | observe |".
TEST(Permissions, AreDocumented) {
  std::map<std::string, std::string> documented;
  std::ifstream document{TROUPE_DOCS "/security.md"};
  const std::regex row{R"(\| `(\w+)`.* \| (observe|operate|admin|member) \|)"};
  for (std::string line; std::getline(document, line);) {
    std::smatch found;
    if (std::regex_match(line, found, row)) {
      documented[found[1]] = found[2];
    }
  }
  EXPECT_EQ(documented, table_in_code());
}

TEST(Permissions, GrowWithTheRole) {
  const auto may = [](Role role, const char* name, std::string_view message) {
    PeerInfo client{.is_client = true};
    client.role = role;
    return !refusal_for(client, name, base::fnv1a(message)).has_value();
  };
  const char* control = control::actor_name;
  EXPECT_TRUE(may(Role::observe, control, "Status"));
  EXPECT_FALSE(may(Role::observe, "hits", "Status")) << "another actor's message";
  EXPECT_TRUE(may(Role::operate, "hits", "Increment"));
  EXPECT_FALSE(may(Role::operate, control, "Drain"));
  EXPECT_TRUE(may(Role::admin, control, "Drain"));
  EXPECT_FALSE(may(Role::admin, control, "AskNames"));
  EXPECT_FALSE(may(Role::admin, control, "Unknown"));
  EXPECT_FALSE(may(Role::member, "", "Increment")) << "by its number";
}

TEST(Permissions, OfABatchAreThoseOfAnAskToItsPool) {
  PeerInfo client{.is_client = true};
  const auto may = [&]<class M>(const M& message) {
    return !refusal_for(client, "system/batch/7", base::fnv1a(M::troupe_message_name()),
                        base::to_wire_by_name(message));
  };
  client.role = Role::observe;
  EXPECT_FALSE(may(control::ReadBatch{}));
  client.role = Role::operate;
  EXPECT_TRUE(may(control::ReadBatch{}));
  EXPECT_FALSE(may(control::Status{})) << "no message of a batch";
  client.patterns = {"renderers:Render", "*:ReadBatch"};
  EXPECT_TRUE(may(control::SubmitBatch{"renderers", "Render"}));
  EXPECT_TRUE(may(control::ShowBatch{}));
  EXPECT_TRUE(may(control::CancelBatch{"renderers", "Render"}));
  EXPECT_FALSE(may(control::SubmitBatch{"renderers", "Erase"}));
  EXPECT_FALSE(may(control::ReadBatch{"mailers", "Render"}));
  EXPECT_FALSE(may(control::ReadBatch{}));
  EXPECT_TRUE(may(control::PlanBatch{"renderers", "Render"}));
  EXPECT_FALSE(may(control::PlanBatch{"mailers", "Render", {}, {"renderers", "Render"}}));
  EXPECT_FALSE(may(control::ReadBatchInOrder{}));
}

TEST(Permissions, OfAScheduleAreThoseOfItsSubmit) {
  PeerInfo client{.is_client = true};
  const auto may = [&]<class M>(const M& message) {
    return !refusal_for(client, "system/schedule/night", base::fnv1a(M::troupe_message_name()),
                        base::to_wire_by_name(message));
  };
  client.role = Role::observe;
  EXPECT_FALSE(may(control::SetSchedule{"renderers", "Render"}));
  client.role = Role::admin;
  EXPECT_FALSE(may(control::Status{})) << "no message of a schedule";
  client.role = Role::operate;
  client.patterns = {"renderers:Render", "*:SetSchedule"};
  EXPECT_TRUE(may(control::SetSchedule{"renderers", "Render"}));
  EXPECT_TRUE(may(control::ShowSchedule{}));
  EXPECT_FALSE(may(control::SetSchedule{"mailers", "Render"}));
  EXPECT_FALSE(may(control::ReadSchedule{}));
  EXPECT_FALSE(may(control::RemoveSchedule{}));
}

TEST(Permissions, LeaveToALookupOnlyWhatAnAskNamesByIds) {
  PeerInfo client{.is_client = true, .role = Role::operate, .patterns = {"renderers:Render"}};
  const auto verdict = [&]<class M>(const M& message, bool is_ask = true) -> std::string {
    const Verdict found =
        verdict_for(client, control::actor_name, base::fnv1a(M::troupe_message_name()),
                    base::to_wire_by_name(message), is_ask);
    return found.refusal ? "refused" : found.limited ? "lookup" : "allowed";
  };
  const control::CancelWork by_id{{.ids = {"night/7"}}};
  EXPECT_EQ(verdict(by_id), "lookup");
  EXPECT_EQ(verdict(by_id, false), "refused");
  EXPECT_EQ(verdict(control::CancelWork{{.receiver = "renderers"}}), "refused");
  EXPECT_EQ(verdict(control::ReadOutput{.id = "night/7"}), "lookup");
  EXPECT_EQ(verdict(control::ReadOutput{"renderers", "Render", "night/7"}), "allowed");
  EXPECT_EQ(verdict(control::ReadOutput{"mailers", "Render", "night/7"}), "refused");
  client.patterns = {"system/control:CancelWork"};
  EXPECT_EQ(verdict(by_id), "allowed");
  for (const Role role : {Role::work, Role::observe}) {
    client.role = role;
    EXPECT_EQ(verdict(by_id), "refused");
  }
}

TEST(Permissions, LetTheRoleWorkOnlyWorkForItsNames) {
  PeerInfo client{.is_client = true};
  client.role = Role::work;
  client.patterns = {"renderers", "resize/*"};
  const auto refusal = [&](const char* to, std::string_view message, const char* name) {
    return refusal_for(client, to, base::fnv1a(message),
                       base::to_wire_by_name(control::Work{.name = name}));
  };
  const char* control = control::actor_name;
  EXPECT_FALSE(refusal(control, "Work", "renderers"));
  EXPECT_FALSE(refusal(control, "Work", "resize/small"));
  EXPECT_EQ(refusal(control, "Work", "renderers2"),
            "your key has the role work, and may only work for renderers resize/*");
  EXPECT_TRUE(refusal("renderers", "Work", "renderers")) << "a message to the name itself";
  EXPECT_TRUE(refusal_for(client, control, base::fnv1a("Work"))) << "without a body";
  for (const Permission& one : control_permissions()) {
    EXPECT_EQ(refusal(control, one.message, "renderers").has_value(), one.message != "Work");
  }
}

}  // namespace
}  // namespace troupe::node
