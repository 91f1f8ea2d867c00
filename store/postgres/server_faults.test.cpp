#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "store/postgres/postgres_connection.hpp"
#include "store/postgres/postgres_table.hpp"
#include "store/testing/fault_run.hpp"
#include "store/testing/postgres_server.hpp"

namespace troupe::store {
namespace {

/// The parameter says how many calls in a row fail.
class PostgresFaults : public ::testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    static const auto server = testing::PostgresServer::start();
    if (!server) {
      GTEST_SKIP() << "PostgreSQL is not installed";
    }
    place_ = {server->url(), "shop"};
  }

  /// Lets the first call of a trigger do `fault`, then the second, and so on to the last. A
  /// sequence counts them, because no rollback takes that back. Returns how many saves were
  /// refused.
  int fail_each(const std::string& trigger, const std::string& fault) {
    PostgresConnection admin{place_, [] {}};
    admin.run_script("DROP SCHEMA IF EXISTS shop CASCADE");
    const auto table = make_postgres_table(place_);
    testing::FaultRun::prepare(*table);
    admin.run_script(
        fmt::format("CREATE SEQUENCE calls MINVALUE -1000;"
                    "CREATE FUNCTION fault() RETURNS trigger LANGUAGE plpgsql AS $$"
                    " DECLARE number bigint := nextval('calls'); BEGIN"
                    " IF number BETWEEN 0 AND {} THEN {}; END IF; RETURN NEW; END $$;"
                    "CREATE {} EXECUTE FUNCTION fault()",
                    GetParam() - 1, fault, trigger));
    int refusals = 0;
    int first = 1;
    for (bool has_struck = true; has_struck && !HasFailure(); ++first) {
      SCOPED_TRACE("from call " + std::to_string(first));
      admin.run_script(
          "SELECT setval('calls', 1000); DELETE FROM troupe_entry; DELETE FROM troupe_state");
      testing::FaultRun::prepare(*table);
      admin.run_script(fmt::format("SELECT setval('calls', -{})", first));
      testing::FaultRun run;
      run.hold(*table, 2);
      EXPECT_EQ(run.compare(*table), 0);
      refusals += run.refusals();
      has_struck = admin.run_script("SELECT last_value>=0 FROM calls").text(0, 0) == "t";
    }
    EXPECT_GT(first, 5);
    return refusals;
  }

  const std::string at_commit_ =
      "CONSTRAINT TRIGGER fault AFTER INSERT ON troupe_request INITIALLY DEFERRED FOR EACH ROW";
  PostgresPlace place_;
};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(PostgresFaults);
INSTANTIATE_TEST_SUITE_P(Engines, PostgresFaults,
                         ::testing::ValuesIn(secure_getenv("TROUPE_POSTGRES") != nullptr
                                                 ? std::vector<int>{1, 3}
                                                 : std::vector<int>{}));

TEST_P(PostgresFaults, LoseNothingWhicheverStatementFails) {
  EXPECT_EQ(fail_each("TRIGGER fault BEFORE UPDATE ON troupe_state", "RAISE io_error"), 0);
}

TEST_P(PostgresFaults, LoseNothingWhicheverRowBreaksAConstraint) {
  EXPECT_EQ(fail_each("TRIGGER fault AFTER INSERT OR UPDATE OR DELETE ON troupe_entry FOR EACH ROW",
                      "RAISE check_violation"),
            0);
}

TEST_P(PostgresFaults, LoseNothingWhicheverCommitFails) {
  EXPECT_EQ(fail_each(at_commit_, "RAISE disk_full"), 0);
}

TEST_P(PostgresFaults, LoseNothingWheneverTheConnectionEnds) {
  EXPECT_EQ(fail_each(at_commit_, "PERFORM pg_terminate_backend(pg_backend_pid())"), 0);
}

// A save also misses its row if another transaction updates that at the same moment.
TEST_P(PostgresFaults, StoreNoSaveBehindOneThatHasMissedItsRow) {
  EXPECT_GT(fail_each("TRIGGER fault BEFORE UPDATE OF version ON troupe_state FOR EACH ROW",
                      "RETURN NULL"),
            0);
}

}  // namespace
}  // namespace troupe::store
