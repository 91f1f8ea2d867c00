#include "cli/commands/control.hpp"

#include <variant>

namespace troupe::cli {

Checked<base::Bytes> control_reply_to(const Asking& asking, const Request& request) {
  auto answer = asking.cluster.request(request);
  if (!answer.ok()) {
    return problem_of_connection(answer.error(), asking.servers);
  }
  if (auto* body = std::get_if<base::Bytes>(&*answer)) {
    return std::move(*body);
  }
  if (const auto* failure = std::get_if<Failure>(&*answer)) {
    return problem_of_control_failure(*failure, asking.servers);
  }
  return Problem{ExitCode::internal,
                 "a receipt came instead of the control service's reply",
                 {},
                 "use the troupe program of the cluster's release"};
}

}  // namespace troupe::cli
