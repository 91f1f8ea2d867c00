#include "cli/commands/control.hpp"

#include <variant>

namespace troupe::cli {

Checked<base::Bytes> body_of(clients::Answer answer, const std::string& actor,
                             const std::string& servers) {
  if (answer.unsent) {
    return problem_of_connection(*answer.unsent, servers);
  }
  if (answer.error) {
    return actor == control::actor_name ? problem_of_control_failure(*answer.error, servers)
                                        : problem_of_failure(*answer.error, actor);
  }
  if (answer.receipt && answer.receipt != base::Outcome::accepted) {
    return problem_of_outcome(*answer.receipt, actor);
  }
  return std::move(answer.body);
}

}  // namespace troupe::cli
