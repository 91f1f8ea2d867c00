#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <limits>

#include "base/text/suggest.hpp"
#include "base/version.hpp"
#include "node/config/config_sources.hpp"

namespace troupe::node::detail {

namespace {

/// The values that CLI11 reads for one setting.
struct Slot {
  std::vector<std::string> values;
  bool flag = false;
  CLI::Option* option = nullptr;
};

void add_option(CLI::App& app, const Setting& setting, Config::Program whose, Slot& slot) {
  const std::string name = flag_of(setting, whose) + (setting.key == "demo" ? ",!--no-demo" : "");
  if (setting.kind == ValueKind::flag) {
    slot.option = app.add_flag(name, slot.flag, std::string{setting.help});
    slot.option->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
    return;
  }
  slot.option = app.add_option(name, slot.values, std::string{setting.help});
  slot.option->option_text(std::string{setting.placeholder});
  if (setting.takes_many()) {
    slot.option->allow_extra_args(false);
  } else {
    slot.option->expected(1)->allow_extra_args(false);
  }
}

/// The size of the sample in the value of --check-states. 0 for a wrong value.
std::uint64_t sample_of_flag(const std::string& value) {
  if (value == "true") {  // the flag alone
    return std::numeric_limits<std::uint64_t>::max();
  }
  std::uint64_t count = 0;
  const char* const end = value.data() + value.size();
  return std::from_chars(value.data(), end, count).ptr == end ? count : 0;
}

}  // namespace

Mistake unknown_argument(const std::string& program, const std::string& argument) {
  if (!argument.starts_with('-')) {
    return {fmt::format("unexpected argument '{}'", argument), "all settings are given as --NAME",
            fmt::format("{} --help", program)};
  }
  std::vector<std::string> known{"--config", "--help", "--version", "--no-demo", "--check-states"};
  for (const auto& key : setting_keys()) {
    known.push_back("--" + key);
  }
  const std::string flag = argument.substr(0, argument.find('='));
  const std::string closest = base::closest(flag, known);
  return {fmt::format("unknown flag '{}'", flag),
          closest.empty() ? "there is no flag of this name"
                          : fmt::format("did you mean '{}'?", closest),
          fmt::format("{} --help", program)};
}

base::Result<CommandLine, Mistake> read_flags(const std::string& program,
                                              const std::vector<std::string>& arguments,
                                              Config::Program whose) {
  CLI::App app{
      "Runs one node of a cluster for actors and jobs. Without flags it serves only this machine,\n"
      "and its store is temporary.",
      program};
  app.set_help_flag("-h,--help", "print this and exit");
  app.set_version_flag("--version", fmt::format("{} {}", program, base::version),
                       "print the version and exit");
  app.allow_extras();
  app.footer(
      std::string{
          "Each flag is also an environment variable (TROUPE_LOG_LEVEL for --log-level) and a key "
          "of the\nfile (log-level = \"debug\"). A flag wins over the environment, the environment "
          "over the file.\n"} +
      (whose == Config::Program::users
           ? "Variables and keys leave out the prefix: TROUPE_LEASE and lease for --troupe-lease.\n"
           : "") +
      "SIGTERM drains the node: it finishes its jobs within --drain-timeout, hands over its named\n"
      "actors, and exits. A second SIGTERM ends it at once.");
  CommandLine result;
  const auto& all = settings();
  std::vector<Slot> slots(all.size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    add_option(app, all[i], whose, slots[i]);
  }
  app.add_option("--config", result.file, "read settings from this TOML file")->option_text("FILE");
  // It is no setting: in a shared file or environment, it would keep all nodes from starting.
  CLI::Option* const check =
      app.add_flag(whose == Config::Program::users ? "--troupe-check-states" : "--check-states");
  check->description(
      "check that this program can read the stored states, and exit; =N reads a sample of about N. "
      "It has no variable or key");
  try {
    app.parse(std::vector<std::string>{arguments.rbegin(), arguments.rend()});
  } catch (const CLI::CallForHelp&) {
    result.text = app.help();
    return result;
  } catch (const CLI::CallForVersion& asked) {
    result.text = std::string{asked.what()} + "\n";
    return result;
  } catch (const CLI::ParseError& error) {
    return Mistake{error.what(), "the command line cannot be read",
                   fmt::format("{} --help", program)};
  }
  result.rest = app.remaining();
  for (const std::string& value : check->results()) {
    result.check_states = sample_of_flag(value);
    if (result.check_states == 0) {
      return Mistake{fmt::format("{}: '{}' is not allowed", check->get_name(), value),
                     "a sample is a number of states above 0", check->get_name() + "=10000"};
    }
  }
  for (std::size_t i = 0; i < all.size(); ++i) {
    Slot& slot = slots[i];
    if (slot.option->count() == 0) {
      continue;
    }
    if (all[i].kind == ValueKind::flag) {
      slot.values = {slot.flag ? "true" : "false"};
    }
    result.given[std::string{all[i].key}] = {std::move(slot.values), Source::flag,
                                             flag_of(all[i], whose)};
  }
  return result;
}

}  // namespace troupe::node::detail
