#include "base/errors.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>

#include "base/line_writer.hpp"
#include "base/log_journal.hpp"
#include "base/wire/enumerators.hpp"

namespace troupe::base {

void check_failed(const char* condition, const char* file, int line, std::string_view message) {
  // Never waits for a reader of standard error: the program has to end.
  (void)LineWriter{STDERR_FILENO}.write(
      fmt::format("{}troupe: bug: {} ({}) at {}:{}\n", journal_prefix(LogLevel::error), message,
                  condition, file, line));
  std::abort();
}

namespace detail {

void throw_no_value(const std::string& text) {
  throw WrongResult{text.empty() ? "value() of a failed result"
                                 : "value() of a failed result: " + text};
}

void throw_no_error() {
  throw WrongResult{"error() of a result that holds a value"};
}

}  // namespace detail

std::string_view to_string(Errc code) {
  const Enumerators& all = enumerators_of<Errc>();
  const auto number = static_cast<std::size_t>(code);
  return number < all.size() ? std::string_view{all[number].name} : "internal";
}

std::string Error::text() const {
  return fmt::format("{}{}{}", to_string(code), context.empty() ? "" : ": ", context);
}

}  // namespace troupe::base
