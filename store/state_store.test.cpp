// The conformance suite: what every StateStore does, whatever keeps the states.
#include "base/state_store.hpp"

#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <set>

#include "base/expiry_list.hpp"
#include "base/name_hash.hpp"
#include "base/packed_entries.hpp"
#include "base/waiting_list.hpp"
#include "store/commit_thread.hpp"
#include "store/postgres/postgres_table.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/testing/postgres_server.hpp"
#include "store/testing/simulated_store.hpp"
#include "store/testing/state_store_medium.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

using base::Errc;
using testing::MakeMedium;
using testing::StateMedium;
using testing::StoreProcess;

class SimulatedMedium final : public StateMedium {
 public:
  std::unique_ptr<StoreProcess> start() override {
    class Process final : public StoreProcess {
     public:
      explicit Process(SimulatedMedium& medium)
          : clock_(medium.clock_), store_(medium.database_, clock_, medium.random_.split()) {}
      StateStore& store() override { return store_.store(); }
      void run() override {
        while (store_.next_event() != base::time_never) {
          clock_.set(store_.next_event());
          store_.run_until(clock_.now());
        }
      }

     private:
      base::ManualClock& clock_;
      testing::SimulatedStore store_;
    };
    return std::make_unique<Process>(*this);
  }

  void stop_database() override { database_.is_away = true; }
  void start_database() override { database_.is_away = false; }

 private:
  base::Random random_{1};
  base::ManualClock clock_;
  testing::SimulatedDatabase database_{random_.split()};
};

class ThreadProcess final : public StoreProcess {
 public:
  explicit ThreadProcess(std::unique_ptr<StateTable> table)
      : thread_(std::move(table), clock_, base::Random{1}) {}
  StateStore& store() override { return thread_.store(); }

 private:
  base::SteadyClock clock_;
  CommitThread thread_;
};

class SqliteMedium final : public StateMedium {
 public:
  std::unique_ptr<StoreProcess> start() override {
    return std::make_unique<ThreadProcess>(open_sqlite_table(folder_.path()).value());
  }

 private:
  testing::TestFolder folder_{testing::fast_folder()};
};

/// All media of a test program share one server, which takes a second to start.
class PostgresMedium final : public StateMedium {
 public:
  static std::unique_ptr<StateMedium> make() {
    static const std::unique_ptr<testing::PostgresServer> server = testing::PostgresServer::start();
    if (!server) {
      return nullptr;
    }
    server->run("DROP TABLE IF EXISTS troupe_store, troupe_state, troupe_entry");
    return std::make_unique<PostgresMedium>(*server);
  }
  explicit PostgresMedium(testing::PostgresServer& server) : server_(server) {}
  std::unique_ptr<StoreProcess> start() override {
    return std::make_unique<ThreadProcess>(make_postgres_table({server_.url()}));
  }
  void stop_database() override { server_.stop(); }
  void start_database() override { server_.start_again(); }

 private:
  testing::PostgresServer& server_;
};

struct Engine {
  std::string name;
  MakeMedium make;
};
void PrintTo(const Engine& engine, std::ostream* out) {
  *out << engine.name;
}

class StateStoreSuite : public ::testing::TestWithParam<Engine> {
 protected:
  void SetUp() override {
    medium_ = GetParam().make();
    if (!medium_) {
      GTEST_SKIP() << GetParam().name << " is not installed";
    }
    a_ = medium_->start();
    b_ = medium_->start();
  }

  std::unique_ptr<StateMedium> medium_;
  std::unique_ptr<StoreProcess> a_;
  std::unique_ptr<StoreProcess> b_;
};

/// PostgreSQL has a test of ctest's that runs the whole suite with one server.
std::vector<Engine> engines() {
  if (std::getenv("TROUPE_POSTGRES") != nullptr) {
    return {{"Postgres", PostgresMedium::make}};
  }
  return {{"Simulated", [] { return std::make_unique<SimulatedMedium>(); }},
          {"Sqlite", [] { return std::make_unique<SqliteMedium>(); }}};
}

INSTANTIATE_TEST_SUITE_P(Engines, StateStoreSuite, ::testing::ValuesIn(engines()),
                         [](const auto& parameter) { return parameter.param.name; });

State state(std::uint64_t version, std::string_view text) {
  const base::ByteView bytes = base::as_bytes(text);
  return {version, {bytes.begin(), bytes.end()}};
}
std::string text(const base::Result<State>& state) {
  return state ? std::to_string(state->version) + ":" + std::string{base::as_text(state->fields)}
               : std::string{base::to_string(state.error().code)};
}

constexpr base::WallTime expired_due = base::ExpiryList::first_due + base::Duration{5};

void store_expired(StoreProcess& process, const std::string& name, State saved = state(1, "over"),
                   std::uint64_t epoch = 1) {
  saved.due = expired_due;
  ASSERT_TRUE(process.open(name, epoch).ok());
  ASSERT_TRUE(process.save(name, epoch, std::move(saved)).ok());
}

TEST_P(StateStoreSuite, ShowsTheFieldsOfAnExpiredStateOnlyIfNothingElseCounts) {
  using base::ExpiredState;
  State packed = state(1, "p");
  base::PackedEntries packer;
  StateStore::Entries answer{{"once/1", {std::byte{1}}}};
  packer.pack(answer);
  packed.packed = packer.bytes();
  store_expired(*a_, "answer", packed);
  store_expired(*a_, "bare", state(3, "b"));
  store_expired(*a_, "entry", testing::state_with_entry());
  store_expired(*a_, "few", testing::state_with_values(1, ExpiredState::entries_max, 9));
  store_expired(*a_, "large", state(1, std::string(ExpiredState::field_bytes_max + 1, '.')));
  store_expired(*a_, "many", testing::state_with_values(1, ExpiredState::entries_max + 1, 9));
  store_expired(*a_, "mark", testing::state_with_mark("mark"));
  store_expired(*a_, "set");
  ASSERT_TRUE(a_->set_fields("set", {std::byte{'s'}}).ok());
  StateStore::DueQuery query{base::MarkQuery{}.slots, expired_due};
  const auto page = b_->list_expired(query).value();
  std::string shown;
  for (const ExpiredState& each : page) {
    shown += each.due.name + "=" + std::string{base::as_text(each.fields)} +
             (each.has_marks ? "! " : " ");
  }
  EXPECT_EQ(shown, "answer= bare=b entry= few=v large= many= mark=m! set= ");
  query.after = page.at(0).due;
  query.count_max = 1;
  EXPECT_EQ(b_->list_expired(query).value().back().version, 3U);
  query.until -= base::Duration{1};
  EXPECT_TRUE(b_->list_expired(query).value().empty());
}

TEST_P(StateStoreSuite, RemovesUnchangedStatesWithAllTheirEntriesAndCopies) {
  store_expired(*b_, "own", testing::state_with_values(1, 3, 5'000), 2);
  store_expired(*a_, "inherited", testing::state_with_mark("inherited"));
  store_expired(*a_, "moved", testing::state_with_values(1, 1, 9));
  ASSERT_TRUE(b_->open("moved", 2).ok());
  std::vector<base::StateRemoval> all;
  for (const char* name : {"own", "inherited", "moved", "unknown"}) {
    all.push_back({{expired_due, name}, 1, 2});
  }
  EXPECT_EQ(b_->remove_unchanged(all).value(), 3U);
  EXPECT_EQ(b_->remove_unchanged(all).value(), 0U);
  EXPECT_TRUE(a_->list_expired({base::MarkQuery{}.slots, expired_due}).value().empty());
  EXPECT_TRUE(a_->list_marks({}).value().rows.empty());
  EXPECT_EQ(a_->save("inherited", 1, state(2, "late")).error().code, Errc::refused);
  for (const base::StateRemoval& each : all) {
    EXPECT_EQ(text(a_->read(each.due.name)), "not_found");
    EXPECT_EQ(text(b_->open(each.due.name, 2)), "0:");
    ASSERT_TRUE(b_->save(each.due.name, 2, state(1, "anew")).ok());
    EXPECT_TRUE(testing::all_entries(*a_, each.due.name).empty()) << each.due.name;
  }
  EXPECT_EQ(b_->remove_unchanged(all).value(), 0U) << "a new state may have the same version";
}

TEST_P(StateStoreSuite, RemovesNoStateThatWasChangedOrHasALaterHolder) {
  std::vector<base::StateRemoval> all;
  for (const char* name : {"saved", "taken", "set"}) {
    store_expired(*a_, name);
    all.push_back({{expired_due, name}, 1, 1});
  }
  store_expired(*a_, "saved", state(2, "retried"));
  ASSERT_TRUE(b_->open("taken", 2).ok());
  ASSERT_TRUE(b_->set_fields("set", {std::byte{'s'}}).ok());
  EXPECT_EQ(a_->remove_unchanged(all).value(), 0U);
  EXPECT_EQ(a_->list("").value().size(), 3U);
  EXPECT_TRUE(b_->save("taken", 2, state(2, "goes on")).ok());
}

TEST_P(StateStoreSuite, OpensANameOnlyAfterItsRemoval) {
  store_expired(*a_, "reused");
  ASSERT_TRUE(a_->open("busy", 1).ok());
  a_->store().save("busy", 1, state(1, "beside it"), [](const auto&) {});
  a_->expiry().remove_unchanged({{{expired_due, "reused"}, 1, 1}}, [](const auto&) {});
  EXPECT_EQ(text(a_->open("reused", 1)), "0:");
  EXPECT_TRUE(a_->save("reused", 1, state(1, "anew")).ok());
}

TEST_P(StateStoreSuite, RefusesWhatAnOldHolderWritesLate) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  ASSERT_TRUE(a_->save("hits", 1, state(1, "6")).ok());
  EXPECT_EQ(text(b_->open("hits", 2)), "1:6");
  ASSERT_TRUE(b_->save("hits", 2, state(2, "12")).ok());
  EXPECT_EQ(a_->save("hits", 1, state(3, "7")).error().code, Errc::refused);
  b_.reset();
  EXPECT_EQ(text(medium_->start()->open("hits", 3)), "2:12");
}

TEST_P(StateStoreSuite, RefusesAnOldHolderAlsoBeforeItsSuccessorHasSaved) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  ASSERT_TRUE(a_->save("hits", 1, state(1, "6")).ok());
  ASSERT_TRUE(b_->open("hits", 2).ok());
  EXPECT_EQ(a_->save("hits", 1, state(2, "7")).error().code, Errc::refused);
  EXPECT_EQ(a_->open("hits", 1).error().code, Errc::refused);
  b_.reset();
  EXPECT_EQ(text(a_->open("hits", 3)), "1:6");
}

TEST_P(StateStoreSuite, BeginsWithNothing) {
  EXPECT_EQ(text(a_->open("hits", 5)), "0:");
  EXPECT_EQ(text(a_->read("hits")), "not_found");
  EXPECT_EQ(a_->list("").value().size(), 0U);
}

TEST_P(StateStoreSuite, RepeatsAnOpeningOrASaveWithoutHarm) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(a_->save("hits", 1, state(1, "6")).ok());
    EXPECT_EQ(text(a_->open("hits", 1)), "1:6");
  }
}

TEST_P(StateStoreSuite, GoesOnByItselfAfterTheDatabaseWasKilled) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  ASSERT_TRUE(a_->save("hits", 1, state(1, "6")).ok());
  medium_->stop_database();
  std::promise<bool> saved;
  a_->store().save("hits", 1, state(2, "7"), [&](const auto& r) { saved.set_value(r.ok()); });
  medium_->start_database();
  a_->run();
  EXPECT_TRUE(saved.get_future().get());
  EXPECT_EQ(text(b_->open("hits", 2)), "2:7");
}

TEST_P(StateStoreSuite, RefusesASaveWithoutHinderingOthersOfItsBatch) {
  for (const char* const name : {"x", "y", "z"}) {
    ASSERT_TRUE(a_->open(name, 1).ok());
  }
  ASSERT_TRUE(b_->open("y", 2).ok());
  std::promise<void> all;
  std::string answers;
  for (const char* const name : {"x", "y", "z"}) {
    a_->store().save(name, 1, state(1, "new"), [&, name](const base::Result<void>& saved) {
      answers += saved ? name : "-";
      if (answers.size() == 3) {
        all.set_value();
      }
    });
  }
  a_->run();
  all.get_future().get();
  EXPECT_EQ(answers, "x-z");
  EXPECT_EQ(text(b_->read("x")), "1:new");
  EXPECT_EQ(text(b_->read("y")), "not_found");
  EXPECT_EQ(text(b_->read("z")), "1:new");
}

TEST_P(StateStoreSuite, KeepsTheNewestOfManySavesAndAnswersEach) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  constexpr std::uint64_t saves = 500;
  std::promise<void> all;
  std::uint64_t answered = 0;
  for (std::uint64_t i = 1; i <= saves; ++i) {
    a_->store().save("hits", 1, state(i, std::to_string(i)), [&, i](const base::Result<void>& r) {
      EXPECT_TRUE(r.ok());
      EXPECT_EQ(++answered, i);
      if (i == saves) {
        all.set_value();
      }
    });
  }
  a_->run();
  all.get_future().get();
  EXPECT_EQ(text(b_->read("hits")), "500:500");
}

State with_entries(std::uint64_t version, std::vector<std::pair<std::string, std::string>> all) {
  State to = state(version, "");
  for (const auto& [key, value] : all) {
    to.entries[key] = state(0, value).fields;
  }
  return to;
}
/// What a new holder finds beside the fields.
std::string entries(const base::Result<State>& state) {
  std::string all;
  for (const auto& [key, value] : state.value().entries) {
    all += key + "=" + std::string{base::as_text(value)} + " ";
  }
  return all;
}

TEST_P(StateStoreSuite, KeepsEntriesThatALaterSaveDoesNotChange) {
  EXPECT_EQ(entries(a_->open("hits", 1)), "");
  ASSERT_TRUE(a_->save("hits", 1, with_entries(1, {{"x", "1"}, {"größe", "9"}})).ok());
  EXPECT_EQ(entries(b_->open("hits", 2)), "größe=9 x=1 ");
  EXPECT_FALSE(a_->save("hits", 1, with_entries(2, {{"x", "late"}, {"z", "late"}})).ok());
  ASSERT_TRUE(b_->save("hits", 2, with_entries(2, {{"x", "2"}, {"y", "1"}})).ok());
  ASSERT_TRUE(b_->save("hits", 2, state(3, "new")).ok());
  b_.reset();
  const auto opened = a_->open("hits", 3);
  EXPECT_EQ(text(opened), "3:new");
  EXPECT_EQ(entries(opened), "größe=9 x=2 y=1 ");
  EXPECT_EQ(entries(a_->open("hits", 3)), "größe=9 x=2 y=1 ") << "the answer may have been lost";
  EXPECT_EQ(entries(a_->open("other", 3)), "");
}

TEST_P(StateStoreSuite, KeepsTheEntriesOfSavesThatAreStoredTogether) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  constexpr std::uint64_t saves = 500;
  std::promise<void> all;
  for (std::uint64_t i = 1; i <= saves; ++i) {
    const std::string value = std::to_string(i);
    a_->store().save("hits", 1, with_entries(i, {{std::to_string(i % 100), value}}),
                     [&, i](const base::Result<void>&) {
                       if (i == saves) {
                         all.set_value();
                       }
                     });
  }
  a_->run();
  all.get_future().get();
  const auto opened = b_->open("hits", 2).value();
  EXPECT_EQ(opened.entries.size(), 100U);
  for (const auto& [key, value] : opened.entries) {
    EXPECT_EQ(base::as_text(value), key == "0" ? "500" : std::to_string(400 + std::stoi(key)));
  }
}

TEST_P(StateStoreSuite, ErasesEntriesWithTheirState) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  ASSERT_TRUE(a_->save("hits", 1, with_entries(1, {{"x", "1"}, {"y", "1"}})).ok());
  ASSERT_TRUE(b_->erase("hits").ok());
  EXPECT_EQ(entries(a_->open("hits", 2)), "");
  ASSERT_TRUE(a_->save("hits", 2, with_entries(1, {{"y", "2"}})).ok());
  EXPECT_EQ(entries(b_->open("hits", 3)), "y=2 ");
}

TEST_P(StateStoreSuite, ForgetsAnErasedStateAndStopsItsHolder) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  ASSERT_TRUE(a_->save("hits", 1, state(1, "6")).ok());
  EXPECT_TRUE(b_->erase("hits").ok());
  EXPECT_EQ(b_->erase("hits").error().code, Errc::not_found);
  EXPECT_EQ(text(a_->read("hits")), "not_found");
  EXPECT_EQ(a_->save("hits", 1, state(2, "7")).error().code, Errc::refused);
  EXPECT_EQ(text(a_->open("hits", 2)), "0:");
  EXPECT_TRUE(a_->save("hits", 2, state(1, "1")).ok());
  EXPECT_EQ(text(b_->read("hits")), "1:1");
}

TEST_P(StateStoreSuite, OpensAnErasedNameAgainWithTheSameEpoch) {
  for (StoreProcess* const eraser : {b_.get(), a_.get(), b_.get(), b_.get()}) {
    const auto opened = a_->open("hits", 1);
    EXPECT_EQ(text(opened), "0:");
    EXPECT_EQ(entries(opened), "");
    ASSERT_TRUE(a_->save("hits", 1, with_entries(5, {{"x", "1"}})).ok());
    EXPECT_EQ(text(b_->read("hits")), "5:");
    ASSERT_TRUE(eraser->erase("hits").ok());
    EXPECT_EQ(a_->save("hits", 1, with_entries(6, {{"y", "1"}})).error().code, Errc::refused);
  }
  ASSERT_TRUE(a_->open("hits", 1).ok());
  ASSERT_TRUE(a_->save("hits", 1, state(1, "new")).ok());
  EXPECT_EQ(text(b_->open("hits", 2)), "1:new");
}

TEST_P(StateStoreSuite, DeletesEntriesWhoseValueIsEmpty) {
  const std::string binary{"k\0\xff", 3};
  ASSERT_TRUE(a_->open("hits", 1).ok());
  ASSERT_TRUE(a_->save("hits", 1, with_entries(1, {{"", "0"}, {"k", "1"}, {binary, "2"}})).ok());
  ASSERT_TRUE(b_->open("hits", 2).ok());
  EXPECT_FALSE(a_->save("hits", 1, with_entries(2, {{binary, ""}})).ok());
  ASSERT_TRUE(b_->save("hits", 2, with_entries(2, {{"k", ""}, {"unknown", ""}})).ok());
  EXPECT_EQ(entries(b_->open("hits", 2)), "=0 " + binary + "=2 ");
  EXPECT_EQ(entries(a_->open("hits", 3)), "=0 " + binary + "=2 ");
}

base::WallTime at_second(int second) {
  return base::WallTime{std::chrono::seconds{second}};
}
void save_due(StoreProcess& process, const std::string& name, std::uint64_t epoch,
              base::WallTime due) {
  ASSERT_TRUE(process.open(name, epoch).ok());
  ASSERT_TRUE(process.save(name, epoch, {.version = epoch, .fields = {}, .due = due}).ok());
}
/// All pages, each with a "|" behind it.
std::string due_names(StoreProcess& process, StateStore::DueQuery query) {
  std::string names;
  for (bool is_full = true; is_full; names += '|') {
    const auto page = process.list_due(query).value();
    for (const StateStore::Due& due : page) {
      names += due.name;
      query.after = due;
    }
    is_full = page.size() == query.count_max;
  }
  return names;
}

TEST_P(StateStoreSuite, ListsDueStatesOfSomeSlotsInPagesTheOldestFirst) {
  save_due(*a_, "a", 1, at_second(3));
  save_due(*b_, "b", 1, at_second(2));
  save_due(*a_, "c", 1, at_second(2));
  save_due(*b_, "d", 1, at_second(-1));
  save_due(*a_, "e", 1, StateStore::never_due);
  save_due(*a_, "f", 1, at_second(4));
  StateStore::DueQuery query{.until = at_second(3), .count_max = 2};
  EXPECT_EQ(due_names(*a_, query), "|");
  query.slots.set();
  EXPECT_EQ(due_names(*a_, query), "db|ca||");
  query.until = StateStore::never_due;
  EXPECT_EQ(due_names(*b_, query), "db|ca|f|");
  query.slots.reset().set(base::slot_of_name("c"));
  EXPECT_EQ(due_names(*b_, query), "c|");
}

TEST_P(StateStoreSuite, TakesTheDueTimeOfTheNewestState) {
  for (const char* const name : {"done", "erased", "later", "moved", "stays"}) {
    save_due(*a_, name, 1, at_second(1));
  }
  save_due(*b_, "done", 2, StateStore::never_due);
  save_due(*b_, "later", 2, at_second(9));
  ASSERT_TRUE(b_->erase("erased").ok());
  EXPECT_EQ(b_->open("moved", 2).value().due, at_second(1));
  EXPECT_EQ(a_->read("later").value().due, at_second(9));
  StateStore::DueQuery query{.until = at_second(5), .count_max = 1};
  query.slots.set();
  EXPECT_EQ(due_names(*b_, query), "moved|stays||");
  EXPECT_EQ(due_names(*a_, query), "moved|stays||");
}

TEST_P(StateStoreSuite, KeepsTheNamesWhoseNewestStateIsDueAtOnce) {
  for (const char* const name : {"owes", "done", "erased", "moved"}) {
    save_due(*a_, name, 1, StateStore::due_at_once);
  }
  save_due(*a_, "waits", 1, base::WaitingList{7}.due());
  save_due(*b_, "done", 2, at_second(1));
  ASSERT_TRUE(b_->erase("erased").ok());
  ASSERT_TRUE(b_->open("moved", 2).ok());
  EXPECT_EQ(a_->keep_due_at_once({"owes", "none", "done", "erased", "moved", "waits"}).value(),
            (std::vector<std::string>{"owes", "moved", "waits"}));
}

TEST_P(StateStoreSuite, KeepsTheDueOnesAmongManyNamesHoweverManyOthersAreDue) {
  std::vector<std::string> names(100);
  for (std::size_t i = 0; i < names.size(); ++i) {
    names[i] = "z" + std::to_string(i);
  }
  save_due(*a_, "z7", 1, StateStore::due_at_once);
  save_due(*a_, "z8", 1, at_second(1));
  save_due(*a_, "z9", 1, base::WaitingList{7}.due());
  for (int others = 0; others < 102; ++others) {
    ASSERT_EQ(a_->keep_due_at_once(names).value(), (std::vector<std::string>{"z7", "z9"})) << others;
    save_due(*a_, "a" + std::to_string(others), 1,
             others % 2 == 0 ? StateStore::due_at_once : base::WaitingList{3}.due());
  }
}

TEST_P(StateStoreSuite, ListsNamesByPrefix) {
  std::uint64_t epoch = 0;
  for (const char* const name : {"cart/2", "cart/1", "cart_3", "caru", "ca'rt", "größe"}) {
    StoreProcess& process = epoch % 2 == 0 ? *a_ : *b_;
    ASSERT_TRUE(process.open(name, ++epoch).ok());
    ASSERT_TRUE(process.save(name, epoch, state(7, name)).ok());
  }
  ASSERT_TRUE(b_->open("cart/1", 9).ok());
  const auto rows = a_->list("cart/").value();
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_EQ(rows[0].name, "cart/1");
  EXPECT_EQ(rows[0].epoch, 9U);
  EXPECT_EQ(rows[0].bytes, 6U);
  EXPECT_EQ(rows[1].name, "cart/2");
  EXPECT_EQ(rows[1].version, 7U);
  EXPECT_EQ(a_->list("").value().size(), 6U);
  EXPECT_EQ(text(b_->read("größe")), "7:größe");
}

TEST_P(StateStoreSuite, ListsInPagesAndLeavesOutStatesWithoutFields) {
  for (const std::string name : {"a", "b/", "b/1", "b/2", "b/3", "b/4", "b/\xff", "c"}) {
    ASSERT_TRUE(a_->open(name, 1).ok());
    ASSERT_TRUE(a_->save(name, 1, state(1, name == "b/2" ? "" : "old")).ok());
  }
  ASSERT_TRUE(b_->open("b/3", 2).ok());
  ASSERT_TRUE(b_->save("b/3", 2, state(2, "new")).ok());
  ASSERT_TRUE(b_->erase("b/4").ok());
  StateStore::PageQuery query{.prefix = "b/", .count_max = 2, .with_fields = true};
  std::string all;
  do {
    const auto page = a_->list_page(query).value();
    EXPECT_LE(page.rows.size(), 2U);
    for (const auto& row : page.rows) {
      all += row.name + "=" + std::string{base::as_text(row.fields)} + " ";
    }
    query.after = page.next;
  } while (!query.after.empty());
  EXPECT_EQ(all, "b/=old b/1=old b/3=new b/\xff=old ");
}

TEST_P(StateStoreSuite, EndsAPageThatHasManyBytes) {
  const std::string large(StateStore::page_bytes_max / 2, 'x');
  for (const char* const name : {"a", "b", "c"}) {
    ASSERT_TRUE(a_->open(name, 1).ok());
    ASSERT_TRUE(a_->save(name, 1, state(1, large)).ok());
  }
  EXPECT_EQ(b_->list_page({.with_fields = true}).value().next, "b");
  EXPECT_EQ(b_->list_page({}).value().rows.size(), 3U);
  ASSERT_TRUE(a_->save("a", 1, with_entries(2, {{"x", large}, {"y", large}, {"z", large}})).ok());
  EXPECT_EQ(b_->read_entries({.name = "a"}).value().next, "z");
}

TEST_P(StateStoreSuite, ReadsEntriesInPagesWithoutTakingTheNameOver) {
  ASSERT_TRUE(a_->open("hits", 1).ok());
  EXPECT_EQ(b_->read_entries({.name = "hits"}).error().code, Errc::not_found);
  const State saved =
      with_entries(1, {{"a", "0"}, {"m/1", "1"}, {"m/2", "2"}, {"m/3", "3"}, {"z", "4"}});
  ASSERT_TRUE(a_->save("hits", 1, saved).ok());
  const auto first = b_->read_entries({"hits", "m/", "", 2}).value();
  EXPECT_EQ(entries(first.state), "m/1=1 m/2=2 ");
  const auto last = b_->read_entries({"hits", "m/", first.next, 1}).value();
  EXPECT_EQ(entries(last.state), "m/3=3 ");
  EXPECT_EQ(last.next, "");
  EXPECT_TRUE(a_->save("hits", 1, state(2, "7")).ok());
  EXPECT_EQ(text(b_->read_entries({"hits", "none/"}).value().state), "2:7");
}

TEST_P(StateStoreSuite, SetsFieldsKeepsTheRestAndStopsTheHolder) {
  for (StoreProcess* const setter : {a_.get(), b_.get()}) {
    ASSERT_TRUE(setter->set_fields("hits", state(0, "made").fields).ok());
    EXPECT_EQ(text(a_->open("hits", 1)), "1:made");
    State saved = with_entries(2, {{"x", "1"}});
    saved.due = at_second(5);
    ASSERT_TRUE(a_->save("hits", 1, saved).ok());
    ASSERT_TRUE(setter->set_fields("hits", state(0, "set").fields).ok());
    EXPECT_EQ(a_->save("hits", 1, state(9, "late")).error().code, Errc::refused);
    EXPECT_EQ(text(b_->read("hits")), "3:set");
    const auto opened = a_->open("hits", 1);
    EXPECT_EQ(text(opened) + " " + entries(opened), "3:set x=1 ");
    EXPECT_EQ(opened->due, at_second(5));
    ASSERT_TRUE(setter->set_fields("hits", state(0, "again").fields).ok());
    ASSERT_TRUE(a_->erase("hits").ok());
    EXPECT_EQ(text(b_->read("hits")), "not_found");
  }
}

/// "from/b" has a row, and a newer value among the packed entries.
void save_some_packed(StoreProcess& process, std::uint64_t epoch) {
  ASSERT_TRUE(process.store().keeps_packed());
  ASSERT_TRUE(process.open("hits", epoch).ok());
  State saved = with_entries(1, {{"from/a", "1"}, {"from/b", "2"}, {"to/1", "5"}});
  base::PackedEntries packer;
  packer.pack(saved.entries);
  saved = with_entries(1, {{"from/b", "old"}, {"from/c", "3"}, {"map/x", "4"}});
  saved.packed = packer.bytes();
  ASSERT_TRUE(process.save("hits", epoch, saved).ok());
}
std::string unpacked(base::Result<State> opened) {
  EXPECT_TRUE(base::PackedEntries{}.load(opened.value()));
  return entries(opened);
}
constexpr const char* with_packed = "from/a=1 from/b=2 from/c=3 map/x=4 to/1=5 ";

TEST_P(StateStoreSuite, ReadsPackedEntriesAmongTheOthers) {
  save_some_packed(*a_, 1);
  for (std::size_t count = 1; count <= 6; ++count) {
    std::string all;
    StateStore::EntryQuery query{.name = "hits", .count_max = count};
    do {
      const auto page = b_->read_entries(query).value();
      EXPECT_LE(page.state.entries.size(), count);
      all += entries(page.state);
      query.from = page.next;
    } while (!query.from.empty());
    EXPECT_EQ(all, with_packed);
  }
  EXPECT_EQ(entries(b_->read_entries({"hits", "from/b"}).value().state), "from/b=2 ");
  const auto outbox = b_->read_entries({"hits", "to/"}).value();
  EXPECT_EQ(entries(outbox.state) + outbox.next, "to/1=5 ");
  EXPECT_TRUE(outbox.state.packed.empty() && b_->read("hits")->packed.empty());
}

TEST_P(StateStoreSuite, KeepsPackedEntriesUntilASaveReplacesThem) {
  save_some_packed(*a_, 1);
  EXPECT_EQ(unpacked(a_->open("hits", 2)), with_packed);
  EXPECT_EQ(unpacked(b_->open("hits", 3)), with_packed);
  EXPECT_FALSE(a_->save("hits", 2, state(2, "late")).ok());
  EXPECT_EQ(unpacked(b_->open("hits", 3)), with_packed);
  ASSERT_TRUE(b_->save("hits", 3, with_entries(2, {{"from/b", ""}})).ok());
  EXPECT_EQ(unpacked(a_->open("hits", 4)), "from/c=3 map/x=4 ");
}

TEST_P(StateStoreSuite, KeepsPackedEntriesWhenFieldsAreSetAndErasesThemWithTheirState) {
  for (StoreProcess* const setter : {a_.get(), b_.get()}) {
    save_some_packed(*a_, 1);
    ASSERT_TRUE(setter->set_fields("hits", state(0, "set").fields).ok());
    EXPECT_EQ(unpacked(a_->open("hits", 1)), with_packed);
    ASSERT_TRUE(setter->erase("hits").ok());
    save_some_packed(*a_, 1);
    ASSERT_TRUE(setter->erase("hits").ok());
    EXPECT_EQ(unpacked(a_->open("hits", 1)), "");
  }
}

TEST_P(StateStoreSuite, LetsOnlyTheHolderSayThatAStateIsGone) {
  const State gone{.version = 2, .fields = {}, .is_gone = true};
  ASSERT_TRUE(a_->open("hits", 1).ok());
  ASSERT_TRUE(a_->save("hits", 1, with_entries(1, {{"x", "1"}})).ok());
  ASSERT_TRUE(b_->open("hits", 2).ok());
  EXPECT_EQ(a_->save("hits", 1, gone).error().code, Errc::refused);
  EXPECT_EQ(text(a_->read("hits")), "1:");
  EXPECT_TRUE(b_->save("hits", 2, gone).ok());
  EXPECT_EQ(a_->save("hits", 1, gone).error().code, Errc::refused);
  EXPECT_EQ(a_->save("hits", 1, state(3, "late")).error().code, Errc::refused);
  EXPECT_EQ(text(a_->read("hits")), "not_found");
  const auto opened = b_->open("hits", 2);
  EXPECT_EQ(text(opened) + entries(opened), "0:");
  EXPECT_TRUE(b_->save("hits", 2, state(1, "new")).ok());
  EXPECT_EQ(text(a_->open("hits", 3)), "1:new");
}

TEST_P(StateStoreSuite, KeepsLargeStatesOfAnyBytes) {
  State large{.version = 1, .fields = base::Bytes(1U << 20U)};
  for (std::size_t i = 0; i < large.fields.size(); ++i) {
    large.fields[i] = static_cast<std::byte>(i * 7);
  }
  ASSERT_TRUE(a_->open("large", 1).ok());
  ASSERT_TRUE(a_->save("large", 1, large).ok());
  a_.reset();
  EXPECT_EQ(b_->open("large", 2).value().fields, large.fields);
}

TEST_P(StateStoreSuite, GivesEveryNameToItsLastHolderWhenManyOpenAtOnce) {
  constexpr std::uint64_t names = 200;
  for (StoreProcess* const process : {a_.get(), b_.get()}) {
    const std::uint64_t epoch = process == a_.get() ? 1 : 2;
    for (std::uint64_t i = 0; i < names; ++i) {
      process->store().open("n" + std::to_string(i), epoch, [](const auto&) {});
    }
  }
  (void)a_->open("last", 1);  // answered after the others
  (void)b_->open("last", 2);
  for (std::uint64_t i = 0; i < names; i += 20) {
    const std::string name = "n" + std::to_string(i);
    EXPECT_TRUE(b_->save(name, 2, state(1, "b")).ok());
    EXPECT_EQ(a_->save(name, 1, state(1, "a")).error().code, Errc::refused);
  }
}

TEST_P(StateStoreSuite, OpensAStateWithoutMostOfItsSenders) {
  State saved = state(1, "x");
  saved.entries = {{"a", saved.fields}, {"from", saved.fields}, {"from0", saved.fields}};
  for (int i = 0; i < 3'000; ++i) {
    saved.entries["from/" + std::to_string(i)] = saved.fields;
  }
  ASSERT_TRUE(a_->open("hub", 1).ok() && a_->save("hub", 1, saved).ok() && b_->open("hub", 2).ok());
  const State opened = b_->open("hub", 2).value();
  EXPECT_TRUE(opened.lacks_senders);
  EXPECT_LT(opened.entries.size(), 1'010U);
  EXPECT_EQ(opened.entries.count("a") + opened.entries.count("from") + opened.entries.count("from0"), 3U);
  EXPECT_EQ(b_->read_entries({.name = "hub", .count_max = 4'000})->state.entries, saved.entries);
}

TEST_P(StateStoreSuite, OpensAStateWithItsFirstItemsAndAllOtherEntries) {
  struct Case {
    std::size_t items;
    std::size_t bytes;
    std::size_t opened;
  };
  constexpr std::size_t key_bytes = 12;
  constexpr std::size_t half = (StateStore::item_bytes_opened_max / 2) - key_bytes;
  for (const Case each : {Case{256, 8, 256}, Case{257, 8, 256}, Case{9'000, 8, 256},
                          Case{2, half, 2}, Case{3, half, 2}, Case{2, 70'000, 0}}) {
    const std::string name = std::to_string(each.items) + "x" + std::to_string(each.bytes);
    State saved = testing::state_with_items(1, each.items, each.bytes);
    State right = testing::state_with_items(1, each.opened, each.bytes);
    for (const char* key : {"a", "from/1", "initialised/m", "map", "map0", "to/1"}) {
      right.entries[key] = saved.entries[key] = saved.fields;
    }
    ASSERT_TRUE(a_->open(name, 1).ok() && a_->save(name, 1, saved).ok());
    for (int times = 0; times < 2; ++times) {  // from another process, and from this one
      const State opened = b_->open(name, 2).value();
      EXPECT_EQ(opened.lacks_items, each.opened < each.items) << name;
      EXPECT_TRUE(opened.entries == right.entries) << name << ": " << opened.entries.size();
    }
    EXPECT_TRUE(testing::all_entries(*b_, name) == saved.entries) << name;
  }
}

TEST_P(StateStoreSuite, EndsAPageOfEntriesAtTheBytesOfItsQuery) {
  ASSERT_TRUE(a_->open("m", 1).ok() && a_->save("m", 1, testing::state_with_items(1, 9, 88)).ok());
  const auto page = a_->read_entries({.name = "m", .bytes_max = 201, .epoch = 1}).value();
  EXPECT_EQ(page.state.entries.size(), 3U);
  EXPECT_EQ(page.next, "map/m/100003");
}

TEST_P(StateStoreSuite, RefusesTheReadsOfAHolderWhenItWouldRefuseItsSaves) {
  const auto read = [this](std::uint64_t epoch) {
    const auto page = a_->read_entries({.name = "m", .epoch = epoch});
    return page ? text(page->state) : text(page.error());
  };
  ASSERT_TRUE(a_->open("m", 1).ok() && a_->save("m", 1, testing::state_with_items(1, 3)).ok());
  EXPECT_EQ(read(1), "1:i");
  // The successor stores other items under the same version.
  ASSERT_TRUE(b_->erase("m").ok() && b_->open("m", 2).ok());
  ASSERT_TRUE(b_->save("m", 2, testing::state_with_items(1, 2)).ok());
  EXPECT_EQ(read(1), "refused");
  EXPECT_EQ(read(2), "1:i");
  ASSERT_TRUE(b_->set_fields("m", {std::byte{'s'}}).ok());
  EXPECT_EQ(read(2), "refused");
  EXPECT_EQ(read(0), "2:s");
}

TEST_P(StateStoreSuite, KeepsTheFieldsOfASaveThatOneWithTheSameFieldsHasJoined) {
  const std::string first(5'000, 'a');
  const std::string second(5'000, 'b');
  ASSERT_TRUE(a_->open("m", 1).ok() && a_->save("m", 1, state(1, first)).ok());
  for (std::uint64_t version = 2; version < 40; version += 2) {
    const std::string& fields = version % 4 == 0 ? first : second;
    State same = state(version + 1, fields);
    same.has_same_fields = true;
    a_->store().save("m", 1, state(version, fields), [](const auto&) {});
    ASSERT_TRUE(a_->save("m", 1, same).ok());
    EXPECT_TRUE(b_->read("m").value().fields == same.fields) << version;
  }
}

TEST_P(StateStoreSuite, LeavesDeferredEntriesInTheStore) {
  State saved = state(1, "x");
  saved.entries = {{"a", saved.fields}, {"to/1", saved.fields}, {"~a/1", saved.fields}};
  ASSERT_TRUE(a_->store().defers_entries());
  ASSERT_TRUE(a_->open("old", 1).ok() && a_->save("old", 1, saved).ok());
  for (int times = 0; times < 2; ++times) {  // from another process, and from this one
    const State opened = b_->open("old", 2).value();
    EXPECT_EQ(opened.entries.size(), 2U);
    EXPECT_FALSE(opened.entries.contains("~a/1"));
    EXPECT_EQ(b_->read_entries({.name = "old"})->state.entries, saved.entries);
  }
}

TEST_P(StateStoreSuite, KeepsLargeValuesForTheNextHolderAndNoneOfADeposedOne) {
  constexpr std::size_t bytes = std::size_t{512} << 10U;
  const State first = testing::state_with_values(1, 7, bytes);
  ASSERT_TRUE(a_->open("big", 1).ok() && a_->save("big", 1, first).ok());
  EXPECT_TRUE(b_->open("big", 2).value().entries.empty());
  EXPECT_EQ(a_->save("big", 1, testing::state_with_values(2, 8, bytes)).error().code, Errc::refused);
  EXPECT_TRUE(testing::all_entries(*b_, "big") == first.entries);
  EXPECT_EQ(b_->read_entries({.name = "big"})->state.entries.size(), 4U);

  State second = testing::state_with_values(3, 5, bytes);
  StateStore::Entries expected = second.entries;
  expected["~value/6"] = first.entries.at("~value/6");
  second.entries["~value/5"] = {};
  ASSERT_TRUE(b_->save("big", 2, second).ok());
  ASSERT_TRUE(a_->set_fields("big", first.fields).ok());
  EXPECT_TRUE(testing::all_entries(*a_, "big") == expected);

  ASSERT_TRUE(a_->erase("big").ok());
  ASSERT_TRUE(b_->open("big", 3).ok() && b_->save("big", 3, state(1, "new")).ok());
  EXPECT_TRUE(testing::all_entries(*a_, "big").empty());
}

// They are more than a table reads at once.
TEST_P(StateStoreSuite, SumsAndListsMarksAsAModelDoes) {
  using base::JobState;
  using base::QueueMark;
  EXPECT_TRUE(a_->sum_marks()->by_pool.empty());
  const std::array pools{"mail", "mail/w", "grö\\ße"};
  base::MarkSums sums;
  std::set<base::MarkRow> all;
  for (const auto& [sender, count] : std::map<std::string, unsigned>{
           {"many", 20'100}, {"few", 9}, {"moved", 9}, {"erased", 9}}) {
    State saved = state(1, "x");
    saved.entries = {{"queue", saved.fields}, {"queue0", saved.fields}};
    for (unsigned i = 0; i < count; ++i) {
      const QueueMark mark{.pool = pools.at(i % 3),
                           .state = i < 4 ? JobState::failed : JobState::waiting,
                           .turn_us = (i * 1'000) + (100'000'000 / count),
                           .oldest_ms = 30'000 - i,
                           .count = i % 12};
      saved.entries[mark.key(sender)] = saved.fields;
      if (sender != "erased") {
        sums.add(mark);
        all.insert({mark.key(sender), sender});
      }
    }
    ASSERT_TRUE(a_->open(sender, 1).ok() && a_->save(sender, 1, std::move(saved)).ok());
  }
  ASSERT_TRUE(b_->open("moved", 2).ok() && b_->erase("erased").ok());
  EXPECT_EQ(b_->sum_marks()->by_pool, sums.by_pool);

  for (base::MarkQuery query :
       {base::MarkQuery{.prefix = QueueMark::prefix_of("mail", JobState::failed), .count_max = 1},
        base::MarkQuery{.slots = std::bitset<256>{}.set(base::slot_of_name("moved"))}}) {
    std::vector<base::MarkRow> expected;
    std::ranges::copy_if(all, std::back_inserter(expected), [&](const base::MarkRow& row) {
      return row.key.starts_with(query.prefix) && query.slots[base::slot_of_name(row.sender)];
    });
    std::vector<base::MarkRow> listed;
    for (std::optional next{query.after}; next;) {
      query.after = *next;
      const base::MarkPage page = a_->list_marks(query).value();
      listed.insert(listed.end(), page.rows.begin(), page.rows.end());
      next = page.next;
    }
    EXPECT_EQ(listed, expected) << query.prefix;
  }
}

TEST_P(StateStoreSuite, ListsNamesThatWereNeverSavedOnlyOnRequest) {
  ASSERT_TRUE(a_->open("saved", 1).ok() && a_->save("saved", 1, state(1, "x")).ok());
  EXPECT_EQ(a_->open("unsaved", 1)->due, StateStore::never_due);
  StateStore::DueQuery query{.slots = ~std::bitset<256>{}, .until = StateStore::never_due};
  EXPECT_TRUE(b_->list_due(query)->empty());
  query.after.time = StateStore::unsaved_due;
  const std::vector<StateStore::Due> unsaved{{StateStore::unsaved_due, "unsaved"}};
  EXPECT_EQ(b_->list_due(query).value(), unsaved);
}

}  // namespace
}  // namespace troupe::store
