#include "cli/help.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <iomanip>
#include <sstream>

#include "cli/arguments.hpp"

namespace troupe::cli {
namespace {

/// Splits as a shell does, up to a redirection.
std::vector<std::string> words_of_example(const std::string& line) {
  std::istringstream in{line};
  std::vector<std::string> words;
  for (std::string word; in >> std::quoted(word, '\'') && word != ">";) {
    words.push_back(word);
  }
  return words;
}

Checked<Arguments> parse_example(const std::string& line) {
  return parse_arguments(words_of_example(line), [](const std::string& /*unused*/) {
    return std::optional<std::string>{};
  });
}

std::string help_of_path(const std::string& path) {
  return std::get<HelpCommand>(parse_example(path + " --help")->command).text;
}

/// As completion offers them.
std::vector<std::string> commands_below(const std::string& path) {
  const Arguments arguments = parse_example("__complete " + path + " ''").value();
  std::vector<std::string> names;
  for (const auto& choice : std::get<CompleteCommand>(arguments.command).choices) {
    if (!choice.about.empty()) {
      names.push_back(choice.word);
    }
  }
  return names;
}

TEST(Help, PutsEachCommandIntoOneGroup) {
  std::vector<std::string> grouped;
  for (const CommandGroup& group : command_groups()) {
    grouped.insert(grouped.end(), group.commands.begin(), group.commands.end());
  }
  EXPECT_TRUE(std::ranges::is_permutation(grouped, commands_below("")));
  EXPECT_NE(help_of_path("").find("\n \n Run jobs:\n  work "), std::string::npos);
}

TEST(Help, HasExamplesOfEachCommandThatAreRight) {
  std::vector<std::string> paths = commands_below("");
  for (std::size_t at = 0; at < paths.size(); ++at) {
    const std::string path = paths[at];
    for (const std::string& name : commands_below(path)) {
      paths.emplace_back(path).append(" ").append(name);
    }
    constexpr std::string_view start = "  troupe ";
    std::istringstream lines{help_of_path(path)};
    int examples = 0;
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with(start)) {
        line.erase(0, start.size());
        EXPECT_TRUE(line.starts_with(path) && parse_example(line).ok()) << line;
        ++examples;
      }
    }
    EXPECT_GT(examples, 0) << path;
  }
}

TEST(Help, IsAlsoACommand) {
  for (const std::string path : {"", "work", "work submit", "keys list", "run", "help"}) {
    const auto arguments = parse_example("-s n7:1 help " + path);
    ASSERT_TRUE(arguments.ok()) << path;
    EXPECT_EQ(std::get<HelpCommand>(arguments->command).text, help_of_path(path));
  }
  EXPECT_NE(help_of_path("work submit").find("\nUsage: troupe work submit ["), std::string::npos);
}

TEST(Help, RefusesAnUnknownCommand) {
  const auto typo = parse_example("help work sumbit");
  ASSERT_FALSE(typo.ok());
  EXPECT_EQ(typo.error().code, ExitCode::usage);
  EXPECT_EQ(typo.error().what, "there is no command 'work sumbit'");
  EXPECT_EQ(typo.error().todo, "did you mean 'submit'?");
  EXPECT_EQ(parse_example("help ask hits").error().todo, "troupe ask --help");
}

TEST(Help, MayStillBeTheNameOfAnActorOrABatch) {
  EXPECT_EQ(std::get<MessageCommand>(parse_example("ask help Get")->command).actor, "help");
  EXPECT_EQ(std::get<ListCommand>(parse_example("ls help")->command).name, "help");
  EXPECT_EQ(std::get<WorkCommand>(parse_example("work ls help")->command).filter.ids.at(0), "help");
}

TEST(Help, NamesTheServerOnlyForCommandsThatConnect) {
  EXPECT_NE(help_of_path("work ls").find("--server"), std::string::npos);
  EXPECT_EQ(help_of_path("store check").find("--server"), std::string::npos);
}

TEST(Help, WarnsThatACancelOfWaitingWorkStopsRunningJobs) {
  EXPECT_NE(help_of_path("work cancel").find("Only --batch and --prefix end whole"),
            std::string::npos);
  EXPECT_EQ(help_of_path("work ls").find("Also cancels"), std::string::npos);
}

TEST(Help, HasOnlyTheExitCodesOfItsCommand) {
  EXPECT_TRUE(help_of_path("version").ends_with(
      "Exit codes:\n  0   done\n  64  the command line is wrong\n"));
  const std::string help = help_of_path("work wait");
  EXPECT_NE(help.find("\n  2   a job has failed"), std::string::npos);
  EXPECT_NE(help.find("\n  69  no node answers"), std::string::npos);
  EXPECT_EQ(help.find("\n  65 "), std::string::npos);
}

}  // namespace
}  // namespace troupe::cli
