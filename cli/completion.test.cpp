#include <gtest/gtest.h>

#include "cli/commands/commands.hpp"
#include "cli/testing/session.hpp"

namespace troupe::cli {
namespace {

using testing::Session;
using Words = std::vector<std::string>;

/// The choices for the last word.
Words offered(Session& session, Words line) {
  line.insert(line.begin(), complete_word);
  EXPECT_EQ(session.run(line), ExitCode::done);
  EXPECT_EQ(session.err, "");
  Words words;
  std::istringstream lines{session.out};
  for (std::string one; std::getline(lines, one);) {
    words.push_back(one.substr(0, one.find('\t')));
  }
  return words;
}

TEST(Completion, OffersTheChoicesOfEachArgument) {
  struct Case {
    Words line;
    Words offered;
  };
  const Case cases[] = {
      {{"st"}, {"start", "stop", "state", "status", "store"}},
      {{"node", ""}, {"ls", "drain", "cordon", "uncordon", "rm"}},
      {{"node", "drain", "n"}, {"n1", "n2", "n3"}},
      {{"where", ""}, {"grid", "hits", "people"}},
      {{"stop", "-o", "json", "p"}, {"people"}},
      {{"spawn", "c"}, {"counter"}},
      {{"send", "hits", ""}, {"Increment", "Get"}},
      {{"ask", "people", ""}, {"Create"}},
      {{"ask", "nobody", ""}, {}},
      {{"ask", "hits", "Get", ""}, {}},
      {{"spawn", "counter", "--node", "n3"}, {"n3"}},
      {{"spawn", "--no-"}, {"--no-respawn"}},
      {{"ls", "--ti"}, {"--timeout"}},
      {{"-o", "j"}, {"json", "jsonl"}},
      {{"wait", "--for", ""}, {"ready", "nodes=", "name="}},
      {{"wait", "--for", "name=h"}, {"name=hits"}},
      {{"completion", ""}, {"bash", "zsh"}},
      {{"--nonsense", "ls", "x", "y", "z", ""}, {}},
  };
  for (const auto& one : cases) {
    Session session;
    EXPECT_EQ(offered(session, one.line), one.offered) << one.line.back();
  }
}

TEST(Completion, OffersOnlyCommandsAfterHelp) {
  Session session;
  EXPECT_EQ(offered(session, {"help", "wo"}), Words{"work"});
  EXPECT_EQ(offered(session, {"help", "node", "d"}), Words{"drain"});
  EXPECT_EQ(offered(session, {"help", "where", ""}), Words{});
}

TEST(Completion, AsksTheServerOfTheLine) {
  Session session;
  offered(session, {"-s", "n7:1", "where", ""});
  EXPECT_EQ(session.seen.servers, Words{"tcp://n7:1"});
}

TEST(Completion, IsSilentWithoutACluster) {
  Session session;
  session.cluster.connection_errors = {{base::Errc::unavailable, "refused"}};
  EXPECT_EQ(offered(session, {"where", ""}), Words{});
}

TEST(Completion, HasAScriptForEachShell) {
  Session session;
  EXPECT_EQ(session.run({"completion", "bash"}), ExitCode::done);
  EXPECT_NE(session.out.find("complete -o default -F _troupe troupe"), std::string::npos);
  EXPECT_EQ(session.run({"completion", "zsh"}), ExitCode::done);
  EXPECT_TRUE(session.out.starts_with("#compdef troupe\n"));
  EXPECT_EQ(session.run({"completion", "fish"}), ExitCode::usage);
}

}  // namespace
}  // namespace troupe::cli
