#include "store/postgres/postgres_schema.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <thread>

#include "base/log.hpp"
#include "base/name_hash.hpp"
#include "store/postgres/postgres_table.hpp"
#include "store/testing/postgres_server.hpp"
#include "store/testing/table_calls.hpp"

namespace troupe::store {
namespace {

constexpr const char* states_of_format_1 = R"(
  CREATE SCHEMA shop;
  CREATE TABLE troupe_state(name BYTEA PRIMARY KEY, epoch BIGINT NOT NULL, erased BIGINT NOT NULL,
    version BIGINT NOT NULL, fields BYTEA NOT NULL);
  CREATE TABLE troupe_entry(name BYTEA, key BYTEA, epoch BIGINT NOT NULL, value BYTEA NOT NULL,
    PRIMARY KEY(name, key));
  INSERT INTO troupe_state VALUES('sender',1,-1,3,'s'), ('gone',1,1,4,''), ('again',2,1,2,'new');
  INSERT INTO troupe_state SELECT g::text::bytea,1,-1,1,'x' FROM generate_series(1,500) g;
  INSERT INTO troupe_entry VALUES('sender','to/0',1,''), ('sender','to/1',1,'m'),
    ('again','to/0',1,'erased'), ('again','to/1',2,''), ('again','once',2,'a'))";

// A store with the tables of that release has its functions too.
constexpr const char* admit_of_format_2 = R"(
  CREATE OR REPLACE FUNCTION troupe_admit(ticket bigint[]) RETURNS bigint[] LANGUAGE plpgsql AS $$
  DECLARE
    writer troupe_writer;
  BEGIN
    SELECT * INTO writer FROM troupe_writer WHERE id=ticket[1] FOR UPDATE;
    IF NOT FOUND OR writer.request<ticket[3] THEN
      RAISE 'the database has lost commits' USING ERRCODE='TR001';
    ELSIF writer.request>=ticket[2] THEN
      RAISE 'a later request of this node came first';
    END IF;
    UPDATE troupe_writer SET request=ticket[2], used=current_date,
      removed=CASE ticket[4] WHEN 1 THEN removed ELSE '{}' END WHERE id=ticket[1];
    RETURN writer.removed;
  END $$)";

TEST(UnfitEngine, IsNamedByWhatItTellsOfItself) {
  const auto engine = [](std::string_view setting, const char* value) {
    return unfit_engine([=](const char* name) { return name == setting ? value : nullptr; });
  };
  EXPECT_EQ(engine("server_version", "15.8 (Debian 15.8-0+deb12u1)"), "");
  EXPECT_EQ(engine("server_version", "11.2-YB-2.20.1.0-b0"), "YugabyteDB");
  EXPECT_EQ(engine("crdb_version", "CockroachDB CCL v25.2.0"), "CockroachDB");
}

/// All tests share one server. One test of ctest's runs them.
class PostgresSchema : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    static const auto server = testing::PostgresServer::start();
    if (!server) {
      GTEST_SKIP() << "PostgreSQL is not installed";
    }
    place_ = {server->url(), "shop"};
    sql("DROP SCHEMA IF EXISTS shop CASCADE");
    table_ = make_postgres_table(place_);
  }

  /// Returns the first value, if there is one.
  std::string sql(const std::string& script) {
    const PostgresRows rows = PostgresConnection{place_, [] {}}.run_script(script);
    return rows.size() == 0 ? "" : rows.text(0, 0);
  }
  void start_nodes_together() {
    std::vector<std::thread> nodes(6);
    for (std::thread& node : nodes) {
      node = std::thread{
          [&] { EXPECT_EQ(testing::opened(*make_postgres_table(place_), "new", 1), "0:"); }};
    }
    for (std::thread& node : nodes) {
      node.join();
    }
  }
  void make_tables_of_format_2() {
    ASSERT_TRUE(table_->list("").ok());
    sql("DROP TABLE troupe_log_head, troupe_request, troupe_writer_head CASCADE;"
        "CREATE TABLE troupe_log(log BYTEA PRIMARY KEY, last_number BIGINT NOT NULL);"
        "CREATE TABLE troupe_writer(id BIGINT PRIMARY KEY, request BIGINT NOT NULL DEFAULT 0,"
        " removed BIGINT[] NOT NULL DEFAULT '{}', used DATE NOT NULL DEFAULT current_date);"
        "INSERT INTO troupe_log VALUES('names', 41); INSERT INTO troupe_writer VALUES(7, 9, '{3}');"
        "GRANT SELECT ON troupe_log, troupe_writer TO pg_monitor");
    sql(admit_of_format_2);
  }
  /// Returns the log of a node that starts and uses the store.
  std::string start_node() {
    ::testing::internal::CaptureStderr();
    // Other tests of this program switch the log off.
    base::Log::configure(base::LogLevel::info, base::LogFormat::text, "");
    const std::string opened = testing::opened(*make_postgres_table(place_), "new", 1);
    base::Log::configure(base::LogLevel::off, base::LogFormat::text, "");
    std::string log = ::testing::internal::GetCapturedStderr();
    EXPECT_EQ(opened, "0:");
    return log;
  }
  void expect_tables_to_stay(const std::string& why) {
    const std::string log = start_node();
    EXPECT_NE(log.find("stay tables for now: " + why), std::string::npos) << log;
    EXPECT_EQ(sql("SELECT count(*) FROM pg_views WHERE schemaname='shop'"), "0");
  }
  void expect_whole() {
    EXPECT_EQ(testing::opened(*table_, "sender", 3), "3:s to/1=m");
    EXPECT_EQ(testing::opened(*table_, "again", 3), "2:new once=a");
    EXPECT_EQ(testing::opened(*table_, "gone", 3), "0:");
    EXPECT_EQ(testing::opened(*table_, "500", 3), "1:x");
    EXPECT_EQ(testing::all_due(*table_), "sender ");
    EXPECT_EQ(sql("SELECT slot FROM troupe_state WHERE name='sender'"),
              std::to_string(base::slot_of_name("sender")));
  }
  void expect_failure(const std::string& name, const std::string& part) {
    const std::string said = testing::opened(*table_, name, 3);
    EXPECT_NE(said.find(part), std::string::npos) << said;
  }

  PostgresPlace place_;
  std::unique_ptr<StateTable> table_;
};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(PostgresSchema);
INSTANTIATE_TEST_SUITE_P(Engines, PostgresSchema,
                         ::testing::ValuesIn(secure_getenv("TROUPE_POSTGRES") != nullptr
                                                 ? std::vector<bool>{true}
                                                 : std::vector<bool>{}));

TEST_P(PostgresSchema, IsMadeOnceByNodesThatStartTogether) {
  std::set<std::string> identities;
  for (int round = 0; round < 3; ++round) {
    start_nodes_together();
    EXPECT_EQ(sql("SELECT value FROM troupe_store WHERE key='cluster'"), "shop");
    identities.insert(sql("SELECT value FROM troupe_store WHERE key='identity'"));
    sql("DROP SCHEMA shop CASCADE");
  }
  EXPECT_EQ(identities.size(), 3U);
}

TEST_P(PostgresSchema, IsUpgradedOnceByNodesThatStartTogether) {
  sql(states_of_format_1);
  start_nodes_together();
  expect_whole();
}

TEST_P(PostgresSchema, StaysAsItWasIfItsUpgradeIsKilled) {
  sql(states_of_format_1);
  sql("CREATE FUNCTION die() RETURNS trigger LANGUAGE plpgsql"
      " AS 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()); RETURN NEW; END';"
      "CREATE TRIGGER die BEFORE UPDATE ON troupe_entry EXECUTE FUNCTION die()");
  expect_failure("sender", "PostgreSQL: ");
  EXPECT_EQ(sql("SELECT count(epoch) FROM troupe_entry"), "5");
  sql("DROP TRIGGER die ON troupe_entry");
  expect_whole();
}

TEST_P(PostgresSchema, IsUpgradedOnlyWithoutOldNodesAndKeepsThemAway) {
  sql(states_of_format_1);
  sql("CREATE TABLE troupe_log(log BYTEA PRIMARY KEY, last BIGINT NOT NULL);"
      "INSERT INTO troupe_log VALUES('names', 1)");
  std::atomic<bool> is_alive{true};
  std::thread old_node{[&] {
    while (is_alive) {
      sql("SELECT pg_sleep(0.1); UPDATE troupe_log SET last=last+1");
    }
  }};
  expect_failure("sender", "stop all old nodes");
  is_alive = false;
  old_node.join();
  expect_whole();
  EXPECT_THROW(sql("UPDATE troupe_log SET last=last+1"), PostgresError);
  EXPECT_THROW(sql("UPDATE troupe_state SET version=9 WHERE erased<epoch"), PostgresError);
}

TEST_P(PostgresSchema, BecomesAppendOnlyWhenNoTransactionIsInTheWayAndKeepsItsGrants) {
  make_tables_of_format_2();
  PostgresConnection backup{place_, [] {}};
  backup.begin();
  backup.run_script("TABLE troupe_writer");
  EXPECT_EQ(testing::opened(*make_postgres_table(place_), "early", 1), "0:");
  EXPECT_EQ(sql("SELECT count(*) FROM pg_views WHERE schemaname='shop'"), "0");
  backup.commit();
  start_nodes_together();
  EXPECT_EQ(sql("SELECT bool_and(has_table_privilege('pg_monitor',"
                " oid, 'SELECT')) FROM pg_class WHERE relname ~ '^troupe_(log|writer|request)$'"),
            "t");
  EXPECT_EQ(sql("SELECT troupe_admit('{7,10,9,1}')"), "{3}");
  EXPECT_EQ(sql("UPDATE troupe_log SET last_number=last_number+1 RETURNING last_number"), "42");
}

TEST_P(PostgresSchema, LeavesPublishedTablesAloneAndSaysSo) {
  make_tables_of_format_2();
  for (const std::string tables : {"ALL TABLES", "TABLE troupe_writer"}) {
    sql("CREATE PUBLICATION copied FOR " + tables);
    expect_tables_to_stay("the publication 'copied' has them");
    sql("DROP PUBLICATION copied");
  }
  EXPECT_NE(start_node().find("are now views"), std::string::npos);
  EXPECT_EQ(sql("SELECT count(*) FROM pg_views WHERE schemaname='shop'"), "2");
}

TEST_P(PostgresSchema, WorksIfTheServerRefusesOrDelaysTheOptionalChange) {
  make_tables_of_format_2();
  for (const auto& [action, why] : {std::pair{"RAISE 'no DDL today'", "no DDL today"},
                                    std::pair{"PERFORM pg_sleep(60)", "canceling statement"}}) {
    sql(std::string{"CREATE OR REPLACE FUNCTION guard() RETURNS event_trigger LANGUAGE plpgsql"
                    " AS $$ BEGIN "} +
        action +
        "; END $$; CREATE EVENT TRIGGER guard ON ddl_command_start EXECUTE FUNCTION guard()");
    expect_tables_to_stay(why);
    sql("DROP EVENT TRIGGER guard");
  }
}

TEST_P(PostgresSchema, KeepsAPlanForEachConnection) {
  constexpr const char* count_kept =
      "SELECT count(*) FROM pg_prepared_statements WHERE statement ~ 'count.*AND true$' AND true";
  PostgresConnection connection{place_, [] {}};
  EXPECT_EQ(connection.run(count_kept).number(0, 0), 0U);
  connection.keep_plan(count_kept);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(connection.run(count_kept).number(0, 0), 1U);
    EXPECT_EQ(connection.run(count_kept).number(0, 0), 1U);
    connection.close();
  }
}

TEST_P(PostgresSchema, RefusesANewerFormatByName) {
  ASSERT_TRUE(make_postgres_table(place_)->list("").ok());
  sql("UPDATE troupe_store SET value='3' WHERE key='format'");
  expect_failure("hits", "the schema 'shop' has store format 3");
}

TEST_P(PostgresSchema, NamesTheTableOfADamagedStateAndServesTheOthers) {
  for (const char* const name : {"a", "b", "c"}) {
    ASSERT_TRUE(testing::put(*table_, name, 1, testing::state_with_entry()));
  }
  sql("UPDATE troupe_state SET fields='7' WHERE name='a';"
      "UPDATE troupe_entry SET value='7' WHERE name='b'");
  expect_failure("a", "troupe_state: the state of 'a' is damaged");
  expect_failure("b", "troupe_entry: the state of 'b' is damaged");
  EXPECT_EQ(table_->read("a").error().code, base::Errc::malformed);
  EXPECT_EQ(testing::opened(*table_, "c", 3), "1:6 key=1");
}

TEST_P(PostgresSchema, ReadsFewRowsOfTablesThatWereSmallAtFirst) {
  const auto work = [&] {
    for (int i = 0; i < 10; ++i) {
      State state = testing::state_with_entry();
      state.entries["deleted"] = {};
      ASSERT_TRUE(testing::put(*table_, "hits", 1, state));
      EXPECT_EQ(testing::all_due(*table_), "");
    }
  };
  work();
  sql("ANALYZE troupe_state, troupe_entry");
  work();
  sql("INSERT INTO troupe_state SELECT g::text::bytea,1,false,1,'' FROM generate_series(1,5000) g;"
      "INSERT INTO troupe_entry SELECT g::text::bytea,'k','v' FROM generate_series(1,5000) g");
  work();
  table_.reset();  // the server counts when a connection ends
  while (sql("SELECT n_tup_upd FROM pg_stat_user_tables WHERE relname='troupe_entry'") != "29") {
    ASSERT_FALSE(HasFailure());
  }
  EXPECT_LT(std::stoi(sql("SELECT (SELECT sum(seq_tup_read) FROM pg_stat_user_tables)"
                          " + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes)")),
            2'000);
}

}  // namespace
}  // namespace troupe::store
