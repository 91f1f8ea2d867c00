#include "cli/arguments.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <functional>
#include <map>
#include <memory>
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
  std::string server;
  std::string cluster;
  std::string keys;
  std::string timeout;
  std::string format;
  bool quiet = false;
};

/// The problem for a wrong value. It names the flag or the variable.
Problem wrong_value(const std::string& option, const std::string& variable, bool from_flag,
                    std::string why, std::string todo) {
  const std::string what = from_flag ? "wrong value for " + option
                                     : "wrong value in the environment variable " + variable;
  return {from_flag ? ExitCode::usage : ExitCode::configuration, what, std::move(why),
          std::move(todo)};
}

Checked<Settings> understand(Given given, const Environment& environment) {
  Settings settings;
  settings.quiet = given.quiet;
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
      return wrong_value("--server", "TROUPE_SERVER", from_flag, servers.error().context,
                         "write it as 127.0.0.1:7400, or several with commas");
    }
    settings.servers = std::move(*servers);
  }
  take(given.cluster, "TROUPE_CLUSTER");
  settings.cluster = given.cluster;
  take(given.keys, "TROUPE_KEYS");
  if (given.keys.empty() && environment("TROUPE_KEYS")) {
    return problem_of_empty_variable("TROUPE_KEYS");
  }
  settings.keys = given.keys;
  from_flag = take(given.timeout, "TROUPE_TIMEOUT");
  if (!given.timeout.empty()) {
    const auto timeout = parse_timeout(given.timeout);
    if (!timeout) {
      return wrong_value("--timeout", "TROUPE_TIMEOUT", from_flag,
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
      return wrong_value("--output", "TROUPE_OUTPUT", from_flag,
                         "there is no format '" + given.format + "'",
                         "use table, wide, json, jsonl, yaml or name");
    }
    settings.format = *format;
  }
  return settings;
}

/// Declares the commands. The library writes the parsed values into the members.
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
    topic_commands();
    watch_commands();
    actor_commands();
    work_commands();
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
        open = option_named(*app, word);
        open = open != nullptr && open->get_items_expected_max() > 0 ? open : nullptr;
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
    dev_.arguments.assign(end == words.end() ? end : end + 1, words.end());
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
    submit_.has_timeout_flag = schedule_.jobs.has_timeout_flag = sub_.has_timeout_flag =
        !given_.timeout.empty();
    return Arguments{std::move(*settings), chosen_()};
  }

 private:
  /// An empty value, as of a variable that is not set, must not choose a node, a store or all work.
  /// These are the arguments for which it cannot.
  [[nodiscard]] EmptyRule empty_rule() const {
    return [this](const std::string& command, const std::string& name) {
      const bool is_whole_name = name == "NAME" && !(send_.name_from + ask_.name_from).empty();
      const bool is_first_page = name == "--after" && command == "work ls";
      // The commands say what is wrong with an empty payload.
      return is_whole_name || is_first_page || name == "JSON" || name == "--args";
    };
  }

  void global_options() {
    app_.add_option("-s,--server", given_.server,
                    "Nodes to try in order, separated by commas (127.0.0.1:7400)")
        ->type_name("LIST");
    app_.add_option("--cluster", given_.cluster, "Refuse nodes of another cluster")
        ->type_name("NAME");
    app_.add_option("--keys", given_.keys,
                    "Folder of the cluster's keys, or one NAME.key in it (none)")
        ->type_name("PATH");
    app_.add_option(
            "--timeout", given_.timeout,
            "How long to wait for the cluster (5s; wait, work and schedule: 30s; node drain: 2m)")
        ->type_name("TIME");
    app_.add_option("-o,--output", given_.format, "table, wide, json, jsonl, yaml or name")
        ->type_name("FORMAT");
    app_.add_flag("-q,--quiet", given_.quiet, "Print only the result, errors and warnings");
  }

  using Make = std::function<Command()>;

  /// Adds a command. The caller then adds its options. If the user chooses the command, `make` is
  /// called after parsing.
  CLI::App& add(const char* name, const char* text, Make make, CLI::App* parent = nullptr) {
    CLI::App* sub = (parent ? parent : &app_)->add_subcommand(name, text)->group("Commands");
    sub->callback([this, make = std::move(make)] { chosen_ = make; });
    return *sub;
  }

  /// Adds a command such as `work`, which one of its own commands must follow.
  CLI::App* add_parent(const char* name, const char* text) {
    return app_.add_subcommand(name, text)->group("Commands")->require_subcommand(1);
  }

  /// Adds one of the commands that share their values in `command`, and differ in `what`.
  template <class Shared>
  CLI::App& add_to(CLI::App* parent, const char* name, const char* text, Shared& command,
                   typename Shared::What what) {
    const auto make = [&command, what] {
      command.what = what;
      return command;
    };
    return add(name, text, make, parent);
  }

  /// Adds a positional argument. Its name decides how shells complete it, see choose_value().
  template <class Value>
  static CLI::Option* place(CLI::App& sub, const char* name, Value& value, const char* text) {
    return sub.add_option(name, value, text)->type_name("");
  }

  template <class Number>
  static CLI::Option* count_option(CLI::App& sub, const char* name, Number& value, const char* text,
                                   int min, int max = 1'000'000'000) {
    return sub.add_option(name, value, text)->check(CLI::Range(min, max))->option_text("COUNT");
  }

  static void input_options(CLI::App& sub, CLI::Option* lines, InputOptions& input) {
    static const std::map<std::string, InputFormat> formats{{"json", InputFormat::json},
                                                            {"csv", InputFormat::csv},
                                                            {"tsv", InputFormat::tsv},
                                                            {"lines", InputFormat::lines},
                                                            {"nul", InputFormat::nul}};
    const auto choose = [&input](const std::string& name) { input.format = formats.at(name); };
    sub.add_option_function<std::string>(
           "--input-format", choose, "json, csv, tsv, lines, or nul for find -print0 (detected)")
        ->needs(lines)
        ->check(CLI::IsMember({"json", "csv", "tsv", "lines", "nul"}).description(""))
        ->type_name("FORM");
    sub.add_option("--input-field", input.field,
                   "For lines and nul: the field that each entry fills, such as file or n:int")
        ->needs(lines)
        ->option_text("FIELD");
    sub.add_option("--input-encoding", input.encoding,
                   "Of an input without a byte order mark, such as windows-1250 (UTF-8)")
        ->needs(lines)
        ->option_text("ENCODING");
    count_option(sub, "--skip-lines", input.skipped_lines,
                 "Leave out the first lines, such as a title", 0)
        ->needs(lines);
  }

  static void message_options(CLI::App& sub, MessageCommand& command) {
    place(sub, "NAME", command.actor, "The actor's name")->required();
    place(sub, "TYPE", command.message, "The message's type")->required();
    place(sub, "JSON", command.payload, "The message's fields: JSON, @FILE or -");
    auto* lines = sub.add_flag("--each-line", command.each_line,
                               "Send one message for each line of the input: JSON, CSV or plain");
    input_options(sub, lines, command.input);
    if (command.wants_reply) {
      sub.add_flag("--trace", command.is_traced, "Also show the handlers that the message leads to")
          ->excludes(lines);
    }
    sub.add_option("--name-from", command.name_from,
                   "Append this field of each line to NAME, a prefix such as account/")
        ->needs(lines)
        ->option_text("FIELD");
    sub.add_option("--in-flight", command.in_flight,
                   command.wants_reply ? "Maximum number of unanswered lines (1024; to a pool, 1)"
                                       : "Maximum number of unconfirmed lines (1024)")
        ->needs(lines)
        ->check(CLI::Range(1, 16'384))
        ->option_text("COUNT");
  }

  void message_commands() {
    ask_.wants_reply = true;
    message_options(add("send", "Send a message to an actor, without waiting for its handler",
                        [this] { return send_; }),
                    send_);
    message_options(add("ask", "Send a message and print the reply", [this] { return ask_; }),
                    ask_);
  }

  void topic_commands() {
    auto& sub = add("sub", "Subscribe to a topic, and print its messages", [this] { return sub_; });
    place(sub, "TOPIC", sub_.topic, "The topic's name")->required();
    count_option(sub, "--count", sub_.count,
                 "Exit after this number of messages. --timeout then limits the wait for each", 1);

    auto& pub = add("pub", "Publish a message to a topic", [this] { return pub_; });
    place(pub, "TOPIC", pub_.topic, "The topic's name")->required();
    place(pub, "MESSAGE", pub_.message, "The message's type")->required();
    place(pub, "JSON", pub_.payload, "The message's fields: JSON, @FILE or -");
  }

  void watch_commands() {
    auto& top = add("top", "Monitor the busiest kinds, actors and pools", [this] { return top_; });
    top.add_option("--kind", top_.kind, "Only this kind")->type_name("KIND");
    top.add_option("--by", top_.by, "Sort by busy, mailbox, waiting or failures (busy)")
        ->type_name("ORDER");
    count_option(top, "--limit", top_.limit, "Number of actors (10)", 1, 100);
    top.add_flag("--once", top_.once, "Do not redraw on a terminal");

    auto& events =
        add("events", "Show failures, dead letters and other problems", [this] { return events_; });
    place(events, "NAME", events_.actor,
          "Only this actor, prefix (cart/), kind, or type of event (the column WHAT)");
    events.add_flag("-f,--follow", events_.follows, "Keep printing new events");
  }

  void actor_commands() {
    auto& spawn =
        add("spawn", "Create an actor under a name of your choice", [this] { return spawn_; });
    place(spawn, "KIND", spawn_.kind, "A kind that 'troupe types' lists")->required();
    spawn.add_option("--name", spawn_.name, "The actor's name in the cluster")
        ->type_name("TEXT")
        ->required();
    spawn
        .add_option("--node", spawn_.node,
                    "A node, or any, local, spread, least_loaded, label:KEY=VALUE (any)")
        ->type_name("NODE");
    spawn.add_option("--args", spawn_.args, "The kind's arguments: JSON, @FILE or -")
        ->type_name("JSON");
    spawn.add_flag_callback(
        "--no-respawn", [this] { spawn_.respawn = false; },
        "Do not start the actor again if its node dies");

    auto& start =
        add("start", "Start a hosted actor, and keep it running", [this] { return start_; });
    place(start, "NAME", start_.name, "The actor's name")->required();

    auto& stop =
        add("stop", "Stop an actor and its children. A message or its parent may start it again",
            [this] { return stop_; });
    place(stop, "NAME", stop_.name, "The actor's name")->required();

    auto& list = add("ls", "List the named actors in memory. 'state ls' also has those that sleep",
                     [this] { return list_; });
    place(list, "NAME", list_.name,
          "A prefix of the names. For a supervision tree, also shows why an actor does not run");
    count_option(list, "--limit", list_.limit, "Maximum number of names", 1);

    auto& where = add("where", "Show the node of an actor", [this] { return where_; });
    place(where, "NAME", where_.name, "The actor's name")->required();

    auto& why = add("why", "Show why an actor or a pool does not answer, such as a deadlock",
                    [this] { return why_; });
    place(why, "NAME", why_.name, "The name of the actor or pool")->required();

    state_commands();

    auto& recall = add("recall", "Give a stuck delivery back to its sender, as Undelivered",
                       [this] { return recall_; });
    place(recall, "NAME", recall_.sender, "The actor that called deliver()")->required();
    place(recall, "RECEIVER", recall_.receiver, "The oldest delivery to this actor is recalled")
        ->required();

    auto& types =
        add("types", "Show kinds of actors and their messages", [this] { return types_; });
    place(types, "KIND", types_.kind, "Only this kind");
  }

  void state_commands() {
    using What = StateCommand::What;
    CLI::App* state = add_parent("state", "Show, set and delete the state of actors");
    auto& list =
        add_to(state, "ls", "List stored states, without waking actors", state_, What::list);
    place(list, "NAME", state_.name, "A prefix of the names");
    list.add_option("--where", state_.where, "Only states with FIELD=VALUE, or FIELD!=VALUE")
        ->allow_extra_args(false)
        ->type_name("FILTER");
    list.add_option("--fields", state_.shown, "Print these fields, with commas; * is all of them")
        ->allow_extra_args(false)
        ->delimiter(',')
        ->type_name("FIELDS");
    count_option(list, "--limit", state_.limit, "Maximum number of states", 1);
    const auto add_state = [&](const char* name, const char* text, What what) -> CLI::App& {
      CLI::App& sub = add_to(state, name, text, state_, what);
      place(sub, "NAME", state_.name, "The actor's name")->required();
      return sub;
    };
    add_state("get", "Show the stored fields of an actor", What::get)
        .add_flag("--exact", state_.is_exact, "As JSON that 'state set' stores unchanged");
    place(add_state("set", "Replace all fields of a stopped actor", What::set), "JSON",
          state_.fields, "The fields: JSON, @FILE or -")
        ->required();
    add_state("rm", "Delete the state, deliveries and reminders of a stopped actor", What::remove);
  }

  /// What a batch and a schedule share.
  static void job_options(CLI::App& sub, SubmitCommand& jobs, const char* about_retention) {
    place(sub, "POOL", jobs.pool, "The pool's name")->required();
    place(sub, "TYPE", jobs.message, "The message's type")->required();
    place(sub, "JSON", jobs.payload, "The message's fields: JSON, @FILE or -. {} for none");
    auto* lines = sub.add_flag("--each-line", jobs.each_line,
                               "One job for each line of the input: JSON, CSV or plain");
    input_options(sub, lines, jobs.input);
    count_option(sub, "--attempts", jobs.options.attempts,
                 "Maximum attempts of each job, the first included (25 failures). 0: no limit", 0);
    sub.add_flag("--free-stops", jobs.options.free_stops,
                 "A run that a drain or a worker's shutdown stops uses no attempt");
    sub.add_option("--backoff", jobs.backoff,
                   "The first retry's wait (1s). It doubles up to 1h, with --attempts up to tenfold")
        ->type_name("TIME");
    sub.add_option("--attempt-timeout", jobs.attempt_timeout,
                   "The time limit of each attempt (none). --timeout does not limit jobs")
        ->type_name("TIME");
    sub.add_option("--start-within", jobs.start_within,
                   "Fail jobs that have not begun within this time of the batch's start (no limit)")
        ->type_name("TIME");
    count_option(sub, "--running-max", jobs.options.running_max,
                 "Concurrency limit: maximum running jobs of the batch (0: no limit)", 0);
    sub.add_option("--priority", jobs.options.priority, "From -128 to 127. Higher ones begin first (0)")
        ->check(CLI::Range(-128, 127))
        ->option_text("NUMBER");
    sub.add_option("--key", jobs.options.key,
                   "A label for filters. It prevents no duplicates (the batch's id)")
        ->type_name("TEXT");
    sub.add_option("--retention", jobs.retention, about_retention)->type_name("TIME");
    sub.add_flag("--allow-unhosted", jobs.allows_unhosted,
                 "Accept a pool that has never had a worker. The jobs wait, unchecked");
  }

  void schedule_commands() {
    using What = ScheduleCommand::What;
    CLI::App* schedule = add_parent("schedule", "Run periodic jobs by a cron expression");
    const auto add_named = [&](const char* name, const char* text, What what) -> CLI::App& {
      CLI::App& sub = add_to(schedule, name, text, schedule_, what);
      place(sub, "SCHEDULE", schedule_.name, "The schedule's name")->required();
      return sub;
    };
    auto& set = add_named(
        "set", "Create or update a schedule. Omitted options return to their defaults", What::set);
    place(set, "CRON", schedule_.cron,
          "A cron expression in quotes: minute, hour, day of the month (L: last), month, weekday")
        ->required();
    set.add_option("--zone", schedule_.zone, "The time zone of CRON: Europe/Berlin (UTC)")
        ->type_name("ZONE");
    set.add_flag("--overlap", schedule_.overlaps,
                 "Start a run even if the previous one has not finished");
    job_options(set, schedule_.jobs, "How long the results of each run are kept (7d; 30d with failed jobs)");
    place(add_to(schedule, "ls", "List the schedules, with their next times and last runs",
                 schedule_, What::list),
          "SCHEDULE", schedule_.name, "A prefix of the names");
    add_named("show", "Show a schedule, with its messages and its last 20 runs", What::show);
    add_named("run", "Start an extra run now. The next regular run does not move", What::run);
    add_named("pause", "Skip all runs until 'resume'. Submitted batches continue", What::pause);
    add_named("resume", "Resume a paused schedule", What::resume);
    add_named("rm", "Remove a schedule. Submitted batches continue", What::remove);
  }

  void batch_commands(CLI::App* work) {
    auto& submit = add(
        "submit", "Enqueue a batch of jobs: for now, for later, or as a stage of a workflow",
        [this] { return submit_; }, work);
    job_options(submit, submit_, "How long results are kept after the last job ends (24h; 30d with failed jobs)");
    submit.add_flag("--wait", submit_.waits, "Then print the results, as 'troupe work wait' does");
    submit
        .add_option("--id", submit_.id,
                    "The batch's id (random). Repeating a submit with it adds no duplicates")
        ->type_name("TEXT");
    CLI::Option* delay =
        submit.add_option("--delay", submit_.delay, "Start after this delay: 30s, 1h, 7d")
            ->type_name("TIME");
    submit
        .add_option("--start-at", submit_.start_at, "Start at this time: '2027-01-04 03:00' (UTC)")
        ->excludes(delay)
        ->type_name("TIME");
    submit
        .add_option("--after", submit_.after,
                    "Start when all jobs of this batch have succeeded; may be repeated")
        ->allow_extra_args(false)
        ->type_name("BATCH");

    auto& wait = add(
        "wait", "Print the results of a batch as JSON lines, in the order of completion",
        [this] { return follow_; }, work);
    place(wait, "BATCH", follow_.id, "The batch's id")->required();
    wait.add_option("--from", follow_.from, "Begin with the result at this position (0)")
        ->check(CLI::Range(std::int64_t{0}, std::int64_t{1'000'000'000'000}))
        ->option_text("POSITION");

    auto& results = add(
        "results", "Wait for a batch to finish, and print its results in the order of submission",
        [this] { return results_; }, work);
    place(results, "BATCH", results_.id, "The batch's id")->required();
    results.add_option("--from", results_.from, "Begin with the job of this index (0)")
        ->check(CLI::Range(std::int64_t{0}, std::int64_t{1'000'000'000'000}))
        ->option_text("INDEX");
    results.add_option("--limit", results_.limit, "Maximum number of results")
        ->check(CLI::Range(std::int64_t{1}, std::int64_t{1'000'000'000'000}))
        ->option_text("COUNT");
    results.add_flag("--raw", results_.is_raw,
                     "Print only the replies, and strings without quotes. Stops at a failed job");
  }

  void work_filters(CLI::App& sub) {
    const auto text = [&](const char* name, std::string& value, const char* type,
                          const char* about) {
      sub.add_option(name, value, about)->type_name(type);
    };
    place(sub, "ID", work_.filter.ids, "Only the work with these ids");
    text("--kind", work_.filter.kind, "WORK", "Only job, delivery or reminder");
    text("--receiver,--pool,--to", work_.filter.receiver, "RECEIVER",
         "Only for this pool or actor, or a pattern such as 'render/*'");
    text("--sender", work_.filter.sender, "NAME",
         "Only from this actor, or a pattern such as 'film/*'");
    text("--key", work_.filter.key, "TEXT", "Only with this key");
    text("--message", work_.filter.message, "TEXT", "Only messages of this type");
    text("--failure", work_.filter.failure, "TEXT",
         "Only if the last error contains this text. # matches a word with a digit");
    sub.add_flag("--waiting", work_.filter.waiting,
                 "Only work that has neither begun nor failed, and is not scheduled or blocked");
    sub.add_flag("--running", work_.filter.running, "Only running work");
    sub.add_flag("--failing", work_.filter.failing,
                 "Only work that has failed an attempt, and is being retried");
    sub.add_flag("--overdue", work_.filter.overdue,
                 "Only late reminders, and jobs that ignore a stop");
    text("--older-than", work_.older_than, "TIME", "Only work of at least this age: 10m, 2h");
    text("--running-for", work_.runs_for, "TIME",
         "Only jobs whose attempt has run for at least this time");
    text("--quiet-for", work_.quiet_for, "TIME",
         "Only running jobs without progress or output for at least this time");
    text("--node", work_.filter.node, "NODE", "Only jobs that run, have run or have failed there");
    text("--since", work_.since, "TIME",
         "Only work added since 12h or '2026-12-28 22:00' (UTC). For finished jobs: ended since");
    text("--until", work_.until, "TIME", "As --since, but up to this time");
  }

  void work_list_options(CLI::App& list) {
    work_filters(list);
    count_option(list, "--limit", work_.limit, "Maximum number of rows (20 in a table, else all)",
                 1);
    list.add_option("--after", work_.after,
                    "The next page: an id, or the cursor that the last page printed")
        ->type_name("ID");
    list.add_option("--batch", work_.batch, "Only this batch and its jobs, also the failed ones")
        ->excludes("--sender")
        ->type_name("BATCH");
    list.add_flag("--ended", work_.is_ended,
                  "List finished jobs. With --failing: those that had a failed attempt");
    const auto add_end = [&](const std::string& state, const char* about) {
      return list.add_flag_callback(
          "--" + state, [this, state] { work_.filter.state = state; }, about);
    };
    CLI::Option* failed = add_end("failed", "List the jobs that have failed permanently");
    CLI::Option* succeeded = add_end("succeeded", "List the jobs of batches that have succeeded");
    add_end("cancelled", "List the jobs that were cancelled")
        ->excludes(failed)
        ->excludes(succeeded);
    succeeded->excludes(failed);
    list.add_flag("--only-open", work_.only_open,
                  "In the totals, omit the pools that have only failed jobs");
    list.add_flag("--behind-failure", work_.is_behind_failure,
                  "List the batches that are blocked behind a failure, with the batch at fault");
  }

  void work_change_options(CLI::App& sub, const char* about_batch) {
    work_filters(sub);
    sub.add_option("--batch", work_.batch, about_batch)->excludes("--sender")->type_name("BATCH");
    sub.add_flag("--all", work_.all, "Without an id or a filter: all work of the cluster");
    sub.add_flag("--dry-run", work_.is_dry_run, "Only show what would change");
  }

  void work_commands() {
    using What = WorkCommand::What;
    CLI::App* work =
        add_parent("work", "Submit jobs, read their results, and manage jobs and pools");
    batch_commands(work);
    work_list_options(add_to(work, "ls", "List and count unfinished work, or list finished jobs",
                             work_, What::list));

    auto& logs =
        add_to(work, "logs", "Print the latest output of a job's process", work_, What::logs);
    place(logs, "ID", work_.filter.ids, "The id of a job, such as BATCH/INDEX")
        ->required()
        ->expected(1)
        ->allow_extra_args(false);
    logs.add_flag("-f,--follow", work_.follows, "Follow all attempts, until the job ends");

    auto& show = add_to(work, "show", "Show a job with its attempts, other work, or a batch", work_,
                        What::show);
    place(show, "ID", work_.filter.ids, "An id that 'troupe work ls' shows, such as BATCH/INDEX")
        ->expected(1)
        ->allow_extra_args(false);
    show.add_option("--batch", work_.batch, "Show this batch instead")->type_name("BATCH");

    auto& retry = add_to(work, "retry", "Retry failing work now, or run failed jobs again", work_,
                         What::retry);
    work_change_options(retry, "Run the failed and cancelled jobs of this batch again");
    const auto select_failed = [this] { work_.filter.state = "failed"; };
    retry.add_flag_callback("--failed", select_failed,
                            "Run all permanently failed jobs of --pool again");

    auto& cancel = add_to(work, "cancel", "Cancel the jobs that 'ls' shows, or whole batches",
                          work_, What::cancel);
    work_change_options(cancel, "Cancel this batch and its later stages, or with a filter only the matching jobs");
    cancel
        .add_option("--prefix", work_.prefix,
                    "Cancel all batches whose ids have this prefix, such as a whole workflow")
        ->excludes("--batch")
        ->type_name("BATCH");
    const auto refuse = [] {
      throw CLI::ValidationError{
          "--only-matching",
          "each filter cancels just what 'ls' shows. Leave it out; with only --batch, add --kind job"};
    };
    cancel.add_flag_callback("--only-matching", refuse)->group("");

    auto& accept =
        add_to(work, "accept", "Dismiss failed jobs, and let later stages begin without them",
               work_, What::accept);
    accept.add_option("--batch", work_.batch, "The batch in which jobs have failed")
        ->type_name("BATCH");
    CLI::Option* failed =
        accept.add_flag_callback("--failed", select_failed, "Dismiss all failed jobs of --pool");
    accept.add_option("--receiver,--pool,--to", work_.filter.receiver, "The pool, or a pattern")
        ->needs(failed)
        ->type_name("RECEIVER");
    accept.add_flag("--dry-run", work_.is_dry_run, "Only show what would change")->needs(failed);

    auto& run =
        add_to(work, "run", "Run an actor's reminder now. A periodic one keeps its next time",
               work_, What::run);
    place(run, "REMINDER", work_.filter.ids, "Ids that 'troupe work ls --kind reminder' shows")
        ->required();
    run.add_flag("--dry-run", work_.is_dry_run, "Only show what would run");
    pool_commands(work);
  }

  void pool_commands(CLI::App* work) {
    using What = PoolCommand::What;
    const char* const about_pool = "The name of the pool, or a pattern such as 'render/*'";
    for (CLI::App* sub :
         {&add_to(work, "pause", "Pause a pool or a batch. Running jobs continue", pool_,
                  What::pause),
          &add_to(work, "resume", "Resume a paused pool or batch", pool_, What::resume)}) {
      CLI::Option* pool = place(*sub, "POOL", pool_.pool, about_pool);
      sub->add_option("--batch", pool_.batch, "This batch instead")
          ->excludes(pool)
          ->type_name("BATCH");
    }
    auto& limit = add_to(work, "limit",
                         "Override a pool's concurrency and rate limits, or show the overrides",
                         pool_, What::limit);
    place(limit, "POOL", pool_.pool, about_pool)->required();
    limit
        .add_option("--running", pool_.running,
                    "Maximum running jobs in the whole cluster. 0: no limit")
        ->type_name("COUNT");
    limit
        .add_option("--per-second", pool_.per_second,
                    "Maximum jobs that begin per second in the whole cluster. 0: no limit")
        ->type_name("RATE");
    limit.add_flag("--reset", pool_.resets, "Go back to the limits of the program");
  }

  void store_commands() {
    using What = StoreCommand::What;
    CLI::App* store = add_parent("store", "Back up, restore and check a store");
    const auto add_store = [&](const char* name, const char* text, What what) -> CLI::App& {
      CLI::App& sub = add_to(store, name, text, store_, what);
      sub.add_option("--store", store_.store, "The nodes' folder or PostgreSQL URL (TROUPE_STORE)")
          ->type_name("PLACE");
      sub.add_option("--data", store_.data, "Without --store: a node's --data folder (TROUPE_DATA)")
          ->type_name("PATH");
      return sub;
    };
    auto& out = add_store("export", "Back up a store as JSON lines, also while its nodes run",
                          What::export_lines);
    place(out, "FILE", store_.file, "Where to write them (standard output)");
    out.add_flag("--skip-damaged", store_.skips_damaged, "Export what is left of a damaged store");
    place(add_store("import", "Restore an export into a new store", What::import_lines), "FILE",
          store_.file, "The export (standard input)");
    add_store("check", "Read all of a store, and list its damage", What::check)
        .add_option("--release", store_.release,
                    "Also check that this release can use the store")
        ->type_name("VERSION");
  }

  void cluster_commands() {
    add("status", "Show the cluster's nodes, store and warnings", [] { return StatusCommand{}; });

    auto& health = add("health", "Check the health of a node", [this] { return health_; });
    auto* live =
        health.add_flag("--live", health_.only_live, "Liveness: check only that the node runs");
    health
        .add_flag("--ready", health_.only_ready, "Readiness: check only that the node accepts work")
        ->excludes(live);

    auto& wait = add("wait", "Wait until a condition is true", [this] { return wait_; });
    wait.add_option("--for", wait_.conditions, "nodes=COUNT, ready or name=NAME")
        ->required()
        ->allow_extra_args(false)
        ->type_name("CONDITION");

    add("ledger", "Count messages and dead letters", [] { return LedgerCommand{}; });

    auto& rebalance =
        add("rebalance", "Move actors to new nodes, and away from overloaded ones, now",
            [this] { return rebalance_; });
    rebalance.add_flag("--dry-run", rebalance_.is_dry_run, "Only show what would move");
    rebalance.add_flag("--pinned", rebalance_.moves_pinned,
                       "Also move actors that lose timers, children or memory, as a drain does");

    CLI::App* node = add_parent("node", "Show, cordon and drain nodes");
    add("ls", "List the nodes", [] { return NodeListCommand{}; }, node);
    auto& drain = add(
        "drain", "Shut a node down gracefully: move its actors away, then stop it",
        [this] { return drain_; }, node);
    place(drain, "NODE", drain_.node, "The node's name")->required();
    const auto add_cordon = [&](const char* name, const char* text, bool is_cordoned) {
      auto& cordon = add(
          name, text,
          [this, is_cordoned] {
            cordon_.is_cordoned = is_cordoned;
            return cordon_;
          },
          node);
      place(cordon, "NODE", cordon_.node, "The node's name")->required();
    };
    add_cordon("cordon", "Give a node no new actors or jobs. Running ones continue", true);
    add_cordon("uncordon", "Give a node new actors and jobs again", false);
    auto& remove = add(
        "rm", "Forget a node that is down and will not return", [this] { return remove_node_; }, node);
    place(remove, "NODE", remove_node_.node, "The node's name")->required();
  }

  void keys_commands() {
    CLI::App* keys =
        add_parent("keys", "Make and revoke the keys of a cluster, in the folder of --keys");
    const auto add_keys = [&](const char* name, const char* text, KeysCommand::What what) {
      return &add_to(keys, name, text, keys_, what);
    };
    add_keys("init", "Make keys for a new cluster, unless it has some", KeysCommand::What::init);
    add_keys("ls", "List the keys that may connect", KeysCommand::What::list)->alias("list");
    CLI::App* adding = add_keys("add", "Make a key for a node or a client", KeysCommand::What::add);
    place(*adding, "ENTRY", keys_.name, "The node's name, or any name for a client")->required();
    place(*adding, "ROLE", keys_.role, "observe, operate, admin, work, or member for a node")
        ->required();
    place(*adding, "PATTERN", keys_.patterns,
          "Allow only these messages: 'account/*:Transfer'. For the role work: only these pools");
    for (CLI::App* changing :
         {add_keys("token", "Print a key's secret for HTTP's Authorization: Bearer",
                   KeysCommand::What::token),
          add_keys("revoke", "Refuse a key from now on", KeysCommand::What::revoke),
          add_keys("rotate", "Replace a key by a new one", KeysCommand::What::rotate)}) {
      place(*changing, "ENTRY", keys_.name, "A name that 'troupe keys ls' shows")->required();
    }
    keys->get_subcommand("rotate")
        ->add_option("--step", keys_.step,
                     "For ENTRY cluster, while nodes run: prepare, then switch, then finish")
        ->type_name("STEP");
  }

  void other_commands() {
    auto& project = add("new", "Write a small project, with a test and files for containers",
                        [this] { return new_; });
    place(project, "FOLDER", new_.folder, "A new folder; its name is that of the program")
        ->required();
    auto& dev = add("dev", "Run a local cluster with a temporary store, until Ctrl-C",
                    [this] { return dev_; });
    dev.add_option_function<std::string>(
           "PROGRAM", [this](const std::string& path) { dev_.program = path; },
           "The path of your own program (trouped). Each node also gets the words after --")
        ->type_name("");
    count_option(dev, "--nodes", dev_.nodes, "Number of nodes (3)", 1, 9);
    dev.add_option("--port", dev_.port, "Port of the first node (7400, or free ones)")
        ->check(CLI::Range(1, 65535))
        ->option_text("PORT");
    dev.add_option("--pool", dev_.pools, "A pool of commands on each node; may be repeated")
        ->allow_extra_args(false)
        ->option_text("NAME=COMMAND");
    dev.add_option("--pool-option", dev_.pool_options, "An option of such a pool; may be repeated")
        ->allow_extra_args(false)
        ->option_text("NAME.KEY=VALUE");
    add("run", "Run the node program after --, and report its death for a faster failover",
        [this] { return RunCommand{dev_.arguments}; });
    auto& completion =
        add("completion", "Print the completion script of a shell", [this] { return completion_; });
    place(completion, "SHELL", completion_.shell, "bash or zsh")
        ->required()
        ->check(CLI::IsMember({"bash", "zsh"}))
        ->option_text("REQUIRED");
    add("version", "Print the version", [] { return VersionCommand{}; });
    CLI::App* help = app_.add_subcommand("help", "Show the help of a command")->group("Commands");
    place(*help, "COMMAND", help_path_, "Such as: work submit");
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

  /// Finds an option of this command, or a global one.
  [[nodiscard]] const CLI::Option* option_named(const CLI::App& app,
                                                const std::string& name) const {
    const CLI::Option* own = app.get_option_no_throw(name);
    return own != nullptr ? own : app_.get_option_no_throw(name);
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
  static std::string first_word(const std::vector<std::string>& words) {
    static const std::vector<std::string> with_value{"-s",        "--server", "--cluster", "--keys",
                                                     "--timeout", "-o",       "--output"};
    for (std::size_t i = 0; i < words.size(); ++i) {
      if (std::find(with_value.begin(), with_value.end(), words[i]) != with_value.end()) {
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
    const auto chosen = app_.get_subcommands();
    if (!chosen.empty()) {
      const std::string path = "troupe " + chosen.front()->get_name();
      std::string inner;  // subcommands, if one of them is missing
      if (chosen.front()->get_subcommands().empty()) {
        inner = fmt::to_string(fmt::join(command_names(*chosen.front()), " or "));
      }
      const std::string& cron = schedule_.cron;
      if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError) && !cron.empty() &&
          !cron.starts_with('@') && cron.find_first_of(" \t") == std::string::npos) {
        return {ExitCode::usage, path + " set: the cron expression is only '" + cron + "'",
                "the shell splits a text without quotes, and puts the names of files for each *",
                "put all five fields in quotes: '0 3 * * *'"};
      }
      const auto below = chosen.front()->get_subcommands();
      const std::string command = below.empty() ? path : path + " " + below.front()->get_name();
      return {ExitCode::usage,
              path + ": " + (inner.empty() ? error.what() : inner + " must follow"),
              {},
              advice_for_format(words) + "'" + command + " --help' shows how to call it"};
    }
    const std::string word = first_word(words);
    if (word.empty()) {
      return {ExitCode::usage, error.what(), {}, "'troupe --help' lists all commands"};
    }
    const std::vector<std::string> names = command_names(app_);
    const std::string hint = base::did_you_mean(word, names);
    const bool known = std::find(names.begin(), names.end(), word) != names.end();
    return {ExitCode::usage,
            known ? std::string{error.what()} : "there is no command '" + word + "'",
            {},
            hint.empty() || known ? "'troupe --help' lists all commands" : hint};
  }

  CLI::App app_;
  Given given_;
  MessageCommand send_;
  MessageCommand ask_;
  SpawnCommand spawn_;
  StartCommand start_;
  StopCommand stop_;
  ListCommand list_;
  WhereCommand where_;
  WhyCommand why_;
  StateCommand state_;
  StoreCommand store_;
  RecallCommand recall_;
  WorkCommand work_;
  PoolCommand pool_;
  SubmitCommand submit_;
  FollowBatchCommand follow_;
  ResultsCommand results_;
  ScheduleCommand schedule_;
  TypesCommand types_;
  TopCommand top_;
  EventsCommand events_;
  SubCommand sub_;
  PubCommand pub_;
  HealthCommand health_;
  WaitCommand wait_;
  DrainCommand drain_;
  CordonCommand cordon_;
  RemoveNodeCommand remove_node_;
  RebalanceCommand rebalance_;
  NewCommand new_;
  DevCommand dev_;
  KeysCommand keys_;
  CompletionCommand completion_;
  std::vector<std::string> help_path_;
  Make chosen_;
};

}  // namespace

Checked<Arguments> parse_arguments(const std::vector<std::string>& words,
                                   const Environment& environment) {
  Parser parser;
  if (!words.empty() && words.front() == complete_word) {
    return parser.complete({words.begin() + 1, words.end()}, environment);
  }
  return parser.parse(words, environment);
}

}  // namespace troupe::cli
