#include "cli/store/progress_bar.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ostream>

namespace troupe::cli {

void ProgressBar::show(std::uint64_t states, std::string_view unit) {
  if (terminal_ == nullptr || clock_.now() < next_) {
    return;
  }
  next_ = clock_.now() + std::chrono::milliseconds{100};
  std::string bar;
  if (expected_ > 0) {
    const std::uint64_t percent = std::min(states, expected_) * 100 / expected_;
    bar = fmt::format("[{:<25}] {:>3}%  ", std::string(percent / 4, '#'), percent);
  }
  *terminal_ << fmt::format("\r{}{} {}\033[K", bar, states, unit) << std::flush;
}

void ProgressBar::clear() {
  if (terminal_ != nullptr) {
    *terminal_ << "\r\033[K" << std::flush;
  }
}

}  // namespace troupe::cli
