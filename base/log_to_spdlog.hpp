#pragma once

// Installed as <troupe/spdlog.hpp>. Link spdlog yourself.

#include <spdlog/logger.h>
#include <spdlog/sinks/sink.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

#include "base/log_hook.hpp"

namespace troupe::base::detail {

inline spdlog::level::level_enum spdlog_level(LogLevel level) {
  switch (level) {
    case LogLevel::debug: return spdlog::level::debug;
    case LogLevel::info: return spdlog::level::info;
    case LogLevel::warn: return spdlog::level::warn;
    case LogLevel::error: return spdlog::level::err;
    case LogLevel::off: return spdlog::level::off;
  }
  return spdlog::level::info;
}

}  // namespace troupe::base::detail

namespace troupe {

/// The function for a LogHook that writes "[part] text" into this logger, and keeps it alive. The
/// logger's level, pattern and error handler apply. An error flushes it, because the process may be
/// about to end. Throws std::invalid_argument for null.
[[nodiscard]] inline LogHook::Write to_spdlog(std::shared_ptr<spdlog::logger> logger) {
  if (!logger) {
    throw std::invalid_argument{"to_spdlog() got no logger: create it before the LogHook"};
  }
  return [to = std::move(logger)](const LogLine& line) {
    const std::string text = "[" + line.part + "] " + line.text;
    to->log(line.time, {}, base::detail::spdlog_level(line.level), text);
    if (line.level == LogLevel::error) {
      to->flush();
    }
  };
}

/// The same for a sink, as a logger with the name "troupe". If the program writes into the sink
/// too, it must be thread-safe (`_mt`).
[[nodiscard]] inline LogHook::Write to_spdlog(spdlog::sink_ptr sink) {
  if (!sink) {
    throw std::invalid_argument{"to_spdlog() got no sink: create it before the LogHook"};
  }
  const auto logger = std::make_shared<spdlog::logger>("troupe", std::move(sink));
  logger->set_level(spdlog::level::trace);
  logger->flush_on(spdlog::level::trace);  // the program cannot reach this logger to flush it
  logger->set_error_handler([](const std::string& why) { throw std::runtime_error{why}; });
  return to_spdlog(logger);
}

}  // namespace troupe
