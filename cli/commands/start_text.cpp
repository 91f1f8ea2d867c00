#include "cli/commands/start_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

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
      names.push_back(fmt::format("{} ({})", name_text(awaited.id), awaited.state));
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
  }
  return {};
}

std::vector<std::string> waiting_batch_lines(std::vector<control::BatchStatus> batches,
                                             base::WallTime now) {
  std::erase_if(batches, [](const auto& batch) { return batch_start_state(batch).empty(); });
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
                                batch_start_sentence(batch, now)));
  }
  return lines;
}

std::string coming_moment_text(base::WallTime time, base::WallTime now) {
  return moment_text(time) + (time > now ? ", in " + time_between_text(now, time) : "");
}

}  // namespace troupe::cli
