#include "actors/durable/answer_index.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

TEST(AnswerIndex, FindsEachIdInOpenAndClosedRunsAndNoOther) {
  const auto hash = [](int id) { return AnswerIndex::hash_of("Pay/" + std::to_string(id)); };
  AnswerIndex index;
  index.note_all_buckets();
  AnswerIndex::Entries save;
  for (int segment = 0; segment < 20; ++segment) {
    AnswerIndex::Page page;
    for (int i = 0; i < 100; ++i) {
      page.push_back(AnswerIndex::item_of(hash(100 * segment + i), segment % 15));
    }
    index.add_page(page, save);
    if (segment == 14) {
      index.close_run(0, save);
    }
  }
  AnswerIndex loaded;
  for (const auto& [key, entry] : save) {
    ASSERT_TRUE(entry.empty() || loaded.load(key, entry).ok());
  }
  for (int id = 0; id < 2'000; ++id) {
    const std::vector<AnswerIndex::SegmentId> place{
        {id < 1'500 ? 0U : 15U, static_cast<std::uint16_t>(id / 100 % 15)}};
    ASSERT_EQ(index.find(hash(id), 15), place) << id;
    ASSERT_EQ(loaded.find(hash(id), 15), place) << id;
    ASSERT_TRUE(index.find(hash(id + 2'000), 15).empty());
  }
}

TEST(AnswerIndex, KeepsItsHash) {
  EXPECT_EQ(AnswerIndex::hash_of("Pay/7"), 0xEC3D427B443CB627U);
}

}  // namespace
}  // namespace troupe::actors
