#include "cli/arguments.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "base/text/suggest.hpp"
#include "cli/argument_values.hpp"
#include "cli/help.hpp"
#include "cli/payload/duration.hpp"
#include "clients/cpp/dialer.hpp"

namespace troupe::cli {

namespace {

/// Lists the commands of the program in groups, and those of a command as the library does.
class GroupingFormatter final : public CLI::Formatter {
 public:
  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    if (app->get_parent() != nullptr) {
      return CLI::Formatter::make_subcommands(app, mode);
    }
    // Scripts take the indented lines below this title for the commands. So the groups stay inside
    // of one section, and a line between two of them has a blank.
    std::string text = "\nCommands:\n";
    for (const CommandGroup& group : command_groups()) {
      text += (&group == &command_groups().front() ? " " : " \n ") + group.title + ":\n";
      for (const std::string& name : group.commands) {
        text += make_subcommand(app->get_subcommand(name));
      }
    }
    return text;
  }
};

/// The texts of the global options, before they are checked.
struct Given {
  Settings settings;  ///< gets those that are taken as they are
  std::string server;
  std::string timeout;
  std::string format;
};

/// The problem for a wrong value. It names the flag or the variable.
Problem wrong_setting(const std::string& option, const std::string& variable, bool from_flag,
                      std::string why, std::string todo) {
  const std::string what = from_flag ? "wrong value for " + option
                                     : "wrong value in the environment variable " + variable;
  return {from_flag ? ExitCode::usage : ExitCode::configuration, what, std::move(why),
          std::move(todo)};
}

Checked<Settings> understand(Given given, const Environment& environment) {
  Settings& settings = given.settings;
  settings.job_id = environment("TROUPE_JOB_ID").value_or("");
  settings.traceparent = environment("TRACEPARENT").value_or("");
  const auto take = [&](std::string& flag, const char* variable) {
    const bool from_flag = !flag.empty();
    if (!from_flag) {
      flag = environment(variable).value_or("");
    }
    return from_flag;
  };
  bool from_flag = take(given.server, "TROUPE_SERVER");
  if (!given.server.empty()) {
    auto servers = clients::parse_servers(given.server);
    if (!servers.ok()) {
      return wrong_setting("--server", "TROUPE_SERVER", from_flag, servers.error().context,
                           "write it as 127.0.0.1:7400, or several with commas");
    }
    settings.servers = std::move(*servers);
  }
  take(settings.cluster, "TROUPE_CLUSTER");
  take(settings.keys, "TROUPE_KEYS");
  if (settings.keys.empty() && environment("TROUPE_KEYS")) {
    return problem_of_empty_variable("TROUPE_KEYS");
  }
  from_flag = settings.has_timeout_flag = take(given.timeout, "TROUPE_TIMEOUT");
  if (!given.timeout.empty()) {
    const auto timeout = parse_timeout(given.timeout);
    if (!timeout) {
      return wrong_setting("--timeout", "TROUPE_TIMEOUT", from_flag,
                           "'" + given.timeout + "' is not a time between 1ms and 24h",
                           "write it as 500ms, 2s or 1m");
    }
    settings.timeout = *timeout;
    settings.timeout_given = true;
  }
  from_flag = take(given.format, "TROUPE_OUTPUT");
  if (!given.format.empty()) {
    const auto format = parse_format(given.format);
    if (!format) {
      return wrong_setting("--output", "TROUPE_OUTPUT", from_flag,
                           "there is no format '" + given.format + "'",
                           "use table, wide, json, jsonl, yaml or name");
    }
    settings.format = *format;
  }
  return settings;
}

/// Declares the commands. The library writes the parsed values into `commands_`.
class Parser {
 public:
  Parser()
      : app_("Submits jobs and sends messages to a cluster, and shows and manages its nodes.",
             "troupe") {
    app_.fallthrough();
    app_.require_subcommand(1);  // only one, so that an actor may have the name of a command
    app_.formatter(std::make_shared<GroupingFormatter>());
    app_.get_formatter()->label("SUBCOMMAND", "COMMAND");
    app_.get_formatter()->label("Positionals", "Arguments");
    app_.set_version_flag("--version", "", "The same as 'version'");
    global_options();
    message_commands();
    watch_commands();
    actor_commands();
    work_commands();
    pool_commands();
    schedule_commands();
    cluster_commands();
    store_commands();
    keys_commands();
    other_commands();
    read_numbers_as_decimal(app_);
  }

  /// Reads an unfinished command line. Missing and wrong words are no errors.
  Arguments complete(const std::vector<std::string>& words, const Environment& environment) {
    CompleteCommand command{.typed = words.empty() ? "" : words.back()};
    const CLI::App* app = &app_;
    const CLI::Option* open = nullptr;  // its value follows
    std::vector<std::string> places;
    bool is_help = false;  // only the names of commands follow
    for (std::size_t i = 0; i + 1 < words.size(); ++i) {
      const std::string& word = words[i];
      if (open != nullptr) {
        given_.server = open->check_lname("server") ? word : given_.server;
        open = nullptr;
      } else if (word.starts_with('-') && word.size() > 1) {
        open = option_with_value(*app, word);
      } else if (app == &app_ && word == "help" && !is_help) {
        is_help = true;
      } else if (const auto* sub = places.empty() ? subcommand(*app, word) : nullptr) {
        app = sub;
      } else {
        places.push_back(word);
      }
    }
    if (open != nullptr) {
      choose_value(open->get_type_name(), places, command);
    } else if (command.typed.starts_with('-')) {
      choose_options(is_help ? app_ : *app, command);
    } else if (is_help) {
      for (const std::string& name : command_names(*app)) {
        command.choices.push_back({name, {}});
      }
    } else {
      choose_place(*app, places, command);
    }
    auto settings = understand(given_, environment);
    return {settings.ok() ? std::move(*settings) : Settings{}, std::move(command)};
  }

  Checked<Arguments> parse(const std::vector<std::string>& words, const Environment& environment) {
    // The library would read the nodes' arguments too, and take "[a,b]" for a list.
    const bool starts_nodes = first_word(words) == "dev" || first_word(words) == "run";
    const auto end = starts_nodes ? std::ranges::find(words, "--") : words.end();
    const auto own = with_values_apart(app_, {words.begin(), end});
    if (!own.ok()) {
      return own.error();
    }
    try {
      // The last word comes first.
      app_.parse(std::vector<std::string>{own->rbegin(), own->rend()});
    } catch (const CLI::CallForHelp&) {
      return help_of(parsed_path());
    } catch (const CLI::CallForVersion&) {
      return Arguments{{}, VersionCommand{}};
    } catch (const CLI::ParseError& error) {
      if (first_word(words) == "run" && end == words.end()) {
        return Arguments{{}, RunCommand{}};  // which says that it needs "--"
      }
      // An empty value is the cause of what the library reports.
      const auto values = check_values(app_, empty_rule());
      return values.ok() ? usage_problem(error, words) : values.error();
    }
    if (const auto values = check_values(app_, empty_rule()); !values.ok()) {
      return values.error();
    }
    if (app_.got_subcommand("help")) {
      return help_of(help_path_);
    }
    auto settings = understand(given_, environment);
    if (!settings.ok()) {
      return settings.error();
    }
    const auto behind_dashes = end == words.end() ? end : end + 1;
    if (auto* const dev = std::get_if<DevCommand>(chosen_)) {
      dev->arguments.assign(behind_dashes, words.end());
    } else if (auto* const run = std::get_if<RunCommand>(chosen_)) {
      run->words.assign(behind_dashes, words.end());
    }
    return Arguments{std::move(*settings), std::move(*chosen_)};
  }

 private:
  /// An empty value, as of a variable that is not set, must not choose a node, a store or all work.
  /// These are the arguments for which it cannot.
  [[nodiscard]] EmptyRule empty_rule() const {
    return [this](const std::string& command, const std::string& name) {
      const bool is_whole_name = name == "NAME" && !(send_->name_from + ask_->name_from).empty();
      const bool is_first_page = name == "--after" && command == "work ls";
      // The commands say what is wrong with an empty payload.
      return is_whole_name || is_first_page || name == "JSON" || name == "--args";
    };
  }

  /// Adds a command such as "work submit", and returns its values. The options that are declared
  /// next belong to it.
  template <class Values>
  Values& add(std::string_view path, const char* text, Values values) {
    const std::size_t blank = path.find(' ');
    const std::string first{path.substr(0, blank)};
    CLI::App* parent = blank == std::string_view::npos ? &app_ : app_.get_subcommand(first);
    Command& command = commands_.emplace_back(std::move(values));
    last_ = parent->add_subcommand(std::string{path.substr(blank + 1)}, text)->group("Commands");
    last_->callback([this, &command] { chosen_ = &command; });
    return std::get<Values>(command);
  }

  /// Adds a command such as `work`, which one of its own commands must follow.
  void add_parent(const char* name, const char* text) {
    app_.add_subcommand(name, text)->group("Commands")->require_subcommand(1);
  }

  /// Adds a positional argument. Its name decides how shells complete it, see choose_value().
  CLI::Option* place(const char* name, auto& value, const char* text) {
    return option(name, "", value, text);
  }

  /// `type` names the value in the help, and so decides how shells complete it.
  CLI::Option* option(const char* name, const char* type, auto& value, const char* text) {
    return last_->add_option(name, value, text)->type_name(type);
  }

  /// An option that may be repeated, with one value each time.
  CLI::Option* repeated(const char* name, const char* type, std::vector<std::string>& values,
                        const char* text) {
    return option(name, type, values, text)->allow_extra_args(false);
  }

  template <class Limit>
  CLI::Option* number(const char* name, const char* type, auto& value, const char* text, Limit min,
                      Limit max = 1'000'000'000) {
    return last_->add_option(name, value, text)->check(CLI::Range(min, max))->option_text(type);
  }

  CLI::Option* flag(const char* name, bool& value, const char* text) {
    return last_->add_flag(name, value, text);
  }

  void global_options() {
    option("-s,--server", "LIST", given_.server,
           "Nodes to try in order, separated by commas (127.0.0.1:7400)");
    option("--cluster", "NAME", given_.settings.cluster, "Refuse nodes of another cluster");
    option("--keys", "PATH", given_.settings.keys,
           "Folder of the cluster's keys, or one NAME.key in it (none)");
    option("--timeout", "TIME", given_.timeout,
           "How long to wait for the cluster (5s; wait, work and schedule: 30s; node drain: 2m)");
    option("-o,--output", "FORMAT", given_.format, "table, wide, json, jsonl, yaml or name");
    flag("-q,--quiet", given_.settings.quiet, "Print only the result, errors and warnings");
  }

  void input_options(CLI::Option* lines, InputOptions& input) {
    static const std::map<std::string, InputFormat> formats{{"json", InputFormat::json},
                                                            {"csv", InputFormat::csv},
                                                            {"tsv", InputFormat::tsv},
                                                            {"lines", InputFormat::lines},
                                                            {"nul", InputFormat::nul}};
    const auto choose = [&input](const std::string& name) { input.format = formats.at(name); };
    last_
        ->add_option_function<std::string>(
            "--input-format", choose, "json, csv, tsv, lines, or nul for find -print0 (detected)")
        ->needs(lines)
        ->check(CLI::IsMember({"json", "csv", "tsv", "lines", "nul"}).description(""))
        ->type_name("FORM");
    option("--input-field", "TEXT", input.field,
           "For lines and nul: the field that each entry fills, such as file or n:int")
        ->needs(lines)
        ->option_text("FIELD");
    option("--input-encoding", "TEXT", input.encoding,
           "Of an input without a byte order mark, such as windows-1250 (UTF-8)")
        ->needs(lines)
        ->option_text("ENCODING");
    number("--skip-lines", "COUNT", input.skipped_lines,
           "Leave out the first lines, such as a title", 0)
        ->needs(lines);
  }

  const MessageCommand& add_message_command(const char* name, const char* text, bool wants_reply) {
    auto& command = add(name, text, MessageCommand{.wants_reply = wants_reply});
    place("NAME", command.actor, "The actor's name")->required();
    place("TYPE", command.message, "The message's type")->required();
    place("JSON", command.payload, "The message's fields: JSON, @FILE or -");
    auto* lines = flag("--each-line", command.each_line,
                       "Send one message for each line of the input: JSON, CSV or plain");
    input_options(lines, command.input);
    if (wants_reply) {
      flag("--trace", command.is_traced, "Also show the handlers that the message leads to")
          ->excludes(lines);
    }
    option("--name-from", "TEXT", command.name_from,
           "Append this field of each line to NAME, a prefix such as account/")
        ->needs(lines)
        ->option_text("FIELD");
    const char* const about_window = wants_reply
                                         ? "Maximum number of unanswered lines (1024; to a pool, 1)"
                                         : "Maximum number of unconfirmed lines (1024)";
    number("--in-flight", "COUNT", command.in_flight, about_window, 1, 16'384)->needs(lines);
    return command;
  }

  void message_commands() {
    send_ = &add_message_command(
        "send", "Send a message to an actor, without waiting for its handler", false);
    ask_ = &add_message_command("ask", "Send a message and print the reply", true);

    auto& sub = add("sub", "Subscribe to a topic, and print its messages", SubCommand{});
    place("TOPIC", sub.topic, "The topic's name")->required();
    number("--count", "COUNT", sub.count,
           "Exit after this number of messages. --timeout then limits the wait for each", 1);

    auto& pub = add("pub", "Publish a message to a topic", PubCommand{});
    place("TOPIC", pub.topic, "The topic's name")->required();
    place("MESSAGE", pub.message, "The message's type")->required();
    place("JSON", pub.payload, "The message's fields: JSON, @FILE or -");
  }

  void watch_commands() {
    auto& top = add("top", "Monitor the busiest kinds, actors and pools", TopCommand{});
    option("--kind", "KIND", top.kind, "Only this kind");
    option("--by", "ORDER", top.by, "Sort by busy, mailbox, waiting or failures (busy)");
    number("--limit", "COUNT", top.limit, "Number of actors (10)", 1, 100);
    flag("--once", top.once, "Do not redraw on a terminal");

    auto& events = add("events", "Show failures, dead letters and other problems", EventsCommand{});
    place("NAME", events.actor,
          "Only this actor, prefix (cart/), kind, or type of event (the column WHAT)");
    flag("-f,--follow", events.follows, "Keep printing new events");
  }

  /// Adds a command whose first argument is the name of an actor.
  template <class Values>
  Values& add_for_actor(const char* path, const char* text, Values values) {
    Values& command = add(path, text, std::move(values));
    place("NAME", command.name, "The actor's name")->required();
    return command;
  }

  void actor_commands() {
    auto& spawn = add("spawn", "Create an actor under a name of your choice", SpawnCommand{});
    place("KIND", spawn.kind, "A kind that 'troupe types' lists")->required();
    option("--name", "TEXT", spawn.name, "The actor's name in the cluster")->required();
    option("--node", "NODE", spawn.node,
           "A node, or any, local, spread, least_loaded, label:KEY=VALUE (any)");
    option("--args", "JSON", spawn.args, "The kind's arguments: JSON, @FILE or -");
    last_->add_flag_callback(
        "--no-respawn", [&spawn] { spawn.respawn = false; },
        "Do not start the actor again if its node dies");

    add_for_actor("start", "Start a hosted actor, and keep it running", StartCommand{});
    add_for_actor("stop",
                  "Stop an actor and its children. A message or its parent may start it again",
                  StopCommand{});

    auto& list = add("ls", "List the named actors in memory. 'state ls' also has those that sleep",
                     ListCommand{});
    place("NAME", list.name,
          "A prefix of the names. For a supervision tree, also shows why an actor does not run");
    number("--limit", "COUNT", list.limit, "Maximum number of names", 1);

    add_for_actor("where", "Show the node of an actor", WhereCommand{});

    auto& why =
        add("why", "Show why an actor or a pool does not answer, such as a deadlock", WhyCommand{});
    place("NAME", why.name, "The name of the actor or pool")->required();

    state_commands();

    auto& recall =
        add("recall", "Give a stuck delivery back to its sender, as Undelivered", RecallCommand{});
    place("NAME", recall.sender, "The actor that called deliver()")->required();
    place("RECEIVER", recall.receiver, "The oldest delivery to this actor is recalled")->required();

    auto& types = add("types", "Show kinds of actors and their messages", TypesCommand{});
    place("KIND", types.kind, "Only this kind");
  }

  void state_commands() {
    using What = StateCommand::What;
    add_parent("state", "Show, set and delete the state of actors");
    auto& list =
        add("state ls", "List stored states, without waking actors", StateCommand{What::list});
    place("NAME", list.name, "A prefix of the names");
    repeated("--where", "FILTER", list.where, "Only states with FIELD=VALUE, or FIELD!=VALUE");
    repeated("--fields", "FIELDS", list.shown, "Print these fields, with commas; * is all of them")
        ->delimiter(',');
    number("--limit", "COUNT", list.limit, "Maximum number of states", 1);
    auto& get =
        add_for_actor("state get", "Show the stored fields of an actor", StateCommand{What::get});
    flag("--exact", get.is_exact, "As JSON that 'state set' stores unchanged");
    auto& set = add_for_actor("state set", "Replace all fields of a stopped actor",
                              StateCommand{What::set});
    place("JSON", set.fields, "The fields: JSON, @FILE or -")->required();
    add_for_actor("state rm", "Delete the state, deliveries and reminders of a stopped actor",
                  StateCommand{What::remove});
  }

  /// What a batch and a schedule share.
  void job_options(SubmitCommand& jobs, const char* about_retention) {
    place("POOL", jobs.pool, "The pool's name")->required();
    place("TYPE", jobs.message, "The message's type")->required();
    place("JSON", jobs.payload, "The message's fields: JSON, @FILE or -. {} for none");
    auto* lines = flag("--each-line", jobs.each_line,
                       "One job for each line of the input: JSON, CSV or plain");
    input_options(lines, jobs.input);
    number("--attempts", "COUNT", jobs.options.attempts,
           "Maximum attempts of each job, the first included (25 failures). 0: no limit", 0);
    flag("--free-stops", jobs.options.free_stops,
         "A run that a drain or a worker's shutdown stops uses no attempt");
    option("--backoff", "TIME", jobs.backoff,
           "The first retry's wait (1s). It doubles up to 1h, with --attempts up to tenfold");
    option("--attempt-timeout", "TIME", jobs.attempt_timeout,
           "The time limit of each attempt (none). --timeout does not limit jobs");
    option("--start-within", "TIME", jobs.start_within,
           "Fail jobs that have not begun within this time of the batch's start (no limit)");
    number("--running-max", "COUNT", jobs.options.running_max,
           "Concurrency limit: maximum running jobs of the batch (0: no limit)", 0);
    number("--priority", "NUMBER", jobs.options.priority,
           "From -128 to 127. Higher ones begin first (0)", -128, 127);
    option("--key", "TEXT", jobs.options.key,
           "A label for filters. It prevents no duplicates (the batch's id)");
    option("--retention", "TIME", jobs.retention, about_retention);
    flag("--allow-unhosted", jobs.allows_unhosted,
         "Accept a pool that has never had a worker. The jobs wait, unchecked");
  }

  void schedule_commands() {
    using What = ScheduleCommand::What;
    add_parent("schedule", "Run periodic jobs by a cron expression");
    const auto add_named = [this](const char* path, const char* text, What what) -> auto& {
      auto& command = add(path, text, ScheduleCommand{what});
      place("SCHEDULE", command.name, "The schedule's name")->required();
      return command;
    };
    auto& set = add_named("schedule set",
                          "Create or update a schedule. Omitted options return to their defaults",
                          What::set);
    cron_ = &set.cron;
    place("CRON", set.cron,
          "A cron expression in quotes: minute, hour, day of the month (L: last), month, weekday")
        ->required();
    option("--zone", "ZONE", set.zone, "The time zone of CRON: Europe/Berlin (UTC)");
    flag("--overlap", set.overlaps, "Start a run even if the previous one has not finished");
    job_options(set.jobs, "How long the results of each run are kept (7d; 30d with failed jobs)");
    auto& list = add("schedule ls", "List the schedules, with their next times and last runs",
                     ScheduleCommand{What::list});
    place("SCHEDULE", list.name, "A prefix of the names");
    add_named("schedule show", "Show a schedule, with its messages and its last 20 runs",
              What::show);
    add_named("schedule run", "Start an extra run now. The next regular run does not move",
              What::run);
    add_named("schedule pause", "Skip all runs until 'resume'. Submitted batches continue",
              What::pause);
    add_named("schedule resume", "Resume a paused schedule", What::resume);
    add_named("schedule rm", "Remove a schedule. Submitted batches continue", What::remove);
  }

  void batch_commands() {
    auto& submit = add("work submit",
                       "Enqueue a batch of jobs: for now, for later, or as a stage of a workflow",
                       SubmitCommand{});
    job_options(submit,
                "How long results are kept after the last job ends (24h; 30d with failed jobs)");
    flag("--wait", submit.waits, "Then print the results, as 'troupe work wait' does");
    option("--id", "TEXT", submit.id,
           "The batch's id (random). Repeating a submit with it adds no duplicates");
    option("--delay", "TIME", submit.delay, "Start after this delay: 30s, 1h, 7d");
    option("--start-at", "TIME", submit.start_at, "Start at this time: '2027-01-04 03:00' (UTC)")
        ->excludes("--delay");
    repeated("--after", "BATCH", submit.after,
             "Start when all jobs of this batch have succeeded; may be repeated");

    constexpr std::int64_t jobs_max = 1'000'000'000'000;
    auto& wait =
        add("work wait", "Print the results of a batch as JSON lines, in the order of completion",
            FollowBatchCommand{});
    place("BATCH", wait.id, "The batch's id")->required();
    number<std::int64_t>("--from", "POSITION", wait.from,
                         "Begin with the result at this position (0)", 0, jobs_max);

    auto& results =
        add("work results",
            "Wait for a batch to finish, and print its results in the order of submission",
            ResultsCommand{});
    place("BATCH", results.id, "The batch's id")->required();
    number<std::int64_t>("--from", "INDEX", results.from, "Begin with the job of this index (0)", 0,
                         jobs_max);
    number<std::int64_t>("--limit", "COUNT", results.limit, "Maximum number of results", 1,
                         jobs_max);
    flag("--raw", results.is_raw,
         "Print only the replies, and strings without quotes. Stops at a failed job");
  }

  void work_filters(WorkCommand& work) {
    node::control::WorkFilter& filter = work.filter;
    place("ID", filter.ids, "Only the work with these ids");
    option("--kind", "WORK", filter.kind, "Only job, delivery or reminder");
    option("--receiver,--pool,--to", "RECEIVER", filter.receiver,
           "Only for this pool or actor, or a pattern such as 'render/*'");
    option("--sender", "NAME", filter.sender,
           "Only from this actor, or a pattern such as 'film/*'");
    option("--key", "TEXT", filter.key, "Only with this key");
    option("--message", "TEXT", filter.message, "Only messages of this type");
    option("--failure", "TEXT", filter.failure,
           "Only if the last error contains this text. # matches a word with a digit");
    flag("--waiting", filter.waiting,
         "Only work that has neither begun nor failed, and is not scheduled or blocked");
    flag("--running", filter.running, "Only running work");
    flag("--failing", filter.failing, "Only work that has failed an attempt, and is being retried");
    flag("--overdue", filter.overdue, "Only late reminders, and jobs that ignore a stop");
    option("--older-than", "TIME", work.older_than, "Only work of at least this age: 10m, 2h");
    option("--running-for", "TIME", work.runs_for,
           "Only jobs whose attempt has run for at least this time");
    option("--quiet-for", "TIME", work.quiet_for,
           "Only running jobs without progress or output for at least this time");
    option("--node", "NODE", filter.node, "Only jobs that run, have run or have failed there");
    option("--since", "TIME", work.since,
           "Only work added since 12h or '2026-12-28 22:00' (UTC). For finished jobs: ended since");
    option("--until", "TIME", work.until, "As --since, but up to this time");
  }

  /// A flag such as --failed, which selects the jobs that have ended in this state.
  CLI::Option* state_flag(const std::string& state, WorkCommand& work, const char* text) {
    return last_->add_flag_callback(
        "--" + state, [&work, state] { work.filter.state = state; }, text);
  }

  void work_list_options(WorkCommand& list) {
    work_filters(list);
    number("--limit", "COUNT", list.limit, "Maximum number of rows (20 in a table, else all)", 1);
    option("--after", "ID", list.after,
           "The next page: an id, or the cursor that the last page printed");
    option("--batch", "BATCH", list.batch, "Only this batch and its jobs, also the failed ones")
        ->excludes("--sender");
    flag("--ended", list.is_ended,
         "List finished jobs. With --failing: those that had a failed attempt");
    state_flag("failed", list, "List the jobs that have failed permanently");
    state_flag("succeeded", list, "List the jobs of batches that have succeeded")
        ->excludes("--failed");
    state_flag("cancelled", list, "List the jobs that were cancelled")
        ->excludes("--failed", "--succeeded");
    flag("--only-open", list.only_open, "In the totals, omit the pools that have only failed jobs");
    flag("--behind-failure", list.is_behind_failure,
         "List the batches that are blocked behind a failure, with the batch at fault");
  }

  void work_change_options(WorkCommand& work, const char* about_batch) {
    work_filters(work);
    option("--batch", "BATCH", work.batch, about_batch)->excludes("--sender");
    flag("--all", work.all, "Without an id or a filter: all work of the cluster");
    flag("--dry-run", work.is_dry_run, "Only show what would change");
  }

  void work_commands() {
    using What = WorkCommand::What;
    add_parent("work", "Submit jobs, read their results, and manage jobs and pools");
    batch_commands();
    work_list_options(add("work ls", "List and count unfinished work, or list finished jobs",
                          WorkCommand{What::list}));

    auto& logs =
        add("work logs", "Print the latest output of a job's process", WorkCommand{What::logs});
    repeated("ID", "", logs.filter.ids, "The id of a job, such as BATCH/INDEX")
        ->required()
        ->expected(1);
    flag("-f,--follow", logs.follows, "Follow all attempts, until the job ends");

    auto& show = add("work show", "Show a job with its attempts, other work, or a batch",
                     WorkCommand{What::show});
    repeated("ID", "", show.filter.ids, "An id that 'troupe work ls' shows, such as BATCH/INDEX")
        ->expected(1);
    option("--batch", "BATCH", show.batch, "Show this batch instead");

    auto& retry = add("work retry", "Retry failing work now, or run failed jobs again",
                      WorkCommand{What::retry});
    work_change_options(retry, "Run the failed and cancelled jobs of this batch again");
    state_flag("failed", retry, "Run all permanently failed jobs of --pool again");

    auto& cancel = add("work cancel", "Cancel the jobs that 'ls' shows, or whole batches",
                       WorkCommand{What::cancel});
    work_change_options(cancel, "Cancel this batch and its later stages, or with a filter only the matching jobs");
    option("--prefix", "BATCH", cancel.prefix,
           "Cancel all batches whose ids have this prefix, such as a whole workflow")
        ->excludes("--batch");
    const auto refuse = [] {
      throw CLI::ValidationError{
          "--only-matching",
          "each filter cancels just what 'ls' shows. Leave it out; with only --batch, add --kind job"};
    };
    last_->add_flag_callback("--only-matching", refuse)->group("");

    auto& accept =
        add("work accept", "Dismiss failed jobs, and let later stages begin without them",
            WorkCommand{What::accept});
    option("--batch", "BATCH", accept.batch, "The batch in which jobs have failed");
    CLI::Option* failed = state_flag("failed", accept, "Dismiss all failed jobs of --pool");
    option("--receiver,--pool,--to", "RECEIVER", accept.filter.receiver, "The pool, or a pattern")
        ->needs(failed);
    flag("--dry-run", accept.is_dry_run, "Only show what would change")->needs(failed);

    auto& run = add("work run", "Run an actor's reminder now. A periodic one keeps its next time",
                    WorkCommand{What::run});
    place("REMINDER", run.filter.ids, "Ids that 'troupe work ls --kind reminder' shows")
        ->required();
    flag("--dry-run", run.is_dry_run, "Only show what would run");
  }

  void pool_commands() {
    using What = PoolCommand::What;
    const char* const about_pool = "The name of the pool, or a pattern such as 'render/*'";
    const auto add_pause = [&](const char* path, const char* text, What what) {
      auto& command = add(path, text, PoolCommand{what});
      CLI::Option* pool = place("POOL", command.pool, about_pool);
      option("--batch", "BATCH", command.batch, "This batch instead")->excludes(pool);
    };
    add_pause("work pause", "Pause a pool or a batch. Running jobs continue", What::pause);
    add_pause("work resume", "Resume a paused pool or batch", What::resume);
    auto& limit =
        add("work limit", "Override a pool's concurrency and rate limits, or show the overrides",
            PoolCommand{What::limit});
    place("POOL", limit.pool, about_pool)->required();
    option("--running", "COUNT", limit.running,
           "Maximum running jobs in the whole cluster. 0: no limit");
    option("--per-second", "RATE", limit.per_second,
           "Maximum jobs that begin per second in the whole cluster. 0: no limit");
    flag("--reset", limit.resets, "Go back to the limits of the program");
  }

  void store_commands() {
    using What = StoreCommand::What;
    add_parent("store", "Back up, restore and check a store");
    const auto add_store = [this](const char* path, const char* text, What what) -> auto& {
      auto& command = add(path, text, StoreCommand{what});
      option("--store", "PLACE", command.store,
             "The nodes' folder or PostgreSQL URL (TROUPE_STORE)");
      option("--data", "PATH", command.data,
             "Without --store: a node's --data folder (TROUPE_DATA)");
      return command;
    };
    auto& out = add_store("store export", "Back up a store as JSON lines, also while its nodes run",
                          What::export_lines);
    place("FILE", out.file, "Where to write them (standard output)");
    flag("--skip-damaged", out.skips_damaged, "Export what is left of a damaged store");
    auto& in = add_store("store import", "Restore an export into a new store", What::import_lines);
    place("FILE", in.file, "The export (standard input)");
    auto& check = add_store("store check", "Read all of a store, and list its damage", What::check);
    option("--release", "VERSION", check.release, "Also check that this release can use the store");
  }

  void cluster_commands() {
    add("status", "Show the cluster's nodes, store and warnings", StatusCommand{});

    auto& health = add("health", "Check the health of a node", HealthCommand{});
    flag("--live", health.only_live, "Liveness: check only that the node runs");
    flag("--ready", health.only_ready, "Readiness: check only that the node accepts work")
        ->excludes("--live");

    auto& wait = add("wait", "Wait until a condition is true", WaitCommand{});
    repeated("--for", "CONDITION", wait.conditions, "nodes=COUNT, ready or name=NAME")->required();

    add("ledger", "Count messages and dead letters", LedgerCommand{});

    auto& rebalance =
        add("rebalance", "Move actors to new nodes, and away from overloaded ones, now",
            RebalanceCommand{});
    flag("--dry-run", rebalance.is_dry_run, "Only show what would move");
    flag("--pinned", rebalance.moves_pinned,
         "Also move actors that lose timers, children or memory, as a drain does");

    add_parent("node", "Show, cordon and drain nodes");
    add("node ls", "List the nodes", NodeListCommand{});
    const auto add_for_node = [this](const char* path, const char* text, auto values) {
      auto& command = add(path, text, std::move(values));
      place("NODE", command.node, "The node's name")->required();
    };
    add_for_node("node drain", "Shut a node down gracefully: move its actors away, then stop it",
                 DrainCommand{});
    add_for_node("node cordon", "Give a node no new actors or jobs. Running ones continue",
                 CordonCommand{.is_cordoned = true});
    add_for_node("node uncordon", "Give a node new actors and jobs again",
                 CordonCommand{.is_cordoned = false});
    add_for_node("node rm", "Forget a node that is down and will not return", RemoveNodeCommand{});
  }

  void keys_commands() {
    using What = KeysCommand::What;
    add_parent("keys", "Make and revoke the keys of a cluster, in the folder of --keys");
    add("keys init", "Make keys for a new cluster, unless it has some", KeysCommand{What::init});
    add("keys ls", "List the keys that may connect", KeysCommand{What::list});
    last_->alias("list");
    auto& key = add("keys add", "Make a key for a node or a client", KeysCommand{What::add});
    place("ENTRY", key.name, "The node's name, or any name for a client")->required();
    place("ROLE", key.role, "observe, operate, admin, work, or member for a node")->required();
    place("PATTERN", key.patterns,
          "Allow only these messages: 'account/*:Transfer'. For the role work: only these pools");
    const auto add_for_key = [this](const char* path, const char* text, What what) -> auto& {
      auto& command = add(path, text, KeysCommand{what});
      place("ENTRY", command.name, "A name that 'troupe keys ls' shows")->required();
      return command;
    };
    add_for_key("keys token", "Print a key's secret for HTTP's Authorization: Bearer", What::token);
    add_for_key("keys revoke", "Refuse a key from now on", What::revoke);
    auto& rotate = add_for_key("keys rotate", "Replace a key by a new one", What::rotate);
    option("--step", "STEP", rotate.step,
           "For ENTRY cluster, while nodes run: prepare, then switch, then finish");
  }

  void other_commands() {
    auto& project =
        add("new", "Write a small project, with a test and files for containers", NewCommand{});
    place("FOLDER", project.folder, "A new folder; its name is that of the program")->required();
    auto& dev =
        add("dev", "Run a local cluster with a temporary store, until Ctrl-C", DevCommand{});
    place("PROGRAM", dev.program,
          "The path of your own program (trouped). Each node also gets the words after --");
    number("--nodes", "COUNT", dev.nodes, "Number of nodes (3)", 1, 9);
    number("--port", "PORT", dev.port, "Port of the first node (7400, or free ones)", 1, 65535);
    repeated("--pool", "TEXT", dev.pools, "A pool of commands on each node; may be repeated")
        ->option_text("NAME=COMMAND");
    repeated("--pool-option", "TEXT", dev.pool_options, "An option of such a pool; may be repeated")
        ->option_text("NAME.KEY=VALUE");
    add("run", "Run the node program after --, and report its death for a faster failover",
        RunCommand{});
    auto& completion =
        add("completion", "Print the completion script of a shell", CompletionCommand{});
    place("SHELL", completion.shell, "bash or zsh")
        ->required()
        ->check(CLI::IsMember({"bash", "zsh"}))
        ->option_text("REQUIRED");
    add("version", "Print the version", VersionCommand{});
    add("help", "Show the help of a command", HelpCommand{});
    place("COMMAND", help_path_, "Such as: work submit");
  }

  /// The commands of the line, such as {"work", "submit"}.
  [[nodiscard]] std::vector<std::string> parsed_path() const {
    std::vector<std::string> path;
    for (const CLI::App* app = &app_; !app->get_subcommands().empty();) {
      app = app->get_subcommands().front();
      path.push_back(app->get_name());
    }
    return path;
  }

  /// The help of the command that `words` name, or of the program if there are none.
  [[nodiscard]] Checked<Arguments> help_of(const std::vector<std::string>& words) const {
    const CLI::App* app = &app_;
    std::string path;
    for (const std::string& word : words) {
      const CLI::App* sub = subcommand(*app, word);
      path += path.empty() ? "" : " ";
      if (sub == nullptr) {
        const std::string hint = base::did_you_mean(word, command_names(*app));
        return Problem{ExitCode::usage,
                       fmt::format("there is no command '{}{}'", path, word),
                       {},
                       hint.empty() ? fmt::format("troupe {}--help", path) : hint};
      }
      app = sub;
      path += app->get_name();
    }
    // App::help() would describe the command that was parsed, which may be `help` itself.
    std::string text = app->get_formatter()->make_help(
        app, path.empty() ? "troupe" : "troupe " + path, CLI::AppFormatMode::Normal);
    text.erase(text.find_last_not_of('\n') + 1);
    return Arguments{{}, HelpCommand{text + "\n\n" + help_footer(path)}};
  }

  static std::vector<std::string> command_names(const CLI::App& app) {
    std::vector<std::string> names;
    for (const CLI::App* sub : app.get_subcommands(nullptr)) {
      names.push_back(sub->get_name());
    }
    return names;
  }

  static const CLI::App* subcommand(const CLI::App& app, const std::string& name) {
    const auto found =
        app.get_subcommands([&](const CLI::App* sub) { return sub->check_name(name); });
    return found.empty() ? nullptr : found.front();
  }

  /// Finds an option of this command, or a global one. Null for a flag that takes no value.
  [[nodiscard]] const CLI::Option* option_with_value(const CLI::App& app,
                                                     const std::string& name) const {
    const CLI::Option* own = app.get_option_no_throw(name);
    const CLI::Option* found = own != nullptr ? own : app_.get_option_no_throw(name);
    return found != nullptr && found->get_items_expected_max() > 0 ? found : nullptr;
  }

  void choose_options(const CLI::App& app, CompleteCommand& command) const {
    for (const CLI::App* one : {&app, &app_}) {
      for (const CLI::Option* option : one->get_options()) {
        for (const auto& name : option->get_lnames()) {
          command.choices.push_back({"--" + name, option->get_description()});
        }
      }
      if (one == &app_) {
        return;
      }
    }
  }

  static void choose_place(const CLI::App& app, const std::vector<std::string>& places,
                           CompleteCommand& command) {
    for (const CLI::App* sub : app.get_subcommands(nullptr)) {
      command.choices.push_back({sub->get_name(), sub->get_description()});
    }
    std::size_t at = 0;
    for (const CLI::Option* option : app.get_options()) {
      if (option->get_positional() && at++ == places.size()) {
        choose_value(option->get_name(), places, command);
      }
    }
  }

  /// `what` is the name of the value in the help text.
  static void choose_value(const std::string& what, const std::vector<std::string>& places,
                           CompleteCommand& command) {
    using Living = CompleteCommand::Living;
    static const std::map<std::string, std::vector<std::string>> words{
        {"FORMAT", {"table", "wide", "json", "jsonl", "yaml", "name"}},
        {"FORM", {"json", "csv", "tsv", "lines", "nul"}},
        {"ORDER", {"busy", "mailbox", "waiting", "failures"}},
        {"SHELL", {"bash", "zsh"}},
        {"WORK", {"job", "delivery", "reminder"}},
        {"ROLE", {"observe", "operate", "admin", "work", "member"}},
        {"CONDITION", {"ready", "nodes=", "name="}}};
    static const std::map<std::string, Living> living{{"NAME", Living::actors},
                                                      {"NODE", Living::nodes},
                                                      {"KIND", Living::kinds},
                                                      {"RECEIVER", Living::receivers},
                                                      {"ID", Living::work},
                                                      {"POOL", Living::kinds},
                                                      {"REMINDER", Living::reminders},
                                                      {"SCHEDULE", Living::schedules},
                                                      {"BATCH", Living::batches},
                                                      {"TYPE", Living::messages}};
    if (const auto found = words.find(what); found != words.end()) {
      for (const auto& word : found->second) {
        command.choices.push_back({word, {}});
      }
    }
    constexpr const char* name_condition = "name=";
    if (what == "CONDITION" && command.typed.starts_with(name_condition)) {
      command.living = Living::actors;
      command.before = name_condition;
    }
    if (const auto found = living.find(what); found != living.end()) {
      command.living = found->second;
      command.actor = places.empty() ? "" : places.back();
    }
  }

  /// The first word that is neither a global option nor its value.
  [[nodiscard]] std::string first_word(const std::vector<std::string>& words) const {
    for (std::size_t i = 0; i < words.size(); ++i) {
      if (words[i].starts_with('-') && option_with_value(app_, words[i]) != nullptr) {
        ++i;
      } else if (!words[i].starts_with('-')) {
        return words[i];
      }
    }
    return {};
  }

  /// Other programs have a flag for each format.
  static std::string advice_for_format(const std::vector<std::string>& words) {
    for (const std::string& word : words) {
      if (word == "--format" || word.starts_with("--format=")) {
        return "-o chooses the format, as in -o json; ";
      }
      if (word.starts_with("--") && parse_format(word.substr(2)) && word != "--name") {
        return "write -o " + word.substr(2) + "; ";
      }
    }
    return {};
  }

  [[nodiscard]] Problem usage_problem(const CLI::ParseError& error,
                                      const std::vector<std::string>& words) const {
    if (const std::vector<std::string> chosen = parsed_path(); !chosen.empty()) {
      const std::string path = "troupe " + chosen.front();
      const std::string& cron = *cron_;
      if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError) && !cron.empty() &&
          !cron.starts_with('@') && cron.find_first_of(" \t") == std::string::npos) {
        return {ExitCode::usage, path + " set: the cron expression is only '" + cron + "'",
                "the shell splits a text without quotes, and puts the names of files for each *",
                "put all five fields in quotes: '0 3 * * *'"};
      }
      const auto inner = command_names(*app_.get_subcommand(chosen.front()));
      return {ExitCode::usage,
              chosen.size() == 1 && !inner.empty()
                  ? fmt::format("{}: {} must follow", path, fmt::join(inner, " or "))
                  : path + ": " + error.what(),
              {},
              fmt::format("{}'troupe {} --help' shows how to call it", advice_for_format(words),
                          fmt::join(chosen, " "))};
    }
    const std::string word = first_word(words);
    const std::vector<std::string> names = command_names(app_);
    const char* const see_help = "'troupe --help' lists all commands";
    if (word.empty() || std::ranges::contains(names, word)) {
      return {ExitCode::usage, error.what(), {}, see_help};
    }
    const std::string hint = base::did_you_mean(word, names);
    return {
        ExitCode::usage, "there is no command '" + word + "'", {}, hint.empty() ? see_help : hint};
  }

  CLI::App app_;
  Given given_;
  std::deque<Command> commands_;  ///< the values of each; only a deque keeps their addresses
  CLI::App* last_ = &app_;        ///< gets the options that are declared
  Command* chosen_ = nullptr;
  std::vector<std::string> help_path_;
  // These explain a command line that the library refuses, and so has chosen no command.
  const MessageCommand* send_ = nullptr;
  const MessageCommand* ask_ = nullptr;
  const std::string* cron_ = nullptr;
};

}  // namespace

std::string servers_text(const std::vector<std::string>& servers) {
  constexpr std::string_view scheme = "tcp://";
  std::string text;
  for (const auto& server : servers) {
    text += text.empty() ? "" : ", ";
    text += server.starts_with(scheme) ? server.substr(scheme.size()) : server;
  }
  return text;
}

Checked<Arguments> parse_arguments(const std::vector<std::string>& words,
                                   const Environment& environment) {
  Parser parser;
  if (!words.empty() && words.front() == complete_word) {
    return parser.complete({words.begin() + 1, words.end()}, environment);
  }
  return parser.parse(words, environment);
}

}  // namespace troupe::cli
