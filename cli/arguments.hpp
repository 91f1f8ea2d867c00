#pragma once

#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/clock.hpp"
#include "cli/output.hpp"
#include "cli/payload/input_options.hpp"
#include "cli/problem.hpp"
#include "protocol/job_options.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::cli {

inline constexpr const char* default_server = "tcp://127.0.0.1:7400";
inline constexpr std::uint16_t default_port = 7400;

/// The options that all commands share.
struct Settings {
  std::vector<std::string> servers{default_server};  ///< tcp://host:port, tried in this order
  std::string cluster;                               ///< empty accepts any
  std::string keys;                                  ///< a folder, or a key in it; empty: none
  base::Duration timeout = std::chrono::seconds{5};
  bool timeout_given = false;
  Format format = Format::table;
  bool quiet = false;
  std::string job_id{};  ///< of the job whose process this is; empty: none
  std::string traceparent{};  ///< which that job has passed on
  bool has_timeout_flag = false;  ///< the timeout is given, and not by TROUPE_TIMEOUT

  /// For a command with a default of its own.
  [[nodiscard]] base::Duration timeout_or(base::Duration usual) const {
    return timeout_given ? timeout : usual;
  }
};

/// For messages: "127.0.0.1:7400, n2:7401".
[[nodiscard]] std::string servers_text(const std::vector<std::string>& servers);

// These commands are one request each.
using StartCommand = node::control::Start;
using StopCommand = node::control::Stop;
using WhereCommand = node::control::Describe;
using WhyCommand = node::control::Why;
using RecallCommand = node::control::Recall;
using DrainCommand = node::control::Drain;
using RemoveNodeCommand = node::control::RemoveNode;
using CordonCommand = node::control::Cordon;
using RebalanceCommand = node::control::Rebalance;

/// For `troupe send` and `troupe ask`.
struct MessageCommand {
  bool wants_reply = false;
  std::string actor;
  std::string message;
  std::optional<std::string> payload;  ///< JSON, @file, or - for standard input
  bool each_line = false;
  std::string name_from{};  ///< the field of each line that completes `actor`
  std::size_t in_flight = 0;  ///< the most lines at a time; 0: the user has not said
  bool is_traced = false;
  InputOptions input{};
};
struct SpawnCommand {
  std::string kind;
  std::string name;
  std::string node;
  std::optional<std::string> args;
  bool respawn = true;
};
struct ListCommand {
  std::string name;  ///< the beginning of the names, or the root of a tree; empty for all
  std::uint64_t limit = 0;  ///< 0: none
};
/// For `troupe state ls`, `get`, `set` and `rm`.
struct StateCommand {
  enum class What { list, get, remove, set };
  What what = What::list;
  std::string name;  ///< for `ls` the beginning of the names, or empty
  std::vector<std::string> where{};
  std::uint64_t limit = 0;  ///< 0: none
  bool is_exact = false;
  std::optional<std::string> fields{};  ///< JSON, @file, or - for standard input
  std::vector<std::string> shown{};     ///< the fields that `ls` prints
};
/// For `troupe store export`, `import` and `check`.
struct StoreCommand {
  enum class What { export_lines, import_lines, check };
  What what = What::check;
  std::string store;
  std::string data;
  std::string file = "-";
  bool skips_damaged = false;
  std::optional<std::string> release{};
};
/// For `troupe work ls`, `show`, `retry`, `cancel` and `run`.
struct WorkCommand {
  enum class What { list, show, retry, cancel, run, accept, logs };
  What what = What::list;
  node::control::WorkFilter filter{};  ///< without its times and its batch; see work_filter_of()
  // Times, as they were written.
  std::string older_than{};
  std::string runs_for{};
  std::string quiet_for{};
  std::uint64_t limit = 0;  ///< 0: the user has not said
  std::string after{};
  bool all = false;
  bool is_dry_run = false;
  bool follows = false;  ///< for `logs`
  std::string batch{};  ///< its id. Without a further filter, it means the whole batch
  std::string prefix{};  ///< for `cancel`: of the ids of batches, instead of a filter
  bool is_ended = false;
  std::string since{};
  std::string until{};
  bool only_open = false;      ///< for `list`
  bool is_behind_failure = false;  ///< for `ls`
};
/// For `troupe work pause`, `resume` and `limit`. See control::SteerPool.
struct PoolCommand {
  enum class What { pause, resume, limit };
  What what = What::limit;
  std::string pool{};
  std::string batch{};  ///< its id, instead of a pool
  // Numbers, as they were written.
  std::string running{};
  std::string per_second{};
  bool resets = false;
};
/// For `troupe work submit`. See control::SubmitBatch.
struct SubmitCommand {
  std::string pool;
  std::string message;
  std::optional<std::string> payload{};  ///< JSON, @file, or - for standard input
  bool each_line = false;
  std::optional<std::string> id{};
  node::control::JobOptions options{};  ///< without its times; see job_options_of()
  // Times, as they were written.
  std::string backoff{};
  std::string attempt_timeout{};
  std::string retention{};
  bool allows_unhosted = false;
  bool waits = false;
  // See control::BatchPlan.
  std::string delay{};
  std::string start_at{};
  std::string start_within{};
  std::vector<std::string> after{};
  InputOptions input{};
};
/// For `troupe work results`.
struct ResultsCommand {
  std::string id;
  std::uint64_t from = 0;
  std::uint64_t limit = 0;  ///< 0: none
  bool is_raw = false;
};
/// For `troupe schedule set`, `ls`, `show`, `run`, `pause`, `resume` and `rm`.
struct ScheduleCommand {
  enum class What { set, list, show, run, pause, resume, remove };
  What what = What::list;
  std::string name{};  ///< for `ls` the beginning of the names, or empty
  // Only for `set`.
  std::string cron{};
  std::string zone = "UTC";
  SubmitCommand jobs{};
  bool overlaps = false;
};
/// For `troupe work wait`.
struct FollowBatchCommand {
  std::string id;
  std::uint64_t from = 0;
};
struct TypesCommand {
  std::string kind;  ///< empty for all
};
struct TopCommand {
  std::string kind;
  std::string by;
  std::uint32_t limit = 10;
  bool once = false;
};
struct EventsCommand {
  std::string actor;
  bool follows = false;
};
struct SubCommand {
  std::string topic;
  std::uint64_t count = 0;  ///< 0: without end
};
struct PubCommand {
  std::string topic;
  std::string message;
  std::optional<std::string> payload;
};
struct StatusCommand {};
struct HealthCommand {
  bool only_live = false;
  bool only_ready = false;
};
struct WaitCommand {
  std::vector<std::string> conditions;
};
struct NodeListCommand {};
struct LedgerCommand {};
struct DevCommand {
  int nodes = 3;
  int port = 0;  ///< of the first node; 0: 7400 and the next ones, or free ports if one is in use
  std::optional<std::string> program{};  ///< none: trouped
  std::vector<std::string> arguments{};  ///< for each node
  std::vector<std::string> pools{};
  std::vector<std::string> pool_options{};
};
struct RunCommand {
  std::vector<std::string> words{};  ///< the program and its arguments
};
struct NewCommand {
  std::string folder;
};
/// For `troupe keys init`, `add`, `ls`, `revoke`, `rotate` and `token`.
struct KeysCommand {
  enum class What { init, add, list, revoke, rotate, token };
  What what = What::list;
  std::string name;
  std::string role;
  std::vector<std::string> patterns{};
  std::string step{};  ///< of a rotation of the cluster's key; empty: all at once
};
/// Prints the completion script of a shell.
struct CompletionCommand {
  std::string shell;  ///< bash or zsh
};
struct VersionCommand {};
struct HelpCommand {
  std::string text;
};

/// Completes the last word of a command line.
struct CompleteCommand {
  struct Choice {
    std::string word;
    std::string about;  ///< may be empty
  };
  /// Choices that the cluster has to tell.
  enum class Living {
    nothing, actors, nodes, kinds, messages, receivers, work, batches, reminders, schedules
  };
  std::string typed;  ///< the first letters of the last word
  std::vector<Choice> choices;
  Living living = Living::nothing;
  std::string actor;   ///< the actor whose messages are offered
  std::string before;  ///< a prefix for each of these names
};

using Command =
    std::variant<HelpCommand, MessageCommand, SpawnCommand, StartCommand, StopCommand, ListCommand,
                 StateCommand, WhereCommand, WhyCommand, TypesCommand, StatusCommand, HealthCommand,
                 WaitCommand, NodeListCommand, DrainCommand, CordonCommand, RebalanceCommand,
                 RemoveNodeCommand,
                 LedgerCommand, DevCommand, KeysCommand, CompletionCommand, CompleteCommand,
                 VersionCommand, RecallCommand, StoreCommand, TopCommand, EventsCommand, SubCommand,
                 PubCommand, NewCommand, WorkCommand, SubmitCommand, FollowBatchCommand, RunCommand,
                 PoolCommand, ResultsCommand, ScheduleCommand>;

struct Arguments {
  Settings settings;
  Command command;
};

/// Returns the value of a variable, or nothing if it is not set.
using Environment = std::function<std::optional<std::string>(const std::string& name)>;

/// Completion scripts call the program with this first word.
inline constexpr const char* complete_word = "__complete";

/// Reads the command line without the program's name. Flags win over TROUPE_… variables, and these
/// over defaults. Fails with usage, or with configuration if a variable is wrong.
[[nodiscard]] Checked<Arguments> parse_arguments(const std::vector<std::string>& words,
                                                 const Environment& environment);

}  // namespace troupe::cli
