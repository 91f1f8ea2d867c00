#include "cli/commands/work_advice.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <vector>

#include "actors/state/job_id.hpp"
#include "base/text/suggest.hpp"
#include "cli/commands/batch_commands.hpp"
#include "cli/commands/schedule_text.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"

namespace troupe::cli {

namespace {

/// Advice must not hold up the result for long.
constexpr std::uint32_t advice_wait_ms = 1'000;
constexpr std::uint32_t similar_batches_max = 200;
constexpr std::size_t advised_batches_max = 3;

/// The part before the index of "BATCH/INDEX". Empty for any other text.
std::string batch_in_job_id(const std::string& id) {
  const std::size_t slash = id.find_last_not_of("0123456789");
  const bool has_index = slash != std::string::npos && id[slash] == '/' && slash + 1 < id.size();
  return has_index ? id.substr(0, slash) : "";
}

/// Among many batches it looks only at the overview, and at some that begin alike.
std::string closest_batch(const std::string& id, const Context& context) {
  std::vector<std::string> ids;
  const control::ListBatches overview{.is_overview = true};
  const control::ListBatches alike{.prefix = id.substr(0, id.size() / 2),
                                   .limit = similar_batches_max};
  for (const control::ListBatches& request : {overview, alike}) {
    const auto list = ask_control(context.asking(), request).value_or({});
    for (const control::BatchStatus& batch : list.batches) {
      ids.push_back(batch.id);
    }
  }
  return base::closest(id, ids);
}

/// Empty if the batch exists, or resembles none.
std::string advice_for_batch(const std::string& id, const Context& context) {
  if (has_batch(id, context)) {
    return {};
  }
  if (const std::string batch = batch_in_job_id(id); !batch.empty() && has_batch(batch, context)) {
    return fmt::format("'{}' is a job of the batch '{}': troupe work show {}", id, batch,
                       shell_operand(id));
  }
  const std::string similar = closest_batch(id, context);
  return similar.empty() ? "" : "did you mean '" + similar + "'?";
}

std::string advice_for_batch_as_name(const std::string& name, const Context& context) {
  return has_batch(name, context)
             ? fmt::format("that is the id of a batch: write --batch={} instead", shell_word(name))
             : "";
}

std::string advice_for_sender(const std::string& name, const Context& context) {
  const std::string as_batch = advice_for_batch_as_name(name, context);
  return as_batch.empty() && !name.ends_with('*')
             ? "that is a whole name; for a prefix, write " + shell_word(name + '*')
             : as_batch;
}

std::string advice_for_message(const std::string& message, const Context& context) {
  const auto types = ask_control(context.asking(), control::Types{}).value_or({});
  std::vector<std::string> names;
  for (const control::KindRow& kind : types.kinds) {
    for (const auto& one : kind.messages) {
      names.push_back(one.name);
    }
  }
  return std::ranges::count(names, message) > 0 ? "" : base::did_you_mean(message, names);
}

std::string advice_for_node(const std::string& node, const Context& context) {
  const auto status = ask_control(context.asking(), control::Status{}).value_or({});
  const auto names = names_in(status.members, &control::MemberRow::name);
  if (names.empty() || std::ranges::count(names, node) > 0) {
    return {};
  }
  const std::string hint = base::did_you_mean(node, names);
  return hint.empty() ? "no member has this name now; 'troupe node ls' lists them" : hint;
}

}  // namespace

Problem with_advice_for_id(Problem problem, const std::string& id, const Context& context) {
  if (problem.code != ExitCode::usage && problem.code != ExitCode::unknown) {
    return problem;
  }
  if (has_batch(id, context)) {
    return {ExitCode::usage, "'" + id + "' is the id of a batch",
            "without --batch, an id names one job, delivery or reminder",
            fmt::format("write --batch={} instead, or {} for its first job", shell_word(id),
                        shell_word(id + "/0"))};
  }
  if (why_of_schedule(id, context).has_value()) {
    return {ExitCode::usage, "'" + id + "' is the name of a schedule",
            "'troupe work' steers only the schedules of actors",
            "use 'troupe schedule', as in: troupe schedule show " + shell_operand(id)};
  }
  const std::string batch = batch_in_job_id(id);
  if (batch.empty() || id.find('@') != std::string::npos || problem.code == ExitCode::usage) {
    return problem;
  }
  if (const std::string similar = has_batch(batch, context) ? "" : closest_batch(batch, context);
      !similar.empty()) {
    problem.todo = "did you mean '" + similar + id.substr(batch.size()) + "'?";
  }
  return problem;
}

Problem with_advice_for_batch(Problem problem, const std::string& batch, const Context& context) {
  if (problem.code == ExitCode::unknown) {
    const std::string advice = advice_for_batch(batch, context);
    problem.todo = advice.empty() ? "'troupe work ls' shows the batches" : advice;
  }
  return problem;
}

std::string advice_for_receiver(const std::string& name, const Context& context) {
  const auto types = ask_control(context.asking(), control::Types{}).value_or({});
  const auto load = ask_control(context.asking(), control::WorkLoad{}).value_or({});
  auto names = names_in(types.kinds, &control::KindRow::kind);
  for (const control::ReceiverLoad& row : load.receivers) {
    // A rule alone does not make a name right. The mistyped name may just have got one.
    if (!row.rule || row.waiting + row.running + row.failing + row.paused + row.scheduled > 0) {
      names.push_back(row.receiver);
    }
  }
  const auto is_named = [&name](const std::string& known) {
    return known == name ||
           (known.ends_with('*') && name.starts_with(known.substr(0, known.size() - 1))) ||
           (name.ends_with('*') && known.starts_with(name.substr(0, name.size() - 1)));
  };
  if (std::ranges::any_of(names, is_named)) {
    return {};
  }
  if (std::ranges::count(names, name + "/*") > 0) {
    return "did you mean '" + name + "/*'?";
  }
  const std::string as_batch = advice_for_batch_as_name(name, context);
  return as_batch.empty() ? base::did_you_mean(name, names) : as_batch;
}

std::vector<std::string> ids_without_match(const control::WorkFilter& filter,
                                           const Context& context) {
  control::ListWork request{.filter = filter, .limit = control::work_rows_max};
  std::set<std::string> found;
  for (bool has_more = true; has_more; has_more = !request.after.empty()) {
    const auto page = ask_work(context, request);
    if (!page.ok() || !page->unanswered.empty() || !page->unknown.empty()) {
      return {};
    }
    for (const control::WorkRow& row : page->rows) {
      found.insert({row.id, row.job});
    }
    request.after = page->next;
  }
  std::vector<std::string> missing;
  for (const std::string& id : filter.ids) {
    const auto of_batch = actors::BatchJobId::parse(id);
    if (!(of_batch && found.contains(of_batch->text())) && found.insert(id).second) {
      missing.push_back(id);
    }
  }
  return missing;
}

void warn_of_ids(const std::vector<std::string>& without_match, Output& output) {
  for (const std::string& id : without_match) {
    output.alert("warning: no work matches the id " + shell_word(id));
  }
}

bool note_similar_names(const WorkCommand& command, const Context& context) {
  bool has_typo = false;
  const auto note = [&](const char* option, const std::string& value, const auto& advise) {
    if (value.empty() || (context.settings.quiet && command.what == WorkCommand::What::list)) {
      return;
    }
    if (const std::string advice = advise(value, context); !advice.empty()) {
      context.output.alert(fmt::format("{} {}: {}", option, shell_word(value), advice));
      has_typo = true;
    }
  };
  note("--receiver", command.filter.receiver, advice_for_receiver);
  note("--sender", command.filter.sender, advice_for_sender);
  note("--batch", command.batch.ends_with('*') ? "" : command.batch, advice_for_batch);
  note("--message", command.filter.message, advice_for_message);
  note("--node", command.filter.node, advice_for_node);
  return has_typo;
}

void note_ended_matches(const WorkCommand& command, const Context& context) {
  WorkCommand of_ended = command;
  of_ended.is_ended = true;
  auto filter = work_filter_of(of_ended, context.clock.wall_now());
  if (!filter.ok() || filter->needs_open_work() || context.settings.quiet) {
    return;
  }
  // Those that have failed for good come first. Neither kind needs a search through all batches.
  for (const bool wants_failed : {true, false}) {
    filter->state = wants_failed ? "failed" : "";
    filter->failing = !wants_failed || command.filter.failing;
    const control::ListEndedJobs request{.filter = *filter, .limit = 1, .wait_ms = advice_wait_ms};
    const auto page = ask_control(context.asking(), request).value_or({});
    if (!page.jobs.empty()) {
      context.output.note(fmt::format(
          "jobs that have {}, such as {}, are not among the rows: add {}",
          wants_failed ? "failed for good" : "ended after a failed attempt",
          name_text(page.jobs.front().id),
          wants_failed ? "--failed" : (command.filter.failing ? "--ended" : "--ended --failing")));
      return;
    }
  }
}

void note_failed_batches(const control::WorkFilter& filter, const Context& context) {
  if (context.settings.quiet || (!filter.kind.empty() && filter.kind != "job")) {
    return;
  }
  std::vector<control::BatchStatus> batches =
      list_batches(filter, context.asking(), BatchChoice::overview).batches;
  std::erase_if(batches, [](const auto& batch) {
    return batch.failed == 0 || batch.is_cancelled || batch.is_accepted;
  });
  // A whole batch would be more than was asked for.
  if (!batches.empty() && !(filter.key.empty() && filter.failure.empty())) {
    context.output.note(
        filter.key.empty()
            ? "a filter selects no job that has failed for good; for those, add --failed and "
              "--receiver"
            : "a filter selects no job that has failed for good; 'troupe work ls --failed -o name' "
              "with this filter lists their ids, which 'troupe work retry' takes");
    return;
  }
  for (std::size_t at = 0; at < std::min(batches.size(), advised_batches_max); ++at) {
    context.output.note(fmt::format(
        "a filter selects no job that has failed for good; for {} of that kind: troupe work retry "
        "--batch={}",
        jobs_text(batches[at].failed), shell_word(batches[at].id)));
  }
  if (batches.size() > advised_batches_max) {
    context.output.note("more batches have such jobs; --failed --receiver POOL retries all");
  }
}

}  // namespace troupe::cli
