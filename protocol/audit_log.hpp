#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "actors/request/ask_error.hpp"
#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "protocol/limited_request.hpp"
#include "protocol/operation.hpp"
#include "transport/keys/refusal_budget.hpp"

namespace troupe::node {

/// Who sends a request.
struct Requester {
  std::string_view key;     ///< its name. Empty without keys, and for an unknown token
  std::string_view client;  ///< the name of its process, or "http"
};

/// Writes a line to the log for each administrative request that a node admits, and for each
/// request that it refuses to a key.
///
/// Thread-safe. Each key has a RefusalBudget of its own, so that one cannot hide the refusals of
/// another. All requests without a key share one.
class AuditLog {
 public:
  explicit AuditLog(const base::Clock& clock) : clock_(clock) {}

  /// Writes nothing unless the message is_administrative(), nor for a dry run.
  static void note_admitted(const Requester& by, std::string_view name, std::uint32_t type,
                            base::ByteView body);
  /// Calls `describe` only if the refusal gets a line.
  void note_refused(const Requester& by, const std::function<Operation()>& describe,
                    std::string_view why) TROUPE_EXCLUDES(mutex_);
  /// The same for a request whose lookup has failed. Returns the error for the client.
  [[nodiscard]] actors::AskError refuse(const LimitedRequest& request) TROUPE_EXCLUDES(mutex_);
  /// Writes how many refusals got no line, for each period that is over. Call it now and then.
  void sum_up() TROUPE_EXCLUDES(mutex_);

 private:
  const base::Clock& clock_;
  base::Mutex mutex_;
  /// By key. Only those of the node's list have a name, which bounds the size.
  std::map<std::string, transport::RefusalBudget> budgets_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
