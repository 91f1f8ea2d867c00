#include "actors/testing/unexpected_exceptions.hpp"

#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <chrono>
#include <stdexcept>
#include <string>

#include "actors/testing/testing.hpp"

namespace troupe::testing::unexpected {
namespace {

using namespace std::chrono_literals;

struct Poke {
  TROUPE_MESSAGE(Poke)
};
struct Ring {
  TROUPE_MESSAGE(Ring)
};

/// Throws at the place that its argument names.
class Thrower : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Poke, Ring>;
  explicit Thrower(std::string place) : place_(std::move(place)) { pass("constructor"); }

  void on_start() override { pass("on_start"); }
  actors::Task<> on(Poke /*unused*/) {
    pass("handler");
    if (place_ == "refusal") {
      throw actors::Refusal{"not today"};
    }
    after(1s, Ring{});
    co_await delay(1ms);
    pass("coroutine");
  }
  void on(const Ring& /*unused*/) const {
    pass("timer");
    if (place_ == "refusal of a timer") {
      throw actors::Refusal{"not now"};
    }
  }
  void on_stop(actors::ExitReason /*unused*/) override { pass("on_stop"); }

 private:
  void pass(const std::string& place) const {
    if (place == place_) {
      throw std::runtime_error{"a bug in the " + place};
    }
  }

  std::string place_;
};

void poke(TestSystem& system, const std::string& place) {
  const auto thrower = system.spawn<Thrower>({}, place);
  (void)thrower.tell(Poke{});
  thrower.ask(Poke{}).then([place](const auto& /*unused*/) {
    if (place == "callback") {
      throw std::runtime_error{"a bug in the callback"};
    }
  });
  system.advance(2s);
}

std::string failure_at_end(TestSystem& system) {
  try {
    system.finish();
  } catch (const Failure& failure) {
    return failure.what();
  }
  return {};
}

TEST(UnexpectedExceptions, FailATestSystemWhereverTheyAreThrown) {
  for (const std::string place :
       {"constructor", "on_start", "handler", "coroutine", "timer", "on_stop", "callback"}) {
    TestSystem strict;
    strict.allow_exception("another one");
    poke(strict, place);
    EXPECT_NE(failure_at_end(strict).find("threw: a bug in the " + place), std::string::npos)
        << place;

    TestSystem lenient;
    lenient.allow_exception(place);
    poke(lenient, place);
    EXPECT_EQ(failure_at_end(lenient), "");
  }
}

TEST(UnexpectedExceptions, FailATestThatNeverCallsFinish) {
  const auto test = [] {
    TestSystem system;
    poke(system, "handler");
  };
  EXPECT_NONFATAL_FAILURE(test(), "first call allow_exception()");
}

TEST(UnexpectedExceptions, DoNotIncludeARefusal) {
  TestSystem system;
  poke(system, "refusal");
  EXPECT_EQ(failure_at_end(system), "");
}

TEST(UnexpectedExceptions, IncludeARefusalThatAnswersNobody) {
  TestSystem system;
  poke(system, "refusal of a timer");
  EXPECT_NE(failure_at_end(system).find("answers nobody: not now"), std::string::npos);
}

TEST(UnexpectedExceptions, ArePrintedAtOnceAndOnlyOnce) {
  detail::UnexpectedExceptions exceptions;
  ::testing::internal::CaptureStderr();
  exceptions.note("ada", "boom");
  exceptions.note("bob", "boom");
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "this test will fail: ada threw: boom\n");
  EXPECT_TRUE(exceptions.take().starts_with("ada threw: boom\n"));
  EXPECT_EQ(exceptions.take(), "");
}

TEST(UnexpectedExceptions, AreAllAllowedByAnEmptyText) {
  detail::UnexpectedExceptions exceptions;
  exceptions.allow("");
  exceptions.note("a", "broken");
  EXPECT_EQ(exceptions.take(), "");
}

}  // namespace
}  // namespace troupe::testing::unexpected
