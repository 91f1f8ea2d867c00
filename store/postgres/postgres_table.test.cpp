#include "store/postgres/postgres_table.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <thread>

#include "base/packed_entries.hpp"
#include "base/random.hpp"
#include "store/copy/store_copy.hpp"
#include "store/postgres/postgres_connection.hpp"
#include "store/postgres/postgres_log.hpp"
#include "store/postgres/postgres_pages.hpp"
#include "store/testing/books.hpp"
#include "store/testing/postgres_server.hpp"
#include "store/testing/table_calls.hpp"

namespace troupe::store {
namespace {

/// All tests share one server. One test of ctest's runs them.
class PostgresRequests : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    static const auto server = testing::PostgresServer::start();
    if (!server) {
      GTEST_SKIP() << "PostgreSQL is not installed";
    }
    place_ = {server->url(), "shop"};
    sql("DROP SCHEMA IF EXISTS shop CASCADE");
    table_ = make_postgres_table({place_.url + " application_name=table", place_.schema});
    ASSERT_TRUE(testing::put(*table_, "a", 1, testing::state_with_entry()));
  }

  /// Returns the first value, if there is one.
  std::string sql(const std::string& script) {
    const PostgresRows rows = PostgresConnection{place_, [] {}}.run_script(script);
    return rows.size() == 0 ? "" : rows.text(0, 0);
  }
  std::string save(std::uint64_t epoch, State state) {
    std::vector<StateTable::Save> batch{{"a", epoch, std::move(state)}};
    const auto done = table_->save(batch);
    if (!done) {
      return done.error().context;
    }
    return batch[0].is_refused ? "refused" : "saved";
  }
  /// Lets a save time out. Its server process carries it out in thaw().
  std::string save_late(State state) {
    frozen_ =
        sql("SELECT pid FROM pg_stat_activity WHERE application_name='table'"
            " ORDER BY backend_start DESC");
    ::kill(std::stoi(frozen_), SIGSTOP);
    return save(1, std::move(state));
  }
  void thaw() {
    ::kill(std::stoi(frozen_), SIGCONT);
    while (!sql("SELECT pid FROM pg_stat_activity WHERE pid=" + frozen_).empty()) {
    }
  }
  std::string rows_left() {
    return sql("SELECT (SELECT count(*) FROM troupe_state)+(SELECT count(*) FROM troupe_entry)");
  }

  /// How many rows of a table the server reads for `work`.
  template <class Work>
  int rows_read(const std::string& table, Work work) {
    PostgresConnection connection{place_, [] {}};
    connection.begin();
    work(connection);
    const std::string count =
        "SELECT idx_tup_fetch+seq_tup_read FROM pg_stat_xact_user_tables WHERE relname=";
    return std::stoi(connection.run_script(count + "'" + table + "'").text(0, 0));
  }

  const State removal_{.version = 9, .fields = {}, .is_gone = true};
  PostgresPlace place_;
  std::unique_ptr<StateTable> table_;
  std::string frozen_;
};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(PostgresRequests);
INSTANTIATE_TEST_SUITE_P(Engines, PostgresRequests,
                         ::testing::ValuesIn(secure_getenv("TROUPE_POSTGRES") != nullptr
                                                 ? std::vector<bool>{true}
                                                 : std::vector<bool>{}));

TEST_P(PostgresRequests, OpenNewNamesInTheCommitOfTheSavesBefore) {
  const auto requests = [this] { return std::stoi(sql("SELECT max(number) FROM troupe_request")); };
  std::vector<StateTable::Save> saves{{"a", 1, {.version = 2, .fields = {}}}, {"none", 1, {}}};
  std::vector<StateTable::Open> opens{{"c", 3, {}}, {"b", 2, {}}};
  const int before = requests();
  ASSERT_TRUE(table_->save_before(saves, opens).ok() && table_->open(opens).ok());
  EXPECT_EQ(requests(), before + 1);
  EXPECT_FALSE(saves[0].is_refused || opens[0].is_refused || opens[1].is_refused);
  EXPECT_TRUE(saves[1].is_refused);

  const auto other = make_postgres_table(place_);
  EXPECT_EQ(testing::opened(*other, "c", 2), "refused");
  EXPECT_EQ(testing::opened(*other, "b", 3), "0:");
  saves = {{"b", 2, testing::state_with_entry()}, {"c", 3, testing::state_with_entry()}};
  ASSERT_TRUE(table_->save(saves).ok());
  EXPECT_TRUE(saves[0].is_refused);
  EXPECT_FALSE(saves[1].is_refused);
  EXPECT_EQ(testing::opened(*table_, "c", 3), "1:6 key=1");
}

TEST_P(PostgresRequests, OnlyReadANameThatHasItsEpochUnlessItWasErased) {
  const auto requests = [this] { return std::stoi(sql("SELECT max(number) FROM troupe_request")); };
  ASSERT_TRUE(testing::put(*table_, "b", 1, testing::state_with_entry()));
  std::vector<StateTable::Save> saves{{"b", 1, {.version = 2, .fields = {}}}};
  std::vector<StateTable::Open> opens{{"a", 1, {}}, {"new", 1, {}}};
  const int before = requests();
  ASSERT_TRUE(table_->save_before(saves, opens).ok() && table_->open(opens).ok());
  EXPECT_EQ(requests(), before + 1);
  EXPECT_EQ(opens[0].state.entries, testing::state_with_entry().entries);

  ASSERT_TRUE(table_->erase("a").ok());
  ASSERT_TRUE(table_->save_before(saves, opens).ok() && table_->open(opens).ok());
  EXPECT_EQ(save(1, {.version = 1, .fields = {}}), "saved");

  ASSERT_TRUE(table_->save_before(saves, opens).ok());
  EXPECT_EQ(testing::opened(*make_postgres_table(place_), "a", 2), "1:");
  ASSERT_TRUE(table_->open(opens).ok());
  EXPECT_TRUE(opens[0].is_refused);
}

TEST_P(PostgresRequests, WriteNothingToOpenRowsThatHaveTheirEpoch) {
  // A lock changes xmax too.
  const auto written = [this] {
    return sql(
        "SELECT (max(number), (SELECT (xmin, xmax) FROM troupe_state WHERE name='a'))"
        " FROM troupe_request");
  };
  const std::string before = written();
  EXPECT_EQ(testing::opened(*table_, "a", 1), "1:6 key=1");
  std::vector<StateTable::Open> first{{"a", 1, {}}};
  std::vector<StateTable::Open> second = first;
  const auto first_opened = table_->begin_open(first);
  const auto second_opened = table_->begin_open(second);
  ASSERT_TRUE(first_opened().ok() && second_opened().ok());
  EXPECT_EQ(second[0].state.version, 1U);
  EXPECT_EQ(written(), before);
  EXPECT_EQ(save(1, testing::state_with_entry()), "saved");  // no number counts as lost

  const std::string row = "SELECT (xmin, xmax) FROM troupe_state WHERE name='a'";
  const std::string row_before = sql(row);
  std::vector<StateTable::Open> mixed{{"a", 1, {}}, {"new", 1, {}}};
  ASSERT_TRUE(table_->open(mixed).ok());
  EXPECT_FALSE(mixed[0].is_refused || mixed[1].is_refused);
  EXPECT_EQ(sql(row), row_before);
}

/// Its state has no rows of entries, and has been woken before.
class PlainWaking : public PostgresRequests {
 protected:
  void SetUp() override {
    PostgresRequests::SetUp();
    if (!IsSkipped()) {
      ASSERT_TRUE(testing::put(*table_, "p", 1, {.version = 1, .fields = {std::byte{'p'}}}));
      ASSERT_EQ(testing::opened(*table_, "p", 1), "1:p");
    }
  }
  bool was_plain() {
    return sql("SELECT query FROM pg_stat_activity WHERE application_name='table'"
               " ORDER BY query_start DESC")
        .contains("WHERE name=ANY");
  }
};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(PlainWaking);
INSTANTIATE_TEST_SUITE_P(Engines, PlainWaking,
                         ::testing::ValuesIn(secure_getenv("TROUPE_POSTGRES") != nullptr
                                                 ? std::vector<bool>{true}
                                                 : std::vector<bool>{}));

TEST_P(PlainWaking, TakesOneSmallStatementAndLeavesOtherNamesToTheLargeOnes) {
  EXPECT_EQ(testing::opened(*table_, "p", 1), "1:p");
  EXPECT_TRUE(was_plain());
  std::vector<StateTable::Open> mixed{{"p", 1, {}}, {"a", 1, {}}, {"new", 1, {}}, {"p", 1, {}}};
  ASSERT_TRUE(table_->open(mixed).ok());
  EXPECT_TRUE(std::ranges::none_of(mixed, &StateTable::Open::is_refused));
  EXPECT_EQ(mixed[0].state.version + mixed[3].state.version, 2U);
  EXPECT_EQ(mixed[1].state.entries, testing::state_with_entry().entries);
  EXPECT_EQ(testing::opened(*table_, "a", 1), "1:6 key=1");
  EXPECT_FALSE(was_plain());
}

TEST_P(PlainWaking, FencesOlderHolders) {
  const auto other = make_postgres_table(place_);
  EXPECT_EQ(testing::opened(*table_, "p", 2), "1:p");
  EXPECT_EQ(testing::opened(*other, "p", 1), "refused");
  EXPECT_EQ(testing::opened(*table_, "p", 2), "1:p");
  EXPECT_EQ(testing::opened(*other, "p", 3), "1:p");
  EXPECT_EQ(testing::opened(*table_, "p", 2), "refused");
}

TEST_P(PlainWaking, NoticesALostCommit) {
  sql("UPDATE troupe_writer SET request=request-1");
  EXPECT_EQ(testing::opened(*table_, "p", 1), "PostgreSQL: the database has lost commits");
}

TEST_P(PlainWaking, ShutsALateSaveOut) {
  EXPECT_NE(save_late({.version = 2, .fields = {std::byte{'L'}}}), "saved");
  EXPECT_EQ(testing::opened(*table_, "p", 1), "1:p");
  thaw();
  EXPECT_EQ(testing::opened(*table_, "a", 1), "1:6 key=1");
}

TEST_P(PostgresRequests, NoticeALostCommitAlsoIfTheyOnlyRead) {
  sql("UPDATE troupe_writer SET request=request-1");
  EXPECT_EQ(testing::opened(*table_, "a", 1), "PostgreSQL: the database has lost commits");
  EXPECT_EQ(testing::opened(*table_, "a", 1), "refused");
  EXPECT_EQ(testing::opened(*table_, "a", 2), "1:6 key=1");
  sql("DELETE FROM troupe_writer_head");
  EXPECT_EQ(testing::opened(*table_, "a", 2), "PostgreSQL: the database has lost commits");
}

TEST_P(PostgresRequests, KeepTheirWriterInUseAlsoIfTheyOnlyRead) {
  sql("UPDATE troupe_writer_head SET used=current_date-29");
  EXPECT_EQ(testing::opened(*table_, "a", 1), "1:6 key=1");
  EXPECT_EQ(sql("SELECT used>=current_date-1 FROM troupe_writer_head"), "t");
}

TEST_P(PostgresRequests, ShutALateSaveOutBeforeTheyRead) {
  EXPECT_NE(save_late({.version = 2, .fields = {std::byte{'L'}}}), "saved");
  EXPECT_EQ(testing::opened(*table_, "a", 1), "1:6 key=1");
  thaw();
  EXPECT_EQ(testing::opened(*table_, "a", 1), "1:6 key=1");
}

/// Fields that no compression shrinks.
State state_with_random_fields(std::uint64_t version) {
  base::Random random{1};
  State state{.version = version, .fields = base::Bytes(100'000)};
  std::ranges::generate(state.fields, [&] { return static_cast<std::byte>(random.below(256)); });
  return state;
}

TEST_P(PostgresRequests, LeaveTheSameFieldsWhereTheyAre) {
  const std::string chunks =
      "SELECT max(chunk_id) FROM " + sql("SELECT reltoastrelid::regclass FROM pg_class"
                                         " WHERE oid='troupe_state'::regclass");
  ASSERT_EQ(save(1, state_with_random_fields(2)), "saved");
  const std::string before = sql(chunks);
  std::uint64_t version = 2;
  for (const State& entries :
       {State{}, testing::state_with_items(1, 1), testing::state_with_values(1, 1, 100'000)}) {
    std::vector<StateTable::Save> batch{{"a", 1, state_with_random_fields(++version)}};
    batch[0].state.entries = entries.entries;
    batch[0].state.has_same_fields = true;
    ASSERT_TRUE(testing::write_all_ahead(*table_, batch[0]).ok() && table_->save(batch).ok());
    const State read = table_->read("a").value();
    EXPECT_EQ(read.version, version);
    EXPECT_TRUE(read.fields == batch[0].state.fields);
    EXPECT_EQ(sql(chunks), before);
  }
}

TEST_P(PostgresRequests, ImproveTheFieldsOfAnEarlierStoreIfTheirRoleMay) {
  const auto make_earlier = [this] {
    sql("DO $$ BEGIN EXECUTE replace(pg_get_functiondef('troupe_state_save'::regproc),"
        " 'coalesce(a.body, s.fields)', 'a.body'); END $$;"
        "ALTER TABLE troupe_state ALTER fields SET STORAGE EXTERNAL");
  };
  const auto improvements = [this] {
    return sql(
        "SELECT (prosrc LIKE '%coalesce(a.body%', pg_column_compression(fields))"
        " FROM pg_proc, troupe_state WHERE oid='troupe_state_save'::regproc");
  };
  std::uint64_t version = 1;
  const auto save_twice = [&] {
    State state = testing::state_with_items(++version, 1);
    state.fields.resize(100'000, static_cast<std::byte>(version));
    EXPECT_EQ(save(1, state), "saved");
    state.has_same_fields = true;
    return save(1, state);
  };
  EXPECT_EQ(save_twice(), "saved");
  EXPECT_EQ(improvements(), "(t,lz4)");

  // As if a backup were restored behind a pooler.
  make_earlier();
  EXPECT_NE(save_twice(), "saved");
  EXPECT_EQ(save_twice(), "saved");
  EXPECT_EQ(improvements(), "(t,lz4)");

  make_earlier();
  sql("DROP ROLE IF EXISTS guest; CREATE ROLE guest LOGIN; GRANT USAGE ON SCHEMA shop TO guest;"
      "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA shop TO guest");
  table_ = make_postgres_table({place_.url + " user=guest", place_.schema});
  EXPECT_EQ(save_twice(), "saved");
  EXPECT_EQ(improvements(), "(f,)");

  PostgresConnection backup{place_, [] {}};
  backup.begin();
  backup.run_script("TABLE troupe_state");
  table_ = make_postgres_table(place_);
  EXPECT_EQ(save_twice(), "saved");
  EXPECT_EQ(improvements(), "(t,)");
  backup.commit();
  for (int second = 0; second < 600; ++second) {
    table_->tidy();
  }
  EXPECT_EQ(save_twice(), "saved");
  EXPECT_EQ(improvements(), "(t,lz4)");

  make_earlier();
  table_ = make_postgres_table(
      {place_.url + " options=-cdefault_toast_compression=pglz", place_.schema});
  EXPECT_EQ(save_twice(), "saved");
  EXPECT_EQ(improvements(), "(t,)");
}

TEST_P(PostgresRequests, KeepTheirSettingsInEachNewSession) {
  constexpr const char* show =
      "SELECT concat_ws(' ', current_setting('transaction_isolation'), current_schema(),"
      " current_setting('synchronous_commit'), current_setting('enable_seqscan'))";
  const std::string others =
      " options='-c default_transaction_isolation=serializable -c synchronous_commit=off'";
  PostgresConnection connection{{place_.url + others, place_.schema}, [] {}};
  connection.keep_plan(show);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(connection.run(show).text(0, 0), "read committed shop on off");
    EXPECT_EQ(connection.run(show).text(0, 0), "read committed shop on off");
    connection.close();
  }
}

TEST_P(PostgresRequests, OpenOldNamesBesideNewOnesAsEver) {
  ASSERT_TRUE(testing::put(*table_, "old", 1, testing::state_with_entry()));
  ASSERT_TRUE(testing::put(*table_, "taken", 9, testing::state_with_entry()));
  std::vector<StateTable::Save> saves{{"a", 1, removal_}};
  std::vector<StateTable::Open> opens{{"old", 2, {}},   {"taken", 2, {}}, {"twice", 2, {}},
                                      {"twice", 3, {}}, {"new", 2, {}},   {"a", 1, {}}};
  for (int times = 0; times < 2; ++times) {  // as after an answer that was lost
    ASSERT_TRUE(table_->save_before(saves, opens).ok());
  }
  ASSERT_TRUE(table_->open(opens).ok());
  std::string answers;
  for (const StateTable::Open& each : opens) {
    answers += each.is_refused ? "refused " : std::to_string(each.state.version) + " ";
  }
  EXPECT_EQ(answers, "1 refused refused 0 0 0 ");

  saves = {{"old", 2, {.version = 2, .fields = {}}}};
  opens = {{"newer", 2, {}}, {"old", 3, {}}, {"taken", 2, {}}};
  ASSERT_TRUE(table_->save_before(saves, opens).ok() && table_->open(opens).ok());
  EXPECT_FALSE(opens[0].is_refused);
  EXPECT_EQ(opens[1].state.version, 2U);
  EXPECT_TRUE(opens[2].is_refused);
}

TEST_P(PostgresRequests, SaveAllValuesThatWereWrittenAheadOrNothing) {
  std::vector<StateTable::Save> batch{{"a", 1, testing::state_with_values(2, 3, 9'000)}};
  ASSERT_TRUE(testing::write_all_ahead(*table_, batch[0]).ok());
  EXPECT_EQ(testing::all_entries(*table_, "a").size(), 1U);
  sql("DELETE FROM troupe_entry WHERE key=(SELECT key FROM troupe_entry WHERE name='' LIMIT 1)");
  EXPECT_NE(table_->save(batch).error().context.find("are missing"), std::string::npos);
  EXPECT_EQ(table_->read("a")->version, 1U);
  for (int times = 0; times < 2; ++times) {  // as after an answer that was lost
    batch[0].ahead.clear();
    ASSERT_TRUE(testing::write_all_ahead(*table_, batch[0]).ok());
    ASSERT_TRUE(table_->save(batch).ok() && !batch[0].is_refused);
    StateStore::Entries entries = testing::all_entries(*table_, "a");
    entries.erase("key");
    EXPECT_TRUE(entries == batch[0].state.entries);
    EXPECT_EQ(rows_left(), "5");
  }
}

TEST_P(PostgresRequests, RemoveValuesWhoseSaveHasNotComeForAnHour) {
  StateTable::Save save{"a", 1, testing::state_with_values(2, 20, 100)};
  ASSERT_TRUE(testing::write_all_ahead(*table_, save).ok());
  const auto tidy_long = [this] {
    for (int second = 0; second < 70; ++second) {
      table_->tidy();
    }
  };
  tidy_long();
  EXPECT_EQ(rows_left(), "22");
  sql("UPDATE troupe_entry SET generation=generation-3700 WHERE name=''");
  tidy_long();
  EXPECT_EQ(rows_left(), "2");
}

/// 20 values of 600 KB, which the server does not compress.
State state_with_noise(std::uint64_t version) {
  State state = testing::state_with_values(version, 20, 600'000);
  base::Random random{version};
  base::Bytes noise;
  while (noise.size() < 600'000) {
    base::put_fixed(noise, random.next());
  }
  for (auto& [key, value] : state.entries) {
    value = noise;
  }
  return state;
}

TEST_P(PostgresRequests, HaveLargeValuesCompressedWithLz4) {
  ASSERT_EQ(save(1, testing::state_with_values(2, 1, 100'000)), "saved");
  EXPECT_EQ(sql("SELECT pg_column_compression(value) FROM troupe_entry WHERE length(value)>9999"),
            "lz4");
}

class EntryCounter final : public StoreVisitor {
 public:
  void on_begin(std::uint64_t /*states*/) override {}
  void on_state(const CopiedState& /*state*/) override {}
  void on_entry(const std::string& /*key*/, base::ByteView /*value*/) override { ++count; }
  void on_damage(const std::string& damage) override { ADD_FAILURE() << damage; }

  std::size_t count = 0;
};

TEST_P(PostgresRequests, HideLargeEntriesAtOnceAndLetAnyNodeDeleteThemInSlices) {
  const auto large_rows = [this] {
    return std::stoi(sql("SELECT count(*) FROM troupe_entry WHERE length(value)>9999"));
  };
  std::uint64_t epoch = 1;
  for (const std::string way : {"removal", "erasure", "save", "save with a value ahead"}) {
    SCOPED_TRACE(way);
    State state = state_with_noise(2);
    ASSERT_EQ(save(epoch, state), "saved");
    for (auto& [key, value] : state.entries) {
      value.clear();
    }
    StateTable::Save change{"a", epoch, way == "removal" ? removal_ : state};
    EXPECT_EQ(save(epoch - 1, change.state), "refused");
    EXPECT_EQ(table_->read_entries({.name = "a", .prefix = "~"})->state.entries.size(), 4U);
    if (way == "save with a value ahead") {
      change.state.entries["~value/new"] = {std::byte{1}};
      ASSERT_TRUE(testing::write_all_ahead(*table_, change).ok());
    }
    ASSERT_TRUE((way == "erasure" ? table_->erase("a") : table_->save({&change, 1})).ok());
    EXPECT_FALSE(change.is_refused);
    EXPECT_EQ(large_rows(), 20);

    // Its node dies, and another one uses the name at once.
    table_ = make_postgres_table(place_);
    State next = testing::state_with_entry();
    next.version = 2;
    ASSERT_TRUE(testing::put(*table_, "a", ++epoch, next));
    const std::size_t entries = 1 + change.ahead.size();
    EXPECT_EQ(testing::all_entries(*table_, "a").size(), entries);
    testing::Books names;
    EntryCounter exported;
    ASSERT_TRUE(export_postgres(place_, names, exported).ok());
    EXPECT_EQ(exported.count, entries);

    const auto reader = table_->make_reader();
    for (int second = 0; second < 60; ++second) {
      table_->tidy();
    }
    EXPECT_TRUE(reader->tidy());
    EXPECT_EQ(large_rows(), 13);
    while (reader->tidy()) {
    }
    EXPECT_EQ(large_rows(), 0);
  }
}

TEST_P(PostgresRequests, DeleteTheirOwnDiscardedEntriesAtTheNextTidying) {
  const auto reader = table_->make_reader();
  ASSERT_EQ(save(1, state_with_noise(2)), "saved");
  ASSERT_EQ(save(1, removal_), "saved");
  table_->tidy();
  while (reader->tidy()) {
  }
  EXPECT_EQ(rows_left(), "0");
}

class StoreCopier final : public StoreVisitor {
 public:
  explicit StoreCopier(std::unique_ptr<StoreBuilder> builder) : builder_(std::move(builder)) {}
  void on_begin(std::uint64_t /*states*/) override {}
  void on_state(const CopiedState& state) override { builder_->add_state(state, 0).value(); }
  void on_entry(const std::string& key, base::ByteView value) override {
    builder_->add_entry(key, {value.begin(), value.end()}, 0).value();
  }
  void on_damage(const std::string& damage) override { ADD_FAILURE() << damage; }
  void finish() { builder_->finish(testing::Books{}.snapshot()).value(); }

 private:
  std::unique_ptr<StoreBuilder> builder_;
};

TEST_P(PostgresRequests, CarryValuesToAFolderAndBackWithoutThoseWrittenAhead) {
  const State saved = testing::state_with_values(1, 9, std::size_t{512} << 10U);
  ASSERT_TRUE(testing::put(*table_, "system/batch/b", 1, saved));
  StateTable::Save unsaved{"a", 1, testing::state_with_values(2, 1, 100)};
  ASSERT_TRUE(testing::write_all_ahead(*table_, unsaved).ok());
  const testing::TestFolder folder{testing::fast_folder()};
  testing::Books names;
  StoreCopier to_folder{import_into_folder(folder.path() + "/shop", "shop").value()};
  export_postgres(place_, names, to_folder).value();
  to_folder.finish();
  sql("DROP SCHEMA shop CASCADE");
  StoreCopier back{import_into_postgres(place_).value()};
  export_folder(folder.path() + "/shop", names, back).value();
  back.finish();
  EXPECT_TRUE(testing::all_entries(*make_postgres_table(place_), "system/batch/b") ==
              saved.entries);
  EXPECT_EQ(rows_left(), "12");
}

TEST_P(PostgresRequests, ChangeNothingIfTheyRunAfterALaterOne) {
  EXPECT_EQ(save_late(testing::state_with_entry()), "PostgreSQL: no answer within 3 s");
  EXPECT_EQ(save(1, removal_), "saved");
  EXPECT_EQ(rows_left(), "0");
  EXPECT_EQ(testing::opened(*table_, "a", 1), "0:");
  thaw();
  EXPECT_EQ(testing::opened(*table_, "a", 1), "0:");
}

TEST_P(PostgresRequests, ReadNoEntriesOfOtherNamesOrBehindThePrefix) {
  State many = testing::state_with_entry();
  many.entries.clear();
  for (const char* key : {"from/1", "to/1", "to/2", "to0", "\xFE\xFF", "\xFE\xFF!", "\xFF!"}) {
    many.entries[key] = {std::byte{1}};
  }
  ASSERT_TRUE(testing::put(*table_, "b", 1, many) && testing::put(*table_, "c", 1, many));
  const std::pair<const char*, int> cases[] = {
      {"to/", 2}, {"once/", 0}, {"", 7}, {"\xFE\xFF", 2}, {"\xFF", 1}};
  for (const auto& each : cases) {
    const int read = rows_read("troupe_entry", [&](PostgresConnection& connection) {
      const std::vector<StateStore::EntryQuery> queries{{.name = "b", .prefix = each.first}};
      const auto page = read_entry_pages(connection, queries).at(0);
      EXPECT_EQ(std::ssize(page.value().state.entries), each.second) << each.first;
    });
    EXPECT_EQ(read, each.second) << each.first;
  }
}

TEST_P(PostgresRequests, ReadManyPagesAtOnceWithinABoundOfBytes) {
  const State values = testing::state_with_values(2, 9, 600'000);
  ASSERT_EQ(save(1, values), "saved");
  std::vector<StateStore::EntryQuery> queries{{.name = "nobody"},
                                              {.name = "a", .prefix = "~value/7"},
                                              {.name = "a", .prefix = "none/"},
                                              {.name = "a", .from = "l", .count_max = 1}};
  queries.resize(20, {.name = "a", .prefix = "~value/", .from = "~value/2"});
  const auto pages = table_->read_many_entries(queries).value();
  ASSERT_EQ(pages.size(), 7U);
  EXPECT_EQ(pages[0].error().code, base::Errc::not_found);
  std::string seen;
  for (const auto& page : std::span{pages}.subspan(1, 4)) {
    EXPECT_EQ(page.value().state.fields, values.fields);
    for (const auto& [key, value] : page.value().state.entries) {
      EXPECT_TRUE(value == values.entries.at(key));
      seen += key.back();
    }
    seen += ">" + page.value().next + " ";
  }
  EXPECT_EQ(seen, "7> > 0>~value/1 2345>~value/6 ");
}

TEST_P(PostgresRequests, ListNoStatesBehindThePrefix) {
  for (const char* name : {"b/1", "b/2", "b0", "c/1"}) {
    ASSERT_TRUE(testing::put(*table_, name, 1, testing::state_with_entry()));
  }
  const int read = rows_read("troupe_state", [](PostgresConnection& connection) {
    EXPECT_EQ(list_page_of(connection, {.prefix = "b/"}).value().rows.size(), 2U);
  });
  EXPECT_EQ(read, 2);
}

TEST_P(PostgresRequests, NoticeDamagedPackedEntries) {
  State saved{.version = 5, .fields = {}, .entries = {{"to/1", {std::byte{1}}}}};
  base::PackedEntries packer;
  packer.pack(saved.entries);
  saved.packed = packer.bytes();
  for (const char* damage : {"set_bit(packed, 64, 0)", "substr(packed, 1, 8)", "packed||'x'"}) {
    ASSERT_EQ(save(1, saved), "saved");
    EXPECT_TRUE(table_->read_entries({.name = "a"}).ok());
    sql(std::string{"UPDATE troupe_state SET packed="} + damage);
    EXPECT_EQ(table_->read_entries({.name = "a"}).error().code, base::Errc::malformed);
    std::vector<StateTable::Open> batch{{"a", 1, {}}};
    ASSERT_TRUE(table_->open(batch).ok());
    EXPECT_NE(batch[0].damage.find("'a' is damaged"), std::string::npos) << damage;
  }
}

TEST_P(PostgresRequests, RepeatARemovalWhoseAnswerWasLost) {
  EXPECT_NE(save_late(removal_), "saved");
  thaw();
  EXPECT_EQ(rows_left(), "0");
  EXPECT_TRUE(testing::put(*table_, "b", 1, testing::state_with_entry()));
  EXPECT_EQ(save(1, removal_), "saved");
}

TEST_P(PostgresRequests, RefuseAnOldHolderAfterItsSuccessorHasRemovedTheState) {
  ASSERT_TRUE(testing::put(*make_postgres_table(place_), "a", 2, removal_));
  EXPECT_EQ(save(1, testing::state_with_entry()), "refused");
  EXPECT_EQ(save(1, removal_), "refused");
  EXPECT_EQ(rows_left(), "0");
}

TEST_P(PostgresRequests, EraseNothingAfterTheirDeadlineOrAfterAChange) {
  sql("INSERT INTO troupe_writer(id) VALUES(7)");
  const auto erase = [&](const std::string& request, const std::string& seen_and_deadline) {
    return sql("SELECT troupe_state_replace('{7," + request + ",0,0}', 'a', " + seen_and_deadline +
               ", 0, '', 0, 0)");
  };
  EXPECT_THROW(erase("1", "'(1,0,1)', 'yesterday'"), PostgresError);
  EXPECT_EQ(erase("2", "'(1,0,0)', 'infinity'"), "f");
  EXPECT_EQ(erase("3", "'(1,0,1)', 'infinity'"), "t");
}

TEST_P(PostgresRequests, SetFieldsWhileAnEmptyRowIsRemovedButNotWhileItIsTakenOver) {
  const auto set_during = [this](const std::string& name, const std::string& change) {
    EXPECT_EQ(testing::opened(*table_, name, 1), "0:");
    PostgresConnection other{place_, [] {}};
    (void)other.run_script("BEGIN; " + change + " WHERE name='" + name + "'");
    std::atomic<bool> is_over = false;
    const std::jthread committer{[&] {
      while (!is_over && sql("SELECT pid FROM pg_locks WHERE NOT granted").empty()) {
      }
      (void)other.run_script("COMMIT");
    }};
    auto set = table_->set_fields(name, base::Bytes(2));
    is_over = true;
    return set;
  };
  EXPECT_TRUE(set_during("b", "DELETE FROM troupe_state").ok());
  EXPECT_EQ(table_->read("b").value().fields, base::Bytes(2));
  const auto refused = set_during("c", "UPDATE troupe_state SET epoch=2");
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, base::Errc::refused);
}

TEST_P(PostgresRequests, OverlapAndFailTogether) {
  ASSERT_TRUE(table_->ping());
  for (const bool is_lost : {false, true}) {
    sql(is_lost ? "UPDATE troupe_writer SET request=request-1" : "SELECT");
    std::vector<StateTable::Save> saves{{"a", 1, {.version = 2, .fields = {}}}};
    std::vector<StateTable::Open> opens{{"b", 1, {}}};
    const auto saved = table_->begin_save(saves);
    const auto opened = table_->begin_open(opens);
    EXPECT_EQ(saved().ok(), !is_lost);
    EXPECT_EQ(opened().ok(), !is_lost);
  }
  EXPECT_EQ(testing::opened(*table_, "a", 2), "2: key=1");
}

TEST_P(PostgresRequests, UpdateNoRowOfTheirOwnAndNameAnOldSnapshot) {
  PostgresConnection report{{place_.url + " application_name=report", place_.schema}, [] {}};
  report.begin("ISOLATION LEVEL REPEATABLE READ");
  testing::Books books;
  const auto log = make_postgres_log({.place = place_}, books);
  const auto places = [&] {
    EXPECT_TRUE(log->append(base::as_bytes("a 1")).ok());
    return sql("SELECT (w.ctid, l.ctid) FROM troupe_writer_head w, troupe_log_head l");
  };
  const std::string before = places();
  for (int i = 0; i < 300; ++i) {
    ASSERT_EQ(save(1, testing::state_with_entry()), "saved");
  }
  EXPECT_EQ(places(), before);
  EXPECT_LT(std::stoi(sql("SELECT count(*) FROM troupe_request")), 256);
  const auto old_snapshot = [&] {
    for (int i = 0; i < 10; ++i) {
      table_->tidy();
    }
    return table_->old_snapshot();
  };
  EXPECT_EQ(old_snapshot(), "");
  // Each block that may fail has a transaction number of its own.
  sql("CREATE TABLE t(); DO 'BEGIN FOR i IN 1..5000 LOOP BEGIN INSERT INTO t DEFAULT VALUES;"
      " EXCEPTION WHEN others THEN END; END LOOP; END'");
  EXPECT_NE(old_snapshot().find("application 'report'"), std::string::npos);
  report.commit();
  EXPECT_EQ(old_snapshot(), "");
}

TEST_P(PostgresRequests, NameTheSlotOfAStandbyWithAnOldSnapshotAlsoAfterItsDeath) {
  const std::string start =
      "START_REPLICATION SLOT spare PHYSICAL " +
      sql("SELECT lsn FROM pg_create_physical_replication_slot('spare', true)");
  std::unique_ptr<PGconn, void (*)(PGconn*)> standby{
      PQconnectdb((place_.url + " replication=true").c_str()), PQfinish};
  PQclear(PQexec(standby.get(), start.c_str()));
  // Hot standby feedback: a time, and the oldest transactions for tables and for the catalog.
  std::string feedback = "h" + to_bigint(0);
  put_big_endian(feedback, std::stoull(sql("SELECT txid_current()")), 4);
  feedback.append(12, '\0');
  ASSERT_EQ(PQputCopyData(standby.get(), feedback.data(), static_cast<int>(feedback.size())), 1)
      << PQerrorMessage(standby.get());
  ASSERT_EQ(PQflush(standby.get()), 0);
  while (sql("SELECT xmin FROM pg_replication_slots").empty()) {
  }
  const auto old_snapshot = [&] {
    for (int i = 0; i < 10; ++i) {
      table_->tidy();
    }
    return table_->old_snapshot();
  };
  EXPECT_EQ(old_snapshot(), "");
  sql("CREATE TABLE t(); DO 'BEGIN FOR i IN 1..5000 LOOP BEGIN INSERT INTO t DEFAULT VALUES;"
      " EXCEPTION WHEN others THEN END; END LOOP; END'");
  EXPECT_EQ(old_snapshot(), "the replication slot 'spare' (in use)");
  standby.reset();
  while (sql("SELECT active FROM pg_replication_slots") == "t") {
  }
  EXPECT_EQ(old_snapshot(), "the replication slot 'spare' (not in use)");
  sql("SELECT pg_drop_replication_slot('spare')");
  EXPECT_EQ(old_snapshot(), "");
}

TEST_P(PostgresRequests, RefuseOldEpochsAfterALostCommit) {
  sql("UPDATE troupe_writer SET request=request-1");
  EXPECT_EQ(save(1, removal_), "PostgreSQL: the database has lost commits");
  EXPECT_EQ(save(1, removal_), "refused");
  EXPECT_EQ(testing::opened(*table_, "a", 1), "refused");
  EXPECT_EQ(testing::opened(*table_, "a", 2), "1:6 key=1");
}

TEST_P(PostgresRequests, NoticeLostEntriesOfTheLogAlsoIfOthersHaveTheirNumbers) {
  testing::Books books;
  const auto log = make_postgres_log({.place = place_}, books);
  ASSERT_TRUE(log->append(base::as_bytes("lost 1")).ok() && log->read().ok());
  sql("UPDATE troupe_log_entry SET entry='other 1', mark=DEFAULT");
  ASSERT_TRUE(log->read().ok());
  EXPECT_EQ(books.count("lost"), 0U);
  EXPECT_EQ(books.count("other"), 1U);
}

TEST_P(PostgresRequests, EndTheRequestOfANodeThatFrozeBeforeItsLastBytes) {
  const std::unique_ptr<PGconn, void (*)(PGconn*)> frozen{PQconnectdb(place_.url.c_str()),
                                                          PQfinish};
  PQenterPipelineMode(frozen.get());
  PQsendQueryParams(frozen.get(), "/*troupe*/UPDATE shop.troupe_state SET fields='x'", 0, nullptr,
                    nullptr, nullptr, nullptr, 0);
  PQsendFlushRequest(frozen.get());
  PQflush(frozen.get());
  PQclear(PQgetResult(frozen.get()));
  EXPECT_NE(testing::opened(*table_, "a", 2), "1:6 key=1");
  (void)testing::opened(*table_, "a", 2);  // on a busy machine, the first ended at its deadline
  EXPECT_EQ(testing::opened(*table_, "a", 2), "1:6 key=1");
}

}  // namespace
}  // namespace troupe::store
