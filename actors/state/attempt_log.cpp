#include "actors/state/attempt_log.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text/characters.hpp"

namespace troupe::actors {

namespace {

constexpr std::size_t attempt_node_bytes_max = 128;

bool is_inside_character(const std::string& text, std::size_t at) {
  return at < text.size() && (static_cast<unsigned char>(text[at]) & 0xC0U) == 0x80U;
}

/// The start of an error says what has failed, and its end often why.
void keep_text_ends(std::string& text, std::size_t bytes_max) {
  constexpr std::size_t mark_bytes_max = 8;
  if (text.size() > bytes_max) {
    text = base::abridged(text, bytes_max - mark_bytes_max);
  }
}

void keep_text_end(std::string& text, std::size_t bytes_max) {
  std::size_t begin = text.size() - std::min(text.size(), bytes_max);
  while (is_inside_character(text, begin)) {
    ++begin;
  }
  text.erase(0, begin);
}

void bound_attempt(PastAttempt& attempt) {
  keep_text_ends(attempt.node, attempt_node_bytes_max);
  keep_text_ends(attempt.why, AttemptLog::why_bytes_max);
  keep_text_end(attempt.output, AttemptLog::output_bytes_max);
}

}  // namespace

std::string_view to_string(AttemptEnd end) {
  constexpr std::array<std::string_view, 7> names{"succeeded", "failed",    "refused",  "timed_out",
                                                  "lost",      "cancelled", "postponed"};
  const auto at = static_cast<std::size_t>(end);
  return at < names.size() ? names.at(at) : "failed";  // else a later release has written it
}

AttemptLog AttemptLog::in(base::ByteView bytes) {
  if (bytes.empty()) {
    return {};
  }
  base::Result<AttemptLog> log = base::from_wire<AttemptLog>(bytes);
  return log.ok() ? std::move(log).value() : AttemptLog{};
}

base::Bytes AttemptLog::bytes() const {
  return kept.empty() ? base::Bytes{} : base::to_wire(*this);
}

void AttemptLog::add(PastAttempt attempt) {
  bound_attempt(attempt);
  if (!kept.empty() && kept.back().number == attempt.number && !kept.back().has_operator) {
    kept.pop_back();
  }
  if (kept.size() > 1) {
    keep_text_end(kept.back().output, output_bytes_max / 4);
  }
  if (kept.size() >= kept_max) {
    kept.erase(kept.begin() + 1);
    ++omitted;
  }
  kept.push_back(std::move(attempt));
}

void AttemptLog::note_retry() {
  for (PastAttempt& attempt : kept) {
    attempt.has_operator = true;
  }
}

void AttemptLog::add_occurrence(PastAttempt attempt) {
  bound_attempt(attempt);
  if (!kept.empty() && kept.back().due_ms == attempt.due_ms) {
    // That it has failed at first is worth knowing after a success too.
    if (attempt.why.empty()) {
      attempt.why = std::move(kept.back().why);
    }
    kept.pop_back();
  }
  if (kept.size() >= kept_max) {
    kept.erase(kept.begin());
  }
  kept.push_back(std::move(attempt));
}

const PastAttempt* AttemptLog::last_failure() const {
  const auto last = std::find_if(kept.rbegin(), kept.rend(),
                                 [](const PastAttempt& attempt) { return attempt.is_failure(); });
  return last == kept.rend() ? nullptr : &*last;
}

}  // namespace troupe::actors
