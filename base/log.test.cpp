#include "base/log.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>

#include "base/log_journal.hpp"

namespace troupe::base {
namespace {

/// Standard error is a pipe. The test chooses when to read it.
class LogInAPipe : public testing::Test {
 protected:
  LogInAPipe() : before_(::dup(STDERR_FILENO)) {
    EXPECT_EQ(::pipe2(ends_.data(), O_CLOEXEC), 0);
    ::dup2(ends_[1], STDERR_FILENO);
    ::close(ends_[1]);
  }
  ~LogInAPipe() override {
    ::dup2(before_, STDERR_FILENO);
    ::close(before_);
    ::close(ends_[0]);
  }
  std::string read() {
    std::string text(1U << 20U, '\0');
    const ssize_t size = ::read(ends_[0], text.data(), text.size());
    text.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
    return text;
  }

 private:
  int before_;
  std::array<int, 2> ends_{};
};

TEST_F(LogInAPipe, LetsNoTextTurnTheLineRound) {
  log(LogLevel::warn, "test", "a{}b", std::string{'\xE2', '\x80', '\xAE'});
  const std::string line = read();
  EXPECT_NE(line.find("[test] a?b"), std::string::npos) << line;
}

TEST_F(LogInAPipe, CountsTheLinesItDropped) {
  constexpr int lines = 5'000;
  for (int i = 0; i < lines; ++i) {
    log(LogLevel::warn, "test", "line {}", i);
  }
  const std::string begin = read();
  const auto written = std::count(begin.begin(), begin.end(), '\n');
  EXPECT_LT(written, lines);
  log(LogLevel::warn, "test", "the last one");
  const std::string end = read();
  EXPECT_NE(end.find("[log] " + std::to_string(lines - written) + " lines were dropped here"),
            std::string::npos)
      << end;
  EXPECT_NE(end.find("[test] the last one\n"), std::string::npos) << end;
}

TEST_F(LogInAPipe, WritesLinesWhoseLevelCanBeReadBack) {
  for (const LogFormat format : {LogFormat::json, LogFormat::text}) {
    Log::configure(LogLevel::info, format, "");
    for (const auto level : {LogLevel::debug, LogLevel::info, LogLevel::warn, LogLevel::error}) {
      Log::write(level, "test", "error");
      EXPECT_EQ(level_of_log_line(read()), level);
    }
  }
  EXPECT_EQ(level_of_log_line("a program has found one error"), LogLevel::info);
  EXPECT_EQ(level_of_log_line(""), LogLevel::info);
}

TEST_F(LogInAPipe, AnEventCannotLookLikeTwo) {
  log(LogLevel::warn, "test", "{}", "one\n2026-01-01 forged\r\x1b[2J");
  const std::string text = read();
  EXPECT_NE(text.find("[test] one\n  2026-01-01 forged??[2J\n"), std::string::npos) << text;
}

}  // namespace
}  // namespace troupe::base
