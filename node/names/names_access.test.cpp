#include "node/names/names_access.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/scheduler/step_scheduler.hpp"

namespace troupe::node {
namespace {

struct DiskOfMember {
  std::uint64_t boot = 1;
  bool fails = false;
  int syncs = 0;
};

/// The control service of a member that reaches the store.
class MemberWithStore final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<AskNames, SyncNames>;
  explicit MemberWithStore(DiskOfMember* disk) : disk_(disk) {}
  [[nodiscard]] registry::StoreAnswer on(const AskNames& m) const {
    return {.life = m.life, .number = m.request.number, .boot = disk_->boot};
  }
  std::uint64_t on(const SyncNames& /*unused*/) {
    ++disk_->syncs;
    if (disk_->fails) {
      throw actors::Refusal{"the sync has failed", base::Errc::unavailable};
    }
    return disk_->boot;
  }

 private:
  DiskOfMember* disk_;
};

/// A node that reaches the store only through a member.
class NamesThroughAMember : public ::testing::Test {
 protected:
  void join() {
    member_ = system_.spawn<MemberWithStore>({}, &disk_).value();
    ASSERT_FALSE(access_.enter({}, {"n2", 1}));
    renew();
  }
  void TearDown() override {
    system_.abandon();
    loop_.clear();
  }

  void renew() {
    access_.ask({});
    run();
  }
  void wait_for_sync() {
    access_.when_synced([this](bool is_kept) { results_.push_back(is_kept); });
  }
  void run() {
    for (int round = 0; round < 5; ++round) {
      loop_.run();
      scheduler_.run_until_idle(1'000);
    }
  }
  [[nodiscard]] DiskOfMember& disk() { return disk_; }
  [[nodiscard]] const std::vector<bool>& results() const { return results_; }

 private:
  DiskOfMember disk_;
  std::vector<bool> results_;
  base::ManualClock clock_;
  actors::StepScheduler scheduler_{base::Random{1}};
  ClusterLoop loop_;
  actors::ActorSystem system_{{.node = {"n1", 1}, .own_threads = false}, clock_, scheduler_};
  actors::AnyRef member_;
  NamesAccess access_{{loop_, [](const auto&, const auto&) { return nullptr; },
                       [this] { return std::vector{member_}; }, [](const auto&) {}}};
};

TEST_F(NamesThroughAMember, ShareOneSync) {
  join();
  wait_for_sync();
  wait_for_sync();
  run();
  EXPECT_EQ(results(), (std::vector{true, true}));
  EXPECT_EQ(disk().syncs, 1);
}

TEST_F(NamesThroughAMember, AreNotConfirmedWhileSyncsFail) {
  join();
  disk().fails = true;
  wait_for_sync();
  renew();
  EXPECT_TRUE(results().empty());
  disk().fails = false;
  renew();
  EXPECT_EQ(results(), std::vector{true});
}

TEST_F(NamesThroughAMember, AreNotConfirmedByASyncAfterAPowerCut) {
  join();
  wait_for_sync();
  ++disk().boot;
  run();
  EXPECT_EQ(results(), std::vector{false});
}

}  // namespace
}  // namespace troupe::node
