#pragma once

#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::testing {

/// A failed expectation. The text says what was expected, what came instead, and how to replay the
/// test. All test frameworks report exceptions.
class Failure : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// The connection to a test framework. Without GoogleTest, a failure that cannot be thrown is
/// printed and aborts the program.
struct Framework {
  /// Reports a failure that cannot be thrown. Returns.
  void (*fail)(std::string_view text) = nullptr;
  bool (*has_failed)() = nullptr;
  /// The command line arguments that run only this test.
  std::string (*arguments)() = nullptr;
};

/// Sets the framework for the whole program. Not thread-safe: call it before the first test, for
/// example to initialise a global variable.
bool use_framework(const Framework& framework);

/// The value of TROUPE_SEED, or `otherwise` if it is not set.
[[nodiscard]] std::uint64_t seed_or(std::uint64_t otherwise);

/// Runs `test` with the seeds 1 to `count`, and stops at the first that fails. Prints that seed and
/// how to replay it, and rethrows the exception. TROUPE_TEST_SEEDS changes `count`; TROUPE_SEED runs
/// one seed.
void for_each_seed(std::uint64_t count, const std::function<void(std::uint64_t seed)>& test);

namespace detail {

/// For example "replay with: TROUPE_SEED=17 build/dev/bin/tests --gtest_filter=Counter.Counts".
[[nodiscard]] std::string replay_text(std::uint64_t seed);
[[nodiscard]] bool test_has_failed();
void report(std::string_view text);

}  // namespace detail

}  // namespace troupe::testing
