#pragma once

#include <string>
#include <utility>

#include "clients/cpp/patient_ask.hpp"

// Requests that nodes of 0.2.0 lack.

namespace troupe::clients {

/// Throws a ClientError with version_mismatch if old nodes have caused `error`. Blocks.
void blame_old_nodes(const Session& session, const std::string& failure, const ClientError& error);

/// As PatientAsk::get(), but the error for an old node says to upgrade.
template <class Reply>
[[nodiscard]] Reply ask_new_nodes(const Session& session, Request request,
                                  const std::string& failure, bool is_served = true) {
  try {
    return PatientAsk{session, std::move(request), failure, is_served}.get<Reply>();
  } catch (const ClientError& error) {
    blame_old_nodes(session, failure, error);
    throw;
  }
}

}  // namespace troupe::clients
