#pragma once

#include <string>
#include <vector>

#include "cli/context.hpp"

namespace troupe::cli {

using Done = Checked<ExitCode>;

[[nodiscard]] Report name_report(const std::vector<control::NameRow>& rows, Value value);
/// "store_slow for 40 s: …"
[[nodiscard]] std::string condition_text(const control::Condition& condition);
/// A sentence for each condition of each member, and for each member that did not answer.
[[nodiscard]] std::vector<std::string> troubles_of(const control::StatusReply& status);
/// Says that a result lacks the part of these nodes. Returns partly_done, or done if there are none.
ExitCode report_unanswered(const std::vector<std::string>& nodes, Output& output);
/// The same for the sentences of a reply that say what it lacks.
ExitCode report_unknown(const std::vector<std::string>& sentences, Output& output);
/// How many members are up, and have said that they are ready.
[[nodiscard]] std::size_t count_up(const control::StatusReply& status);

/// Runs a command: prints its result and returns the exit code, or a problem.
[[nodiscard]] Done run_command(const MessageCommand& command, Context& context);
[[nodiscard]] Done run_command(const SpawnCommand& command, Context& context);
[[nodiscard]] Done run_command(const StartCommand& command, Context& context);
[[nodiscard]] Done run_command(const StopCommand& command, Context& context);
[[nodiscard]] Done run_command(const ListCommand& command, Context& context);
[[nodiscard]] Done run_command(const StateCommand& command, Context& context);
[[nodiscard]] Done run_command(const RecallCommand& command, Context& context);
[[nodiscard]] Done run_command(const WorkCommand& command, Context& context);
[[nodiscard]] Done run_command(const PoolCommand& command, Context& context);
[[nodiscard]] Done run_command(const SubmitCommand& command, Context& context);
[[nodiscard]] Done run_command(const FollowBatchCommand& command, Context& context);
[[nodiscard]] Done run_command(const ResultsCommand& command, Context& context);
[[nodiscard]] Done run_command(const ScheduleCommand& command, Context& context);
[[nodiscard]] Done run_command(const WhereCommand& command, Context& context);
[[nodiscard]] Done run_command(const WhyCommand& command, Context& context);
[[nodiscard]] Done run_command(const TypesCommand& command, Context& context);
[[nodiscard]] Done run_command(const StatusCommand& command, Context& context);
[[nodiscard]] Done run_command(const HealthCommand& command, Context& context);
[[nodiscard]] Done run_command(const WaitCommand& command, Context& context);
[[nodiscard]] Done run_command(const NodeListCommand& command, Context& context);
[[nodiscard]] Done run_command(const DrainCommand& command, Context& context);
[[nodiscard]] Done run_command(const RemoveNodeCommand& command, Context& context);
[[nodiscard]] Done run_command(const CordonCommand& command, Context& context);
[[nodiscard]] Done run_command(const RebalanceCommand& command, Context& context);
[[nodiscard]] Done run_command(const LedgerCommand& command, Context& context);
[[nodiscard]] Done run_command(const TopCommand& command, Context& context);
[[nodiscard]] Done run_command(const EventsCommand& command, Context& context);
[[nodiscard]] Done run_command(const SubCommand& command, Context& context);
[[nodiscard]] Done run_command(const PubCommand& command, Context& context);
/// The completion script for bash or zsh. It calls this program for the choices.
[[nodiscard]] std::string completion_script(const std::string& shell);
/// Prints a line for each possible word: the word, a tab and a description.
[[nodiscard]] Done run_command(const CompleteCommand& command, Context& context);

/// Changes the files in the folder of --keys. Nodes that use the folder notice it within a second.
[[nodiscard]] Done run_keys(const KeysCommand& command, const Settings& settings, Output& output);

/// Makes the folder and writes a project into it. Refuses a path that exists, and leaves nothing
/// behind if it fails.
[[nodiscard]] Done run_new(const NewCommand& command, Output& output);

// For `troupe ask --trace`.
[[nodiscard]] base::TraceContext new_trace(const base::Clock& clock);
void print_trace(const std::string& trace, Context& context);

/// "the pool renderers was paused 5m00s ago, and runs at most 4 jobs at a time"
[[nodiscard]] std::string pool_rule_text(const control::PoolRule& rule, base::WallTime now);
/// Adds those rules to the remarks of the report, and as `rules` to its value if that is an object.
void add_pool_rules(Report& report, const Context& context);

}  // namespace troupe::cli
