#include "node/child/command_template.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace troupe::node {
namespace {

using Words = std::vector<std::string>;

base::Result<CommandTemplate> command_of(std::string_view text, const Words& fields = {}) {
  return CommandTemplate::parse(split_command(text).value(), fields);
}

base::Result<Words> filled(std::string_view text, std::string_view message) {
  return command_of(text)->fill(base::json::parse_json(message).value());
}

TEST(CommandTemplate, SplitsWordsLikeAShellButExpandsNothing) {
  const Words words{"a", "b c", "it's", "", "\"$HOME\"", "*", "|", "x y", "\\n"};
  EXPECT_EQ(split_command(R"( a 'b c' "it's" '' "\"$HOME\"" * '|' x\ y "\n")").value(), words);
  EXPECT_EQ(split_command(join_command(words)).value(), words);
  for (const char* wrong : {"a 'b", "a | b", "a >b", "a && b", "a 2>&1"}) {
    EXPECT_FALSE(split_command(wrong).ok()) << wrong;
  }
}

TEST(CommandTemplate, PutsEachFieldIntoOneArgument) {
  EXPECT_EQ(
      filled("p {a} {n:int}x{n} {b:bool}", R"({"a": "x {n} 'y'", "n": 7, "b": true})").value(),
      (Words{"p", "x {n} 'y'", "7x7", "true"}));
  EXPECT_EQ(filled("p {my-file} {größe}", R"({"my-file": "a", "größe": "b"})").value(),
            (Words{"p", "a", "b"}));
}

TEST(CommandTemplate, GivesAnIntegerFieldNoFraction) {
  EXPECT_EQ(filled("p {n:int} {x:float} {a}", R"({"n": 7.0, "x": 7.0, "a": "7.0"})").value(),
            (Words{"p", "7", "7.0", "7.0"}));
}

TEST(CommandTemplate, TakesOtherBracesForText) {
  EXPECT_EQ(filled(R"(p {} {{a}} ${a} '{"x":{"y":{a}}}' '{print $1}')", R"({"a": "1"})").value(),
            (Words{"p", "{}", "{a}", "${a}", R"({"x":{"y":1}})", "{print $1}"}));
}

TEST(CommandTemplate, LetsNoFieldBeginAnOption) {
  const char* const message = R"({"a": "-rf", "empty": "", "end": "--", "n": -1})";
  for (const char* command :
       {"p {a}", "p {empty}{a}", "p {a}.png", "p {n:int}", "p --{empty} {a}", "p -x {a:int}",
        "p -x {n}", "p {empty}-x", "p -x {empty}-{n:int}", "p {empty}{empty}-{empty}"}) {
    EXPECT_FALSE(filled(command, message).ok()) << command;
  }
  EXPECT_EQ(filled("p --in={a} ./{a} -- {a}", message).value(),
            (Words{"p", "--in=-rf", "./-rf", "--", "-rf"}));
  EXPECT_EQ(filled("p -rotate {n:int}", message).value(), (Words{"p", "-rotate", "-1"}));
}

TEST(CommandTemplate, RefusesAFieldThatIsMissingOrWouldBeCut) {
  for (const char* message : {"{}", R"({"a": null})", R"({"a": "x\u0000y"})"}) {
    EXPECT_FALSE(filled("p {a}", message).ok()) << message;
  }
}

TEST(CommandTemplate, DescribesItsFields) {
  const CommandTemplate command =
      command_of("p {a} {n} {n:int}", {"tags:list<string>", "a"}).value();
  std::string fields;
  for (const base::FieldSchema& field : command.fields()) {
    fields += field.name + ":" + field.type + " ";
  }
  EXPECT_EQ(fields, "a:string n:int tags:list<string> ");
  for (const char* wrong : {"", "{program} a", "./{x}", "p {a:integer}", "p {a:int} {a:bool}"}) {
    EXPECT_FALSE(command_of(wrong).ok()) << wrong;
  }
}

TEST(CommandTemplate, RefusesDashesThatBelongToAWrapper) {
  for (const char* command :
       {"nice -- wc {f}", "bwrap --bind / / -- wc -c {f}.txt", "sh -c 'wc \"$1\"' -- {f}",
        "nice -- env -- wc {f}", "nice -- wc {f} -- {g}", "env -- A={a} wc {f}"}) {
    EXPECT_FALSE(command_of(command).ok()) << command;
  }
  for (const char* command : {"wc {f}", "p -- {f} {g} out", "nice -- wc -- {f}", "nice -- wc ./{f}",
                              "nice -- grep -- x {f}", "sh -c 'wc -- \"$1\"' -- {f}"}) {
    EXPECT_TRUE(command_of(command).ok()) << command;
  }
}

TEST(CommandTemplate, RefusesATextInAScript) {
  for (const char* command :
       {"nice /bin/bash -ec 'wc {f}'", "bash -o pipefail -ce 'wc {f}'", "sh -c -e 'wc {f}'",
        "python3.13 -W error -c 'open(\"{f}\")'", "python3 '-cprint({f})'", "sh -c {a}{b}",
        "bash --rcfile /dev/null -c 'f {x}'", "nodejs --input-type module -e 'f({x})'",
        "perl5.36 -e 'f({x})'", "python3 -O -c 'f({x})'", "perl -I lib -W -e 'f({x})'",
        "perl -le'f({x})'", "ruby -r json -e 'f({x})'", "node -p 'f({x})'", "node --eval='f({x})'",
        "perl -e 1 -e 'print \"{f}\"'", "sh -c 'exec \"$@\"' sh node --eval 'f({f})'"}) {
    EXPECT_FALSE(command_of(command).ok()) << command;
  }
  for (const char* command :
       {"sh -c 'wc \"$1\"' sh {file}", "wc -c {file}", "sh -c {script}", "sh -c 'exit {n:int}'",
        "python3 tool.py -c conf/{name}", "sh run.sh -c x{f}", "python3 -mpytest -c conf/{f}",
        "sh -c 'gcc \"$@\"' sh -c src/{f}", "python3 -mcompileall ./{f}", "perl -pe s/a/b/ -- {f}",
        "nice -- sleep {n:int}", "tar cf out.tar -- README {f}", "perl -e 'print @ARGV' ./{f}"}) {
    EXPECT_TRUE(command_of(command).ok()) << command;
  }
  EXPECT_TRUE(filled("sh -c 'exit {n:int}'", R"({"n": 3})").ok());
  EXPECT_FALSE(filled("sh -c 'exit {n:int}'", R"({"n": "3; touch ran"})").ok());
}

}  // namespace
}  // namespace troupe::node
