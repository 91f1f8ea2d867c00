#include "clients/cpp/client_options.hpp"

#include <cstdlib>
#include <utility>

#include "base/text/time_text.hpp"
#include "clients/cpp/carried_trace.hpp"
#include "clients/cpp/client_error.hpp"
#include "clients/cpp/connection.hpp"
#include "clients/cpp/dialer.hpp"

namespace troupe::clients {

namespace {

std::string given_or_variable(std::string_view given, const char* variable) {
  const char* const value = given.empty() ? secure_getenv(variable) : nullptr;
  return value != nullptr ? value : std::string{given};
}

base::Duration timeout_of(const ClientOptions& options) {
  if (options.timeout < base::Duration{} || options.patience <= base::Duration{}) {
    throw ClientError{"wrong ClientOptions", base::Errc::invalid_argument,
                      "`timeout` and `patience` are positive times"};
  }
  if (options.timeout > base::Duration{}) {
    return options.timeout;
  }
  const std::string text = given_or_variable({}, "TROUPE_TIMEOUT");
  const auto timeout = base::parse_duration(text.empty() ? "5s" : text);
  if (!timeout || *timeout <= base::Duration{}) {
    throw ClientError{"wrong value in the environment variable TROUPE_TIMEOUT",
                      base::Errc::invalid_argument,
                      "'" + text + "' is not a time; write it as 500ms, 2s or 1m"};
  }
  return *timeout;
}

/// A Client may be a static object, and end after any other one.
struct ClockedConnection {
  explicit ClockedConnection(const DialerOptions& options)
      : connection(options, ExchangeOptions{}.grace, clock) {}

  base::SteadyClock clock;
  Connection connection;
};

}  // namespace

Session open_session(std::string_view servers, const ClientOptions& options) {
  const std::string list = given_or_variable(servers, "TROUPE_SERVER");
  auto addresses = parse_servers(list.empty() ? "127.0.0.1" : list);
  if (!addresses.ok()) {
    throw ClientError{servers.empty() ? "wrong value in the environment variable TROUPE_SERVER"
                                      : "wrong list of servers",
                      base::Errc::invalid_argument,
                      addresses.error().context + "; write it as a:7400,b:7400"};
  }
  return open_session(
      DialerOptions{std::move(*addresses), given_or_variable(options.cluster, "TROUPE_CLUSTER"),
                    given_or_variable(options.keys, "TROUPE_KEYS"), "cpp"},
      options);
}

Session open_session(const DialerOptions& servers, const ClientOptions& options) {
  const auto both = std::make_shared<ClockedConnection>(servers);
  const std::string job = given_or_variable({}, "TROUPE_JOB_ID");
  return {.connection = {both, &both->connection},
          .timeout = timeout_of(options),
          .patience = options.patience,
          .job = job,
          .trace = trace_of_command(job, given_or_variable({}, "TRACEPARENT"))};
}

Session simulated_session(std::shared_ptr<Connection> connection, ClientOptions options) {
  if (options.timeout == base::Duration{}) {
    options.timeout = std::chrono::seconds{5};
  }
  return {std::move(connection), timeout_of(options), options.patience};
}

Session Session::with_enums(const base::EnumUses* uses, std::string name) const {
  Session copy = *this;
  copy.enums = uses;
  copy.receiver = std::move(name);
  return copy;
}

void Session::mark(Request& request) const {
  if (enums != nullptr) {
    request.enums = enums;
    request.receiver = receiver;
  }
  request.stop = stop;
  carry_trace(trace, request);
  if (on_attempt) {
    request.is_repeated_by_asker = std::exchange(request.repeat, Repeat::never) == Repeat::always;
  }
}

}  // namespace troupe::clients
