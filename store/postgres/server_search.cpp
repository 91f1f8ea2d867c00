#include "store/postgres/server_search.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <utility>

#include "base/log.hpp"

namespace troupe::store {

namespace {

constexpr const char* read_last_commits =
    "SELECT (SELECT value FROM troupe_store WHERE key='identity')::bigint, number, mark,"
    " (SELECT sum(request) FROM troupe_writer)::bigint,"
    " (SELECT request FROM troupe_writer WHERE id=$1::bigint) FROM (SELECT) one LEFT JOIN"
    " (SELECT number, mark FROM troupe_log_entry WHERE log='names' ORDER BY number DESC LIMIT 1) e"
    " ON true";
constexpr const char* read_next_mark =
    "SELECT number, mark FROM troupe_log_entry WHERE log='names' AND number>=$1::bigint"
    " ORDER BY number LIMIT 1";

constexpr const char* find_subscription =
    "SELECT FROM pg_subscription_rel WHERE srrelid=to_regclass('troupe_log_entry') AND EXISTS"
    " (SELECT FROM pg_subscription WHERE subenabled"
    " AND subdbid=(SELECT oid FROM pg_database WHERE datname=current_database()))";

/// A managed service may refuse any table or function.
bool finds_row(PostgresConnection& connection, const char* sql) {
  const auto rows = connection.try_script(sql);
  return rows && rows->size() != 0;
}

/// The servers of Aurora in one region share their storage, so each has all commits. Another region
/// has the same system identifier, but lags like an asynchronous standby.
bool is_aurora_in_one_region(PostgresConnection& connection) {
  return finds_row(connection, "SELECT FROM pg_proc WHERE proname='aurora_version'") &&
         !finds_row(connection, "SELECT FROM aurora_global_db_status() HAVING count(*)>1");
}

/// Of a primary.
Timeline read_timeline(PostgresConnection& connection) {
  const auto system = connection.try_script("SELECT system_identifier FROM pg_control_system()");
  if (!system) {
    return {};
  }
  Timeline timeline{.system = Checksum{}.add(system->text(0, 0)).value() | 1U};
  const auto file = connection.try_script("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)");
  if (!file) {
    // Without a number, only shared storage tells a restart from a promotion that has lost commits.
    return is_aurora_in_one_region(connection) ? timeline : Timeline{};
  }
  const std::string number = file->text(0, 0);
  std::from_chars(number.data(), number.data() + number.size(), timeline.number, 16);
  return timeline;
}

ServerHistory::Holds holds(PostgresConnection& connection, LogPoint point) {
  using enum ServerHistory::Holds;
  if (point.mark == 0) {
    return yes;  // of a log that has no entry yet
  }
  const PostgresRows next = connection.run(read_next_mark, std::array{to_bigint(point.number)});
  if (next.size() == 0) {
    return no;
  }
  if (next.number(0, 0) != point.number) {
    return too_old;
  }
  return next.number(0, 1) == point.mark ? yes : no;
}

void add_sentence(std::string& text, const std::string& sentence) {
  text += (text.empty() || sentence.empty() ? "" : "; ") + sentence;
}

}  // namespace

ServerSearch::ServerSearch(PostgresConnection& connection, const std::atomic<bool>& is_abandoned)
    : connection_(connection),
      is_abandoned_(is_abandoned),
      place_(connection.place()),
      hosts_(place_.url),
      before_(place_.choice->chosen()) {}

std::shared_ptr<pg_conn> ServerSearch::dial(const PostgresHost& host) {
  PostgresHosts::Dialled dialled = hosts_.dial({host}, is_abandoned_).front();
  if (!dialled.connection) {
    unasked_.push_back({host, dialled.error, dialled.was_reached});
    throw PostgresError{dialled.error};
  }
  return std::move(dialled.connection);
}

bool ServerSearch::is_usable(const PostgresServerFacts& server) const {
  return server.takes_writes || place_.use == PostgresPlace::Use::reading;
}

ServerChoice::Chosen ServerSearch::run(std::shared_ptr<pg_conn> spare) {
  std::optional<PostgresServerFacts> server;
  bool has_failed = false;
  if (spare || (before_.number != 0 && !before_.needs_probe)) {
    const bool is_spare = spare != nullptr;
    try {
      server = connection_.adopt(is_spare ? std::move(spare) : dial(before_.host));
      if (is_usable(*server) && (before_.number == 0 || server->run.continues(before_.run))) {
        return take(before_.host, server->run, {});
      }
    } catch (const PostgresError& error) {
      server.reset();
      has_failed = !is_spare;
      if (has_failed && unasked_.empty()) {
        unasked_.push_back({before_.host, error.what()});
      }
    }
    place_.choice->reconsider();
  }
  listed_ = hosts_.list();
  std::vector<PostgresHost> hosts = listed_;
  if (hosts.size() > 1) {
    connection_.close();
    if (has_failed) {
      std::erase(hosts, before_.host);  // the wait for a silent one is not repeated
    }
    return survey(hosts);
  }
  // With one address there is nothing to choose. The log notices what the server has lost.
  if (has_failed && before_.host == hosts.front()) {
    throw PostgresError{failures()};
  }
  if (!server || before_.host != hosts.front()) {
    connection_.close();
    server = connection_.adopt(dial(hosts.front()));
  }
  if (!is_usable(*server)) {
    throw PostgresError{"the server is read-only; promote it, or give --store the primary"};
  }
  return take(hosts.front(), server->run, {});
}

ServerChoice::Chosen ServerSearch::take(const PostgresHost& host, const ServerRun& run,
                                        std::optional<Timeline> timeline) {
  if (!timeline) {
    const bool is_known = before_.number != 0 && run.started == before_.run.started;
    timeline = is_known || place_.use == PostgresPlace::Use::reading ? before_.timeline
                                                                     : read_timeline(connection_);
  }
  return {before_.number, host, run, *timeline};
}

void ServerSearch::use(const PostgresHost& host, PostgresHosts::Dialled dialled, const Use& work) {
  if (!dialled.connection) {
    unasked_.push_back({host, dialled.error, dialled.was_reached});
    return;
  }
  try {
    if (!is_abandoned_) {
      work(std::move(dialled.connection));
      answered_.push_back(host);
    }
  } catch (const PostgresError& error) {
    unasked_.push_back({host, host.text() + ": " + error.what()});
  }
}

void ServerSearch::ask_all(const std::vector<PostgresHost>& hosts) {
  std::vector<PostgresHosts::Dialled> dialled = hosts_.dial(hosts, is_abandoned_);
  for (std::size_t i = 0; i < hosts.size(); ++i) {
    use(hosts[i], std::move(dialled[i]),
        [&](Session session) { ask(hosts[i], std::move(session)); });
  }
}

/// One server may have more addresses than free connections, and then this search has filled it
/// itself. So it learns with one connection at a time which addresses lead to different servers.
void ServerSearch::ask_in_turn() {
  histories_.clear();
  answering_.clear();
  std::set<std::uint64_t> starts;
  std::vector<PostgresHost> different;
  for (const PostgresHost& host : listed_) {
    const auto is_full = [&](const Unasked& each) {
      return each.host == host && each.refusal == Refusal::full;
    };
    if (std::erase(answered_, host) + std::erase_if(unasked_, is_full) == 0) {
      continue;
    }
    use(host, hosts_.dial_patiently(host, is_abandoned_), [&](Session session) {
      PostgresConnection connection{place_, [] {}};
      if (starts.insert(connection.adopt(std::move(session)).run.started).second) {
        different.push_back(host);
      }
    });
  }
  for (const PostgresHost& host : different) {
    use(host, hosts_.dial_patiently(host, is_abandoned_),
        [&](Session session) { ask(host, std::move(session)); });
  }
}

std::string ServerSearch::failures() const {
  std::string text;
  for (const Unasked& each : unasked_) {
    add_sentence(text, each.error);
  }
  return text;
}

/// A subscriber that was asked after its publisher would seem to have the newer history.
void ServerSearch::ask_publishers_again() {
  if (std::ranges::none_of(histories_, &ServerHistory::is_subscriber)) {
    return;
  }
  for (std::size_t i = 0; i < histories_.size(); ++i) {
    if (!histories_[i].is_subscriber && histories_[i].store != 0) {
      read_history(*answering_[i].connection, histories_[i]);
    }
  }
}

ServerWish ServerSearch::wish() const {
  // A pooler or a proxy answers under the old address, but may lead to another server.
  const bool is_silent =
      before_.number != 0 && std::ranges::none_of(answering_, [&](auto& each) {
        return each.host == before_.host || each.run.started == before_.run.started;
      });
  ServerWish wish{.store = place_.identity,
                  .only_reads = place_.use == PostgresPlace::Use::reading,
                  .prefers_standby = hosts_.prefers_standby(),
                  .silent_server = is_silent ? before_.host.text() : "",
                  .timeline = before_.timeline,
                  .left = place_.choice->left()};
  // A busy server may take no new connection in time, and yet serve the old ones.
  if (const auto now = place_.choice->chosen();
      is_silent && now.number == before_.number && now.reads > before_.reads) {
    wish.unasked_server = wish.silent_server;
  } else if (const auto refusing = std::ranges::find_if(unasked_, &Unasked::runs);
             refusing != unasked_.end()) {
    wish.unasked_server = refusing->host.text();
  }
  return wish;
}

base::Result<std::size_t> ServerSearch::choose() {
  for (Unasked& each : unasked_) {
    if (std::exchange(each.needs_reason, false)) {
      each.refusal = hosts_.refusal_of(each.host, is_abandoned_);
    }
  }
  ask_publishers_again();
  auto chosen = choose_server(histories_, wish());
  if (!chosen || before_.number != 0) {
    return chosen;
  }
  // A process without commits cannot tell whether a server that refuses has the newer history. But
  // a standby need not let Troupe in, and libpq never comes to the hosts behind the primary.
  const PostgresHost& best = answering_[*chosen].host;
  for (const Unasked& each : unasked_) {
    const bool is_earlier =
        std::ranges::find(listed_, each.host) < std::ranges::find(listed_, best);
    if (each.refusal == Refusal::full || (each.runs() && is_earlier)) {
      return base::Error{base::Errc::unavailable,
                         each.host.text() + " may have a newer history than " + best.text() +
                             "; let Troupe connect to it, or take it out of --store"};
    }
  }
  return chosen;
}

void ServerSearch::warn_of_unasked(const PostgresHost& chosen) const {
  // Many servers listen on only one of the two addresses of their name, as on that of localhost.
  const auto may_be_other_server = [this](const Unasked& each) {
    return each.runs() || std::ranges::none_of(answered_, [&](const PostgresHost& other) {
             return other.is_in_other_family(each.host);
           });
  };
  if (std::ranges::any_of(unasked_, may_be_other_server)) {
    base::log(base::LogLevel::warn, "store",
              "using {}, although a host that could not be asked may have a newer history: {}",
              chosen.text(), failures());
  }
}

ServerChoice::Chosen ServerSearch::survey(const std::vector<PostgresHost>& hosts) {
  ask_all(hosts);
  auto chosen = choose();
  if (!chosen && std::ranges::count(unasked_, Refusal::full, &Unasked::refusal) != 0) {
    ask_in_turn();
    chosen = choose();
  }
  if (!chosen) {
    std::string text = failures();
    add_sentence(text, chosen.error().context);
    throw PostgresError{text};
  }
  if (before_.number == 0) {
    warn_of_unasked(answering_[*chosen].host);
  }
  warn_of_other_primaries(*chosen);
  Answering winner = std::move(answering_[*chosen]);
  answering_.clear();
  winner.connection.reset();
  const PostgresServerFacts server =
      connection_.adopt(winner.session ? winner.session : dial(winner.host));
  if (!server.run.continues(winner.run) || !is_usable(server)) {
    throw PostgresError{winner.host.text() + " has just changed"};
  }
  return take(winner.host, server.run, histories_[*chosen].timeline);
}

void ServerSearch::ask(const PostgresHost& host, std::shared_ptr<pg_conn> session) {
  auto connection = std::make_unique<PostgresConnection>(place_, [] {});
  const PostgresServerFacts server = connection->adopt(session);
  const auto is_same = [&](const Answering& each) {
    return each.run.started == server.run.started;
  };
  if (std::ranges::any_of(answering_, is_same)) {
    return;
  }
  ServerHistory history{.name = host.text(), .takes_writes = server.takes_writes};
  if (server.takes_writes) {
    history.timeline = read_timeline(*connection);
    history.is_subscriber = finds_row(*connection, find_subscription);
  }
  try {
    if (server.run.tables != 0) {
      read_history(*connection, history);
    }
  } catch (const PostgresError& error) {
    // Class 42: a table or a right is missing. If this server is chosen, its user says which.
    if (!error.code.starts_with("42")) {
      throw;
    }
    history.store = 0;
    session = nullptr;
  }
  answering_.push_back({host, std::move(session), std::move(connection), server.run});
  histories_.push_back(std::move(history));
}

void ServerSearch::read_history(PostgresConnection& connection, ServerHistory& history) const {
  const ServerChoice::Commits own = place_.choice->commits();
  const PostgresRows rows = connection.run(read_last_commits, std::array{to_bigint(own.writer.id)});
  history.store = rows.number(0, 0);
  history.last = {rows.number(0, 1), rows.number(0, 2)};
  history.requests = rows.number(0, 3);
  history.holds = [&connection](LogPoint point) { return holds(connection, point); };
  history.has_own_commits = rows.number(0, 4) >= own.writer.confirmed &&
                            holds(connection, own.log) != ServerHistory::Holds::no;
}

void ServerSearch::warn_of_other_primaries(std::size_t chosen) const {
  const ServerHistory& best = histories_[chosen];
  for (const ServerHistory& each : histories_) {
    if (&each != &best && each.takes_writes && each.store == best.store && each.store != 0) {
      base::log(base::LogLevel::warn, "store",
                "{} has the newest history of the store, but {} takes writes too; stop that one, "
                "or make it a standby",
                best.name, each.name);
    }
  }
}

}  // namespace troupe::store
