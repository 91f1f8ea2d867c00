#include "cli/commands/start_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "cli/commands/batch_commands.hpp"
#include "cli/commands/work_text.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t awaited_in_sentence = 3;
constexpr std::size_t waiting_batches_named = 5;

}  // namespace

std::string batch_start_state(const control::BatchStatus& batch) {
  // A batch that was cancelled before its start keeps that state, but waits for nothing.
  if (!batch.start || batch.start->state == "started" || batch.is_cancelled || batch.is_over()) {
    return {};
  }
  return batch.start->state;
}

std::string batch_wait_text(const control::BatchStatus& batch, base::WallTime now,
                            std::size_t names_max) {
  if (!batch.start || batch_start_state(batch).empty()) {
    return {};
  }
  const control::BatchStart& start = *batch.start;
  std::vector<std::string> names;
  for (const control::AwaitedBatch& awaited : start.awaited) {
    if (names.size() < names_max) {
      names.push_back(fmt::format("{} ({})", name_text(awaited.id),
                                  awaited.state == "working" ? "not over" : awaited.state));
    }
  }
  std::string text = fmt::format("{}", fmt::join(names, ", "));
  if (start.awaited_count > names.size()) {
    text += fmt::format("{} {}", names.empty() ? "other batches:" : " and",
                        start.awaited_count - names.size()) +
            (names.empty() ? "" : " more");
  }
  if (start.time && (text.empty() || *start.time > now)) {
    text += (text.empty() ? "" : ", and for ") + coming_moment_text(*start.time, now);
  }
  return text;
}

std::string batch_start_sentence(const control::BatchStatus& batch, base::WallTime now) {
  const std::string state = batch_start_state(batch);
  if (state.empty()) {
    return {};
  }
  return fmt::format("{} {}", state == "blocked" ? "is blocked: it waits for" : "is scheduled for",
                     batch_wait_text(batch, now, awaited_in_sentence));
}

std::string advice_for_blocked_batch(const control::BatchStatus& batch) {
  if (!batch.start || batch_start_state(batch).empty()) {
    return {};
  }
  for (const control::AwaitedBatch& awaited : batch.start->awaited) {
    if (awaited.state == "failed" || awaited.state == "cancelled") {
      return "it goes on once this has succeeded: troupe work retry --batch=" +
             shell_word(awaited.id);
    }
    if (awaited.state == "expired") {
      return "it can never start; to end it: troupe work cancel --batch=" + shell_word(batch.id);
    }
    if (awaited.state == "incomplete") {
      return "the batch before it was cancelled before its last jobs came. Submit all of it again "
             "with --id=" +
             shell_word(awaited.id);
    }
    if (awaited.state == "open") {
      return fmt::format(
          "an open batch lacks its last jobs. If its submitter has died, submit all of it again "
          "with --id={0}, or end both with: troupe work cancel --batch={0}",
          shell_word(awaited.id));
    }
    if (awaited.state == "paused") {
      return "the batch before it is paused until: troupe work resume --batch=" +
             shell_word(awaited.id);
    }
  }
  return {};
}

std::vector<control::BatchStatus> awaited_batches(const control::BatchStatus& batch,
                                                  const Context& context) {
  std::vector<control::BatchStatus> found;
  if (!batch.start || batch_start_state(batch).empty()) {
    return found;
  }
  const std::vector<control::AwaitedBatch>& awaited = batch.start->awaited;
  for (std::size_t at = 0; at < std::min(awaited.size(), awaited_in_sentence); ++at) {
    if (awaited[at].state != "working") {
      continue;
    }
    if (auto stored = stored_batch(awaited[at].id, context)) {
      found.push_back(std::move(*stored));
    }
  }
  return found;
}

control::BatchStatus with_awaited_states(control::BatchStatus batch,
                                         const std::vector<control::BatchStatus>& known) {
  if (!batch.start) {
    return batch;
  }
  for (control::AwaitedBatch& awaited : batch.start->awaited) {
    const auto other = std::ranges::find(known, awaited.id, &control::BatchStatus::id);
    // A damaged batch has no pool, and nothing else is known of it.
    if (awaited.state != "working" || other == known.end() || other->to.empty() ||
        (other->is_over() && !other->is_cut_short)) {
      continue;
    }
    if (other->is_cut_short) {
      awaited.state = "incomplete";
    } else if (!other->is_closed) {
      awaited.state = "open";
    } else if (other->is_paused) {
      awaited.state = "paused";
    } else if (std::string state = batch_start_state(*other); !state.empty()) {
      awaited.state = std::move(state);
    }
  }
  return batch;
}

std::vector<std::string> waiting_batch_lines(const std::vector<control::BatchStatus>& all,
                                             base::WallTime now) {
  std::vector<control::BatchStatus> batches;
  std::ranges::copy_if(all, std::back_inserter(batches),
                       [](const auto& batch) { return !batch_start_state(batch).empty(); });
  // Those come first that need a person.
  std::stable_partition(batches.begin(), batches.end(),
                        [](const auto& batch) { return !batch.failure.empty(); });
  std::vector<std::string> lines;
  for (const control::BatchStatus& batch : batches) {
    if (lines.size() == waiting_batches_named) {
      lines.emplace_back("more batches wait for their start; 'troupe work ls' shows them");
      break;
    }
    lines.push_back(fmt::format("the batch {} for {} {}", name_text(batch.id), name_text(batch.to),
                                batch_start_sentence(with_awaited_states(batch, all), now)));
  }
  return lines;
}

std::string coming_moment_text(base::WallTime time, base::WallTime now) {
  return moment_text(time) + (time > now ? ", in " + time_until_text(now, time) : "");
}

}  // namespace troupe::cli
