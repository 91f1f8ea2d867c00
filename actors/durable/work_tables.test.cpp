#include "actors/durable/work_tables.hpp"

#include <gtest/gtest.h>

#include "actors/durable/deduplicator.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/reminders.hpp"
#include "actors/durable/stored_commands.hpp"
#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class WorkTablesTest : public ::testing::Test {
 protected:
  /// One entry of each kind, as long as nothing fails.
  void fill() {
    WorkTables& tables = owner_.tables();
    const auto answer = [&](const Deduplicator::Verdict& verdict) {
      owner_.answer(verdict.request, testing::coin(3, BlockKind::reply));
    };
    owner_.handle([&] {
      tables.get<Outbox>().add(owner_.find("b"), *testing::coin(7), {}, {});
      tables.get<Reminders>().set(base::WallTime{1s}, *testing::coin(7), "k");
      tables.get<StoredCommands>().add(Names::Order::stop, "c");
      ReplyRight asker{{&owner_.sink("asker"), {1}}, false, owner_.time.now()};
      answer(tables.get<Deduplicator>().admit({"Pay/1"}, asker, false));
      answer(tables.get<Deduplicator>().admit({.key = {"a", 1, 2}}, asker));
      (void)tables.get<Deduplicator>().admit({.key = {"d", 1, 2}, .attempts = 1}, asker);
    });
  }

  testing::FakeOwner owner_;
};

TEST_F(WorkTablesTest, AddUpTheirNeeds) {
  EXPECT_FALSE(owner_.tables().needs().has_entries);
  fill();
  owner_.restart();
  const WorkNeeds needs = owner_.tables().needs();
  EXPECT_EQ(needs.due, base::StateStore::due_at_once);
  EXPECT_EQ(needs.alarm, base::WallTime{1s});
  EXPECT_TRUE(needs.has_entries && needs.pins_actor && !needs.is_changed);
  EXPECT_EQ(owner_.orders.size(), 2U) << "each holder gives the order that is not recorded";
}

TEST_F(WorkTablesTest, LeaveTheEntriesOfALaterRelease) {
  owner_.disk.state.entries["later/1"] = base::to_wire(1);
  owner_.restart();
  fill();
  EXPECT_EQ(owner_.disk.state.entries.at("later/1"), base::to_wire(1));
}

// The release bb915d7 writes these bytes. Its nodes share stores and links with later ones.
TEST_F(WorkTablesTest, WriteTheBytesOfTheLastRelease) {
  fill();
  std::map<std::string, std::string> written{{"fields", testing::hex_of(owner_.disk.state.fields)}};
  for (const auto& [key, entry] : owner_.disk.state.entries) {
    written[key] = testing::hex_of(entry);
  }
  const StoredDelivery delivery = owner_.requests.at(0).message->as<StoredDelivery>();
  written["StoredDelivery"] = testing::hex_of(base::to_wire(delivery));
  written["UrgentDelivery"] = testing::hex_of(base::to_wire(UrgentDelivery{delivery, 9}));
  // These three are never stored, and have further fields, which that release skips.
  written["JobOffer"] = testing::hex_of(first_fields_to_wire(JobOffer{delivery, {}}, 2));
  written["RunStep"] =
      testing::hex_of(first_fields_to_wire(RunStep{RunStep::Verb::await, 5, {1, 2}}, 5));
  written["RunReport"] = testing::hex_of(first_fields_to_wire(RunReport{}, 3));
  const std::map<std::string, std::string> frozen{
      {"to/0",
       "9d94a00000a1629b93a36f776e0101ce5279522ccea6412e30c40881a563656e747307920000920000c200"
       "c2c2c300c2a4436f696ecf0000016f5f0bb768ce3b9aca00c200c00000a0"},
      {"fields", "81a92472656d696e64657294ce3b9aca00a4436f696ea16bc40881a563656e747307"},
      {"order/c", "930101a163"},
      {"once/1",
       "970193a55061792f310000c2ce5279522ccea6412e30c40881a563656e747303cf0000016f5f0bcaf0"},
      {"from/a", "970093a1610102c2ce5279522ccea6412e30c400cf0000016f5f0d8c28"},
      {"begun/d", "9293a164010201"},
      {"StoredDelivery",
       "9b93a36f776e0101ce5279522ccea6412e30c40881a563656e747307920000920101c200c2c2c3"},
      {"UrgentDelivery",
       "929b93a36f776e0101ce5279522ccea6412e30c40881a563656e747307920000920101c200c2c2c309"},
      {"JobOffer",
       "929b93a36f776e0101ce5279522ccea6412e30c40881a563656e747307920000920101c200c2c2c3c0"},
      {"RunStep", "950105920102c09400a0c40007"},
      {"RunReport", "9300a0c400"},
  };
  EXPECT_EQ(written, frozen);
}

}  // namespace
}  // namespace troupe::actors
