#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <span>

#include "base/text/suggest.hpp"
#include "base/version.hpp"
#include "node/config/config_sources.hpp"

namespace troupe::node::detail {

namespace {

constexpr std::string_view troupe_prefix = "--troupe-";
constexpr const char* how_to_take_arguments =
    "; a program with arguments of its own calls "
    "troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments)";

/// The settings, and the flags that have no key in the file. In a shared file or environment,
/// check-states would keep all nodes from starting.
std::vector<Setting> all_flags() {
  std::vector<Setting> flags = settings();
  flags.insert(
      flags.end(),
      {{"no-demo", ValueKind::action, "", "", "", "the same as --demo=false"},
       file_setting,
       {"check-states", ValueKind::flag, "", "", "",
        "check that this program can read the stored states, and exit; =N reads a sample of about "
        "N. It has no variable or key"},
       {"version", ValueKind::action, "", "", "", "print the version and exit"},
       {"help", ValueKind::action, "", "", "", "print this and exit; also -h"}});
  return flags;
}

std::string flag_of(const Setting& setting) {
  return fmt::format("--{}", setting.key);
}

/// "--store" for both "--store" and "--troupe-store".
std::string plain_flag(const std::string& flag) {
  if (flag == "-h") {
    return "--help";
  }
  return flag.starts_with(troupe_prefix) ? "--" + flag.substr(troupe_prefix.size()) : flag;
}

std::string help_text(const std::string& program, Config::Program whose) {
  std::string text = fmt::format(
      "Runs one node of a cluster for actors and jobs. Without flags it serves only this machine,\n"
      "and keeps jobs and state in the folder troupe-data.\nUsage: {} [OPTIONS]{}\n\nOptions:\n",
      program, whose == Config::with_arguments ? " [--] [ARGUMENTS OF THE PROGRAM]" : "");
  for (const Setting& flag : all_flags()) {
    text += fmt::format("  {:<30}{}\n", fmt::format("--{} {}", flag.key, flag.placeholder),
                        flag.help);
  }
  return text +
         "\nEach flag is also an environment variable (TROUPE_LOG_LEVEL for --log-level) and a key "
         "of the\nfile (log-level = \"debug\"). A flag wins over the environment, the environment "
         "over the file.\n--troupe-NAME means the same as --NAME.\n"
         "SIGTERM drains the node: it finishes its jobs within --drain-timeout, hands over its "
         "named\nactors, and exits. A second SIGTERM ends it at once.\n";
}

Mistake unknown_flag(const std::string& word, const std::string& todo) {
  std::vector<std::string> known;
  std::ranges::transform(all_flags(), std::back_inserter(known), flag_of);
  const std::string flag = word.substr(0, word.find('='));
  const std::string hint = base::did_you_mean(plain_flag(flag), known);
  return {fmt::format("unknown flag '{}'", flag),
          hint.empty() ? "there is no flag of this name" : hint, todo};
}

Mistake unexpected_argument(const std::string& word, const std::string& todo) {
  return {fmt::format("unexpected argument '{}'", word),
          "all settings are given as --NAME, before any --", todo};
}

/// Notes one use of a flag, which the user has spelled as `flag`.
base::Result<void, Mistake> note_flag(const Setting& setting, const std::string& flag,
                                      const std::optional<std::string>& value,
                                      GivenSettings& all_given) {
  if (value && setting.kind == ValueKind::action) {
    return Mistake{fmt::format("{}: '{}' is not allowed", flag, *value), "this flag takes no value",
                   flag};
  }
  if (!value && setting.needs_value()) {
    return Mistake{fmt::format("{} has no value", flag),
                   fmt::format("a value that begins with -- needs the form {}=VALUE", flag),
                   example(setting, Source::flag)};
  }
  const bool is_no_demo = setting.key == "no-demo";
  Given& given = all_given[std::string{is_no_demo ? "demo" : setting.key}];
  if (!setting.needs_value()) {
    given.values.clear();  // the last use of a switch counts
  } else if (!given.values.empty() && !setting.takes_many()) {
    return Mistake{fmt::format("{} is given twice", flag),
                   given.place == flag ? "it takes one value" : given.place + " means the same",
                   "remove one of the two"};
  }
  given.place = flag;
  given.values.push_back(value.value_or(is_no_demo ? "false" : "true"));
  return {};
}

/// Takes the node's flags out of `words`, and returns the other words in their order.
///
/// CLI11 does not fit here: it takes the word behind `--store=` for the value, and swallows or
/// splits some of a program's own arguments.
base::Result<std::vector<std::string>, Mistake> take_flags(std::span<const std::string> words,
                                                           GivenSettings& given) {
  const std::vector<Setting> flags = all_flags();
  std::vector<std::string> rest;
  for (auto word = words.begin(); word != words.end(); ++word) {
    const std::size_t sign = word->find('=');
    const std::string flag = word->substr(0, sign);
    const auto setting = std::ranges::find(flags, plain_flag(flag), flag_of);
    if (setting == flags.end()) {
      rest.push_back(*word);
      continue;
    }
    std::optional<std::string> value;
    if (sign != std::string::npos) {
      value = word->substr(sign + 1);
    } else if (setting->needs_value() && word + 1 != words.end() && !word[1].starts_with("--")) {
      value = *++word;  // but no flag, or `--store $UNSET --insecure` would name a folder
    }
    if (const auto noted = note_flag(*setting, flag, value, given); !noted.ok()) {
      return noted.error();
    }
  }
  return rest;
}

}  // namespace

base::Result<CommandLine, Mistake> read_flags(const std::string& program,
                                              const std::vector<std::string>& arguments,
                                              Config::Program whose) {
  CommandLine line;
  const auto dashes = std::ranges::find(arguments, "--");
  auto rest = take_flags({arguments.begin(), dashes}, line.given);
  if (!rest.ok()) {
    return rest.error();
  }
  line.rest = std::move(rest).value();
  if (line.given.contains("help") || line.given.contains("version")) {
    line.text = line.given.contains("help") ? help_text(program, whose)
                                            : fmt::format("{} {}\n", program, base::version);
    return line;
  }
  const std::string see_help = program + " --help";
  const std::string todo = whose == Config::trouped ? see_help : see_help + how_to_take_arguments;
  for (const std::string& word : line.rest) {
    if (word.starts_with(troupe_prefix)) {
      return unknown_flag(word, see_help);
    }
    if (whose != Config::with_arguments) {
      return word.starts_with('-') ? unknown_flag(word, todo) : unexpected_argument(word, todo);
    }
  }
  if (dashes != arguments.end()) {
    line.rest.insert(line.rest.end(), dashes + 1, arguments.end());
  }
  if (whose != Config::with_arguments && !line.rest.empty()) {
    return unexpected_argument(line.rest.front(), todo);
  }
  if (const auto check = line.given.find("check-states"); check != line.given.end()) {
    const Given& given = check->second;
    line.check_states = UINT64_MAX;  // for the flag alone
    if (given.values.front() != "true" &&
        !read_between<std::uint64_t>(given.values.front(), 1, UINT64_MAX, line.check_states)) {
      return Mistake{fmt::format("{}: '{}' is not allowed", given.place, given.values.front()),
                     "a sample is a number of states above 0", "--check-states=10000"};
    }
  }
  return line;
}

}  // namespace troupe::node::detail
