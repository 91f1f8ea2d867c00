#include "base/either.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <stdexcept>
#include <string>
#include <variant>

#include "base/errors.hpp"

namespace troupe::base::detail {
namespace {

/// Counts the living objects, and throws from the next copy or move if it is told to.
struct Brittle {
  struct Fate {
    int alive = 0;
    bool copy_throws = false;
    bool move_throws = false;
  };

  explicit Brittle(Fate& shared) : fate(&shared) { ++fate->alive; }
  Brittle(const Brittle& other) : fate(other.fate) { begin(fate->copy_throws); }
  // NOLINTNEXTLINE(*-noexcept-move-*, bugprone-exception-escape): the test needs such a move
  Brittle(Brittle&& other) : fate(other.fate) { begin(fate->move_throws); }
  Brittle& operator=(const Brittle&) = default;
  Brittle& operator=(Brittle&&) = default;
  ~Brittle() { --fate->alive; }

  void begin(bool throws) const {
    if (throws) {
      throw std::runtime_error{"broken"};
    }
    ++fate->alive;
  }

  Fate* fate;
};

struct Immovable {
  std::atomic<int> number;
};

struct Unassignable {
  const std::string text;
};

template <class T, class E, template <class> class... Traits>
constexpr bool agrees_in =
    ((Traits<Result<T, E>>::value == Traits<std::variant<T, E>>::value) && ...);

template <class T, class E>
constexpr bool is_like_a_variant =
    sizeof(Result<T, E>) == sizeof(std::variant<T, E>) &&
    agrees_in<T, E, std::is_copy_constructible, std::is_move_constructible, std::is_copy_assignable,
              std::is_move_assignable, std::is_nothrow_move_constructible,
              std::is_nothrow_move_assignable, std::is_trivially_copy_constructible,
              std::is_trivially_copy_assignable, std::is_trivially_destructible>;

static_assert(is_like_a_variant<int, Errc> && std::is_trivially_copyable_v<Result<int, Errc>>);
static_assert(is_like_a_variant<int, Error>);
static_assert(is_like_a_variant<std::string, Errc>);
static_assert(is_like_a_variant<const std::string, Error>);
static_assert(is_like_a_variant<std::unique_ptr<int>, Error>);
static_assert(is_like_a_variant<Brittle, Error>);
static_assert(is_like_a_variant<Unassignable, Error>);
static_assert(is_like_a_variant<Immovable, Error>);

TEST(Either, IsCopiedMovedAndAssignedBetweenAllStates) {
  const auto owner = std::make_shared<int>(7);
  using Shared = Result<std::shared_ptr<int>>;
  const auto make = [&](bool ok) {
    return ok ? Shared{owner} : Shared{Error{Errc::closed, std::string(100, 'x')}};
  };
  for (const bool was_ok : {true, false}) {
    for (const bool is_ok : {true, false}) {
      const Shared source = make(is_ok);
      Shared copied = make(was_ok);
      Shared moved = make(was_ok);
      copied = source;
      Shared passing{source};
      Shared passed{std::move(passing)};
      moved = std::move(passed);
      const Shared& same = copied;
      copied = same;
      for (const Shared* result : {&source, &same, &std::as_const(moved)}) {
        ASSERT_EQ(result->ok(), is_ok);
        EXPECT_TRUE(is_ok ? **result == owner : result->error().context.size() == 100);
      }
      EXPECT_EQ(owner.use_count(), is_ok ? 4 : 1);
    }
  }
  EXPECT_EQ(owner.use_count(), 1);
}

TEST(Either, KeepsItsErrorIfTheCopyOfAValueThrows) {
  Brittle::Fate fate;
  const Result<Brittle> source{Brittle{fate}};
  Result<Brittle> target{Error{Errc::closed, "before"}};
  fate.copy_throws = true;
  EXPECT_THROW(target = source, std::runtime_error);
  EXPECT_THROW((void)Result<Brittle>{source}, std::runtime_error);
  EXPECT_EQ(target.error().context, "before");
  EXPECT_EQ(fate.alive, 1);
}

TEST(Either, HoldsNothingAfterAMoveHasThrownAndCanBeAssignedAgain) {
  Brittle::Fate fate;
  {
    Result<Brittle> source{Brittle{fate}};
    Result<Brittle> target{Error{Errc::closed, "before"}};
    fate.move_throws = true;
    EXPECT_THROW(target = std::move(source), std::runtime_error);
    EXPECT_FALSE(target.ok());
    EXPECT_THROW((void)target.value(), WrongResult);
    EXPECT_THROW((void)target.error(), WrongResult);
    fate.move_throws = false;
    target = Brittle{fate};
    EXPECT_EQ(target->fate, &fate);
    EXPECT_EQ(fate.alive, 2);
  }
  EXPECT_EQ(fate.alive, 0);
}

}  // namespace
}  // namespace troupe::base::detail
