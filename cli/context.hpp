#pragma once

#include <istream>
#include <optional>

#include "base/clock.hpp"
#include "cli/arguments.hpp"
#include "cli/cluster/cluster.hpp"
#include "cli/commands/control.hpp"
#include "cli/output.hpp"

namespace troupe::cli {

/// The things that a command works with. run() lends them for one command.
struct Context {
  Cluster& cluster;
  const base::Clock& clock;
  Output& output;
  std::istream& input;
  const Settings& settings;
  bool has_input = false;  ///< see World

  [[nodiscard]] Asking asking(std::optional<base::Duration> timeout = {}) const {
    return {cluster, servers_text(settings.servers), timeout.value_or(settings.timeout)};
  }
};

}  // namespace troupe::cli
