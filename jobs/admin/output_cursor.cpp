#include "jobs/admin/output_cursor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "base/json/base64.hpp"
#include "base/text/output_text.hpp"

namespace troupe::node {

namespace {

using OutputParts = std::vector<control::OutputPart>;

/// Base64 with other characters for these three, so that a URL can hold a cursor as it is.
std::string with_cursor_alphabet(std::string text, std::string_view from, std::string_view to) {
  for (std::size_t at = 0; at < from.size(); ++at) {
    std::ranges::replace(text, from[at], to[at]);
  }
  return text;
}

void add_lost_ends(OutputCursor& cursor, const OutputCursor::RunsByNode& runs, OutputParts& parts) {
  for (auto& [node, at] : cursor.nodes) {
    const auto told = runs.find(node);
    const bool is_kept = told != runs.end() && !told->second.empty() &&
                         told->second.front().start.serial == at.place.serial;
    if (at.open_attempt != 0 && !is_kept) {
      parts.push_back({.attempt = std::exchange(at.open_attempt, 0),
                       .node = node,
                       .gap = "its last output may be missing, because its node has gone or has "
                              "dropped it"});
    }
  }
}

control::OutputPart part_of_run(const actors::RunOutput& run, OutputCursor::AtNode& at) {
  const bool is_first = run.start.serial != at.place.serial;
  base::OutputText read = base::text_of_output(base::as_text(run.bytes), run.has_ended);
  control::OutputPart part{
      .attempt = run.attempt,
      .is_first = is_first,
      .text = std::move(read.text),
      .skipped_bytes =
          run.start.offset - (is_first ? 0 : std::min(at.place.offset, run.start.offset))};
  if (part.skipped_bytes > 0) {
    part.gap = fmt::format("{} bytes are left out, because a node keeps only the end of an output",
                           part.skipped_bytes);
  }
  at = {{run.start.serial, run.start.offset + read.used_bytes}, run.has_ended ? 0 : run.attempt};
  return part;
}

void add_kept_runs(OutputCursor& cursor, const OutputCursor::RunsByNode& runs, OutputParts& parts) {
  std::multimap<base::Duration, control::OutputPart, std::greater<>> by_age;
  for (const auto& [node, of_node] : runs) {
    for (const actors::RunOutput& run : of_node) {
      control::OutputPart part = part_of_run(run, cursor.nodes[node]);
      part.node = node;
      if (part.is_first || !part.text.empty() || !part.gap.empty()) {
        by_age.emplace(run.age, std::move(part));
      }
    }
  }
  for (auto& [age, part] : by_age) {
    parts.push_back(std::move(part));
  }
}

/// For the attempts from `first` to `last` that no node has in memory.
void add_stored_ends(const control::JobStatus& job, std::uint32_t first, std::uint32_t last,
                     OutputParts& parts) {
  const auto skip_to = [&](std::uint32_t number) {
    if (first < number) {
      parts.push_back(
          {.attempt = first,
           .is_first = true,
           .gap = first + 1 == number
                      ? std::string{"no output is kept"}
                      : fmt::format("no output is kept, up to attempt {}", number - 1)});
    }
    first = number + 1;
  };
  for (const control::JobAttempt& past : job.attempts) {
    if (!past.is_before_retry && past.number >= first && past.number <= last) {
      skip_to(past.number);
      parts.push_back({.attempt = past.number,
                       .node = past.node,
                       .is_first = true,
                       .text = past.output,
                       .gap = past.output.empty() ? "no output is kept"
                                                  : "this is only the end that its history keeps"});
    }
  }
  skip_to(last + 1);
}

}  // namespace

std::optional<OutputCursor> OutputCursor::parse(std::string_view text) {
  if (text.empty()) {
    return OutputCursor{};
  }
  const auto bytes = base::json::from_base64(with_cursor_alphabet(std::string{text}, "-_.", "+/="));
  auto cursor = base::from_wire<OutputCursor>(bytes.value_or(base::Bytes{}));
  return cursor.ok() ? std::optional{std::move(cursor).value()} : std::nullopt;
}

std::string OutputCursor::text() const {
  return with_cursor_alphabet(base::json::to_base64(base::to_wire(*this)), "+/=", "-_.");
}

OutputParts OutputCursor::advance(const control::JobStatus& job, const RunsByNode& runs) {
  OutputParts parts;
  add_lost_ends(*this, runs, parts);
  OutputParts kept;
  add_kept_runs(*this, runs, kept);
  // A retry counts from 1 again, and a postponed attempt gives its number back.
  attempt = job.id.empty() ? attempt : std::min(attempt, job.attempt);
  for (control::OutputPart& part : kept) {
    if (part.is_first) {
      add_stored_ends(job, attempt + 1, part.attempt - 1, parts);
      attempt = part.attempt;
    }
    parts.push_back(std::move(part));
  }
  // An attempt counts before it has reached its worker, so the last one may still come.
  std::uint32_t ended = job.has_ended() ? job.attempt : 0;
  if (!job.attempts.empty() && !job.attempts.back().is_before_retry) {
    ended = std::max(ended, std::min(job.attempts.back().number, job.attempt));
  }
  add_stored_ends(job, attempt + 1, ended, parts);
  attempt = std::max(attempt, ended);
  return parts;
}

}  // namespace troupe::node
