#include "base/log_hook.hpp"

#include <gtest/gtest.h>
#include <spdlog/async.h>
#include <spdlog/sinks/base_sink.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <future>
#include <iostream>
#include <vector>

#include "base/log.hpp"
#include "base/log_to_spdlog.hpp"

namespace troupe::base {
namespace {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

class ListSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  Lines lines;

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    const std::string text{message.payload.data(), message.payload.size()};
    if (text.ends_with("poison")) {
      throw std::runtime_error{"disk full"};
    }
    lines.push_back(spdlog::level::to_short_c_str(message.level) + text);
  }
  void flush_() override {}
};

class LogHookTest : public ::testing::Test {
 protected:
  LogHookTest() {
    Log::configure(LogLevel::info, LogFormat::text, "");
    ::testing::internal::CaptureStderr();
  }
  /// Each test calls it once, at its end.
  static void expect_on_standard_error(const Lines& texts) {
    const std::string all = ::testing::internal::GetCapturedStderr();
    EXPECT_EQ(std::ranges::count(all, '\n'), std::ssize(texts)) << all;
    for (const std::string& text : texts) {
      EXPECT_NE(all.find(text), std::string::npos) << all;
    }
  }
  std::shared_ptr<ListSink> sink = std::make_shared<ListSink>();
};

TEST_F(LogHookTest, TakesTheLogWhileItExists) {
  {
    const LogHook hook{to_spdlog(sink)};
    log(LogLevel::debug, "a", "hidden");
    Log::write(LogLevel::info, "a", "{} \x1b", {{"actor", "x\"y"}, {"job", ""}});
    log(LogLevel::error, "b", "one\ntwo");
  }
  log(LogLevel::info, "a", "afterwards");
  EXPECT_EQ(sink->lines, (Lines{R"(I[a] {} ? actor="x\"y")", "E[b] one\n  two"}));
  expect_on_standard_error({"afterwards"});
}

TEST_F(LogHookTest, EachHookGetsAllLinesAndAnAsyncLoggerKeepsItsLevel) {
  int count = 0;
  {
    const auto pool = std::make_shared<spdlog::details::thread_pool>(8, 1);
    auto logger = std::make_shared<spdlog::async_logger>("own", sink, pool);
    logger->set_level(spdlog::level::warn);
    const LogHook first{to_spdlog(std::move(logger))};
    const LogHook second{[&](const LogLine&) { ++count; }};
    log(LogLevel::info, "a", "quiet");
    log(LogLevel::warn, "a", "loud");
  }
  EXPECT_EQ(sink->lines, Lines{"W[a] loud"});
  EXPECT_EQ(count, 2);
  expect_on_standard_error({});
}

TEST_F(LogHookTest, LinesOfASinkThatThrowsGoToStandardError) {
  {
    const LogHook hook{to_spdlog(sink)};
    for (const char* text : {"first poison", "second poison", "good"}) {
      Log::write(LogLevel::info, "a", text);
    }
  }
  EXPECT_EQ(sink->lines, Lines{"I[a] good"});
  expect_on_standard_error({"disk full", "first poison", "second poison"});
}

TEST_F(LogHookTest, SlowLoggerDelaysNobodyAndLearnsWhatWasDropped) {
  std::promise<void> release;
  Lines lines;
  const LogHook hook{[&, released = release.get_future().share()](const LogLine& line) {
    released.wait();
    lines.push_back(line.text.substr(0, 20));
  }};
  Log::write(LogLevel::info, std::string(LogHook::waiting_bytes_max, 'p'), "large");
  log(LogLevel::info, "a", "dropped");
  log(LogLevel::info, "a", "dropped");
  release.set_value();
  LogHook::flush_all(1h);
  log(LogLevel::info, "a", "next");
  LogHook::flush_all(1h);
  EXPECT_EQ(lines, (Lines{"large", "2 lines were dropped", "next"}));
  expect_on_standard_error({});
}

TEST_F(LogHookTest, FlushSavesTheLinesFromALoggerThatHangs) {
  std::promise<void> release;
  const LogHook hook{[until = release.get_future().share()](const LogLine&) { until.wait(); }};
  log(LogLevel::error, "a", "last words");
  LogHook::flush_all(1ms);
  release.set_value();
  expect_on_standard_error({"last words"});
}

TEST_F(LogHookTest, LoggerThatLogsDoesNotFeedItself) {
  const LogHook hook{
      [](const LogLine& line) { log(LogLevel::info, "a", "echo of {}", line.text); }};
  log(LogLevel::info, "a", "this");
  LogHook::flush_all(1h);
  expect_on_standard_error({"echo of this"});
}

TEST_F(LogHookTest, RefusesToWriteIntoNothing) {
  EXPECT_THROW(LogHook{nullptr}, std::invalid_argument);
  EXPECT_THROW((void)to_spdlog(std::shared_ptr<spdlog::logger>{}), std::invalid_argument);
  EXPECT_THROW((void)to_spdlog(spdlog::sink_ptr{}), std::invalid_argument);
  expect_on_standard_error({});
}

TEST_F(LogHookTest, ChildProcessLogsToStandardError) {
  std::promise<void> parked;
  std::promise<void> release;
  // A sanitizer's allocator does not survive a fork() while another thread is inside it.
  auto hook = std::make_unique<LogHook>([&, until = release.get_future().share()](const LogLine&) {
    parked.set_value();
    until.wait();
  });
  log(LogLevel::info, "a", "of the parent");
  parked.get_future().wait();
  const pid_t child = ::fork();
  if (child == 0) {
    log(LogLevel::info, "a", "of the child");
    hook.reset();
    ::_exit(0);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  release.set_value();
  hook.reset();
  EXPECT_EQ(status, 0);
  expect_on_standard_error({"of the child"});
}

/// A logger's singleton. Its destructor stands for a node that logs while the program exits.
struct StaticLogger {
  static void write(const LogLine& line) {
    static const StaticLogger logger;
    std::cerr << "hook: " + line.text + '\n';
  }
  ~StaticLogger() {
    log(LogLevel::error, "a", "late");
    LogHook::flush_all(1h);
    std::_Exit(3);
  }
};

[[noreturn]] void exit_with_a_static_logger() {
  const LogHook hook{[](const LogLine& line) {
    if (line.level == LogLevel::error) {
      StaticLogger::write(line);
    }
  }};
  log(LogLevel::warn, "a", "skipped");
  log(LogLevel::error, "a", "early");
  LogHook::flush_all(1h);
  std::exit(0);  // NOLINT(concurrency-mt-unsafe): the subject of the test
}

TEST(LogHookDeathTest, ExitEndsTheHookBeforeTheLoggersStaticObjects) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(exit_with_a_static_logger(), ::testing::ExitedWithCode(3), "hook: early.*a. late");
}

[[noreturn]] void destroy_hook_in_its_function() {
  std::promise<void> destroyed;
  const auto done = destroyed.get_future();
  std::unique_ptr<LogHook> hook;
  hook = std::make_unique<LogHook>([&](const LogLine&) {
    hook.reset();
    destroyed.set_value();
  });
  log(LogLevel::error, "a", "fatal");
  done.wait();
  std::_Exit(3);
}

TEST(LogHookDeathTest, FunctionMayDestroyItsHook) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(destroy_hook_in_its_function(), ::testing::ExitedWithCode(3), "fatal");
}

}  // namespace
}  // namespace troupe::base
