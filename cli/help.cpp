#include "cli/help.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include "cli/exit_code.hpp"

namespace troupe::cli {

namespace {

using ExitMeanings = std::map<ExitCode, const char*>;

struct CommandHelp {
  std::string_view path;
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

const std::vector<CommandHelp>& command_helps() {
  using Code = ExitCode;
  using Meaning = ExitMeanings::value_type;
  // The meanings that several commands share.
  constexpr Meaning partial{Code::partly_done,
                            "a node or the store did not answer, so the result is partial"};
  constexpr Meaning applied_later{Code::partly_done,
                                  "a node did not answer, and applies the change later"};
  constexpr Meaning failed_lines{Code::partly_done, "with --each-line: some lines have failed"};
  constexpr Meaning bad_json{Code::payload, "the JSON does not fit the message"};
  constexpr Meaning bad_input{Code::input_file, "the input cannot be read"};
  constexpr Meaning no_actor{Code::unknown, "there is no such actor"};
  constexpr Meaning no_handler{Code::unknown, "there is no such actor or message"};
  constexpr Meaning no_batch{Code::unknown, "there is no such batch"};
  constexpr Meaning no_work{Code::unknown, "there is no such work or batch"};
  constexpr Meaning no_schedule{Code::unknown, "there is no such schedule"};
  constexpr Meaning no_node{Code::unknown, "there is no such node"};
  constexpr Meaning no_state{Code::unknown, "nothing is stored under this name"};
  constexpr Meaning no_store{Code::unknown, "there is no such store"};
  constexpr Meaning lost_store{Code::unreachable, "the store cannot be reached"};
  constexpr Meaning newer_store{Code::version, "a later release has written the store"};
  constexpr Meaning no_key{Code::unknown, "there is no such key"};
  constexpr Meaning no_key_file{Code::input_file, "a file of the keys is missing"};
  constexpr Meaning bad_keys{Code::configuration, "the folder of the keys cannot be used"};

  static const std::vector<CommandHelp> all{
      {"work",
       {"troupe work submit renderers Render --each-line @tiles.csv --id film-7 --attempts 3",
        "troupe work ls"}},
      {"work submit",
       {"troupe work submit encode Run --each-line @parts.csv --id film-7/parts --attempts 3",
        R"(troupe work submit join Run '{"to": "film.mkv"}' --id film-7/join --after film-7/parts)",
        "troupe work submit mailers Email @cart.json --delay 1h --start-within 24h"},
       {{Code::done,
         "the batch is stored, or had finished before. With --wait: all jobs have succeeded"},
        {Code::negative, "the batch is cancelled, or one with other jobs or options has this id"},
        {Code::partly_done, "with --wait: a job has failed or was cancelled"},
        bad_json,
        bad_input,
        {Code::unknown, "there is no such pool or message, or no batch of --after"}}},
      {"work wait",
       {"troupe work wait film-7 > results.jsonl"},
       {{Code::done, "all jobs have succeeded"},
        {Code::partly_done, "a job has failed, was cancelled or is missing"},
        no_batch},
       endless_wait_note},
      {"work results",
       {"troupe work results film-7/parts --raw > parts.txt",
        "troupe work results film-7/parts --from 7 --limit 1"},
       {{Code::done, "all of these jobs have succeeded, or the batch is accepted"},
        {Code::partly_done, "one of them has failed, was cancelled or is missing"},
        no_batch},
       endless_wait_note},
      {"work ls",
       {"troupe work ls --pool renderers --failing",
        "troupe work ls --failed --node n2 --since 12h"},
       {partial, {Code::unknown, "the batch of --batch or the job of --after is gone"}}},
      {"work logs",
       {"troupe work logs film-7/12", "troupe work logs film-7/12 --follow"},
       {partial, {Code::unknown, "there is no such job"}}},
      {"work show", {"troupe work show film-7/12", "troupe work show --batch film-7"}, {no_work}},
      {"work retry",
       {"troupe work retry film-7/12", "troupe work retry --batch film-7",
        "troupe work retry --failed --pool mail --since 2h",
        "troupe work retry --failure 'disk # is full'"},
       {partial, no_work},
       retry_note},
      {"work cancel",
       {"troupe work cancel film-7/12", "troupe work cancel --prefix film-7/",
        "troupe work cancel --pool mail --waiting --dry-run"},
       {partial, no_work},
       cancel_note},
      {"work accept",
       {"troupe work accept --batch film-7/parts", "troupe work accept --failed --pool mail"},
       {partial, no_batch}},
      {"work run",
       {"troupe work run nightly/export@Night/"},
       {partial, {Code::unknown, "there is no such reminder"}}},
      {"work pause",
       {"troupe work pause renderers", "troupe work pause --batch film-7"},
       {applied_later, no_batch}},
      {"work resume",
       {"troupe work resume renderers", "troupe work resume --batch film-7"},
       {{Code::negative, "the pause of a pattern still holds the pool"}, applied_later, no_batch}},
      {"work limit",
       {"troupe work limit renderers --running 4 --per-second 0.5",
        "troupe work limit renderers --reset"},
       {applied_later}},
      {"schedule",
       {"troupe schedule set nightly '0 3 * * *' reports Report '{}' --attempts 3",
        "troupe schedule ls"}},
      {"schedule set",
       {"troupe schedule set nightly '0 3 * * *' --zone Europe/Berlin reports Report '{}' "
        "--attempts 3",
        "troupe schedule set invoices '0 18 L * *' billing Bill --each-line @customers.csv"},
       {{Code::negative, "the schedule exists with another pool or message"},
        {Code::usage, "the command line, the cron expression or the zone is wrong"},
        bad_json,
        bad_input,
        {Code::unknown, "there is no such pool or message"}}},
      {"schedule ls",
       {"troupe schedule ls"},
       {{Code::partly_done, "a schedule could not be read"}}},
      {"schedule show", {"troupe schedule show nightly"}, {no_schedule}},
      {"schedule run",
       {"troupe schedule run nightly"},
       {{Code::done, "the batch is submitted"},
        {Code::negative, "the last run has not finished, or the batch was refused"},
        no_schedule}},
      {"schedule pause", {"troupe schedule pause nightly"}, {no_schedule}},
      {"schedule resume", {"troupe schedule resume nightly"}, {no_schedule}},
      {"schedule rm", {"troupe schedule rm nightly"}, {no_schedule}},
      {"send",
       {R"(troupe send counter/hits Increment '{"by": 2}')"},
       {{Code::done, "the message is in the mailbox"},
        failed_lines,
        bad_json,
        bad_input,
        no_handler}},
      {"ask",
       {"troupe ask counter/hits Get",
        "troupe ask counter/ Increment --each-line @pages.csv --name-from page"},
       {{Code::negative, "the actor has refused"}, failed_lines, bad_json, bad_input, no_handler}},
      {"pub", {R"(troupe pub lot/vase/bids Bid '{"cents": 900}')"}, {bad_json, bad_input}},
      {"sub",
       {"troupe sub lot/vase/bids --count 10"},
       {{Code::try_again, "no message came within --timeout, or the node did not answer"}}},
      {"ls", {"troupe ls cart/ --limit 20"}, {partial}},
      {"types", {"troupe types counter"}, {{Code::unknown, "there is no such kind"}}},
      {"where", {"troupe where counter/hits"}, {no_actor}},
      {"spawn",
       {"troupe spawn counter --name hits --node n2"},
       {{Code::negative, "the name is taken"},
        {Code::payload, "--args does not fit the kind"},
        bad_input,
        {Code::unknown, "there is no such kind or node"}}},
      {"start",
       {"troupe start plant/north"},
       {{Code::negative, "the node has refused the start, or the actor has not started in time"},
        {Code::unknown, "no node hosts this name"}}},
      {"stop", {"troupe stop hits"}, {{Code::negative, "the node has refused the stop"}, no_actor}},
      {"state", {"troupe state ls account/", "troupe state get account/ada"}},
      {"state ls",
       {"troupe state ls device/ --where silent=true --limit 20"},
       {{Code::partly_done, "a damaged state is left out"}}},
      {"state get", {"troupe state get account/ada"}, {no_state}},
      {"state set",
       {R"(troupe state set account/ada '{"cents": 500}')"},
       {{Code::negative, "the actor runs"},
        {Code::payload, "the JSON is no valid state"},
        bad_input,
        no_actor}},
      {"state rm", {"troupe state rm account/ada"}, {{Code::negative, "the actor runs"}, no_state}},
      {"status", {"troupe status"}},
      {"top", {"troupe top --by mailbox --once"}, {partial}},
      {"events", {"troupe events cart/ --follow"}, {partial}},
      {"why", {"troupe why renderers"}, {partial, no_actor}},
      {"ledger",
       {"troupe ledger"},
       {{Code::done, "the counts add up"},
        {Code::negative, "they do not"},
        {Code::partly_done, "a node did not answer, and the counts of the others add up"}}},
      {"recall",
       {"troupe recall order/17 warehouse"},
       {{Code::unknown, "there is no such sender or delivery"}}},
      {"health",
       {"troupe health --ready -q"},
       {{Code::done, "the node is healthy"}, {Code::negative, "it is not live, or not ready"}}},
      {"wait",
       {"troupe wait --for nodes=3 --timeout 1m"},
       {{Code::done, "the conditions hold"}, {Code::try_again, "they did not hold in time"}}},
      {"node", {"troupe node ls", "troupe node drain n2"}},
      {"node ls", {"troupe node ls -o wide"}},
      {"node drain",
       {"troupe node drain n2 --timeout 2m"},
       {{Code::negative, "the drain was refused"},
        {Code::partly_done, "the drain has lost something"},
        no_node}},
      {"node cordon", {"troupe node cordon n2"}, {no_node}},
      {"node uncordon", {"troupe node uncordon n2"}, {no_node}},
      {"node rm", {"troupe node rm n2"}, {{Code::unknown, "no such node is down"}}},
      {"rebalance", {"troupe rebalance --dry-run", "troupe rebalance --pinned"}, {partial}},
      {"run", {"troupe run -- trouped --config trouped.toml"}},
      {"store", {"troupe store export backup.jsonl --store state"}},
      {"store export",
       {"troupe store export backup.jsonl --store state"},
       {{Code::negative, "the store is damaged"},
        {Code::partly_done, "with --skip-damaged: something is left out"},
        {Code::input_file, "the file cannot be written"},
        no_store,
        lost_store,
        newer_store}},
      {"store import",
       {"troupe store import backup.jsonl --store new-state"},
       {{Code::negative, "the store is in use"},
        {Code::payload, "the file is no valid export, or the store is not empty"},
        {Code::input_file, "the file cannot be read"},
        lost_store,
        {Code::version, "a later release has written the export"}}},
      {"store check",
       {"troupe store check --store state", "troupe store check --store state --release 0.6.0"},
       {{Code::done, "the store is intact"},
        {Code::negative, "it is damaged"},
        no_store,
        lost_store,
        newer_store}},
      {"keys",
       {"troupe keys init --keys keys",
        "troupe keys add shop operate 'account/*:Transfer' --keys keys"}},
      {"keys init", {"troupe keys init --keys keys"}, {bad_keys}},
      {"keys ls", {"troupe keys ls --keys keys"}, {no_key_file, bad_keys}},
      {"keys add",
       {"troupe keys add shop operate 'account/*:Transfer' --keys keys"},
       {{Code::negative, "another key has this name"}, no_key_file, bad_keys}},
      {"keys token",
       {"troupe keys token shop --keys keys"},
       {{Code::negative, "this key has no token"}, no_key_file, no_key, bad_keys}},
      {"keys revoke", {"troupe keys revoke shop --keys keys"}, {no_key_file, no_key, bad_keys}},
      {"keys rotate",
       {"troupe keys rotate shop --keys keys",
        "troupe keys rotate cluster --step prepare --keys keys"},
       {{Code::negative, "this step is out of order"}, no_key_file, no_key, bad_keys}},
      {"new",
       {"troupe new shop"},
       {{Code::negative, "the folder exists"}, {Code::input_file, "it cannot be written"}}},
      {"dev",
       {"troupe dev ./build/shop", "troupe dev --pool 'thumbs=convert {from} -resize 640 {to}'"},
       {{Code::input_file, "the program cannot be run"},
        {Code::unreachable, "all nodes have ended"},
        {Code::try_again, "the nodes do not see each other"},
        {Code::configuration, "a node cannot start, or its port is in use"}}},
      {"completion",
       {"troupe completion bash > ~/.local/share/bash-completion/completions/troupe"}},
      {"version", {"troupe version -o json"}},
      {"help", {"troupe help work submit"}},
  };
  return all;
}

/// Whether the command talks to a cluster, and so has the options and exit codes of a connection.
bool asks_cluster(std::string_view path) {
  constexpr auto local = std::to_array<std::string_view>(
      {"run", "store", "keys", "new", "dev", "completion", "version", "help"});
  return !std::ranges::contains(local, path.substr(0, path.find(' ')));
}

std::string exit_codes_text(const CommandHelp& help) {
  // insert() keeps the command's own meaning of a code.
  ExitMeanings codes = help.codes;
  codes.insert({{ExitCode::done, "done"}, {ExitCode::usage, "the command line is wrong"}});
  if (asks_cluster(help.path)) {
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
  const bool is_parent = std::ranges::any_of(command_helps(), [path](const CommandHelp& other) {
    return other.path.starts_with(std::string{path} + ' ');
  });
  std::string text = help->note.empty() ? "" : fmt::format("{}\n", help->note);
  if (!is_parent && asks_cluster(path)) {
    text += global_options_note;
  }
  text += help->examples.size() == 1 ? "Example:\n" : "Examples:\n";
  for (const char* example : help->examples) {
    text += fmt::format("  {}\n", example);
  }
  text += '\n';
  if (is_parent) {
    return text + fmt::format(
                      "'troupe {} COMMAND --help' has the options and exit codes of each.\n", path);
  }
  return text + (path == "run" ? wrapper_codes : exit_codes_text(*help));
}

}  // namespace troupe::cli
