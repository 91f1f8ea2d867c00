#include "cli/run.hpp"

#include <ostream>

#include <fmt/format.h>

#include "base/version.hpp"
#include "cli/witness/run_command.hpp"
#include "transport/frame.hpp"

namespace troupe::cli {

namespace {

/// Runs the command.
struct Runner {
  const World& world;
  const Settings& settings;
  Output& output;

  Done operator()(const HelpCommand& command) const {
    output.text(command.text);
    return ExitCode::done;
  }
  Done operator()(const VersionCommand&) const {
    const std::int64_t protocol = transport::protocol_version;
    output.done(fmt::format("troupe {} (wire protocol {})", base::version, protocol), base::version,
                Value::Object{{"version", base::version}, {"protocol", protocol}});
    return ExitCode::done;
  }
  Done operator()(const CompletionCommand& command) const {
    output.text(completion_script(command.shell));
    return ExitCode::done;
  }
  Done operator()(const DevCommand& command) const { return world.dev(command, settings, output); }
  Done operator()(const RunCommand& command) const {
    return run_witnessed(command, world.clock, output);
  }
  Done operator()(const NewCommand& command) const { return run_new(command, output); }
  Done operator()(const KeysCommand& command) const { return run_keys(command, settings, output); }
  Done operator()(const StoreCommand& command) const {
    return run_store(command, settings, world, output);
  }
  /// All others talk to the cluster.
  template <class Other>
  Done operator()(const Other& command) const {
    const auto cluster = world.connect(settings);
    Context context{*cluster, world.clock, output, world.input, settings, world.has_input};
    return run_command(command, context);
  }
};

std::vector<Secret> secrets_of(std::vector<std::string> words, const Checked<Arguments>& arguments,
                               const World& world) {
  for (const char* variable : {"TROUPE_SERVER", "TROUPE_KEYS", "TROUPE_STORE", "TROUPE_DATA"}) {
    words.push_back(world.environment(variable).value_or(""));
  }
  std::vector<Secret> secrets = passwords_in(words);
  // The other commands take ids, which their errors must show.
  if (arguments.ok() && !std::holds_alternative<KeysCommand>(arguments->command)) {
    words = {arguments->settings.keys, arguments->settings.cluster};
    for (const std::string& server : arguments->settings.servers) {
      const std::string address = servers_text({server});
      words.push_back(address.substr(0, address.rfind(':')));
    }
  }
  const std::vector<Secret> keys = key_texts_in(words);
  secrets.insert(secrets.end(), keys.begin(), keys.end());
  return secrets;
}

}  // namespace

ExitCode run(const std::vector<std::string>& words, const World& world) {
  const auto arguments = parse_arguments(words, world.environment);
  const Settings settings = arguments.ok() ? arguments->settings : Settings{};
  const bool no_color = !world.environment("NO_COLOR").value_or("").empty();
  const OutputOptions options{.format = settings.format,
                              .quiet = settings.quiet,
                              .has_colored_data = world.data_is_terminal && !no_color,
                              .has_colored_notes = world.notes_are_terminal && !no_color,
                              .is_terminal = world.data_is_terminal,
                              .notes_are_terminal = world.notes_are_terminal,
                              .error_prefix = world.error_prefix,
                              .secrets = secrets_of(words, arguments, world)};
  Output output{world.data, world.notes, options};
  const Done done = arguments.ok() ? std::visit(Runner{world, settings, output}, arguments->command)
                                   : Done{arguments.error()};
  if (!done.ok()) {
    output.problem(done.error());
  }
  output.flush();
  if (!world.data) {
    output.problem({ExitCode::partly_done, "the result could not be written",
                    "standard output is closed or full", "the command may have done its work"});
    return ExitCode::partly_done;
  }
  return done.ok() ? *done : done.error().code;
}

}  // namespace troupe::cli
