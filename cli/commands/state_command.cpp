#include "cli/commands/commands.hpp"
#include "cli/payload/json_payload.hpp"

namespace troupe::cli {

namespace {

Done list_states(const StateCommand& command, Context& context) {
  const auto list = ask_control(context.asking(), control::States{.prefix = command.name});
  if (!list.ok()) {
    return list.error();
  }
  Report report;
  report.columns = {{"NAME"}, {"BYTES", true}, {"CHANGES", true}, {"EPOCH", true, true}};
  for (const auto& row : list->states) {
    report.rows.push_back({row.name, std::to_string(row.bytes), std::to_string(row.changes),
                           std::to_string(row.epoch)});
    report.names.push_back(row.name);
  }
  report.value = *to_value(*list).find("states");
  context.output.report(report);
  return ExitCode::done;
}

}  // namespace

Done run_command(const StateCommand& command, Context& context) {
  switch (command.what) {
    case StateCommand::What::list: return list_states(command, context);
    case StateCommand::What::get: {
      const auto state = ask_control(context.asking(), control::ReadState{.name = command.name});
      if (!state.ok()) {
        return state.error();
      }
      const auto fields = decode_value(state->fields);
      if (!fields.ok()) {
        return Problem{
            ExitCode::internal, "the stored state cannot be read", fields.error().context, {}};
      }
      context.output.reply(*fields);
      return ExitCode::done;
    }
    case StateCommand::What::remove: {
      const auto erased = ask_control(context.asking(), control::EraseState{.name = command.name});
      if (!erased.ok()) {
        Problem problem = erased.error();
        if (problem.why.ends_with(base::to_string(base::Errc::already_exists))) {
          problem.todo = "stop it first with 'troupe stop'";
        }
        return problem;
      }
      context.output.done(
          "deleted the state of " + command.name +
              (erased->had_work ? ", and its unfinished work: waiting deliveries are dropped" : ""),
          command.name, to_value(*erased));
      return ExitCode::done;
    }
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
