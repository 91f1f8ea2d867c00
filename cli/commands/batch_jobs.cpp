#include "cli/commands/batch_jobs.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>
#include <vector>

#include "actors/state/job_id.hpp"
#include "cli/commands/batch_asker.hpp"
#include "cli/commands/work_request.hpp"

namespace troupe::cli {

namespace {

// As in control::WorkDetails and control::WorkChanged.
constexpr std::size_t shown_job_value_bytes_max = std::size_t{1} << 20U;
constexpr std::size_t steered_examples_max = 20;

std::string json_of_job_value(const base::Bytes& bytes) {
  if (bytes.empty() || bytes.size() > shown_job_value_bytes_max) {
    return {};
  }
  const auto value = decode_reply(bytes);
  return value.ok() ? to_json(*value) : std::string{};
}

template <class Message>
Checked<typename Message::Reply> ask_batch_of(const control::WorkRow& row, Message message,
                                              const Context& context) {
  const auto id = actors::BatchJobId::parse(row.job);
  if (!id) {
    return Problem{ExitCode::not_allowed, "your key may not use '" + row.id + "'",
                   "it is no job of a batch", "use a key with the role operate and no patterns"};
  }
  message.to = row.receiver;
  message.message = row.message;
  message.index = id->index;
  return BatchAsker{id->batch, context}.ask(message);
}

/// Any key may list work, so the node applies the filter as it does for all other commands.
Checked<control::WorkPage> list_named_jobs(control::WorkFilter filter, const Context& context) {
  control::WorkPage all;
  std::set<std::string> seen;
  for (const std::string& id : std::exchange(filter.ids, {})) {
    filter.ids = {id};
    auto page = ask_control(WorkAsking{context}.asking, control::ListWork{.filter = filter});
    if (!page.ok()) {
      return page;
    }
    append_new(all.unanswered, page->unanswered);
    append_new(all.unknown, page->unknown);
    if (!page->rows.empty() && seen.insert(page->rows.front().id).second) {
      all.rows.push_back(std::move(page->rows.front()));
    }
  }
  return all;
}

}  // namespace

bool may_have_node_without_lookup(const Context& context) {
  const auto status = ask_control(context.asking(), control::Status{}).value_or({});
  const auto is_old = [](const control::MemberRow& member) {
    const std::string& version = member.version;
    return version.empty() ||
           std::ranges::any_of(std::array{"0.1.", "0.2.", "0.3.", "0.4.", "0.5."},
                               [&](auto old) { return version.starts_with(old); });
  };
  return status.members.empty() || std::ranges::any_of(status.members, is_old);
}

bool is_batch_job_id(const std::string& id) {
  return actors::BatchJobId::parse(id).has_value();
}

Checked<void> add_job_contents(control::WorkDetails& outline, const Context& context) {
  auto job = ask_batch_of(outline.row, control::ShowJob{}, context);
  if (!job.ok()) {
    return job.error();
  }
  outline.body = json_of_job_value(std::exchange(job->input, {}));
  outline.reply = json_of_job_value(std::exchange(job->reply, {}));
  outline.row.state = job->state;
  outline.job = std::move(*job);
  return {};
}

Checked<control::WorkChanged> steer_batch_jobs(const WorkCommand& command,
                                               const control::WorkFilter& filter,
                                               const Context& context) {
  const auto named = list_named_jobs(filter, context);
  if (!named.ok()) {
    return named.error();
  }
  control::SteerJob order{.cancels = command.what == WorkCommand::What::cancel, .is_dry_run = true};
  for (const control::WorkRow& row : named->rows) {
    if (const auto tried = ask_batch_of(row, order, context); !tried.ok()) {
      return tried.error();
    }
  }
  order.is_dry_run = command.is_dry_run;
  control::WorkChanged result{
      .matched = named->rows.size(), .unanswered = named->unanswered, .unknown = named->unknown};
  for (const control::WorkRow& row : named->rows) {
    const auto steered = ask_batch_of(row, order, context);
    if (!steered.ok()) {
      // Earlier jobs have changed, so the command must still report those.
      result.unknown.push_back("'" + row.job + "': " + steered.error().what);
      if (steered.error().code == ExitCode::unreachable) {
        break;
      }
    } else if (steered->is_changed && ++result.changed <= steered_examples_max) {
      result.examples.push_back(row);
    }
  }
  result.jobs = result.changed;
  return result;
}

}  // namespace troupe::cli
