// Walks over all commands and their arguments, as the help shows them.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <iterator>
#include <set>
#include <sstream>

#include "cli/arguments.hpp"

namespace troupe::cli {
namespace {

using Words = std::vector<std::string>;

Words operator+(Words words, const Words& more) {
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

Words split_at_blanks(const std::string& line) {
  std::istringstream in{line};
  return {std::istream_iterator<std::string>{in}, {}};
}

Checked<Arguments> parse_words(const Words& words) {
  return parse_arguments(
      words, [](const std::string& /*unused*/) { return std::optional<std::string>{}; });
}

struct Described {
  std::string name;
  Words path;
  Words places{};
  Words flags{};  ///< without those that take a value
  Words options{};
  Words commands{};
};

Described describe_command(const std::string& name) {
  Described command{name, split_at_blanks(name)};
  std::istringstream help{
      std::get<HelpCommand>(parse_words(command.path + Words{"--help"})->command).text};
  std::string section;
  for (std::string line; std::getline(help, line);) {
    section = line.starts_with(' ') ? section : line;
    if (!line.starts_with("  ") || line.starts_with("   ")) {
      continue;
    }
    const Words head = split_at_blanks(line.substr(0, line.find("  ", 2)));
    if (section == "Commands:") {
      command.commands.push_back(head.front().substr(0, head.front().find(',')));
    } else if (section == "Arguments:") {
      command.places.push_back(head.front());
    } else if (section == "Options:") {
      const std::string flag = head.front().substr(head.front().find("--"));
      const bool takes_value = head.size() > 1 && !head[1].ends_with(':');
      (takes_value ? command.options : command.flags).push_back(flag.substr(0, flag.find(',')));
    }
  }
  return command;
}

/// The first is the program itself.
std::vector<Described> describe_all_commands() {
  std::vector<Described> all{describe_command("")};
  for (std::size_t at = 0; at < all.size() && all[at].path.size() < 2; ++at) {
    const Described above = all[at];
    for (const std::string& name : above.commands) {
      all.push_back(describe_command(above.name + (at == 0 ? "" : " ") + name));
    }
  }
  return all;
}

/// What happens to the empty value of `name`: "refused" or "taken".
std::string fate_of_empty(const Words& words, const std::string& name) {
  const auto arguments = parse_words(words);
  if (arguments.ok()) {
    return "taken";
  }
  const Problem& problem = arguments.error();
  return problem.code == ExitCode::usage && problem.what.ends_with(name + " is empty")
             ? "refused"
             : problem.what;
}

TEST(ArgumentValues, AreRefusedWhenEmptyInEachCommandExceptThese) {
  std::set<std::string> others;
  std::size_t refused = 0;
  for (const Described& command : describe_all_commands()) {
    const auto note = [&](const Words& words, const std::string& name) {
      const std::string fate = fate_of_empty(words, name);
      refused += fate == "refused" ? 1 : 0;
      if (fate != "refused") {
        others.insert(fmt::format("{} {}: {}", command.name, name, fate));
      }
    };
    const Words path = command.name.empty() ? Words{"status"} : command.path;
    const Words places(command.places.size(), "x");
    const Words required = command.name == "spawn" ? Words{"--name", "x"} : Words{};
    for (std::size_t at = 0; at < places.size(); ++at) {
      Words with_empty = places;
      with_empty[at].clear();
      note(path + with_empty + required, command.places[at]);
    }
    for (const std::string& option : command.options) {
      const Words rest = option == "--name" ? Words{} : required;
      note(path + places + rest + Words{option, ""}, option);
      note(path + places + rest + Words{option + "=", "-q"}, option);
    }
    for (const std::string& flag : command.flags) {
      note(path + places + required + Words{flag + "="}, flag);
    }
  }
  EXPECT_GT(refused, 350U) << "the help has changed its form, so the walk misses arguments";
  EXPECT_EQ(others, (std::set<std::string>{// A loop over pages begins so.
                                           "work ls --after: taken",
                                           // The commands refuse these as JSON.
                                           "ask JSON: taken", "send JSON: taken", "pub JSON: taken",
                                           "state set JSON: taken", "work submit JSON: taken",
                                           "schedule set JSON: taken", "spawn --args: taken"}));
}

TEST(ArgumentValues, AreNeverTheNextFlag) {
  for (const Described& command : describe_all_commands()) {
    for (const std::string& option : command.options) {
      for (const std::string& next : Words{"-q", "--timeout=1s", "-ojson", "-shost:7400", option}) {
        const auto arguments = parse_words(command.path + Words{option, next});
        ASSERT_FALSE(arguments.ok()) << command.name << " " << option << " " << next;
        EXPECT_NE(arguments.error().what.find(option + " has no value"), std::string::npos)
            << arguments.error().what;
      }
    }
  }
}

TEST(ArgumentValues, MayBeginWithADash) {
  const auto submit = std::get<SubmitCommand>(
      parse_words(split_at_blanks("work submit p Go --id=--wait --key --x= --priority -3"))
          ->command);
  EXPECT_EQ(submit.id, "--wait");
  EXPECT_EQ(submit.options.key, "--x=");
  EXPECT_EQ(submit.options.priority, -3);
  EXPECT_FALSE(submit.waits);
  EXPECT_TRUE(parse_words(split_at_blanks("work submit p Go --id -old --key -sale")).ok());
  EXPECT_EQ(std::get<StopCommand>(parse_words({"stop", "--", "--keys="})->command).name, "--keys=");
  EXPECT_EQ(std::get<RunCommand>(parse_words({"run", "--", "a", "--keys=", ""})->command).words,
            (Words{"a", "--keys=", ""}));
}

TEST(ArgumentValues, AreEmptyAsAnEmptyList) {
  EXPECT_EQ(fate_of_empty({"work", "cancel", "[]", "--kind", "job"}, "ID"), "refused");
  EXPECT_EQ(fate_of_empty({"keys", "add", "shop", "operate", "[]"}, "PATTERN"), "refused");
}

TEST(ArgumentValues, MayBeEmptyWhereAnotherOneDecides) {
  EXPECT_EQ(fate_of_empty({"ask", "", "Get", "--each-line", "--name-from", "n"}, "NAME"), "taken");
}

TEST(ArgumentValues, AreRefusedWhenTheVariableOfTheKeysIsEmpty) {
  const auto empty_keys = [](const std::string& name) {
    return name == "TROUPE_KEYS" ? std::optional<std::string>{""} : std::nullopt;
  };
  const auto refused = parse_arguments({"status"}, empty_keys);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().what, "TROUPE_KEYS is empty");
  EXPECT_TRUE(parse_arguments({"status", "--keys", "k"}, empty_keys).ok());
}

TEST(ArgumentValues, AreDecimalAfterALeadingZero) {
  for (const char* ten : {"010", "0010", "10"}) {
    const auto arguments = parse_words({"work", "wait", "010", "--from", ten});
    EXPECT_EQ(std::get<FollowBatchCommand>(arguments->command).from, 10U);
    EXPECT_EQ(std::get<FollowBatchCommand>(arguments->command).id, "010");
  }
  const auto submit =
      parse_words(split_at_blanks("work submit p Go --priority -019 --attempts 08"));
  EXPECT_EQ(std::get<SubmitCommand>(submit->command).options.priority, -19);
  EXPECT_EQ(std::get<SubmitCommand>(submit->command).options.attempts, 8U);
}

TEST(ArgumentValues, OfAnotherProgramsFormatFlagGetAHint) {
  EXPECT_TRUE(parse_words({"status", "--json"}).error().todo.starts_with("write -o json"));
  EXPECT_TRUE(parse_words({"--yaml", "work", "ls"}).error().todo.starts_with("write -o yaml"));
}

}  // namespace
}  // namespace troupe::cli
