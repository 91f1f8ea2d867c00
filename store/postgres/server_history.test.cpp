#include "store/postgres/server_history.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace troupe::store {
namespace {

/// Each letter of `log` is an entry. A name that begins with 'p' is a primary.
ServerHistory server(const std::string& name, const std::string& log, std::uint64_t timeline = 1,
                     const std::string& own = "") {
  const auto holds = [log](LogPoint point) {
    using Holds = ServerHistory::Holds;
    if (point.number > log.size()) {
      return Holds::no;
    }
    const char entry = log[point.number - 1];
    if (entry == '.') {
      return Holds::too_old;
    }
    return static_cast<std::uint64_t>(entry) == point.mark ? Holds::yes : Holds::no;
  };
  return {.name = name,
          .takes_writes = name.starts_with('p'),
          .store = log.empty() ? 0U : 7U,
          .last = {log.size(), log.empty() ? 0 : static_cast<std::uint64_t>(log.back())},
          .timeline = {1, timeline},
          .has_own_commits = log.starts_with(own),
          .holds = holds};
}

/// The order of the hosts in the URL must not matter.
std::string chosen(std::vector<ServerHistory> servers, const ServerWish& wish = {}) {
  const auto choose = [&] {
    const auto position = choose_server(servers, wish);
    return position ? servers.at(*position).name : "none";
  };
  std::string name = choose();
  std::swap(servers.front(), servers.back());
  return name == choose() ? name : "either";
}

TEST(ChooseServer, TakesTheNewerOfTwoPrimaries) {
  EXPECT_EQ(chosen({server("p1", "ab"), server("p2", "abc", 2)}), "p2");
  EXPECT_EQ(chosen({server("p1", "ab"), server("p2", "ab", 2)}), "p2");
  EXPECT_EQ(chosen({server("p1", "abx"), server("p2", "abcd", 2)}), "p2");
  EXPECT_EQ(chosen({server("p1", "ab"), server("p2", "....e", 2)}), "p2");
  EXPECT_EQ(chosen({server("p1", "abc"), server("p2", "ab", 2)}), "p1") << "promoted by mistake";
}

TEST(ChooseServer, CountsCommitsOfStatesBetweenTwoEntries) {
  ServerHistory old = server("p1", "ab");
  ++old.requests;
  EXPECT_EQ(chosen({old, server("p2", "ab", 2)}), "p1");
}

TEST(ChooseServer, NamesBothIfNeitherIsNewer) {
  for (const std::string log : {"abxy", "...y"}) {
    const auto refused = choose_server({server("p1", log), server("p2", "abc", 2)}, {});
    ASSERT_FALSE(refused.ok());
    EXPECT_TRUE(refused.error().context.starts_with("p1 and p2 both take writes"));
    EXPECT_EQ(refused.error().context.find("too far apart") != std::string::npos, log[0] == '.');
  }
  EXPECT_EQ(chosen({server("p1", "abx"), server("p2", "abcd")}), "none") << "a dump";
  EXPECT_EQ(chosen({server("p1", "abxy", 1, "abc"), server("p2", "abc", 2, "abc")}), "p2");
}

TEST(ChooseServer, AcceptsALossOnlyIfNoHostHasTheCommits) {
  EXPECT_EQ(chosen({server("p2", "ab", 2, "abc"), server("s3", "ab", 1, "abc")}), "p2");
  EXPECT_EQ(chosen({server("p2", "ab", 2, "abc"), server("s3", "abc", 1, "abc")}), "none");
  EXPECT_EQ(chosen({server("p2", "ab", 2), server("s3", "abc")}), "none") << "a starting node";
  EXPECT_EQ(chosen({server("p1", "abx", 1, "abx"), server("p2", "abcd", 2, "abx")}), "none");
}

TEST(ChooseServer, AcceptsNoLossWhileAServerThatRunsWasNotAsked) {
  EXPECT_EQ(chosen({server("p2", "ab", 2, "abc")}, {.unasked_server = "p1"}), "none");
  EXPECT_EQ(chosen({server("p2", "abc", 2, "abc")}, {.unasked_server = "p1"}), "p2");
}

TEST(ChooseServer, TakesASubscriberOnlyIfItHasMoreThanItsPublisher) {
  for (const std::string log : {"ab", "abc"}) {
    ServerHistory subscriber = server("p2", log);
    subscriber.is_subscriber = true;
    EXPECT_EQ(chosen({server("p1", "ab"), subscriber}), log == "ab" ? "p1" : "p2");
  }
}

TEST(ChooseServer, WaitsForItsServerRatherThanGoBackToAnEarlierOne) {
  const ServerHistory old = server("p1", "ab", 1, "abc");
  EXPECT_EQ(chosen({old}, {.silent_server = "p2", .timeline = {1, 2}}), "none");
  EXPECT_EQ(chosen({old}, {.silent_server = "p2", .timeline = {9, 1}, .left = {{1, 1}}}), "none");
  EXPECT_EQ(chosen({old}, {.silent_server = "p2", .timeline = {9, 1}}), "p1") << "a dump";
  EXPECT_EQ(chosen({old}, {.timeline = {1, 2}}), "p1") << "restored under the same address";
}

TEST(ChooseServer, FoundsNoStoreBesideAServerThatHasOne) {
  EXPECT_EQ(chosen({server("p1", ""), server("p2", "ab")}), "p2");
  EXPECT_EQ(chosen({server("p1", ""), server("s2", "ab")}), "none");
  EXPECT_EQ(chosen({server("p1", ""), server("s2", "")}), "p1");
}

TEST(ChooseServer, ReadsAStandbyOnlyIfThatIsTheNewestOrWanted) {
  const ServerWish reading{.only_reads = true};
  EXPECT_EQ(chosen({server("s1", "ab"), server("s2", "abc")}), "none");
  EXPECT_EQ(chosen({server("s1", "ab"), server("s2", "abc")}, reading), "s2");
  EXPECT_EQ(chosen({server("s1", "ab"), server("p2", "ab")}, reading), "p2");
  EXPECT_EQ(chosen({server("s1", "abc"), server("p2", "ab")}, reading), "s1");
  EXPECT_EQ(chosen({server("s1", "ab"), server("p2", "abc")},
                   {.only_reads = true, .prefers_standby = true}),
            "s1");
}

}  // namespace
}  // namespace troupe::store
