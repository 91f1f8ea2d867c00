#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/clock.hpp"
#include "base/trace_context.hpp"
#include "base/wire/enum_record.hpp"

namespace troupe {

/// An option that is left empty takes the variable of the command line.
struct ClientOptions {
  /// The name that the cluster must have. TROUPE_CLUSTER, or else any.
  std::string cluster{};
  /// A folder of `troupe keys`, or one of its files NAME.key. TROUPE_KEYS, or else none.
  std::string keys{};
  /// For an ask or a send. TROUPE_TIMEOUT, or else 5 s.
  base::Duration timeout{};
  /// How long batches and scans wait for a cluster that has answered this client before.
  base::Duration patience = std::chrono::minutes{10};
};

namespace clients {

struct Answer;
class Connection;
struct DialerOptions;
struct Request;

/// What a Client shares with the references, asks and batches that it has made.
struct Session {
  std::shared_ptr<Connection> connection;
  base::Duration timeout{};
  base::Duration patience{};
  std::string job{};           ///< the id of the job for which it acts, if there is one
  std::stop_token stop{};      ///< of that job
  bool is_lent = false;        ///< others use the connection too, so the Client does not close it
  base::TraceContext trace{};  ///< of that job
  const base::EnumUses* enums = nullptr;  ///< as in Request
  std::string receiver{};                 ///< the same
  /// Hears how each attempt of a PatientAsk has ended, and whether another one follows. It is set
  /// where a person waits, so the connection then repeats nothing by itself.
  std::function<void(const Answer&, bool is_repeated)> on_attempt{};

  /// A copy for requests with these enums.
  [[nodiscard]] Session with_enums(const base::EnumUses* uses, std::string name = {}) const;
  /// Gives a request its enums, the stop and the trace of the job, and what `on_attempt` needs.
  void mark(Request& request) const;
};

/// Reads the environment. Throws ClientError for a wrong value. Does not connect.
[[nodiscard]] Session open_session(std::string_view servers, const ClientOptions& options);
/// The same, but takes only the times from `options`.
[[nodiscard]] Session open_session(const DialerOptions& servers, const ClientOptions& options);
/// The same for a test kit, so it reads no variable.
[[nodiscard]] Session simulated_session(std::shared_ptr<Connection> connection,
                                        ClientOptions options);

}  // namespace clients
}  // namespace troupe
