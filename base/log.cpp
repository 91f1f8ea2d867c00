#include "base/log.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <ctime>
#include <memory>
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

#include "base/line_writer.hpp"
#include "base/log_hook.hpp"
#include "base/log_journal.hpp"
#include "base/log_tap.hpp"
#include "base/log_to_spdlog.hpp"
#include "base/mutex.hpp"
#include "base/text/characters.hpp"

namespace troupe::base {

namespace {

/// JSON lines. spdlog's patterns do not escape the message, so this does.
class JsonFormatter final : public spdlog::formatter {
 public:
  explicit JsonFormatter(std::string node) : node_(std::move(node)) {}

  void format(const spdlog::details::log_msg& msg, spdlog::memory_buf_t& out) override {
    const auto since_epoch = msg.time.time_since_epoch();
    const auto millis = std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count();
    const std::tm utc = spdlog::details::os::gmtime(static_cast<std::time_t>(millis / 1000));
    fmt::format_to(std::back_inserter(out),
                   R"({{"time":"{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z","level":")",
                   utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min,
                   utc.tm_sec, millis % 1000);
    append_escaped(out, spdlog::level::to_string_view(msg.level));
    append_field(out, R"(","node":")", node_);
    append_field(out, R"(","part":")", {msg.logger_name.data(), msg.logger_name.size()});
    append_field(out, R"(","message":")", {msg.payload.data(), msg.payload.size()});
    append_raw(out, "\"}\n");
  }

  [[nodiscard]] std::unique_ptr<spdlog::formatter> clone() const override {
    return std::make_unique<JsonFormatter>(node_);
  }

  static void append_raw(spdlog::memory_buf_t& out, std::string_view text) {
    out.append(text.data(), text.data() + text.size());
  }
  static void append_escaped(spdlog::memory_buf_t& out, spdlog::string_view_t text) {
    for (std::string_view rest{text.data(), text.size()}; !rest.empty();) {
      const std::size_t length = printable_length(rest);
      const auto code = static_cast<unsigned char>(rest.front());
      if (code == '"' || code == '\\') {
        out.push_back('\\');
      } else if (length == 0 && code < 0x80) {
        fmt::format_to(std::back_inserter(out), "\\u{:04x}", code);
      } else if (length == 0) {
        fmt::format_to(std::back_inserter(out), "\\\\x{:02x}", code);
      }
      if (starts_with_layout_control(rest)) {
        append_raw(out, escaped(rest.substr(0, length)));
      } else {
        append_raw(out, rest.substr(0, length));
      }
      rest.remove_prefix(std::max<std::size_t>(length, 1));
    }
  }
  static void append_field(spdlog::memory_buf_t& out, std::string_view lead,
                           std::string_view value) {
    append_raw(out, lead);
    append_escaped(out, {value.data(), value.size()});
  }

 private:
  std::string node_;
};

std::atomic<LogLevel> current_level{LogLevel::info};
std::atomic<bool> is_read_by_node{false};
constinit thread_local LogTap* log_tap = nullptr;

/// The text of an event, which may come from another node. It cannot look like a further event.
class EventText final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& msg, const std::tm&,
              spdlog::memory_buf_t& out) override {
    for (std::string_view rest{msg.payload.data(), msg.payload.size()}; !rest.empty();) {
      const char c = rest.front();
      const std::size_t length = c == '\n' || c == '\t' ? 1 : printable_length(rest);
      const bool is_shown = length != 0 && !starts_with_layout_control(rest);
      out.append(is_shown ? rest.substr(0, length) : std::string_view{"?"});
      rest.remove_prefix(std::max<std::size_t>(length, 1));
      if (c == '\n') {
        out.append(std::string_view{"  "});
      }
    }
  }
  [[nodiscard]] std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<EventText>();
  }
};

std::unique_ptr<spdlog::formatter> text_formatter(std::string_view node) {
  const std::string name = node.empty() ? "" : std::string{node} + " ";
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<EventText>('*').set_pattern("%Y-%m-%d %H:%M:%S.%e %-5l " + name + "[%n] %*");
  return formatter;
}

void append_log_fields(spdlog::memory_buf_t& line, std::initializer_list<Log::Field> fields,
                       bool is_json) {
    for (const auto& [name, value] : fields) {
      if (!value.empty()) {
        const std::string lead =
            is_json ? fmt::format(R"(,"{}":")", name) : fmt::format(R"( {}=")", name);
        JsonFormatter::append_field(line, lead, escaped(value, "\n\t"));
        line.push_back('"');
      }
    }
}

/// Standard error, one line at a time.
class Output {
 public:
  using Fields = std::initializer_list<Log::Field>;

  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) {
    MutexLock lock{mutex_};
    is_json_ = dynamic_cast<JsonFormatter*>(formatter.get()) != nullptr;
    formatter_ = std::move(formatter);
  }
  void wait_for_reader() {
    MutexLock lock{mutex_};
    writer_.wait_for_reader();
  }
  void write(const spdlog::details::log_msg& message, Fields fields) {
    MutexLock lock{mutex_};
    if (missing_ > 0) {
      const std::string text =
          fmt::format("{} lines were dropped here, because the log was not read", missing_);
      if (!put({"log", spdlog::level::warn, text})) {
        ++missing_;
        return;
      }
      missing_ = 0;
    }
    missing_ += put(message, fields) ? 0 : 1;
  }

 private:
  bool put(const spdlog::details::log_msg& message, Fields fields = {}) TROUPE_REQUIRES(mutex_) {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    const std::string_view end = is_json_ ? "}\n" : "\n";
    line.resize(line.size() - end.size());
    append_log_fields(line, fields, is_json_);
    line.append(end);
    const std::string_view text{line.data(), line.size()};
    const LogLevel level = level_of_log_line(text);
    // Most lines need no prefix, and so no copy.
    return journal_prefix(level).empty() ? writer_.write(text)
                                         : writer_.write(with_journal_prefix(level, text));
  }

  Mutex mutex_;
  std::unique_ptr<spdlog::formatter> formatter_ TROUPE_GUARDED_BY(mutex_) = text_formatter({});
  LineWriter writer_ TROUPE_GUARDED_BY(mutex_){STDERR_FILENO};
  bool is_json_ TROUPE_GUARDED_BY(mutex_) = false;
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
  output().set_formatter(format == LogFormat::json
                             ? std::make_unique<JsonFormatter>(std::string{node})
                             : text_formatter(node));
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

void Log::write(LogLevel level, std::string_view part, std::string_view message) {
  write(level, part, message, {});
}

void Log::write(LogLevel level, std::string_view part, std::string_view message,
                std::initializer_list<Field> fields) {
  const spdlog::details::log_msg msg{
      spdlog::string_view_t{part.data(), part.size()}, detail::spdlog_level(level),
      spdlog::string_view_t{message.data(), message.size()}};
  const auto make_line = [&] {
    spdlog::memory_buf_t text;
    EventText{}.format(msg, {}, text);
    append_log_fields(text, fields, false);
    return LogLine{msg.time, level, std::string{part}, {text.data(), text.size()}};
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
    output().write(msg, fields);
  }
}

void detail::log_to_standard_error(const LogLine& line) {
  output().write({line.time, {}, line.part, spdlog_level(line.level), line.text}, {});
}

}  // namespace troupe::base
