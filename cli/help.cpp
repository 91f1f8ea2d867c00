#include "cli/help.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>

#include "cli/exit_code.hpp"

namespace troupe::cli {

namespace {

using ExitMeanings = std::map<ExitCode, const char*>;

struct CommandHelp {
  enum class Sort : std::uint8_t {
    parent,  ///< it only has commands
    asks,    ///< it talks to a cluster, and so has the exit codes of a connection too
    local,
    wraps,  ///< it ends as another program does
  };
  std::string_view path;
  Sort sort;
  std::vector<const char*> examples;
  ExitMeanings codes{};
  std::string_view note{};  ///< lines on what no single option explains
};

constexpr const char* program_footer = R"(Examples:
  troupe dev
  troupe work submit squares Square '{"number": 7}' --wait
  troupe ask counter/hits Get

A payload is JSON, @FILE, or - for standard input. Variables: TROUPE_SERVER, TROUPE_CLUSTER,
TROUPE_KEYS, TROUPE_TIMEOUT, TROUPE_OUTPUT, TROUPE_JOB_ID, NO_COLOR.
Exit codes: 0 means done, and 70 a bug of Troupe. 'troupe help COMMAND' has those of each command.
)";

constexpr const char* wrapper_codes = R"(Exit codes:
  That of the program, which also gets the signals of this command. If it does not start:
  64  the command line is wrong
  126 the program cannot be run
  127 there is no such program
)";

constexpr const char* global_options_note =
    "Global options: --server, --cluster, --keys, --timeout, --output, --quiet; see 'troupe "
    "help'.\n\n";

constexpr const char* endless_wait_note =
    "It waits for jobs without a time limit. --timeout limits only an outage of the cluster.\n";

constexpr const char* retry_note =
    "Filters select only unfinished work, and end its backoff. For jobs that have failed\n"
    "permanently, give their ids, --batch or --failed.\n";

constexpr const char* cancel_note =
    "A filter cancels just the jobs that 'troupe work ls' shows with it. Deliveries and reminders\n"
    "need their ids or --kind. Only --batch and --prefix end whole batches.\n";

constexpr const char* partial_result =
    "a node or the store did not answer, so the result is partial";

const std::vector<CommandHelp>& command_helps() {
  using Code = ExitCode;
  using Sort = CommandHelp::Sort;
  static const std::vector<CommandHelp> all{
      {"work",
       Sort::parent,
       {"troupe work submit renderers Render --each-line @tiles.csv --id film-7 --attempts 3",
        "troupe work ls"}},
      {"work submit",
       Sort::asks,
       {"troupe work submit encode Run --each-line @parts.csv --id film-7/parts --attempts 3",
        R"(troupe work submit join Run '{"to": "film.mkv"}' --id film-7/join --after film-7/parts)",
        "troupe work submit mailers Email @cart.json --delay 1h --start-within 24h"},
       {{Code::done,
         "the batch is stored, or had finished before. With --wait: all jobs have succeeded"},
        {Code::negative, "the batch is cancelled, or one with other jobs or options has this id"},
        {Code::partly_done, "with --wait: a job has failed or was cancelled"},
        {Code::payload, "the JSON does not fit the message"},
        {Code::input_file, "the input cannot be read"},
        {Code::unknown, "there is no such pool or message, or no batch of --after"}}},
      {"work wait",
       Sort::asks,
       {"troupe work wait film-7 > results.jsonl"},
       {{Code::done, "all jobs have succeeded"},
        {Code::partly_done, "a job has failed, was cancelled or is missing"},
        {Code::unknown, "there is no such batch"}},
       endless_wait_note},
      {"work results",
       Sort::asks,
       {"troupe work results film-7/parts --raw > parts.txt",
        "troupe work results film-7/parts --from 7 --limit 1"},
       {{Code::done, "all of these jobs have succeeded, or the batch is accepted"},
        {Code::partly_done, "one of them has failed, was cancelled or is missing"},
        {Code::unknown, "there is no such batch"}},
       endless_wait_note},
      {"work ls",
       Sort::asks,
       {"troupe work ls --pool renderers --failing",
        "troupe work ls --failed --node n2 --since 12h"},
       {{Code::partly_done, partial_result},
        {Code::unknown, "the batch of --batch or the job of --after is gone"}}},
      {"work logs",
       Sort::asks,
       {"troupe work logs film-7/12", "troupe work logs film-7/12 --follow"},
       {{Code::partly_done, partial_result}, {Code::unknown, "there is no such job"}}},
      {"work show",
       Sort::asks,
       {"troupe work show film-7/12", "troupe work show --batch film-7"},
       {{Code::unknown, "there is no such work or batch"}}},
      {"work retry",
       Sort::asks,
       {"troupe work retry film-7/12", "troupe work retry --batch film-7",
        "troupe work retry --failed --pool mail --since 2h",
        "troupe work retry --failure 'disk # is full'"},
       {{Code::partly_done, partial_result}, {Code::unknown, "there is no such work or batch"}},
       retry_note},
      {"work cancel",
       Sort::asks,
       {"troupe work cancel film-7/12", "troupe work cancel --prefix film-7/",
        "troupe work cancel --pool mail --waiting --dry-run"},
       {{Code::partly_done, partial_result}, {Code::unknown, "there is no such work or batch"}},
       cancel_note},
      {"work accept",
       Sort::asks,
       {"troupe work accept --batch film-7/parts", "troupe work accept --failed --pool mail"},
       {{Code::partly_done, partial_result}, {Code::unknown, "there is no such batch"}}},
      {"work run",
       Sort::asks,
       {"troupe work run nightly/export@Night/"},
       {{Code::partly_done, partial_result}, {Code::unknown, "there is no such reminder"}}},
      {"work pause",
       Sort::asks,
       {"troupe work pause renderers", "troupe work pause --batch film-7"},
       {{Code::partly_done, "a node did not answer, and applies the change later"},
        {Code::unknown, "there is no such batch"}}},
      {"work resume",
       Sort::asks,
       {"troupe work resume renderers", "troupe work resume --batch film-7"},
       {{Code::negative, "the pause of a pattern still holds the pool"},
        {Code::partly_done, "a node did not answer, and applies the change later"},
        {Code::unknown, "there is no such batch"}}},
      {"work limit",
       Sort::asks,
       {"troupe work limit renderers --running 4 --per-second 0.5",
        "troupe work limit renderers --reset"},
       {{Code::partly_done, "a node did not answer, and applies the change later"}}},
      {"schedule",
       Sort::parent,
       {"troupe schedule set nightly '0 3 * * *' reports Report '{}' --attempts 3",
        "troupe schedule ls"}},
      {"schedule set",
       Sort::asks,
       {"troupe schedule set nightly '0 3 * * *' --zone Europe/Berlin reports Report '{}' "
        "--attempts 3",
        "troupe schedule set invoices '0 18 L * *' billing Bill --each-line @customers.csv"},
       {{Code::negative, "the schedule exists with another pool or message"},
        {Code::usage, "the command line, the cron expression or the zone is wrong"},
        {Code::payload, "the JSON does not fit the message"},
        {Code::input_file, "the input cannot be read"},
        {Code::unknown, "there is no such pool or message"}}},
      {"schedule ls",
       Sort::asks,
       {"troupe schedule ls"},
       {{Code::partly_done, "a schedule could not be read"}}},
      {"schedule show",
       Sort::asks,
       {"troupe schedule show nightly"},
       {{Code::unknown, "there is no such schedule"}}},
      {"schedule run",
       Sort::asks,
       {"troupe schedule run nightly"},
       {{Code::done, "the batch is submitted"},
        {Code::negative, "the last run has not finished, or the batch was refused"},
        {Code::unknown, "there is no such schedule"}}},
      {"schedule pause",
       Sort::asks,
       {"troupe schedule pause nightly"},
       {{Code::unknown, "there is no such schedule"}}},
      {"schedule resume",
       Sort::asks,
       {"troupe schedule resume nightly"},
       {{Code::unknown, "there is no such schedule"}}},
      {"schedule rm",
       Sort::asks,
       {"troupe schedule rm nightly"},
       {{Code::unknown, "there is no such schedule"}}},
      {"send",
       Sort::asks,
       {R"(troupe send counter/hits Increment '{"by": 2}')"},
       {{Code::done, "the message is in the mailbox"},
        {Code::partly_done, "with --each-line: some lines have failed"},
        {Code::payload, "the JSON does not fit the message"},
        {Code::input_file, "the input cannot be read"},
        {Code::unknown, "there is no such actor or message"}}},
      {"ask",
       Sort::asks,
       {"troupe ask counter/hits Get",
        "troupe ask counter/ Increment --each-line @pages.csv --name-from page"},
       {{Code::negative, "the actor has refused"},
        {Code::partly_done, "with --each-line: some lines have failed"},
        {Code::payload, "the JSON does not fit the message"},
        {Code::input_file, "the input cannot be read"},
        {Code::unknown, "there is no such actor or message"}}},
      {"pub",
       Sort::asks,
       {R"(troupe pub lot/vase/bids Bid '{"cents": 900}')"},
       {{Code::payload, "the JSON does not fit the message"},
        {Code::input_file, "the input cannot be read"}}},
      {"sub",
       Sort::asks,
       {"troupe sub lot/vase/bids --count 10"},
       {{Code::try_again, "no message came within --timeout, or the node did not answer"}}},
      {"ls", Sort::asks, {"troupe ls cart/ --limit 20"}, {{Code::partly_done, partial_result}}},
      {"types", Sort::asks, {"troupe types counter"}, {{Code::unknown, "there is no such kind"}}},
      {"where",
       Sort::asks,
       {"troupe where counter/hits"},
       {{Code::unknown, "there is no such actor"}}},
      {"spawn",
       Sort::asks,
       {"troupe spawn counter --name hits --node n2"},
       {{Code::negative, "the name is taken"},
        {Code::payload, "--args does not fit the kind"},
        {Code::input_file, "the input cannot be read"},
        {Code::unknown, "there is no such kind or node"}}},
      {"start",
       Sort::asks,
       {"troupe start plant/north"},
       {{Code::negative, "the node has refused the start, or the actor has not started in time"},
        {Code::unknown, "no node hosts this name"}}},
      {"stop",
       Sort::asks,
       {"troupe stop hits"},
       {{Code::negative, "the node has refused the stop"},
        {Code::unknown, "there is no such actor"}}},
      {"state", Sort::parent, {"troupe state ls account/", "troupe state get account/ada"}},
      {"state ls",
       Sort::asks,
       {"troupe state ls device/ --where silent=true --limit 20"},
       {{Code::partly_done, "a damaged state is left out"}}},
      {"state get",
       Sort::asks,
       {"troupe state get account/ada"},
       {{Code::unknown, "nothing is stored under this name"}}},
      {"state set",
       Sort::asks,
       {R"(troupe state set account/ada '{"cents": 500}')"},
       {{Code::negative, "the actor runs"},
        {Code::payload, "the JSON is no valid state"},
        {Code::input_file, "the input cannot be read"},
        {Code::unknown, "there is no such actor"}}},
      {"state rm",
       Sort::asks,
       {"troupe state rm account/ada"},
       {{Code::negative, "the actor runs"}, {Code::unknown, "nothing is stored under this name"}}},
      {"status", Sort::asks, {"troupe status"}},
      {"top",
       Sort::asks,
       {"troupe top --by mailbox --once"},
       {{Code::partly_done, partial_result}}},
      {"events",
       Sort::asks,
       {"troupe events cart/ --follow"},
       {{Code::partly_done, partial_result}}},
      {"why",
       Sort::asks,
       {"troupe why renderers"},
       {{Code::partly_done, partial_result}, {Code::unknown, "there is no such actor"}}},
      {"ledger",
       Sort::asks,
       {"troupe ledger"},
       {{Code::done, "the counts add up"},
        {Code::negative, "they do not"},
        {Code::partly_done, "a node did not answer, and the counts of the others add up"}}},
      {"recall",
       Sort::asks,
       {"troupe recall order/17 warehouse"},
       {{Code::unknown, "there is no such sender or delivery"}}},
      {"health",
       Sort::asks,
       {"troupe health --ready -q"},
       {{Code::done, "the node is healthy"}, {Code::negative, "it is not live, or not ready"}}},
      {"wait",
       Sort::asks,
       {"troupe wait --for nodes=3 --timeout 1m"},
       {{Code::done, "the conditions hold"}, {Code::try_again, "they did not hold in time"}}},
      {"node", Sort::parent, {"troupe node ls", "troupe node drain n2"}},
      {"node ls", Sort::asks, {"troupe node ls -o wide"}},
      {"node drain",
       Sort::asks,
       {"troupe node drain n2 --timeout 2m"},
       {{Code::negative, "the drain was refused"},
        {Code::partly_done, "the drain has lost something"},
        {Code::unknown, "there is no such node"}}},
      {"node cordon",
       Sort::asks,
       {"troupe node cordon n2"},
       {{Code::unknown, "there is no such node"}}},
      {"node uncordon",
       Sort::asks,
       {"troupe node uncordon n2"},
       {{Code::unknown, "there is no such node"}}},
      {"node rm", Sort::asks, {"troupe node rm n2"}, {{Code::unknown, "no such node is down"}}},
      {"rebalance",
       Sort::asks,
       {"troupe rebalance --dry-run", "troupe rebalance --pinned"},
       {{Code::partly_done, partial_result}}},
      {"run", Sort::wraps, {"troupe run -- trouped --config trouped.toml"}},
      {"store", Sort::parent, {"troupe store export backup.jsonl --store state"}},
      {"store export",
       Sort::local,
       {"troupe store export backup.jsonl --store state"},
       {{Code::negative, "the store is damaged"},
        {Code::partly_done, "with --skip-damaged: something is left out"},
        {Code::input_file, "the file cannot be written"},
        {Code::unknown, "there is no such store"},
        {Code::unreachable, "the store cannot be reached"},
        {Code::version, "a later release has written the store"}}},
      {"store import",
       Sort::local,
       {"troupe store import backup.jsonl --store new-state"},
       {{Code::negative, "the store is in use"},
        {Code::payload, "the file is no valid export, or the store is not empty"},
        {Code::input_file, "the file cannot be read"},
        {Code::unreachable, "the store cannot be reached"},
        {Code::version, "a later release has written the export"}}},
      {"store check",
       Sort::local,
       {"troupe store check --store state", "troupe store check --store state --release 0.6.0"},
       {{Code::done, "the store is intact"},
        {Code::negative, "it is damaged"},
        {Code::unknown, "there is no such store"},
        {Code::unreachable, "the store cannot be reached"},
        {Code::version, "a later release has written the store"}}},
      {"keys",
       Sort::parent,
       {"troupe keys init --keys keys",
        "troupe keys add shop operate 'account/*:Transfer' --keys keys"}},
      {"keys init",
       Sort::local,
       {"troupe keys init --keys keys"},
       {{Code::configuration, "the folder of the keys cannot be used"}}},
      {"keys ls",
       Sort::local,
       {"troupe keys ls --keys keys"},
       {{Code::input_file, "a file of the keys is missing"},
        {Code::configuration, "the folder of the keys cannot be used"}}},
      {"keys add",
       Sort::local,
       {"troupe keys add shop operate 'account/*:Transfer' --keys keys"},
       {{Code::negative, "another key has this name"},
        {Code::input_file, "a file of the keys is missing"},
        {Code::configuration, "the folder of the keys cannot be used"}}},
      {"keys token",
       Sort::local,
       {"troupe keys token shop --keys keys"},
       {{Code::negative, "this key has no token"},
        {Code::input_file, "a file of the keys is missing"},
        {Code::unknown, "there is no such key"},
        {Code::configuration, "the folder of the keys cannot be used"}}},
      {"keys revoke",
       Sort::local,
       {"troupe keys revoke shop --keys keys"},
       {{Code::input_file, "a file of the keys is missing"},
        {Code::unknown, "there is no such key"},
        {Code::configuration, "the folder of the keys cannot be used"}}},
      {"keys rotate",
       Sort::local,
       {"troupe keys rotate shop --keys keys",
        "troupe keys rotate cluster --step prepare --keys keys"},
       {{Code::negative, "this step is out of order"},
        {Code::input_file, "a file of the keys is missing"},
        {Code::unknown, "there is no such key"},
        {Code::configuration, "the folder of the keys cannot be used"}}},
      {"new",
       Sort::local,
       {"troupe new shop"},
       {{Code::negative, "the folder exists"}, {Code::input_file, "it cannot be written"}}},
      {"dev",
       Sort::local,
       {"troupe dev ./build/shop", "troupe dev --pool 'thumbs=convert {from} -resize 640 {to}'"},
       {{Code::input_file, "the program cannot be run"},
        {Code::unreachable, "all nodes have ended"},
        {Code::try_again, "the nodes do not see each other"},
        {Code::configuration, "a node cannot start, or its port is in use"}}},
      {"completion",
       Sort::local,
       {"troupe completion bash > ~/.local/share/bash-completion/completions/troupe"}},
      {"version", Sort::local, {"troupe version -o json"}},
      {"help", Sort::local, {"troupe help work submit"}},
  };
  return all;
}

std::string exit_codes_text(const CommandHelp& help) {
  // insert() keeps the command's own meaning of a code.
  ExitMeanings codes = help.codes;
  codes.insert({{ExitCode::done, "done"}, {ExitCode::usage, "the command line is wrong"}});
  if (help.sort == CommandHelp::Sort::asks) {
    codes.insert(
        {{ExitCode::unreachable, "no node answers"},
         {ExitCode::in_doubt, "it may have run, and is not safe to repeat"},
         {ExitCode::try_again, "safe to repeat: a timeout, an overload or a lost node"},
         {ExitCode::version, "a node is too old or too new"},
         {ExitCode::not_allowed, "the key may not do this"},
         {ExitCode::configuration, "a variable, the keys or the cluster's name is wrong"}});
  }
  std::string text = "Exit codes:\n";
  for (const auto& [code, meaning] : codes) {
    text += fmt::format("  {:<4}{}\n", static_cast<int>(code), meaning);
  }
  return text;
}

}  // namespace

const std::vector<CommandGroup>& command_groups() {
  static const std::vector<CommandGroup> groups{
      {"Get started", {"dev", "new", "completion", "version", "help"}},
      {"Run jobs", {"work", "schedule"}},
      {"Send messages", {"ask", "send", "pub", "sub"}},
      {"Manage actors", {"ls", "types", "where", "spawn", "start", "stop", "state"}},
      {"Monitor and troubleshoot", {"status", "top", "events", "why", "ledger", "recall"}},
      {"Operate a cluster", {"health", "wait", "node", "rebalance", "run", "store", "keys"}}};
  return groups;
}

std::string help_footer(std::string_view path) {
  if (path.empty()) {
    return program_footer;
  }
  const auto help = std::ranges::find(command_helps(), path, &CommandHelp::path);
  if (help == command_helps().end()) {
    return {};
  }
  std::string text = help->note.empty() ? "" : fmt::format("{}\n", help->note);
  if (help->sort == CommandHelp::Sort::asks) {
    text += global_options_note;
  }
  text += help->examples.size() == 1 ? "Example:\n" : "Examples:\n";
  for (const char* example : help->examples) {
    text += fmt::format("  {}\n", example);
  }
  text += '\n';
  switch (help->sort) {
    case CommandHelp::Sort::parent:
      return text +
             fmt::format("'troupe {} COMMAND --help' has the options and exit codes of each.\n",
                         path);
    case CommandHelp::Sort::wraps: return text + wrapper_codes;
    default: return text + exit_codes_text(*help);
  }
}

}  // namespace troupe::cli
