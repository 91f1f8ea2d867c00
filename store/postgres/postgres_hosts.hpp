#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

struct pg_conn;  // NOLINT(readability-identifier-naming): libpq's PGconn

namespace troupe::store {

/// One address of a URL. All is empty if the URL has no other.
struct PostgresHost {
  std::string name{};     ///< or the folder of a socket
  std::string address{};  ///< numeric; empty: libpq looks the name up
  std::string port{};

  /// For a person: "db1:5432", or "db (10.0.0.2):5432".
  [[nodiscard]] std::string text() const;
  /// Whether both have one name and port, and one address is of IPv4 and the other of IPv6.
  [[nodiscard]] bool is_in_other_family(const PostgresHost& other) const;
  bool operator==(const PostgresHost&) const = default;
};

/// The addresses that a URL leads to, with its service file and the environment. It connects to
/// each one that is asked for, whether that takes writes or not. Not thread-safe.
class PostgresHosts {
 public:
  struct Dialled {
    std::shared_ptr<pg_conn> connection{};  ///< null after a failure
    std::string error{};
    bool was_reached = false;  ///< something listens there
  };
  /// Why a server that runs lets no connection in.
  enum class Refusal : std::uint8_t { none, full, forbidden };

  explicit PostgresHosts(std::string url);

  /// Never empty. A name counts once for each of its addresses. Waits for the name server.
  [[nodiscard]] std::vector<PostgresHost> list() const;
  /// Connects to all at once, so that the waits for silent ones do not add up.
  [[nodiscard]] std::vector<Dialled> dial(const std::vector<PostgresHost>& hosts,
                                          const std::atomic<bool>& is_abandoned) const;
  /// Repeats a refused dial a few times, because a server counts a closed connection until its
  /// process has ended.
  [[nodiscard]] Dialled dial_patiently(const PostgresHost& host,
                                       const std::atomic<bool>& is_abandoned) const;
  /// For a host that was reached in vain. libpq tells a refusal's code only in place of its text,
  /// so this connects once more. `none`: the server is down, or begins or ends its run.
  [[nodiscard]] Refusal refusal_of(const PostgresHost& host,
                                   const std::atomic<bool>& is_abandoned) const;
  /// Whether `target_session_attrs` asks for a standby.
  [[nodiscard]] bool prefers_standby() const;

 private:
  struct Attempt;

  static bool advance(std::vector<Attempt>& attempts);
  void complete(std::vector<Attempt>& attempts, const std::atomic<bool>& is_abandoned) const;
  [[nodiscard]] std::string option(const std::string& key) const;
  [[nodiscard]] std::shared_ptr<pg_conn> begin_dial(PostgresHost host) const;

  std::string url_;
  std::map<std::string, std::string> given_;  ///< the options that have a value
  std::string default_port_;
};

/// The last error of a connection on one line, without libpq's advice.
[[nodiscard]] std::string error_of(const pg_conn* connection);

}  // namespace troupe::store
