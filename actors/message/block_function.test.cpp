#include "actors/message/block_function.hpp"

#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::actors {
namespace {

TEST(BlockFunction, PassesOnWhatCannotBeCopied) {
  std::unique_ptr<int> taken;
  const BlockFunction<void(std::unique_ptr<int>)> take = [&](std::unique_ptr<int> given) {
    taken = std::move(given);
  };
  take(std::make_unique<int>(7));
  ASSERT_NE(taken, nullptr);
  EXPECT_EQ(*taken, 7);
}

TEST(BlockFunction, GivesACopyAClosureOfItsOwn) {
  std::vector<int> seen;
  const BlockFunction<void()> count = [&seen, calls = 0]() mutable { seen.push_back(++calls); };
  count();
  BlockFunction<void()> copy;
  copy = count;
  count();
  copy();
  EXPECT_EQ(seen, (std::vector{1, 2, 2}));
}

TEST(BlockFunction, EndsItsClosureOnceOnWhateverThread) {
  const auto captured = std::make_shared<int>();
  BlockFunction<void()> first = [captured] {};
  BlockFunction<void()> second = std::exchange(first, {});
  EXPECT_FALSE(first);
  EXPECT_EQ(captured.use_count(), 2);
  first = second;
  EXPECT_EQ(captured.use_count(), 3);
  first = [] {};
  std::thread{[&second] { second = {}; }}.join();
  EXPECT_EQ(captured.use_count(), 1);
}

TEST(BlockFunction, HoldsAClosureThatIsLargerThanAnyBlock) {
  std::array<char, 2 * block_pool::pooled_bytes_max> text{};
  text.back() = 'z';
  char last = 0;
  BlockFunction<void()>{[text, &last] { last = text.back(); }}();
  EXPECT_EQ(last, 'z');
}

TEST(BlockFunction, StaysAsItWasIfACopyThrows) {
  struct Brittle {
    Brittle() = default;
    Brittle(Brittle&&) = default;
    Brittle(const Brittle& /*other*/) { throw std::runtime_error{"no copy"}; }
    void operator()() const {}
  };
  const BlockFunction<void()> brittle = Brittle{};
  int calls = 0;
  BlockFunction<void()> count = [&calls] { ++calls; };
  EXPECT_THROW(count = brittle, std::runtime_error);
  count();
  EXPECT_EQ(calls, 1);
}

}  // namespace
}  // namespace troupe::actors
