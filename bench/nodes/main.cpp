// bench-nodes: the works of troupe-bench that need a node or a store. It is a program of its own,
// so that the local works link only the actors.

#include <charconv>
#include <cstdio>
#include <map>
#include <optional>
#include <sstream>
#include <string>

#include "bench/catalog.hpp"
#include "bench/nodes/works.hpp"

namespace {

using namespace troupe::bench;

/// `words` ends with a null pointer.
std::optional<Arguments> read_arguments(const CatalogEntry& work, char** words) {
  Arguments arguments;
  std::istringstream expected{std::string{work.arguments}};
  for (std::string part; expected >> part; ++words) {
    const std::string word = *words != nullptr ? *words : "";
    if (part == "[--skip-later]") {  // the last one
      arguments.skips_later = word == "--skip-later";
      words += arguments.skips_later ? 1 : 0;
      break;
    }
    if (part == "[SUBJECT]") {  // likewise
      arguments.choice = word;
      words += word.empty() ? 0 : 1;
      break;
    }
    bool fits = !word.empty() && !word.starts_with('-');
    if (part.find('|') != std::string::npos) {
      arguments.choice = word;
      fits = word.find('|') == std::string::npos &&
             ("|" + part + "|").find("|" + word + "|") != std::string::npos;
    } else if (part == "STORE" || part == "URL") {
      arguments.store = word;
    } else {
      const char* const end = word.data() + word.size();
      fits = std::from_chars(word.data(), end, arguments.count).ptr == end && arguments.count > 0;
    }
    if (!fits) {
      return std::nullopt;
    }
  }
  return *words == nullptr ? std::optional{arguments} : std::nullopt;
}

}  // namespace

int main(int argc, char** argv) {
  const std::map<std::string_view, void (*)(const Arguments&)> works{
      {"batches", &measure_batches},   {"client", &measure_client}, {"durable", &measure_durable},
      {"names", &measure_names},       {"saves", &measure_saves},   {"stalls", &measure_stalls},
      {"steering", &measure_steering}, {"growth", &measure_growth}};
  for (const CatalogEntry& work : catalog) {
    if (argc < 2 || work.name != argv[1] || !work.script.empty()) {
      continue;
    }
    if (const auto arguments = read_arguments(work, argv + 2)) {
      works.at(work.name)(*arguments);
      return 0;
    }
    (void)std::fprintf(stderr, "usage: troupe-bench %s %s\n", argv[1],
                       std::string{work.arguments}.c_str());
    return 64;
  }
  (void)std::fputs("bench-nodes: no such work. `troupe-bench --help` lists them.\n", stderr);
  return 64;
}
