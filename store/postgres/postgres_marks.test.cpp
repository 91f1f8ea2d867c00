#include "store/postgres/postgres_marks.hpp"

#include <gtest/gtest.h>

#include "store/postgres/postgres_table.hpp"
#include "store/testing/postgres_server.hpp"
#include "store/testing/table_calls.hpp"

namespace troupe::store {
namespace {

/// A store of 0.3.0, with one mark.
class PostgresMarksWithoutIndex : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!server_) {
      GTEST_SKIP() << "PostgreSQL is not installed";
    }
    place_ = {server_->url(), "My shop"};
    table_ = make_postgres_table(place_);
    ASSERT_TRUE(testing::put(*table_, "a", 1, testing::state_with_mark("a")));
    ASSERT_EQ(missing_index(), "");
    sql("DROP INDEX troupe_entry_queue");
  }

  int sql(const std::string& script) {
    return PostgresConnection{place_, [] {}}.run_script(script).size();
  }
  std::string missing_index() { return table_->count_marks({})->sums.missing_index; }
  void tidy_until(const std::function<bool()>& is_done) {
    while (!is_done()) {
      table_->tidy();
      sql("SELECT pg_sleep(0.002)");
    }
  }

  std::unique_ptr<testing::PostgresServer> server_ = testing::PostgresServer::start();
  PostgresPlace place_;
  std::unique_ptr<StateTable> table_;
};

TEST_F(PostgresMarksWithoutIndex, GetItWhileSavesGoOnAlthoughABuildIsInterrupted) {
  PostgresConnection backup{place_, [] {}};
  backup.begin("ISOLATION LEVEL REPEATABLE READ");
  const std::string builder = " FROM pg_stat_progress_create_index WHERE phase ~ 'old snapshots'";
  EXPECT_NE(missing_index(), "");
  tidy_until([&] { return sql("SELECT" + builder) == 1; });
  ASSERT_TRUE(testing::put(*table_, "b", 1, testing::state_with_mark("b")));
  EXPECT_EQ(testing::marked_jobs(*table_), 2U);

  sql("SELECT pg_cancel_backend(pid)" + builder);
  tidy_until([&] { return missing_index().find("DROP INDEX") != std::string::npos; });
  backup.commit();
  table_ = make_postgres_table(place_);
  tidy_until([&] { return missing_index().empty(); });
  EXPECT_EQ(testing::marked_jobs(*table_), 2U);
}

TEST_F(PostgresMarksWithoutIndex, ServeARoleThatMayNotBuildItAndNameTheCure) {
  sql("CREATE ROLE guest LOGIN IN ROLE pg_read_all_data, pg_write_all_data");
  table_ = make_postgres_table({server_->url() + " user=guest", place_.schema});
  ASSERT_TRUE(testing::put(*table_, "b", 1, testing::state_with_mark("b")));
  EXPECT_EQ(testing::marked_jobs(*table_), 2U);
  EXPECT_EQ(table_->list_marks({})->rows.size(), 2U);

  const std::string cure = missing_index();
  PostgresConnection owner{{server_->url()}, [] {}};
  owner.send_alone(cure.substr(cure.find("CREATE INDEX")));
  tidy_until([&] { return owner.has_ended_alone(); });
  EXPECT_EQ(missing_index(), "");
}

}  // namespace
}  // namespace troupe::store
