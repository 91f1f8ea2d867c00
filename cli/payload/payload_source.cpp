#include "cli/payload/payload_source.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <istream>
#include <utility>

#include "cli/payload/json.hpp"
#include "cli/payload/text_decoder.hpp"

namespace troupe::cli {

namespace {

Checked<std::string> read_all(std::istream& from, const std::string& name) {
  TextDecoder decoder{from, "UTF-8"};
  std::istream decoded{&decoder};
  std::string text;
  char buffer[4096];
  while (decoded.read(buffer, sizeof buffer) || decoded.gcount() > 0) {
    text.append(buffer, static_cast<std::size_t>(decoded.gcount()));
    if (text.size() > payload_bytes_max) {
      return Problem{ExitCode::payload, "the payload in " + name + " is too large",
                     "a message has at most 16 MiB", "send less"};
    }
  }
  if (from.bad()) {
    return Problem{ExitCode::input_file, "cannot read " + name, std::strerror(errno), {}};
  }
  if (const std::size_t zero = text.find('\0'); decoder.has_failed() || zero != text.npos) {
    const auto line = std::ranges::count(std::string_view{text}.substr(0, zero), '\n') + 1;
    return Problem{ExitCode::payload,
                   "line " + std::to_string(line) + " of " + name + " is not text in " +
                       decoder.encoding(),
                   "JSON is in UTF-8, unless it begins with a byte order mark",
                   "save it as UTF-8. With --each-line, --input-encoding names another encoding"};
  }
  return text;
}

}  // namespace

Checked<std::string> read_payload(const std::optional<std::string>& argument, std::istream& input) {
  if (!argument) {
    return std::string{"{}"};
  }
  if (*argument == "-") {
    return read_all(input, "standard input");
  }
  if (!argument->starts_with('@')) {
    if (std::error_code ignored;
        std::filesystem::exists(*argument, ignored) && !parse_json(*argument).ok()) {
      return Problem{ExitCode::payload, "'" + *argument + "' is not JSON",
                     "it is the name of a file", "to read that file, write @" + *argument};
    }
    return *argument;
  }
  const std::string path = argument->substr(1);
  errno = 0;
  std::ifstream file{path, std::ios::binary};
  if (!file) {
    return Problem{ExitCode::input_file, "cannot open '" + path + "'", std::strerror(errno),
                   "after @ comes the path of a file that holds the JSON"};
  }
  return read_all(file, "'" + path + "'");
}

Checked<Value> parse_payload(std::string_view text, const std::string& name,
                             const std::string& fits) {
  auto value = parse_json(text);
  if (value.ok()) {
    return std::move(*value);
  }
  if (value.error().code == base::Errc::malformed) {
    return Problem{ExitCode::payload, name + " is not JSON: " + value.error().context, fits,
                   "correct it; as an argument, put it between single quotes for the shell"};
  }
  return Problem{ExitCode::payload, value.error().context, fits, "nothing was sent"};
}

Checked<Value> parse_payload_line(std::string_view text, const std::string& fits) {
  auto payload = parse_payload(text, "the payload", fits);
  if (payload.ok()) {
    return payload;
  }
  Problem problem = payload.error();
  constexpr std::string_view only_line = "line 1, ";
  if (const auto at = problem.what.find(only_line); at != std::string::npos) {
    problem.what.erase(at, only_line.size());
  }
  problem.todo = "write one JSON object on each line, or name another --input-format";
  return problem;
}

}  // namespace troupe::cli
