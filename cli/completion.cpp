#include <algorithm>
#include <iterator>

#include "cli/commands/commands.hpp"
#include "cli/payload/json.hpp"

namespace troupe::cli {

namespace {

using Choice = CompleteCommand::Choice;

/// Short, because the user waits after every key.
constexpr base::Duration completion_max = std::chrono::seconds{1};
constexpr std::uint32_t completion_store_ms = 300;
constexpr std::uint32_t completion_sleeping_max = 1'000;

constexpr const char* bash_script =
    R"(# Completion of 'troupe' for bash: source <(troupe completion bash)
_troupe() {
  local line=${COMP_LINE:0:COMP_POINT} words word
  IFS=$' \t' read -ra words <<<"$line"
  [[ $line == *[[:blank:]] ]] && words+=('')
  # Readline puts the answer behind the last of these signs.
  local typed=${words[-1]}
  local kept=${typed%"${typed##*[:=]}"}
  COMPREPLY=()
  while IFS=$'\t' read -r word _; do
    printf -v word %q "${word#"$kept"}"
    COMPREPLY+=("$word")
  done < <("${words[0]}" __complete "${words[@]:1}" 2>/dev/null)
  [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *= ]] && compopt -o nospace
}
complete -o default -F _troupe troupe
)";

constexpr const char* zsh_script = R"(#compdef troupe
# Completion of 'troupe' for zsh: source <(troupe completion zsh), or this file in a folder of $fpath
_troupe() {
  local line
  local -a choices shown
  for line in "${(@f)$("${words[1]}" __complete "${(@Q)words[2,CURRENT]}" 2>/dev/null)}"; do
    choices+=("${line%%$'\t'*}")
    shown+=("${line/$'\t'/  }")
  done
  [[ ${choices[1]} == *= ]] && compadd -S '' -a choices && return
  [[ -n ${choices[1]} ]] && compadd -l -d shown -a choices
}
if [[ ${funcstack[1]} == _troupe ]]; then _troupe "$@"; else compdef _troupe troupe; fi
)";

/// The ids of open work in both forms, and those of failed jobs.
std::vector<Choice> work_choices(const CompleteCommand& command, const Asking& asking) {
  const bool wants_jobs = command.living == CompleteCommand::Living::work;
  const std::string& typed = command.typed;
  control::ListWork list{.wait_ms = completion_store_ms, .sleeping_max = completion_sleeping_max};
  list.filter.kind = wants_jobs ? "" : "reminder";
  list.filter.sender = typed.substr(0, typed.find_first_of("@%")) + '*';
  const auto open = ask_control(asking, list);
  std::vector<control::WorkRow> rows = open.value_or({}).rows;
  std::vector<Choice> choices;
  const auto offer = [&](const std::string& id, const auto& about) {
    if (std::ranges::count(choices, id, &Choice::word) == 0) {
      choices.push_back({id, name_text(about.message) + ", " + about.state});
    }
  };
  if (open.ok() && wants_jobs) {
    list.filter.sender = control::batch_prefix + typed.substr(0, typed.rfind('/')) + '*';
    std::ranges::copy(ask_control(asking, list).value_or({}).rows, std::back_inserter(rows));
    control::ListEndedJobs failed{.wait_ms = completion_store_ms};
    failed.filter.state = "failed";
    failed.filter.sender = typed.empty() ? "" : list.filter.sender;
    const auto ended = ask_control(asking, failed).value_or({});
    for (const control::JobStatus& job : ended.jobs) {
      offer(job.id, job);
    }
  }
  for (const control::WorkRow& row : rows) {
    offer(!row.job.empty() && row.job.starts_with(typed) ? row.job : row.id, row);
  }
  return choices;
}

/// The choices that the cluster tells. None if it does not answer.
std::vector<Choice> living_choices(const CompleteCommand& command, const Asking& asking) {
  using Living = CompleteCommand::Living;
  std::vector<Choice> choices;
  const auto ask = [&](const auto& request) { return ask_control(asking, request).value_or({}); };
  switch (command.living) {
    case Living::nothing: break;
    case Living::actors: {
      const control::List list{
          .prefix = command.typed.substr(std::min(command.before.size(), command.typed.size()))};
      for (const auto& row : ask(list).names) {
        choices.push_back({row.name, row.kind + " on " + row.node});
      }
      break;
    }
    case Living::nodes:
      for (const auto& row : ask(control::Status{}).members) {
        choices.push_back({row.name, row.state + " at " + row.address});
      }
      break;
    case Living::kinds:
      for (const auto& row : ask(control::Types{}).kinds) {
        choices.push_back({row.kind, {}});
      }
      break;
    case Living::receivers:
      for (const auto& row : ask(control::WorkLoad{}).receivers) {
        choices.push_back({row.receiver, std::to_string(row.waiting) + " waiting"});
      }
      break;
    case Living::work:
    case Living::reminders: return work_choices(command, asking);
    case Living::batches:
      for (const auto& row : ask(control::ListBatches{.prefix = command.typed}).batches) {
        choices.push_back({row.id, name_text(row.message + " for " + row.to)});
      }
      break;
    case Living::schedules:
      for (const auto& row : ask(control::ListSchedules{.prefix = command.typed}).schedules) {
        choices.push_back({row.name, name_text(row.cron + ": " + row.message + " for " + row.to)});
      }
      break;
    case Living::messages:
      if (const auto actor = ask_control(asking, control::Describe{.name = command.actor});
          actor.ok()) {
        for (const auto& message : actor->kind.messages) {
          choices.push_back({message.name, describe_struct(actor->kind.structs, message.name)});
        }
      }
      break;
  }
  return choices;
}

}  // namespace

std::string completion_script(const std::string& shell) {
  return shell == "zsh" ? zsh_script : bash_script;
}

Done run_command(const CompleteCommand& command, Context& context) {
  const Asking asking = context.asking(std::min(context.settings.timeout, completion_max));
  std::vector<Choice> choices = command.choices;
  for (Choice& living : living_choices(command, asking)) {
    choices.push_back({command.before + living.word, std::move(living.about)});
  }
  std::string text;
  for (const auto& choice : choices) {
    if (choice.word.starts_with(command.typed) && name_text(choice.word) == choice.word) {
      text += choice.word + "\t" + choice.about + "\n";
    }
  }
  context.output.text(text);
  return ExitCode::done;
}

}  // namespace troupe::cli
