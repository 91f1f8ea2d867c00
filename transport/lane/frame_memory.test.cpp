#include "transport/lane/frame_memory.hpp"

#include <gtest/gtest.h>

namespace troupe::transport {
namespace {

TEST(FrameMemory, GivesTheMemoryOfAFrameToTheNextOne) {
  const auto memory = std::make_shared<FrameMemory>();
  EXPECT_TRUE(memory->take().empty());
  const Frame in_use = memory->share(base::Bytes(FrameMemory::bytes_min));
  Frame frame = memory->share(base::Bytes(FrameMemory::bytes_min));
  const std::byte* const place = frame->data();
  Frame other_owner = frame;
  frame.reset();
  EXPECT_TRUE(memory->take().empty());
  other_owner.reset();
  EXPECT_EQ(memory->take().data(), place);
  EXPECT_TRUE(memory->take().empty());
}

std::size_t count_free(FrameMemory& memory) {
  std::size_t count = 0;
  while (!memory.take().empty()) {
    ++count;
  }
  return count;
}

TEST(FrameMemory, KeepsNoSmallFrames) {
  const auto memory = std::make_shared<FrameMemory>();
  (void)memory->share(base::Bytes(FrameMemory::bytes_min - 1));
  EXPECT_EQ(count_free(*memory), 0U);
}

TEST(FrameMemory, HoldsNoMoreFramesThanAreInUse) {
  constexpr std::size_t count = 100;
  const auto memory = std::make_shared<FrameMemory>();
  std::vector<Frame> frames;
  for (std::size_t i = 0; i < count; ++i) {
    frames.push_back(memory->share(base::Bytes(FrameMemory::bytes_min)));
  }
  frames.resize(count * 6 / 10);
  EXPECT_EQ(count_free(*memory), count * 4 / 10);
  frames.clear();
  memory->trim();
  EXPECT_EQ(count_free(*memory), 0U);
}

TEST(FrameMemory, KeepsSomeFramesWhileAFloodPauses) {
  const auto memory = std::make_shared<FrameMemory>();
  for (std::size_t i = 0; i < 2 * FrameMemory::spares_max; ++i) {
    (void)memory->share(base::Bytes(FrameMemory::bytes_min));
  }
  EXPECT_EQ(count_free(*memory), FrameMemory::spares_max);
}

TEST(FrameMemory, MayEndBeforeItsFrames) {
  auto memory = std::make_shared<FrameMemory>();
  const Frame frame = memory->share(base::Bytes(FrameMemory::bytes_min));
  memory.reset();
  EXPECT_EQ(frame->size(), FrameMemory::bytes_min);
}

}  // namespace
}  // namespace troupe::transport
