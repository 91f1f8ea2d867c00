#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/spawn_options.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/log_level.hpp"

namespace troupe::node {

/// All settings of a node. The defaults run one node on loopback. A flag wins over the environment
/// (TROUPE_ and the key in capitals), and the environment over the file. docs/settings.md lists
/// the settings.
struct Config {
  std::string cluster = "troupe";
  /// Unique in the cluster. 1 to 64 letters, digits, `.`, `_` or `-`. Default: the host's name.
  std::string name;
  /// Where nodes and clients connect. If empty, port 7400: with `keys` or `insecure` on all
  /// interfaces, else on loopback.
  std::string listen;
  /// The address that other nodes use for this one. Derived from `listen` if empty.
  std::string advertise;
  /// Nodes to contact first: tcp://HOST:PORT, dns://HOST:PORT (all its addresses), file://PATH (one
  /// a line).
  std::vector<std::string> seeds;
  /// The folder for what must survive a restart. Empty: none.
  std::string data;
  /// Where names and the state of actors are kept: a folder that all nodes of this machine share,
  /// or postgresql://USER@HOST/DATABASE. "temporary:" is a store that ends with the last node.
  /// Empty: the store in `data`, that of the cluster at `seeds`, or `default_store`. Without any,
  /// the node refuses classes with stored fields, batches and schedules.
  std::string store;
  /// The folder of the cluster's keys, which `troupe keys init` makes. Empty: everybody who reaches
  /// the node may control it.
  std::string keys;
  /// Allow other machines to connect, without keys.
  bool insecure = false;
  std::uint32_t workers = 0;  ///< threads that run actors; 0: one a core
  /// HOST:PORT of /livez, /readyz, /metrics; empty: no HTTP.
  std::string http;
  base::LogLevel log_level = base::LogLevel::info;
  /// Default: text on a terminal, else JSON lines.
  std::optional<base::LogFormat> log_format;
  std::vector<std::string> plugins;
  std::map<std::string, std::string> labels;
  /// Register the kinds counter, users, echo and square, and keep the pool `squares` running. Your
  /// own kinds of these names replace them. On in `trouped`.
  bool demo = false;
  /// How long leaving may take.
  base::Duration drain_timeout = std::chrono::seconds{20};
  /// The seed of all random numbers in this node. 0: derived from the time of the start.
  std::uint64_t seed = 0;

  /// The program's own arguments, in their order. It has some only `with_arguments`.
  std::vector<std::string> arguments;

  /// Serve the gateway and the dashboard of `http` to other machines. Needs `keys` or `insecure`.
  bool gateway = false;
  /// A folder whose files the gateway serves below /pages/. Empty: none.
  std::string http_pages{};
  /// The collector that gets the spans of traces, as http://HOST:PORT. Empty: none.
  std::string otlp{};
  /// The share of the messages from outside of actors that begin a trace.
  double trace_ratio = 0;
  /// How long named actors go on without an answer of the store, and so how long the names of a lost
  /// machine wait. From 1 s to 1 min. The cluster uses the longest that a living node was given.
  base::Duration lease = std::chrono::seconds{3};
  /// The bytes that the process may use. Near them the longest idle actors sleep. 0: 80 % of what its
  /// cgroup or its rlimits allow. The highest number: no bound.
  std::uint64_t memory = 0;
  /// From 1 to 100. A node gets slots in proportion to its weight.
  std::uint32_t weight = 1;
  /// Whether this node gives busy slots away while it is overloaded, and takes those of others.
  bool rebalance_by_load = true;

  /// A pool whose workers run a program for each message `Run`; see docs/command-pools.md.
  struct CommandPool {
    /// The program and its arguments. `{from}` or `{width:int}` stands for a field of the message.
    std::vector<std::string> command{};
    /// Those of any pool, and `process_bytes_max`. Without `workers`, there is one for each core.
    actors::SpawnOptions options{};
    /// Further fields, which only standard input has: "NAME" or "NAME:TYPE".
    std::vector<std::string> fields{};
    /// Further variables: "NAME=VALUE", or "NAME" for that of the node.
    std::vector<std::string> environment{};
    std::string folder{};  ///< empty: that of the node
    base::Duration grace = std::chrono::seconds{1};  ///< between SIGTERM and SIGKILL
    std::vector<int> refusal_codes{65};              ///< exit codes that end a job for good
    std::vector<int> later_codes{75};                ///< those after which it comes again
    base::Duration later_delay = std::chrono::seconds{10};
    /// The file NAME.key of a client, which the command gets as TROUPE_KEYS. Empty: none.
    std::string keys{};
    /// When the command has exited, the rest of its process group gets any time, not only `grace`.
    bool waits_for_group = false;
    /// The rest of the group is killed at once instead. `waits_for_group` wins over it.
    bool kills_group_at_exit = false;
  };
  std::map<std::string, CommandPool> pools{};
  /// Whether an idle worker may spin for the next message of another node, while such messages
  /// follow each other closely. That shortens remote asks and costs processor time.
  bool spin = true;
  /// The threads that serve `http`, at most 64. 0: one for each two cores, from 1 to 16. Fewer
  /// `workers` than cores count as fewer cores.
  std::uint32_t http_threads = 0;
  /// False: the program keeps its signals. run() installs no handler, and returns when the node has
  /// left. The node's threads block SIGTERM and the like, so only the program's threads get them.
  bool handle_signals = true;
  /// False: the node installs no handler for SIGSEGV, SIGABRT, SIGBUS, SIGFPE, SIGILL and SIGTRAP.
  /// It then cannot ban a message that crashes one node after the other (G17).
  bool record_crashes = true;
  /// Whether this node finds the others through its store, and stays outside if it cannot join them.
  /// False: only `seeds` count, so one store may get several clusters that cannot reach each other.
  bool discovers_by_store = true;
  /// Above 0, the node does not start. It reads about so many stored states with this program's
  /// classes, prints a report, and ends the process; see docs/new-versions.md. UINT64_MAX: all.
  std::uint64_t check_states = 0;
  /// The store of a node that hosts a pool or a class with stored fields, and neither has a store
  /// nor joins one. from_command_line() sets it to "troupe-data". Empty: none.
  std::string default_store{};
  /// The ids, with commas, that a refusal for a changed enum has named. The store forgets those
  /// numbers, and no others; see docs/enums.md.
  std::string forget_enums{};

  /// What kind of program reads its command line.
  enum Program {
    without_arguments,  ///< every word must be a flag of the node, or its value
    with_arguments,     ///< other words, and all behind `--`, go to `arguments`
    trouped,            ///< it has no arguments, and `demo` is on
  };

  /// Reads flags, environment and file. Each setting is `--NAME`, or `--troupe-NAME`. With
  /// `with_arguments`, `--rate 5 --name n1 -- --name x` leaves {"--rate", "5", "--name", "x"} in
  /// `arguments`; an unknown `--troupe-…` is still a mistake. For a mistake, --help or --version it
  /// prints a text and ends the program with 0, 64 (usage) or 78 (configuration).
  [[nodiscard]] static Config from_command_line(int argc, const char* const* argv,
                                                Program program = without_arguments);
  /// The same without flags, for a program that keeps its whole command line.
  [[nodiscard]] static Config from_environment();

  struct Parsed;
  using Environment = std::function<const char*(const std::string& name)>;
  /// The same, but returns instead of ending the program.
  [[nodiscard]] static Parsed parse(const std::vector<std::string>& arguments,
                                    const Environment& environment, Program program);

  /// Checks that the settings fit together, and fills in the name. Fails with invalid_argument and
  /// a text for the user.
  [[nodiscard]] base::Result<void> complete();
};

/// A configuration, or a text to print and an exit code.
struct Config::Parsed {
  std::optional<Config> config;
  int exit_code = 0;
  std::string text;
};

}  // namespace troupe::node
