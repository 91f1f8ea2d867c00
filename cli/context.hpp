#pragma once

#include <functional>
#include <istream>
#include <memory>

#include "base/clock.hpp"
#include "cli/arguments.hpp"
#include "cli/cluster/cluster.hpp"
#include "cli/commands/control.hpp"
#include "cli/output.hpp"
#include "cli/servers.hpp"

namespace troupe::cli {

/// The things that a command works with. run() lends them for one command.
struct Context {
  Cluster& cluster;
  const base::Clock& clock;
  Output& output;
  std::istream& input;
  const Settings& settings;
  bool input_is_terminal = false;
  /// Tells the pool whose job runs this program that a message may have run, and is not safe to
  /// repeat. May be empty.
  std::function<void()> report_doubt{};

  [[nodiscard]] Asking asking() const {
    return {cluster, servers_text(settings.servers), settings.timeout};
  }
  void note_doubt() const {
    if (report_doubt) {
      report_doubt();
    }
  }
  /// For a command that was given no JSON, although it needs some. It reads nothing, because the
  /// input may be that of a `while read` loop.
  void warn_of_unread_input(const std::string& todo) const {
    if (!input_is_terminal && input.rdbuf()->in_avail() > 0) {
      output.warn_once({"standard input is not read, so all fields have their defaults; " + todo});
    }
  }
};

}  // namespace troupe::cli
