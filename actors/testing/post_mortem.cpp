#include "actors/testing/post_mortem.hpp"

#include <unistd.h>

#include <array>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <string>
#include <string_view>
#include <utility>

#include "actors/scheduler/thread_guard.hpp"
#include "actors/testing/failure.hpp"
#include "base/line_writer.hpp"
#include "base/mutex.hpp"

namespace troupe::testing::detail {

namespace {

constexpr std::array fatal_signals{SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
/// An explanation needs the heap, whose lock the crashed code may hold.
constexpr unsigned explanation_seconds_max = 10;

constinit thread_local PostMortem* innermost = nullptr;
std::array<struct sigaction, fatal_signals.size()> earlier_actions{};

void write_all(std::string_view text) {
  base::LineWriter out{STDERR_FILENO};
  out.wait_for_reader();
  (void)out.write(text);
}

}  // namespace

PostMortem::PostMortem(std::uint64_t seed, Explain explain)
    : outer_(innermost),
      seed_line_("seed " + std::to_string(seed) + " crashed; " + replay_text(seed) + "\n"),
      explain_(std::move(explain)),
      exceptions_(std::uncaught_exceptions()),
      has_failed_before_(test_has_failed()) {
  actors::guard_this_thread();  // or no handler would run after a stack overflow
  innermost = this;
  count_users(1);
}

PostMortem::~PostMortem() {
  if (std::uncaught_exceptions() > exceptions_ || (!has_failed_before_ && test_has_failed())) {
    print_explanation();
  } else if (outer_ != nullptr && explain_ && (!outer_->explain_ || outer_->has_inherited_)) {
    outer_->explain_ = [text = explain_()] { return text; };
    outer_->has_inherited_ = true;
  }
  // Tests may end their systems in any order.
  PostMortem** link = &innermost;
  while (*link != nullptr && *link != this) {
    link = &(*link)->outer_;
  }
  if (*link == this) {
    *link = outer_;
  }
  count_users(-1);
}

void PostMortem::print_explanation() {
  if (const Explain explain = std::exchange(explain_, nullptr)) {
    write_all(explain());
    if (outer_ != nullptr && outer_->has_inherited_) {
      outer_->explain_ = nullptr;  // it is of an earlier system, which has passed
    }
  }
}

/// The first user installs the handlers, and the last one removes them.
void PostMortem::count_users(int change) {
  static base::Mutex mutex;
  static int users = 0;
  const base::MutexLock lock{mutex};
  users += change;
  for (std::size_t i = 0; i < fatal_signals.size(); ++i) {
    struct sigaction action{};
    if (change > 0 && users == 1) {
      action.sa_sigaction = &on_signal;
      action.sa_flags = SA_ONSTACK | SA_SIGINFO;
      (void)::sigaction(fatal_signals.at(i), &action, &earlier_actions.at(i));
    } else if (users == 0 && ::sigaction(fatal_signals.at(i), nullptr, &action) == 0 &&
               action.sa_sigaction == &on_signal) {
      (void)::sigaction(fatal_signals.at(i), &earlier_actions.at(i), nullptr);
    }
  }
}

void PostMortem::on_signal(int signal, siginfo_t* info, void* /*context*/) {
  for (std::size_t i = 0; i < fatal_signals.size(); ++i) {
    (void)::sigaction(fatal_signals.at(i), &earlier_actions.at(i), nullptr);
  }
  for (const PostMortem* each = innermost; each != nullptr; each = each->outer_) {
    if (each->outer_ == nullptr) {
      write_all(each->seed_line_);
    }
  }
  const unsigned earlier_alarm = ::alarm(explanation_seconds_max);
  for (PostMortem* each = innermost; each != nullptr; each = each->outer_) {
    each->print_explanation();
  }
  (void)::alarm(earlier_alarm);
  // A faulty instruction runs again, and so gives a sanitizer or a debugger the true place.
  if (info->si_code <= 0) {
    (void)::raise(signal);
  }
}

}  // namespace troupe::testing::detail
