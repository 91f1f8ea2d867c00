#include "base/log.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <string>
#include <utility>

// This copy of spdlog has a namespace of its own (cmake/sealed_libraries.cmake), so its code comes
// from the headers.
#undef SPDLOG_COMPILED_LIB
#undef SPDLOG_SHARED_LIB
// Clang 22 rejects this macro of fmt 10, which that code uses. A plain literal is checked as well.
#undef FMT_STRING
#define FMT_STRING(literal) literal  // NOLINT(cppcoreguidelines-macro-usage)
#include <spdlog/details/os.h>
#include <spdlog/pattern_formatter.h>

#include "base/clock.hpp"
#include "base/line_writer.hpp"
#include "base/log_hook.hpp"
#include "base/log_journal.hpp"
#include "base/log_tap.hpp"
#include "base/log_to_spdlog.hpp"
#include "base/mutex.hpp"
#include "base/text/characters.hpp"

namespace troupe::base {

namespace {

using Fields = std::initializer_list<Log::Field>;

/// For a string of JSON. spdlog's patterns do not escape.
std::string json_escaped(std::string_view rest) {
  std::string out;
  while (!rest.empty()) {
    const std::size_t length = printable_length(rest);
    const auto code = static_cast<unsigned char>(rest.front());
    if (code == '"' || code == '\\') {
      out += '\\';
    } else if (length == 0 && code < 0x80) {
      out += fmt::format("\\u{:04x}", code);
    } else if (length == 0) {
      out += fmt::format("\\\\x{:02x}", code);
    }
    if (starts_with_layout_control(rest)) {
      out += escaped(rest.substr(0, length));
    } else {
      out += rest.substr(0, length);
    }
    rest.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return out;
}

std::atomic<LogLevel> current_level{LogLevel::info};
std::atomic<bool> is_read_by_node{false};
constinit thread_local LogTap* log_tap = nullptr;

/// The text of an event, which may come from another node. It cannot look like a further event.
std::string event_text(std::string_view rest) {
  std::string out;
  while (!rest.empty()) {
    const char c = rest.front();
    const std::size_t length = c == '\n' || c == '\t' ? 1 : printable_length(rest);
    const bool is_shown = length != 0 && !starts_with_layout_control(rest);
    out += is_shown ? rest.substr(0, length) : "?";
    rest.remove_prefix(std::max<std::size_t>(length, 1));
    if (c == '\n') {
      out += "  ";
    }
  }
  return out;
}

std::string fields_text(Fields fields, LogFormat format) {
  std::string out;
  for (const auto& [name, value] : fields) {
    if (!value.empty()) {
      const std::string text = json_escaped(escaped(value, "\n\t"));
      out += format == LogFormat::json ? fmt::format(R"(,"{}":"{}")", name, text)
                                       : fmt::format(R"( {}="{}")", name, text);
    }
  }
  return out;
}

LogLine line_of_now(LogLevel level, std::string_view part, std::string_view text) {
  const auto time =
      std::chrono::time_point_cast<spdlog::log_clock::duration>(SteadyClock{}.wall_now());
  return {time, level, std::string{part}, std::string{text}};
}

std::string text_pattern(std::string_view node) {
  return fmt::format("%Y-%m-%d %H:%M:%S.%e %-5l {}{}[%n] %v", node, node.empty() ? "" : " ");
}

std::string json_line(const LogLine& line, std::string_view node, Fields fields) {
  const auto millis = line.time.time_since_epoch() / std::chrono::milliseconds{1};
  const std::tm utc = spdlog::details::os::gmtime(static_cast<std::time_t>(millis / 1000));
  const auto level = spdlog::level::to_string_view(detail::spdlog_level(line.level));
  return fmt::format(R"({{"time":"{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z",)"
                     R"("level":"{}","node":"{}","part":"{}","message":"{}"{}}})"
                     "\n",
                     utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min,
                     utc.tm_sec, millis % 1000, level, json_escaped(node), json_escaped(line.part),
                     json_escaped(line.text), fields_text(fields, LogFormat::json));
}

/// Standard error, one line at a time.
class Output {
 public:
  void configure(LogFormat format, std::string_view node) {
    MutexLock lock{mutex_};
    format_ = format;
    node_ = node;
    text_format_.set_pattern(text_pattern(node));
  }
  void wait_for_reader() {
    MutexLock lock{mutex_};
    writer_.wait_for_reader();
  }
  void write(const LogLine& line, Fields fields) {
    MutexLock lock{mutex_};
    if (missing_ > 0) {
      const std::string text =
          fmt::format("{} lines were dropped here, because the log was not read", missing_);
      if (!put(line_of_now(LogLevel::warn, "log", text))) {
        ++missing_;
        return;
      }
      missing_ = 0;
    }
    missing_ += put(line, fields) ? 0 : 1;
  }

 private:
  std::string text_line(const LogLine& line, Fields fields) TROUPE_REQUIRES(mutex_) {
    const std::string text = event_text(line.text) + fields_text(fields, LogFormat::text);
    spdlog::memory_buf_t out;
    text_format_.format({line.time, {}, line.part, detail::spdlog_level(line.level), text}, out);
    return {out.data(), out.size()};
  }

  bool put(const LogLine& line, Fields fields = {}) TROUPE_REQUIRES(mutex_) {
    const std::string text =
        format_ == LogFormat::json ? json_line(line, node_, fields) : text_line(line, fields);
    const LogLevel level = level_of_log_line(text);
    // Most lines need no prefix, and so no copy.
    return journal_prefix(level).empty() ? writer_.write(text)
                                         : writer_.write(with_journal_prefix(level, text));
  }

  Mutex mutex_;
  LogFormat format_ TROUPE_GUARDED_BY(mutex_) = LogFormat::text;
  std::string node_ TROUPE_GUARDED_BY(mutex_);
  spdlog::pattern_formatter text_format_ TROUPE_GUARDED_BY(mutex_){text_pattern({})};
  LineWriter writer_ TROUPE_GUARDED_BY(mutex_){STDERR_FILENO};
  std::uint64_t missing_ TROUPE_GUARDED_BY(mutex_) = 0;
};

/// Never destroyed, because threads may log until the program ends.
Output& output() {
  static Output* const all = new Output;
  return *all;
}

}  // namespace

void Log::configure(LogLevel level, LogFormat format, std::string_view node) {
  current_level.store(level, std::memory_order_relaxed);
  output().configure(format, node);
}

void Log::wait_for_reader() {
  is_read_by_node = true;
  output().wait_for_reader();
}

bool Log::enabled(LogLevel level) {
  return level != LogLevel::off && (level >= current_level.load(std::memory_order_relaxed) ||
                                    (level >= LogLevel::info && log_tap != nullptr));
}

LogTap* LogTap::set(LogTap* tap) {
  return std::exchange(log_tap, tap);
}

void Log::write(LogLevel level, std::string_view part, std::string_view message,
                std::initializer_list<Field> fields) {
  const LogLine raw = line_of_now(level, part, message);
  const auto make_line = [&] {
    return LogLine{raw.time, level, raw.part,
                   event_text(message) + fields_text(fields, LogFormat::text)};
  };
  if (log_tap != nullptr && level >= LogLevel::info) {
    log_tap->on_log(level, part, make_line().text);
    if (level < current_level.load(std::memory_order_relaxed)) {
      return;
    }
  }
  const bool is_taken = LogHook::offer(make_line);
  // The standard error of a worker's process is also the output of its job.
  if (!is_taken || is_read_by_node) {
    output().write(raw, fields);
  }
}

void detail::log_to_standard_error(const LogLine& line) {
  output().write(line, {});
}

}  // namespace troupe::base
