#include "actors/durable/answer_archive.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class AnswerArchiveTest : public ::testing::Test {
 protected:
  static constexpr std::size_t run_size = AnswerArchive::run_size;

  void commit(const std::function<void(base::StateStore::State&)>& change, bool is_stored = true) {
    base::StateStore::State save{.version = ++version_};
    change(save);
    owner_.store_now(std::move(save));
    archive_->on_stored(is_stored ? version_ : version_ - 1);
  }
  void add(std::size_t count, std::size_t body_bytes = 1, bool is_stored = true) {
    const auto now_ms = StoredAnswer::ms_of(owner_.time.wall_now());
    commit(
        [&](auto& save) {
          for (std::vector<StoredAnswer> batch; count > 0; --count) {
            batch.push_back({.key = {std::to_string(next_id_++)},
                             .body = base::Bytes(body_bytes),
                             .kept_until_ms = now_ms});
            if (batch.size() == AnswerArchive::batch_size) {
              archive_->add(std::exchange(batch, {}), save);
            }
          }
        },
        is_stored);
  }
  void wake() {
    archive_ = std::make_unique<AnswerArchive>(owner_.context());
    for (const auto& [key, entry] : owner_.disk.state.entries) {
      ASSERT_TRUE(!AnswerArchive::has_key(key) || archive_->load(key, entry).ok());
    }
    ASSERT_TRUE(archive_->check_loaded().ok());
  }
  bool has(std::size_t id) {
    AnswerArchive::Found found = archive_->find(std::to_string(id));
    for (int i = 0; i < 2 && found.has_to_wait; ++i) {
      owner_.run_for({});
      found = archive_->find(std::to_string(id));
    }
    return found.answer.has_value();
  }

  testing::FakeOwner owner_;
  std::unique_ptr<AnswerArchive> archive_ = std::make_unique<AnswerArchive>(owner_.context());
  std::uint64_t version_ = 0;
  std::size_t next_id_ = 0;
};

TEST_F(AnswerArchiveTest, FindsAnAnswerWithAtMostTwoReadsAndANewIdWithNone) {
  add(run_size + 512);
  wake();
  for (std::size_t id = 0; id < next_id_; id += 331) {
    const int before = owner_.disk.reads;
    EXPECT_TRUE(has(id)) << id;
    EXPECT_LE(owner_.disk.reads - before, 2);
  }
  const int before = owner_.disk.reads;
  for (std::size_t id = next_id_; id < next_id_ + 2'000; ++id) {
    EXPECT_FALSE(has(id));
  }
  EXPECT_LE(owner_.disk.reads - before, AnswerIndex::buckets);
}

TEST_F(AnswerArchiveTest, SpreadsLargeAnswersOverSegments) {
  add(256, 20'000);
  EXPECT_TRUE(has(0) && has(255));
  for (const auto& [key, entry] : owner_.disk.state.entries) {
    EXPECT_LT(entry.size(), 50'000U) << key;
  }
}

TEST_F(AnswerArchiveTest, ForgetsEarlyOnlyBeyondItsBound) {
  add(run_size + 256);
  commit([&](auto& save) { EXPECT_FALSE(archive_->trim(257, save)); });
  commit([&](auto& save) { EXPECT_TRUE(archive_->trim(256, save)); });
  wake();
  EXPECT_TRUE(!has(0) && has(run_size));
  owner_.run_for(24h);
  EXPECT_FALSE(has(run_size));
  commit([&](auto& save) { EXPECT_FALSE(archive_->trim(256, save)); });
  EXPECT_TRUE(owner_.disk.state.entries.empty());
}

TEST_F(AnswerArchiveTest, ReadsNothingBeforeItsOwnSave) {
  add(256, 1, false);
  EXPECT_TRUE(archive_->find("7").has_to_wait);
  EXPECT_EQ(owner_.disk.reads, 0);
  archive_->on_stored(version_);
  EXPECT_TRUE(has(7));
}

TEST_F(AnswerArchiveTest, EndsTheActorRatherThanMissAnAnswer) {
  add(256);
  owner_.disk.state.entries.erase("~answers/0");
  EXPECT_FALSE(has(7));
  EXPECT_EQ(owner_.lost, "its older answers lack an entry '~answers/0'");
}

}  // namespace
}  // namespace troupe::actors
