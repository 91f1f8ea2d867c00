#include "cli/secrets.hpp"

#include <gtest/gtest.h>

#include "cli/testing/session.hpp"

namespace troupe::cli {
namespace {

TEST(Secrets, StayOutOfTheErrorOfAMistypedCommandLine) {
  const std::string url = "postgresql://ada:hunter2@db/shop";
  const std::string token = "hunter2ABCDEFGabcdefg0123456789-_ABCDEFGabc";
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"store", "check", url},
           {"store", "check", "--stor=" + url},
           {"store", "check", "postgresql:/ada:hunter2@db"},
           {"store", "check", "ada:hunter2@db"},
           {"store", "check", "postgresql://ada:a@hunter2/b@db"},
           {"store", "check", "host=db PASSWORD=hunter2"},
           {"store", "check", "postgresql://db/shop?password=hunter2"},
           {"store", "check", "--password", "hunter2"},
           {url},
           {"status", "--server", url},
           {"status", "--timeout", url},
           {"status", "--token=hunter2"},
           {"status", token},
           {"status", "Authorization: Bearer " + token},
           {"status", "--server", token},
           {"where", url}}) {
    testing::Session session;
    if (words.front() == "status") {
      session.cluster.connection_errors.push_back({base::Errc::unavailable, "no route"});
    }
    EXPECT_NE(session.run(words), ExitCode::done);
    EXPECT_EQ(session.err.find("hunter2"), std::string::npos) << session.err;
    EXPECT_NE(session.err.find("***"), std::string::npos) << session.err;
  }
}

TEST(Secrets, AreNotFoundInOrdinaryWords) {
  const std::vector<std::string> words{R"({"to": "ada@example.org"})",
                                       "postgresql://ada@db:5432/shop",
                                       "film/7@3.18",
                                       "clock/12:00@Tick/",
                                       "@daily",
                                       "/var/lib/troupe/Keys-of-the-cluster/keys"};
  EXPECT_TRUE(passwords_in(words).empty());
  EXPECT_TRUE(key_texts_in(words).empty());
}

}  // namespace
}  // namespace troupe::cli
