#pragma once

#include <csignal>
#include <cstdint>
#include <functional>
#include <string>

namespace troupe::testing::detail {

/// What is printed if the test on this thread fails: its seed, and what has happened. While one
/// exists, an abort or another fatal signal prints both, and then takes its usual course.
///
/// Belongs to the thread that constructs it. They may nest; the seed is that of the outermost one.
class PostMortem {
 public:
  using Explain = std::function<std::string()>;

  explicit PostMortem(std::uint64_t seed, Explain explain = nullptr);
  /// Prints the explanation if an exception is under way, or the test has failed since the
  /// construction. Otherwise the next outer one inherits it, because a check may still follow.
  ~PostMortem();
  PostMortem(const PostMortem&) = delete;
  PostMortem& operator=(const PostMortem&) = delete;

 private:
  static void on_signal(int signal, siginfo_t* info, void* context);
  static void count_users(int change);
  void print_explanation();

  PostMortem* outer_;
  const std::string seed_line_;  ///< made early, because a crash may have damaged the heap
  Explain explain_;
  const int exceptions_;
  const bool has_failed_before_;
  bool has_inherited_ = false;  ///< its explanation
};

}  // namespace troupe::testing::detail
