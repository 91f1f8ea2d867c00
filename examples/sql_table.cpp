// Accounts that keep an SQL table up to date, so that SQL can answer questions about all of them.
//   troupe dev ./sql_table -- balances.db
//   troupe ask account/ada Deposit '{"cents": 500}'
//   sqlite3 balances.db 'select * from balance order by cents desc'
//   sql_table fill 127.0.0.1:7400     # gives a new table the accounts that are already stored
// SQLite stands for your database: with a server, the nodes need not share a machine.
#include <sqlite3.h>

#include <iostream>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

struct WriteRow {
  static constexpr bool idempotent = true;
  std::string account;
  std::int64_t cents = 0;
  std::int64_t changes = 0;  // jobs may repeat and overtake each other, so the highest number wins
  TROUPE_MESSAGE(WriteRow, account, cents, changes)
};

class TableWriter : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<WriteRow>;
  explicit TableWriter(std::string path) : path_(std::move(path)) {}

  /// If it throws, a new object tries again later. So a database that is away loses no change.
  void on(const WriteRow& m) {
    if (!database_) {
      sqlite3* opened = nullptr;
      const int result = sqlite3_open(path_.c_str(), &opened);
      database_.reset(opened);
      check(result);
      check(sqlite3_busy_timeout(opened, 5'000));
      check(sqlite3_exec(opened,
                         "create table if not exists balance"
                         " (account text primary key, cents integer, changes integer)",
                         nullptr, nullptr, nullptr));
    }
    sqlite3_stmt* write = nullptr;
    check(sqlite3_prepare_v2(database_.get(),
                             "insert into balance values (?1, ?2, ?3) on conflict (account)"
                             " do update set cents = ?2, changes = ?3 where changes < ?3",
                             -1, &write, nullptr));
    sqlite3_bind_text(write, 1, m.account.data(), static_cast<int>(m.account.size()), nullptr);
    sqlite3_bind_int64(write, 2, m.cents);
    sqlite3_bind_int64(write, 3, m.changes);
    sqlite3_step(write);
    check(sqlite3_finalize(write));
  }

 private:
  void check(int result) const {
    if (result != SQLITE_OK) {
      throw std::runtime_error{path_ + ": " + sqlite3_errmsg(database_.get())};
    }
  }

  std::string path_;
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> database_{nullptr, sqlite3_close};
};

struct Deposit {
  using Reply = std::int64_t;
  std::int32_t cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit>;

  std::int64_t on(const Deposit& m) {
    cents_ += m.cents;
    deliver(find<TableWriter>("sql"), WriteRow{key(), cents_, ++changes_});  // stored in one step
    return cents_;
  }
  void on(const troupe::Undelivered& u) { troupe::log_error(u.why); }

 private:
  std::int64_t cents_ = 0;
  std::int64_t changes_ = 0;
  TROUPE_STATE(cents_, changes_)
};

struct AccountState {
  std::int64_t cents = 0;
  std::int64_t changes = 0;
  TROUPE_MESSAGE(AccountState, cents, changes)
};

int fill(const std::string& servers) {
  troupe::Client cluster{servers};
  std::vector<WriteRow> rows;
  for (const auto& row : cluster.states<AccountState>("account/*")) {  // wakes no account
    if (!row.problem.empty()) {
      throw std::runtime_error{row.name + ": " + row.problem};
    }
    rows.push_back({row.key, row.state.cents, row.state.changes});
  }
  std::size_t written = 0;
  for (const auto& done : cluster.submit<TableWriter>("sql", rows)) {
    written += done.reply.ok() ? 1 : 0;
  }
  std::cout << "wrote " << written << " of " << rows.size() << " rows\n";
  return written == rows.size() ? 0 : 1;
}

int main(int argc, char** argv) try {
  if (argc == 3 && argv[1] == std::string_view{"fill"}) {
    return fill(argv[2]);
  }
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  troupe::Node node{config};
  node.host<Account>("account/*");
  node.host<TableWriter>("sql", {.own_thread = true, .workers = 1},
                         config.arguments.empty() ? "balances.db" : config.arguments[0]);
  return node.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
