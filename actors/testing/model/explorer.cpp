#include "actors/testing/model/explorer.hpp"

#include <ucontext.h>

#include <algorithm>
#include <array>
#include <bit>
#include <deque>
#include <exception>
#include <map>
#include <optional>
#include <stdexcept>
#include <utility>

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/common_interface_defs.h>
#endif

namespace troupe::testing {

namespace {

/// A thread that reads the same value this often in a row is spinning.
constexpr std::uint32_t equal_loads_max = 3;
/// After this many schedules the exploration ends, incomplete.
constexpr std::uint64_t schedules_max = 5'000'000;
/// The longest schedule. A longer one is a failure: its threads keep each other busy.
constexpr std::uint32_t steps_max = 5'000;

/// A function with a stack of its own. It runs during resume(), until it pauses or returns. It must
/// not throw. The fiber must not move meanwhile.
class Fiber {
 public:
  /// Sets the function for the next resume(). A finished fiber may start again.
  void start(std::function<void()> function) {
    function_ = std::move(function);
    getcontext(&own_.context);
    own_.context.uc_stack = {.ss_sp = stack_.data(), .ss_flags = 0, .ss_size = stack_.size()};
    makecontext(&own_.context, &Fiber::run, 0);
  }
  void resume() {
    begun = this;
    switch_side(resumer_, own_, false);
  }
  /// Called by the function: returns to the caller of resume(), and continues at the next one.
  void pause() { switch_side(own_, resumer_, is_finished()); }
  [[nodiscard]] bool is_finished() const { return !function_; }

 private:
  struct Side {
    const void* stack = nullptr;  ///< for AddressSanitizer, as is its size
    std::size_t stack_bytes = 0;
    ucontext_t context{};
  };

  static void run() {
    Fiber& self = *begun;
#if defined(__SANITIZE_ADDRESS__)
    __sanitizer_finish_switch_fiber(nullptr, &self.resumer_.stack, &self.resumer_.stack_bytes);
#endif
    self.function_();
    self.function_ = nullptr;
    self.pause();
  }
  static void switch_side(Side& from, Side& to, [[maybe_unused]] bool is_for_ever) {
#if defined(__SANITIZE_ADDRESS__)
    void* fake = nullptr;
    __sanitizer_start_switch_fiber(is_for_ever ? nullptr : &fake, to.stack, to.stack_bytes);
    swapcontext(&from.context, &to.context);
    __sanitizer_finish_switch_fiber(fake, &to.stack, &to.stack_bytes);
#else
    swapcontext(&from.context, &to.context);
#endif
  }

  static inline thread_local Fiber* begun = nullptr;
  std::vector<std::byte> stack_ = std::vector<std::byte>(std::size_t{256} << 10U);
  Side own_{stack_.data(), stack_.size()};
  Side resumer_;
  std::function<void()> function_;
};

/// Thrown to end a fiber whose schedule is over.
struct Ended {};
/// Thrown by Explorer::expect().
struct Mismatch {
  std::string text;
};

using Clock = std::array<std::uint32_t, Explorer::threads_max>;
using ThreadSet = std::uint32_t;

constexpr ThreadSet only(std::size_t thread) {
  return ThreadSet{1} << thread;
}
std::size_t first_of(ThreadSet threads) {
  return static_cast<std::size_t>(std::countr_zero(threads));
}

struct Memory {
  const std::byte* begin = nullptr;
  std::size_t bytes = 1;

  Memory(const void* address, std::size_t bytes_of)
      : begin(static_cast<const std::byte*>(address)), bytes(bytes_of) {}
  [[nodiscard]] bool overlaps_any(const std::vector<Memory>& all) const {
    return std::ranges::any_of(all, [this](const Memory& other) {
      return begin < other.begin + other.bytes && other.begin < begin + bytes;
    });
  }
};

/// The next operation of a thread, or its last one.
struct Operation {
  /// For await_change(), all places that the thread has read.
  std::vector<Memory> places;
  bool is_write = false;
  const char* name = "";

  [[nodiscard]] bool depends_on(const Operation& other) const {
    return (is_write || other.is_write) && std::ranges::any_of(places, [&](const Memory& place) {
             return place.overlaps_any(other.places);
           });
  }
};

/// One decision: the thread that runs next. The next schedule keeps the decisions before the one
/// that it changes.
struct Step {
  std::size_t chosen = 0;
  ThreadSet enabled = 0;
  ThreadSet backtrack = 0;  ///< threads that must be tried here
  ThreadSet done = 0;       ///< threads that were tried
  ThreadSet sleep = 0;      ///< threads whose choice would repeat another schedule
  std::uint32_t preemptions = 0;
  // Of the current schedule.
  Operation operation;
  Clock clock{};
};

struct Thread {
  Operation next;
  const std::function<bool()>* is_enabled = nullptr;
  bool awaits_change = false;
  /// For each thread, its last step that happened before the next step of this one.
  Clock clock{};
  /// The places that it has read since its last attempt, with the number of the first read.
  std::map<const void*, std::uint32_t> reads;
  /// Its last step, if that was a load, and how many loads in a row returned the same value.
  const void* loaded = nullptr;
  std::uint32_t loaded_at = 0;
  std::uint32_t equal_loads = 0;
};

/// One schedule.
struct Run {
  static inline thread_local Run* active = nullptr;

  /// They are reused in the next schedule.
  std::deque<Fiber>& fibers;
  /// The decisions of this schedule, and the choices that remain for each.
  std::vector<Step>& steps;
  const std::uint32_t preemptions_max;
  const bool is_bounded = preemptions_max != ExplorerOptions::unlimited;
  std::vector<Thread> threads{};
  std::optional<std::size_t> current{};
  std::uint32_t step = 0;
  bool is_over = false;
  std::string failure{};
  /// For each address, the last write of each thread.
  std::map<const void*, Clock> writes{};
  std::vector<Memory> freed{};

  void fail(std::string text) {
    if (failure.empty()) {
      failure = std::move(text);
    }
  }
  [[nodiscard]] bool is_freed(const void* address) const {
    return Memory{address, 1}.overlaps_any(freed);
  }
  [[nodiscard]] bool is_finished(std::size_t thread) const { return fibers[thread].is_finished(); }
  void run_body(const std::function<void()>& body);
  void resume(std::size_t thread);
  void await_turn(Operation next, const std::function<bool()>* may_run = nullptr);
  [[nodiscard]] bool changed_since_read(std::size_t thread, const void* address,
                                        std::uint32_t read_at) const;
  [[nodiscard]] bool is_enabled(std::size_t thread);
  [[nodiscard]] ThreadSet enabled();
  void find_races(std::size_t thread);
  void execute(Step& taken);
  std::optional<ThreadSet> decide(std::size_t depth, ThreadSet enabled_now, ThreadSet sleep);
  void drive();
  void run_schedule(const Explorer::Case& made, Explorer::Result& result);
};

// Functions that run on the threads of a case.

void Run::resume(std::size_t thread) {
  current = thread;
  fibers[thread].resume();
  current.reset();
}

/// Lets the explorer choose a thread, and returns when this one may do `next`.
void Run::await_turn(Operation next, const std::function<bool()>* may_run) {
  Thread& self = threads[*current];
  self.next = std::move(next);
  self.is_enabled = may_run;
  fibers[*current].pause();
  self.is_enabled = nullptr;
  if (is_over) {
    throw Ended{};
  }
}

void Run::run_body(const std::function<void()>& body) {
  try {
    body();
  } catch (const Ended&) {
  } catch (const Mismatch& mismatch) {
    fail(mismatch.text);
  } catch (const std::exception& exception) {
    fail(std::string{"a thread threw: "} + exception.what());
  }
}

// Functions that run one schedule.

bool Run::changed_since_read(std::size_t thread, const void* address, std::uint32_t read_at) const {
  const auto written = writes.find(address);
  if (written == writes.end()) {
    return false;
  }
  for (std::size_t other = 0; other < threads.size(); ++other) {
    if (other != thread && written->second[other] > read_at) {
      return true;
    }
  }
  return false;
}

bool Run::is_enabled(std::size_t thread) {
  if (is_finished(thread)) {
    return false;
  }
  const Thread& state = threads[thread];
  if (state.is_enabled != nullptr) {
    return (*state.is_enabled)();
  }
  if (state.awaits_change) {
    return std::ranges::any_of(state.reads, [&](const auto& read) {
      return changed_since_read(thread, read.first, read.second);
    });
  }
  const bool spins = state.equal_loads >= equal_loads_max && !state.next.is_write &&
                     state.next.places.front().begin == state.loaded;
  return !spins || changed_since_read(thread, state.loaded, state.loaded_at);
}

ThreadSet Run::enabled() {
  ThreadSet threads_enabled = 0;
  for (std::size_t thread = 0; thread < threads.size(); ++thread) {
    threads_enabled |= is_enabled(thread) ? only(thread) : 0;
  }
  return threads_enabled;
}

/// If the next operation of the thread races with an earlier step, the other order must be tried,
/// too.
void Run::find_races(std::size_t thread) {
  Thread& self = threads[thread];
  for (std::uint32_t at = step; at > 0; --at) {
    Step& earlier = steps[at - 1];
    if (earlier.chosen == thread || !self.next.depends_on(earlier.operation)) {
      continue;
    }
    if (at <= self.clock[earlier.chosen]) {
      continue;  // already ordered
    }
    ThreadSet candidates = earlier.enabled & only(thread);
    for (std::uint32_t later = at + 1; later <= step; ++later) {
      const std::size_t other = steps[later - 1].chosen;
      if (later <= self.clock[other]) {
        candidates |= earlier.enabled & only(other);
      }
    }
    if (candidates == 0) {
      earlier.backtrack |= earlier.enabled;
    } else if ((candidates & earlier.backtrack) == 0) {
      earlier.backtrack |=
          (candidates & only(thread)) != 0 ? only(thread) : only(first_of(candidates));
    }
    return;
  }
}

/// Runs the operation of the chosen thread, and its code up to the next operation.
void Run::execute(Step& taken) {
  Thread& self = threads[taken.chosen];
  taken.operation = self.next;
  ++step;
  Clock clock = self.clock;
  for (std::uint32_t at = 1; at < step; ++at) {
    const Step& earlier = steps[at - 1];
    if (taken.operation.depends_on(earlier.operation)) {
      for (std::size_t i = 0; i < threads.size(); ++i) {
        clock[i] = std::max(clock[i], earlier.clock[i]);
      }
    }
  }
  clock[taken.chosen] = step;
  taken.clock = clock;
  self.clock = clock;
  if (!self.awaits_change) {
    const void* address = taken.operation.places.front().begin;
    const bool is_equal_load = !taken.operation.is_write && address == self.loaded &&
                               !changed_since_read(taken.chosen, address, self.loaded_at);
    self.equal_loads = is_equal_load ? self.equal_loads + 1 : 0;
    self.loaded = taken.operation.is_write ? nullptr : address;
    self.loaded_at = step;
    self.reads.try_emplace(address, step);
    if (taken.operation.is_write) {
      writes[address][taken.chosen] = step;
    }
  }
  resume(taken.chosen);
}

/// Chooses the step at this depth: that of the schedule before, or a new one. Returns nothing if
/// the schedule would repeat another one.
std::optional<ThreadSet> Run::decide(std::size_t depth, ThreadSet enabled_now, ThreadSet sleep) {
  if (depth == steps.size()) {
    const ThreadSet awake = enabled_now & ~sleep;
    if (awake == 0) {
      return std::nullopt;
    }
    Step next;
    const Step* last = depth > 0 ? &steps[depth - 1] : nullptr;
    const bool can_go_on = last != nullptr && (awake & only(last->chosen)) != 0;
    next.chosen = can_go_on ? last->chosen : first_of(awake);
    next.enabled = enabled_now;
    next.sleep = sleep;
    next.backtrack = only(next.chosen);
    if (is_bounded) {
      next.preemptions = last == nullptr ? 0 : last->preemptions;
      if (!can_go_on || next.preemptions < preemptions_max) {
        next.backtrack = awake;
      }
    }
    steps.push_back(std::move(next));
  }
  Step& taken = steps[depth];
  if (is_bounded && depth > 0) {
    const Step& last = steps[depth - 1];
    const bool preempts = taken.chosen != last.chosen && (enabled_now & only(last.chosen)) != 0;
    taken.preemptions = last.preemptions + (preempts ? 1 : 0);
  }
  ThreadSet asleep = 0;
  for (std::size_t thread = 0; thread < threads.size() && !is_bounded; ++thread) {
    if (((taken.sleep | taken.done) & only(thread)) != 0 && thread != taken.chosen &&
        !threads[thread].next.depends_on(threads[taken.chosen].next)) {
      asleep |= only(thread);
    }
  }
  return asleep;
}

void Run::drive() {
  ThreadSet sleep = 0;
  for (std::size_t depth = 0; failure.empty(); ++depth) {
    bool all_finished = true;
    for (std::size_t thread = 0; thread < threads.size(); ++thread) {
      all_finished = all_finished && is_finished(thread);
      if (!is_bounded && !is_finished(thread)) {
        find_races(thread);
      }
    }
    if (all_finished) {
      return;
    }
    const ThreadSet enabled_now = enabled();
    if (enabled_now == 0) {
      fail("all threads that have not ended wait for ever");
      return;
    }
    if (depth == steps_max) {
      fail("too many steps: threads keep each other busy");
      return;
    }
    const std::optional<ThreadSet> asleep = decide(depth, enabled_now, sleep);
    if (!asleep) {
      break;
    }
    Step& taken = steps[depth];
    if ((enabled_now & only(taken.chosen)) == 0) {
      fail("the case is not the same each time");
      return;
    }
    execute(taken);
    sleep = *asleep;
  }
  is_over = true;
}

void Run::run_schedule(const Explorer::Case& made, Explorer::Result& result) {
  threads.resize(made.threads.size());
  fibers.resize(threads.size());
  active = this;
  for (std::size_t thread = 0; thread < threads.size(); ++thread) {
    fibers[thread].start([this, body = made.threads[thread].second] { run_body(body); });
    resume(thread);
  }
  drive();
  const bool was_cut_short = is_over || !failure.empty();
  is_over = true;
  for (std::size_t thread = 0; thread < threads.size(); ++thread) {
    while (!is_finished(thread)) {
      resume(thread);
    }
  }
  if (!was_cut_short) {
    try {
      for (const auto& check : made.checks) {
        check();
      }
    } catch (const Mismatch& mismatch) {
      fail(mismatch.text);
    }
  }
  active = nullptr;
  result.failure = failure;
  if (!failure.empty()) {
    std::map<const void*, std::size_t> numbers;
    for (std::size_t at = 0; at < step; ++at) {
      const Step& taken = steps[at];
      result.trace += made.threads[taken.chosen].first + ": " + taken.operation.name;
      for (const Memory& place : taken.operation.places) {
        result.trace +=
            " #" +
            std::to_string(numbers.try_emplace(place.begin, numbers.size() + 1).first->second);
      }
      result.trace += '\n';
    }
  }
}

/// Returns to the last decision with another choice. Returns false if there is none.
bool next_schedule(std::vector<Step>& steps) {
  while (!steps.empty()) {
    Step& last = steps.back();
    last.done |= only(last.chosen);
    const ThreadSet left = last.backtrack & last.enabled & ~last.done & ~last.sleep;
    if (left != 0) {
      last.chosen = first_of(left);
      return true;
    }
    steps.pop_back();
  }
  return false;
}

}  // namespace

void Explorer::before(const void* address, bool is_write, const char* name,
                      const std::function<bool()>* is_enabled) {
  Run* const run = Run::active;
  if (run == nullptr || !run->current || std::uncaught_exceptions() > 0) {
    return;
  }
  run->await_turn({{{address, 1}}, is_write, name}, is_enabled);
  if (run->is_freed(address)) {
    throw Mismatch{std::string{name} + " of freed memory"};
  }
}

void Explorer::await_change() {
  Run* const run = Run::active;
  Thread& self = run->threads[*run->current];
  Operation next{{}, false, "await change"};
  for (const auto& [address, step] : self.reads) {
    next.places.emplace_back(address, 1);
  }
  self.awaits_change = true;
  run->await_turn(std::move(next));
  self.awaits_change = false;
  self.reads.clear();
}

void Explorer::expect(bool holds, std::string_view otherwise) {
  if (!holds) {
    throw Mismatch{std::string{otherwise}};
  }
}

void Explorer::free_memory(const void* memory, std::size_t bytes) {
  Run* const run = Run::active;
  if (run == nullptr || !run->current || std::uncaught_exceptions() > 0) {
    return;
  }
  run->await_turn({{{memory, bytes}}, true, "free"});
  expect(!run->is_freed(memory), "memory is freed twice");
  run->freed.emplace_back(memory, bytes);
}

Explorer::Result Explorer::explore(const Setup& setup) const {
  Result result;
  std::deque<Fiber> fibers;
  std::vector<Step> steps;
  do {
    ++result.schedules;
    Case made;
    setup(made);
    Run{fibers, steps, options_.preemptions_max}.run_schedule(made, result);
  } while (result.failure.empty() && next_schedule(steps) && result.schedules < schedules_max);
  result.is_complete = result.failure.empty() && steps.empty();
  return result;
}

}  // namespace troupe::testing
