#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "store/postgres/postgres_connection.hpp"
#include "store/postgres/postgres_hosts.hpp"
#include "store/postgres/server_choice.hpp"
#include "store/postgres/server_history.hpp"

namespace troupe::store {

/// Leads one connection to the server of its process. It asks all listed hosts only if the chosen
/// one is gone or has changed, and server_history.hpp then decides.
///
/// Not thread-safe. Throws PostgresError.
class ServerSearch {
 public:
  ServerSearch(PostgresConnection& connection, const std::atomic<bool>& is_abandoned);

  /// Lets the connection adopt one to that server. `spare` is tried first, and may be null. The
  /// result is for ServerChoice::choose().
  [[nodiscard]] ServerChoice::Chosen run(std::shared_ptr<pg_conn> spare);

 private:
  using Refusal = PostgresHosts::Refusal;
  using Session = std::shared_ptr<pg_conn>;
  using Use = std::function<void(Session)>;

  /// A host that has answered.
  struct Answering {
    PostgresHost host;
    std::shared_ptr<pg_conn> session;  ///< null if a statement has failed in it
    std::unique_ptr<PostgresConnection> connection;
    ServerRun run;
  };

  /// A host that has not.
  struct Unasked {
    PostgresHost host;
    std::string error;
    bool needs_reason = false;  ///< something listens there, and `refusal` is not known yet
    Refusal refusal = Refusal::none;

    [[nodiscard]] bool runs() const { return refusal != Refusal::none; }
  };

  [[nodiscard]] std::shared_ptr<pg_conn> dial(const PostgresHost& host);
  /// Gives the connection to `work`, and notes whether the host has answered.
  void use(const PostgresHost& host, PostgresHosts::Dialled dialled, const Use& work);
  void ask_all(const std::vector<PostgresHost>& hosts);
  void ask_in_turn();
  /// Returns a position in answering_.
  [[nodiscard]] base::Result<std::size_t> choose();
  [[nodiscard]] std::string failures() const;
  [[nodiscard]] bool is_usable(const PostgresServerFacts& server) const;
  [[nodiscard]] ServerChoice::Chosen take(const PostgresHost& host, const ServerRun& run,
                                          std::optional<Timeline> timeline);
  [[nodiscard]] ServerChoice::Chosen survey(const std::vector<PostgresHost>& hosts);
  void ask(const PostgresHost& host, std::shared_ptr<pg_conn> session);
  void read_history(PostgresConnection& connection, ServerHistory& history) const;
  void ask_publishers_again();
  [[nodiscard]] ServerWish wish() const;
  void warn_of_unasked(const PostgresHost& chosen) const;
  void warn_of_other_primaries(std::size_t chosen) const;

  PostgresConnection& connection_;
  const std::atomic<bool>& is_abandoned_;
  const PostgresPlace& place_;
  const PostgresHosts hosts_;
  const ServerChoice::Chosen before_;
  std::vector<PostgresHost> listed_;
  std::vector<Unasked> unasked_;
  std::vector<PostgresHost> answered_;
  std::vector<Answering> answering_;      ///< one for each server
  std::vector<ServerHistory> histories_;  ///< in the same order
};

}  // namespace troupe::store
