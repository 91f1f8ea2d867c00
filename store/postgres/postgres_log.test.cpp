#include "store/postgres/postgres_log.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "store/postgres/postgres_connection.hpp"
#include "store/testing/books.hpp"
#include "store/testing/child_process.hpp"
#include "store/testing/postgres_server.hpp"

namespace troupe::store {
namespace {

using testing::Books;
using testing::ChildProcess;
using testing::PostgresServer;

/// A process that uses the log.
struct Writer {
  explicit Writer(std::string its_name, PostgresLogOptions options)
      : name(std::move(its_name)), log(make_postgres_log(std::move(options), books)) {}
  bool append() {
    const std::string entry = name + " " + std::to_string(appended + 1);
    const bool ok = log->append(base::as_bytes(entry)).ok();
    appended += ok ? 1 : 0;
    return ok;
  }
  bool append_and_read() { return append() && log->read().ok() && books.count(name) == appended; }

  std::string name;
  Books books;
  std::unique_ptr<Log> log;
  std::uint64_t appended = 0;
};

void expect_equal(Writer& a, Writer& b) {
  // Between two reads, the server may store the last entry of a writer that was killed.
  for (int i = 0; i < 3 && (i == 0 || a.books.text() != b.books.text()); ++i) {
    EXPECT_TRUE(a.log->read().ok());
    EXPECT_TRUE(b.log->read().ok());
  }
  EXPECT_EQ(a.books.text(), b.books.text());
  EXPECT_EQ(a.books.faults(), 0U);
}

/// All tests share one server, which takes a second to start. One test of ctest's runs them.
class PostgresLog : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    if (!server()) {
      GTEST_SKIP() << "PostgreSQL is not installed";
    }
    server()->run("DROP TABLE IF EXISTS troupe_log_head, troupe_log_entry, troupe_log_state CASCADE");
  }
  static std::unique_ptr<PostgresServer>& server() {
    static std::unique_ptr<PostgresServer> one = PostgresServer::start();
    return one;
  }
  static std::unique_ptr<Writer> start(const std::string& name) {
    return std::make_unique<Writer>(
        name, PostgresLogOptions{.place = {server()->url()}, .entries_max = 50});
  }
  static std::uint64_t number_of(const char* query) {
    return PostgresConnection{{server()->url()}, [] {}}.run(query).number(0, 0);
  }
};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(PostgresLog);
INSTANTIATE_TEST_SUITE_P(Engines, PostgresLog,
                         ::testing::ValuesIn(std::getenv("TROUPE_POSTGRES") != nullptr
                                                 ? std::vector<bool>{true}
                                                 : std::vector<bool>{}));

TEST_P(PostgresLog, ShowsAllEntriesToAllInOneOrder) {
  const auto a = start("a");
  const auto b = start("b");
  const auto sleeper = start("sleeper");
  EXPECT_TRUE(sleeper->append_and_read());
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(a->append());
    EXPECT_TRUE(b->append_and_read());
    EXPECT_TRUE(a->append_and_read());
  }
  const auto late = start("late");
  expect_equal(*a, *b);
  expect_equal(*a, *late);
  expect_equal(*a, *sleeper);  // the entries that it missed are gone
  EXPECT_EQ(late->books.count("a"), 200U);
}

TEST_P(PostgresLog, LeavesFewEntriesToReplayButKeepsThemForSlowReaders) {
  Writer a{"a", {.place = {server()->url()}}};
  Writer sleeper{"sleeper", {.place = {server()->url()}}};
  EXPECT_TRUE(sleeper.append_and_read());
  for (int i = 1; i <= 1'200; ++i) {
    ASSERT_TRUE(i % 50 == 0 ? a.append_and_read() : a.append());
  }
  const std::uint64_t in_state = number_of("SELECT number FROM troupe_log_state");
  EXPECT_TRUE(in_state > 800 && in_state < 1'100) << in_state;  // once, and not with each read
  EXPECT_EQ(number_of("SELECT count(*) FROM troupe_log_entry"), 1'201U);
  expect_equal(a, sleeper);
  expect_equal(a, *start("late"));
}

TEST_P(PostgresLog, UsesASpareConnectionUnlessTheServerHasClosedIt) {
  for (const bool is_closed : {true, false}) {
    const auto spare = std::make_shared<SpareConnection>();
    PostgresConnection{{server()->url() + " application_name=spare"}, [] {}}.connect_for(*spare);
    if (is_closed) {
      (void)number_of("SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity"
                      " WHERE application_name='spare'");
    }
    Writer a{is_closed ? "a" : "b", {.place = {server()->url()}, .spare = spare}};
    EXPECT_TRUE(a.append_and_read());
    EXPECT_EQ(number_of("SELECT count(*) FROM pg_stat_activity"
                        " WHERE application_name='spare' AND query LIKE '%troupe_log%'"),
              is_closed ? 0U : 1U);
  }
}

TEST_P(PostgresLog, GoesOnWhileAWriterIsFrozenOrKilled) {
  const auto own = start("own");
  EXPECT_TRUE(own->append_and_read());
  for (int round = 0; round < 3; ++round) {
    ChildProcess child{[&](const ChildProcess::Report& report) {
      const auto writer = start("child" + std::to_string(round));
      for (std::uint64_t i = 1;; ++i) {
        (void)writer->append_and_read();
        if (i % 20 == 0) {
          report('.');
        }
      }
    }};
    for (int freeze = 0; freeze < 10; ++freeze) {
      ASSERT_EQ(child.next_report(), '.');
      child.freeze();
      EXPECT_TRUE(own->append_and_read());
      child.thaw();
    }
    child.kill();
    EXPECT_TRUE(own->append_and_read());
    expect_equal(*own, *start("late"));
  }
}

TEST_P(PostgresLog, GoesOnAfterTheDatabaseWasAway) {
  const auto a = start("a");
  const auto b = start("b");
  EXPECT_TRUE(a->append_and_read());
  server()->stop();
  EXPECT_FALSE(a->log->read().ok());
  EXPECT_FALSE(b->append());
  server()->start_again();
  EXPECT_TRUE(a->append_and_read());
  EXPECT_TRUE(b->append_and_read());
  expect_equal(*a, *b);
}

TEST_P(PostgresLog, BeginsAgainWithWhatAProcessKnowsIfItsTablesAreLost) {
  const auto a = start("a");
  const auto b = start("b");
  EXPECT_TRUE(a->append_and_read());
  EXPECT_TRUE(b->append_and_read());
  server()->run("DROP TABLE troupe_log_head, troupe_log_entry, troupe_log_state CASCADE");
  EXPECT_FALSE(b->log->read().ok());
  EXPECT_TRUE(b->append_and_read());
  EXPECT_TRUE(a->append_and_read());
  expect_equal(*a, *b);
  EXPECT_EQ(b->books.count("a"), 2U);
}

}  // namespace
}  // namespace troupe::store
