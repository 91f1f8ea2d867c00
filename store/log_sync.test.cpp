#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <future>
#include <memory>
#include <string>

#include "store/local_folder.hpp"
#include "store/shared_log.hpp"
#include "store/testing/books.hpp"
#include "store/testing/loop_disk.hpp"

namespace troupe::store {
namespace {

/// One process, which appends the entries of the writer "a".
class LogUser {
 public:
  LogUser(const SharedLogOptions& options, std::uint64_t seed)
      : log_(SharedLog::open(options, books_, base::Random{seed}).value()) {}

  /// So many entries that they need new blocks of the disk.
  void append_many() {
    ASSERT_TRUE(read());
    for (std::uint64_t number = count() + 1; number <= count() + 300; ++number) {
      ASSERT_TRUE(log_->append(base::as_bytes("a " + std::to_string(number))).ok());
    }
  }
  void add_many() {
    append_many();
    ASSERT_TRUE(read());
  }
  bool read() { return log_->read().ok(); }
  bool sync() {
    const auto synced = std::make_shared<std::promise<bool>>();
    log_->sync([synced](const base::Result<void>& result) { synced->set_value(result.ok()); });
    return synced->get_future().get();
  }
  [[nodiscard]] std::uint64_t count() const { return books_.count("a"); }
  [[nodiscard]] const testing::Books& books() const { return books_; }

 private:
  testing::Books books_;
  std::unique_ptr<Log> log_;
};

class LogOnAFailingDisk : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!disk_.is_there()) {
      GTEST_SKIP() << "this user cannot mount a loop device";
    }
    ASSERT_TRUE(make_private_folder(folder()).ok());
  }

  [[nodiscard]] const testing::LoopDisk& disk() const { return disk_; }
  [[nodiscard]] std::string folder() const { return disk_.path() + "/names"; }
  std::unique_ptr<LogUser> start(std::uint64_t file_bytes_max = 1U << 20U) {
    return std::make_unique<LogUser>(
        SharedLogOptions{
            .folder = folder(), .file_bytes_max = file_bytes_max, .boot = std::to_string(boots_)},
        ++seed_);
  }
  /// Returns the first process after the cut.
  std::unique_ptr<LogUser> cut_power(std::unique_ptr<LogUser> last) {
    disk_.cut_power();
    last.reset();
    disk_.power_on();
    ++boots_;
    return start();
  }
  /// Reads nothing after the failure, as if the process were killed then.
  void fail_a_sync(LogUser& user) const {
    ASSERT_TRUE(user.sync());
    disk_.fail_syncs();
    user.append_many();
    EXPECT_FALSE(user.sync());
  }

 private:
  testing::LoopDisk disk_;
  int boots_ = 0;
  std::uint64_t seed_ = 0;
};

TEST_F(LogOnAFailingDisk, KeepsWhatWasSynced) {
  auto user = start();
  user->add_many();
  ASSERT_TRUE(user->sync());
  EXPECT_EQ(cut_power(std::move(user))->count(), 300U);
}

TEST_F(LogOnAFailingDisk, ConfirmsNothingAfterAFailedSyncUntilANewFileIsOnTheDisk) {
  auto user = start();
  fail_a_sync(*user);
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(user->sync());
    EXPECT_FALSE(user->read());
  }
  EXPECT_FALSE(std::filesystem::exists(folder() + "/names.2")) << "spoiled files do not pile up";
  disk().mend_syncs();
  user->add_many();
  ASSERT_TRUE(user->sync());
  user = cut_power(std::move(user));
  EXPECT_EQ(user->count(), 600U);
  EXPECT_EQ(user->books().faults(), 0U);
}

TEST_F(LogOnAFailingDisk, IsWrittenAnewByAProcessThatHasNotSeenTheFailure) {
  auto user = start();
  fail_a_sync(*user);
  disk().mend_syncs();
  user.reset();
  user = start();
  user->add_many();
  ASSERT_TRUE(user->sync());
  const std::uint64_t synced = user->count();
  EXPECT_EQ(cut_power(std::move(user))->count(), synced);
}

TEST_F(LogOnAFailingDisk, CountsEachOfSeveralPowerCutsInARow) {
  auto user = start();
  for (std::uint64_t cuts = 1; cuts <= 3; ++cuts) {
    user = cut_power(std::move(user));
    EXPECT_EQ(user->books().reboots(), cuts);
  }
}

TEST_F(LogOnAFailingDisk, RemovesNoFileBeforeALaterOneIsSynced) {
  auto user = start(1'000);
  user->add_many();
  ASSERT_TRUE(user->sync());
  for (int file = 0; file < 4; ++file) {
    user->add_many();
  }
  ASSERT_TRUE(sync_path(folder()).ok());  // as any other sync on this disk does
  EXPECT_GE(cut_power(std::move(user))->count(), 300U);
}

}  // namespace
}  // namespace troupe::store
