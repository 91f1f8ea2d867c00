#include "transport/keys/keys.hpp"

#include <gtest/gtest.h>

#include <array>

namespace troupe::transport {
namespace {

std::string key(char letter) {
  return std::string(40, letter);
}

TEST(KeyPair, IsFoundAgainByItsSecret) {
  const KeyPair pair = make_key_pair();
  EXPECT_EQ(pair.public_key.size(), 40U);
  EXPECT_NE(make_key_pair(), pair);
  EXPECT_EQ(pair_of_secret(pair.secret_key).value(), pair);
  for (const std::string wrong : {"", "short", "a key with blanks, which Z85 does not have", " "}) {
    EXPECT_EQ(pair_of_secret(wrong).error().code, base::Errc::malformed) << wrong;
  }
  EXPECT_FALSE(pair_of_secret(std::string(40, ' ')).ok());
}

TEST(AllowList, ReadsAndCountsLinesWithAnyEnd) {
  EXPECT_EQ(AllowList::parse("# keys\r" + key('b') + " member *\r")->keys().size(), 1U);
  EXPECT_TRUE(AllowList::parse("#\r\n#\rwrong").error().context.starts_with("line 3: "));
}

TEST(AllowList, ReadsKeysRolesAndNames) {
  const auto list = AllowList::parse("# PUBLIC-KEY ROLE NAME\n\n" + key('b') + " member *\r\n  " +
                                     key('#') + "\tobserve grafana");
  ASSERT_TRUE(list.ok()) << list.error().text();
  EXPECT_EQ(list->keys(), (std::vector<AllowedKey>{{key('#'), Role::observe, "grafana"},
                                                   {key('b'), Role::member, "*"}}));
  EXPECT_EQ(list->find(key('b'))->name, "*");
  EXPECT_EQ(list->find(key('c')), nullptr);
}

TEST(KeyPair, IsFoundAgainByItsToken) {
  const KeyPair pair = make_key_pair();
  EXPECT_EQ(pair_of_token(token_of(pair)).value(), pair);
  EXPECT_FALSE(pair_of_token(token_of(pair).substr(4)).ok());
}

TEST(AllowList, ReadsCommentsAndPatterns) {
  const auto list = AllowList::parse("\xEF\xBB\xBF#keys\n#" + key('a') + " admin ada\n" + key('#') +
                                     "\n" + key('b') + " operate shop a/*:Get b:* # the shop");
  EXPECT_EQ(list.value().keys(),
            (std::vector<AllowedKey>{{key('b'), Role::operate, "shop", {"a/*:Get", "b:*"}}}));
}

TEST(AllowList, ReadsMarkedLinesOnlyForTheRoleWork) {
  const std::string line = "#+ " + key('a') + " work gpu renderers resize/*\n";
  const AllowList list = AllowList::parse(line + "#+ " + key('b') + " admin ada\n").value();
  EXPECT_EQ(list.keys(),
            (std::vector<AllowedKey>{{key('a'), Role::work, "gpu", {"renderers", "resize/*"}}}));
  EXPECT_EQ(list.confirmed_by(line + "a mistake"), list);
  EXPECT_EQ(list.confirmed_by("#" + line + "a mistake"), AllowList{});
  EXPECT_EQ(AllowList::parse("#" + line + "# " + line).value(), AllowList{});
}

TEST(AllowList, NamesTheLineThatIsWrong) {
  struct Case {
    std::string line;
    std::string why;
  };
  for (const Case& wrong : {Case{"short admin x", "40 letters"},
                            {key('a') + " root x", "role"},
                            {key('a'), "role"},
                            {key('a') + " admin", "a name has"},
                            {key('a') + " admin n/1", "a name has"},
                            {key('a') + " work x", "the names to work for"},
                            {key('a') + " work x a*b", "the names to work for"},
                            {key('a') + " admin x y", "nothing may follow"}}) {
    const auto list = AllowList::parse("# first\n" + wrong.line + "\n");
    ASSERT_FALSE(list.ok()) << wrong.line;
    EXPECT_EQ(list.error().context.find("line 2: "), 0U);
    EXPECT_NE(list.error().context.find(wrong.why), std::string::npos) << list.error().context;
  }
}

TEST(AllowList, LetsOnlyItsOwnKeySayTheNameOfANode) {
  const AllowList list{{{key('c'), Role::member, "*"},
                        {key('2'), Role::member, "n2"},
                        {key('a'), Role::admin, "n4"}}};
  const auto may = [&](char letter, const char* name) {
    return !list.check_node(key(letter), name).has_value();
  };
  EXPECT_TRUE(may('2', "n2"));
  EXPECT_TRUE(may('c', "n3"));
  EXPECT_TRUE(may('c', "n4")) << "a client's name is not a node's";
  EXPECT_FALSE(may('c', "n2")) << "it belongs to another key";
  EXPECT_FALSE(may('2', "n3"));
  EXPECT_FALSE(may('a', "n4")) << "an administrator is not a node";
  EXPECT_FALSE(may('x', "n5")) << "an unknown key";
  EXPECT_FALSE(list.check_node("", "n5") == std::nullopt) << "no key";
}

TEST(AllowList, LosesRightsButGainsNoneByAFileThatIsNotUsed) {
  const auto line = [](const std::string& rights) { return key('a') + " " + rights + "\n"; };
  for (const auto& [before, edited, left] : std::vector<std::array<std::string, 3>>{
           {"admin ada", "observe ada", "observe ada"},
           {"observe ada", "admin ada a:*", "observe ada"},
           {"admin ada", "operate ada a:*", "operate ada a:*"},
           {"operate ada a:* b:*", "operate ada b:* c:*", "operate ada b:*"},
           {"operate ada a:*", "operate ada", "operate ada a:*"},
           {"operate ada a:*", "operate ada c:*", "observe ada"},
           {"work gpu a b", "work gpu b c", "work gpu b"},
           {"work gpu a", "work gpu c", ""},
           {"work gpu a", "admin gpu", ""},
           {"admin ada", "admim ada", "admin ada"}}) {
    EXPECT_EQ(AllowList::parse(line(before))->confirmed_by(line(edited) + key('b') + " admin new"),
              AllowList::parse(left.empty() ? "" : line(left)).value())
        << before << " to " << edited;
  }
}

TEST(AllowList, LosesANodeOnlyByAFileThatLooksWhole) {
  const std::string ada = key('a') + " admin ada\n";
  const AllowList list = AllowList::parse(ada + key('b') + " member n2\n").value();
  EXPECT_EQ(list.confirmed_by(ada).find(key('b')), nullptr);
  EXPECT_NE(list.confirmed_by(ada + "bbb").find(key('b')), nullptr);
  EXPECT_NE(list.confirmed_by("").find(key('b')), nullptr);
}

}  // namespace
}  // namespace troupe::transport
