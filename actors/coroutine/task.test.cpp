// The tests of the stack can fail only where the compiler makes no tail calls, as GCC below -O2.

#include "actors/coroutine/task.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::actors {
namespace {

/// A coroutine of another library. It begins at once, and throws to its resumer.
struct Foreign {
  struct promise_type {
    Foreign get_return_object() {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_always final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { throw; }
  };
  std::coroutine_handle<> handle;
};

/// Gives the coroutine to a function.
template <class Function>
struct HandOver : std::suspend_always {
  explicit HandOver(Function given) : function(given) {}
  void await_suspend(std::coroutine_handle<> coroutine) const {
    const Function copy = function;  // the coroutine may end meanwhile
    copy(coroutine);
  }
  Function function;
};

/// A program's awaiter around that of a task.
struct Wrapped : std::suspend_always {
  explicit Wrapped(Task<int> given) : task(std::move(given)) {}
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> waiting) {
    return task.operator co_await().await_suspend(waiting);
  }
  int await_resume() { return task.take(); }
  Task<int> task;
};

/// Passes control to the coroutine that waits in `other`, and takes its place.
struct TakeTurns : std::suspend_always {
  explicit TakeTurns(std::coroutine_handle<>& given) : other(&given) {}
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> self) const {
    const std::coroutine_handle<> next = std::exchange(*other, self);
    return next ? next : std::noop_coroutine();
  }
  std::coroutine_handle<>* other;
};

Task<int> wrapped_depth(int depth) {
  if (depth == 0) {
    co_return 0;
  }
  Wrapped below{wrapped_depth(depth - 1)};
  const int found = co_await below;
  co_return found + 1;
}

class Trampolines : public ::testing::Test {
 protected:
  static constexpr int many = 100'000;

  [[gnu::noinline]] void note_stack() {
    const auto here = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
    lowest_ = std::min(lowest_, here);
    highest_ = std::max(highest_, here);
  }
  void expect_small_stack() const { EXPECT_LT(highest_ - lowest_, std::uintptr_t{384} << 10U); }

  /// Returns `depth` + 1.
  Task<int> descend(int depth, bool waits = false) {
    int below = 0;
    if (depth > 0) {
      below = co_await descend(depth - 1, waits);
    } else if (waits) {
      HandOver pause{[this](std::coroutine_handle<> self) { parked_ = self; }};
      co_await pause;
    }
    note_stack();
    co_return below + 1;
  }
  void resume_all() {
    while (parked_) {
      std::exchange(parked_, nullptr).resume();
    }
  }
  int result_of(Task<int> task) {
    task.start();
    resume_all();
    return task.take();
  }

 private:
  std::coroutine_handle<> parked_;
  std::uintptr_t lowest_ = UINTPTR_MAX;
  std::uintptr_t highest_ = 0;
};

TEST_F(Trampolines, ALoopOfAwaitsNeedsAConstantStack) {
  const auto loop = [this](int depth) -> Task<int> {
    int sum = 0;
    for (int round = 0; round < many; ++round) {
      sum += co_await descend(depth, round % 40'000 == 1);
    }
    co_return sum;
  };
  for (const int depth : {0, 1, 2}) {
    EXPECT_EQ(result_of(loop(depth)), many * (depth + 1));
  }
  expect_small_stack();
}

TEST_F(Trampolines, RecursionNeedsAConstantStack) {
  EXPECT_EQ(result_of(descend(many)), many + 1);
  EXPECT_EQ(result_of(descend(many, true)), many + 1);
  expect_small_stack();
}

TEST_F(Trampolines, RecursionThroughAProgramsAwaiterKeepsItsTailCalls) {
#ifdef __clang__
  constexpr int depth = many;
#else
  constexpr int depth = 1000;
#endif
  EXPECT_EQ(result_of(wrapped_depth(depth)), depth);
}

TEST_F(Trampolines, ALoopThroughAProgramsAwaiterNeedsAConstantStack) {
  const auto loop = [this](int plain_each) -> Task<int> {
    int sum = 0;
    for (int round = 0; round < many; ++round) {
      Wrapped wrapped{descend(0)};
      sum += co_await wrapped;
      if (round % plain_each == 0) {
        co_await descend(0);
      }
    }
    co_return sum;
  };
  for (const int plain_each : {1, 100, many}) {
    EXPECT_EQ(result_of(loop(plain_each)), many);
  }
  expect_small_stack();
}

TEST_F(Trampolines, TasksThatTakeTurnsKeepTheirTailCalls) {
#ifdef __clang__
  constexpr int turns = 10'000;
#else
  constexpr int turns = 5;  // the program's own awaiter needs a tail call
#endif
  std::coroutine_handle<> other;
  const auto play = [&]() -> Task<int> {
    int sum = 0;
    for (int turn = 0; turn < turns; ++turn) {
      sum += co_await descend(39);
      TakeTurns pass{other};
      co_await pass;
    }
    co_return sum;
  };
  Task<int> first = play();
  Task<int> second = play();
  first.start();
  second.start();
  other.resume();
  EXPECT_EQ(first.take() + second.take(), 2 * 40 * turns);
  expect_small_stack();
}

TEST_F(Trampolines, AnExecutorThatResumesAtOnceKeepsTheTask) {
  bool is_held = false;
  const auto guarded = [&]() -> Task<int> {
    co_await descend(20);
    HandOver strand{[&](std::coroutine_handle<> self) {
      is_held = true;
      self.resume();
      is_held = false;
    }};
    co_await descend(20);
    co_await strand;
    co_await descend(40);
    co_return is_held ? 1 : 0;
  };
  EXPECT_EQ(result_of(guarded()), 1);
}

TEST_F(Trampolines, AnExecutorThatResumesAtOnceAlsoKeepsAnotherKindOfCoroutine) {
  bool is_held = false;
  bool was_held = false;
  const auto enter = [&]() -> Task<> {
    HandOver strand{[&](std::coroutine_handle<> self) {
      is_held = true;
      self.resume();
      is_held = false;
    }};
    co_await strand;
  };
  const auto outer = [&]() -> Foreign {
    co_await enter();
    was_held = is_held;
  };
  outer().handle.destroy();
  EXPECT_TRUE(was_held);
}

TEST_F(Trampolines, AProgramsAwaiterDecidesWhereATaskBegins) {
  const auto where = []() -> Task<std::thread::id> { co_return std::this_thread::get_id(); };
  Task<std::thread::id> task = where();
  std::thread{task.operator co_await().await_suspend(std::noop_coroutine())}.join();
  EXPECT_NE(task.take(), std::this_thread::get_id());
}

TEST_F(Trampolines, ALoopThroughSeveralAwaitersNeedsAConstantStack) {
  const auto loop = [this](int depth) -> Task<int> {
    int sum = 0;
    for (int round = 0; round < many; ++round) {
      Wrapped wrapped{wrapped_depth(depth)};
      sum += co_await wrapped;
      note_stack();
    }
    co_return sum;
  };
  for (const int depth : {1, 2, 5}) {
    EXPECT_EQ(result_of(loop(depth)), many * depth);
  }
  expect_small_stack();
}

TEST_F(Trampolines, ALoopOverDistinctTasksThatUseAProgramsAwaiterNeedsAConstantStack) {
  const auto loop = [this]() -> Task<int> {
    std::vector<Task<int>> helpers;
    helpers.reserve(many);
    int sum = 0;
    while (std::cmp_less(helpers.size(), many)) {
      sum += co_await helpers.emplace_back(wrapped_depth(1));
      note_stack();
    }
    co_return sum;
  };
  EXPECT_EQ(result_of(loop()), many);
  expect_small_stack();
}

TEST_F(Trampolines, ATaskThatIsStartedWithinAnotherRunsAtOnce) {
  const auto loop = [this]() -> Task<int> {
    int right = 0;
    for (int round = 0; round < 5000; ++round) {
      co_await descend(0);
      right += result_of(descend(round % 70, round % 3 == 0)) == round % 70 + 1 ? 1 : 0;
    }
    co_return right;
  };
  EXPECT_EQ(result_of(loop()), 5000);
  expect_small_stack();
}

TEST_F(Trampolines, ALoopInAnotherKindOfCoroutineNeedsAConstantStack) {
  int right = 0;
  const auto loop = [&]() -> Foreign {
    for (int round = 0; round < many; ++round) {
      const int found = co_await descend(round < 280 ? round % 70 : 0, round < 140);
      right += found == (round < 280 ? round % 70 : 0) + 1 ? 1 : 0;
    }
  };
  const Foreign foreign = loop();
  resume_all();
  EXPECT_EQ(right, many);
  expect_small_stack();
  foreign.handle.destroy();
}

TEST_F(Trampolines, TheExceptionOfAnotherKindOfCoroutineReachesItsResumer) {
  const auto fail = [this](int depth) -> Foreign {
    co_await descend(depth, true);
    throw std::runtime_error{"late"};
  };
  for (const int depth : {0, 200}) {
    const Foreign foreign = fail(depth);
    EXPECT_THROW(resume_all(), std::runtime_error);
    foreign.handle.destroy();
  }
  EXPECT_EQ(result_of(descend(200)), 201);
}

TEST_F(Trampolines, TasksGoOnInTheThreadThatResumesThem) {
  const auto move = [this]() -> Task<int> {
    const int before = co_await descend(100);
    // All ends, and is destroyed, while the first thread is still within its loop.
    HandOver hop{[](std::coroutine_handle<> self) { std::thread{self}.join(); }};
    co_await hop;
    const int after = co_await descend(100);
    co_return before + after;
  };
  int sum = 0;
  std::thread::id thread = std::this_thread::get_id();
  const auto outer = [&]() -> Foreign {
    sum += co_await move();
    thread = std::this_thread::get_id();
  };
  outer().handle.destroy();
  EXPECT_EQ(sum, 202);
  EXPECT_NE(thread, std::this_thread::get_id());
}

}  // namespace
}  // namespace troupe::actors
