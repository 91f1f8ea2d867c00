#include "jobs/batch/submission.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <stdexcept>

#include "actors/durable/outbox.hpp"
#include "base/random.hpp"
#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/record.hpp"
#include "base/wire/same_value.hpp"
#include "protocol/batch_messages.hpp"

namespace troupe::node {

namespace {

static_assert(control::batch_value_bytes_max == actors::LargeBody::bytes_max);

[[noreturn]] void refuse_part(const std::string& why,
                              base::Errc code = base::Errc::invalid_argument) {
  throw actors::Refusal{why, code};
}

void check_delivery_options(const actors::DeliveryOptions& options) {
  try {
    (void)actors::Outbox::terms_of(options, {.is_idempotent = true, .lacks_state = true});
  } catch (const std::logic_error& wrong) {
    refuse_part(wrong.what());
  }
}

/// How far a submitter has come. Builds write some numbers in different forms, so a repeat has a
/// hash of its messages for each of the base::released_forms(), with either sign of char.
struct SubmitCursor {
  static constexpr std::size_t forms = 3;
  static constexpr std::size_t as_sent = 0;
  static constexpr std::size_t shortest = 2;

  std::uint64_t size = 0;
  std::array<std::uint64_t, 2 * forms> hashes{};

  /// Leaves out the hashes that repeat earlier ones. So it has the form that 0.5.0 has stored.
  [[nodiscard]] std::string text() const {
    const auto* const first = hashes.data();
    const std::size_t count = !std::equal(first, first + forms, first + forms) ? hashes.size()
                              : !std::equal(first + 1, first + forms, first)   ? forms
                                                                               : 1;
    return fmt::format("{}-{:x}", size, fmt::join(first, first + count, "-"));
  }
};

SubmitCursor submit_cursor_in(const std::string& text) {
  SubmitCursor before;
  if (text.empty()) {
    return before;
  }
  const char* const end = text.data() + text.size();
  const char* dash = std::from_chars(text.data(), end, before.size).ptr;
  for (std::size_t i = 0; i < before.hashes.size(); ++i) {
    before.hashes[i] = before.hashes[i < SubmitCursor::forms ? 0 : i - SubmitCursor::forms];
    dash = dash == end ? end : std::from_chars(dash + 1, end, before.hashes[i], 16).ptr;
  }
  if (before.text() != text) {
    refuse_part("`after` is empty for the first part, and else `next` of the part before");
  }
  return before;
}

void check_message(base::ByteView body, std::uint64_t index) {
  if (body.size() > control::batch_value_bytes_max) {
    refuse_part(
        fmt::format("message {} takes {} bytes, and may take {}: keep the data in a file or "
                    "an object store, and pass its path or URL",
                    index, body.size(), control::batch_value_bytes_max),
        base::Errc::limit_exceeded);
  }
  base::WireReader in{body};
  if (in.peek() != base::WireReader::Kind::map || !in.skip() || !in.at_end()) {
    refuse_part(fmt::format("message {} is not one map from the names of fields to values{}", index,
                            in.failed() ? ": " + in.error().context : ""));
  }
}

/// The finalizer of SplitMix64, so that sums of hashes do not cancel out.
std::uint64_t hash_of_pair(std::uint64_t first, std::uint64_t second) {
  return base::spread_bits((first + 1) * 0x9E3779B97F4A7C15U + second);
}

/// Reads the next value of a checked `body`. The order within a map does not count. The reader
/// bounds the depth.
std::uint64_t hash_of_value(base::WireReader& in, base::ByteView body) {
  const base::WireReader::Kind kind = in.peek();
  auto hash = static_cast<std::uint64_t>(kind);
  std::uint32_t count = 0;
  if (kind == base::WireReader::Kind::map && in.enter_map(count)) {
    for (; count > 0; --count) {
      const std::uint64_t key = hash_of_value(in, body);
      hash += hash_of_pair(key, hash_of_value(in, body));
    }
    in.leave();
  } else if (kind == base::WireReader::Kind::array && in.enter_array(count)) {
    for (; count > 0; --count) {
      hash = hash_of_pair(hash, hash_of_value(in, body));
    }
    in.leave();
  } else if (const base::ByteView rest = body.last(in.remaining_bytes()); in.skip()) {
    hash = base::fnv1a_64(base::as_text(rest.first(rest.size() - in.remaining_bytes())));
  }
  return hash;
}

std::uint64_t hash_of_message(base::ByteView body) {
  base::WireReader in{body};
  return hash_of_value(in, body);
}

Submission with_new_message(const Submission& before, base::ByteView body) {
  const std::uint64_t sent = hash_of_message(body);
  Submission after{before.size + 1, hash_of_pair(before.hash, sent)};
  if (const base::Bytes shorter = base::shorter_form(body);
      !shorter.empty() || before.value_hash != 0) {
    after.value_hash = hash_of_pair(before.value_hash != 0 ? before.value_hash : before.hash,
                                    shorter.empty() ? sent : hash_of_message(shorter));
  }
  return after;
}

void pass_known_message(SubmitCursor& cursor, const base::CompactValue& message) {
  const auto hashes_of = [](const base::CompactValue& value) {
    std::array<std::uint64_t, SubmitCursor::forms> hashes{};
    std::ranges::transform(base::released_forms(value), hashes.begin(), hash_of_message);
    return hashes;
  };
  const auto own = hashes_of(message);
  const auto other =
      message.char_spans.empty() ? own : hashes_of(base::with_other_char_sign(message));
  for (std::size_t i = 0; i < cursor.hashes.size(); ++i) {
    cursor.hashes[i] =
        hash_of_pair(cursor.hashes[i], (i < own.size() ? own : other)[i % own.size()]);
  }
  ++cursor.size;
}

/// If a repeat has reached the end of `stored` with the same values, it goes on from that hash.
void join_stored_end(SubmitCursor& cursor, const Submission& stored) {
  const auto is_stored = [&](std::uint64_t hash) {
    return hash == stored.hash || (hash == stored.value_hash && hash != 0);
  };
  if (cursor.hashes[SubmitCursor::as_sent] == stored.hash) {
    cursor.hashes.fill(stored.hash);
  } else if (std::ranges::any_of(cursor.hashes, is_stored)) {
    // Further messages make `hash` one of mixed forms, which no repeat has. So the batch takes its
    // value_hash from this submitter.
    const std::uint64_t by_value = cursor.hashes[SubmitCursor::shortest];
    cursor.hashes = {stored.hash, stored.hash, by_value, stored.hash, stored.hash, by_value};
  }
}

}  // namespace

std::string Submission::text() const {
  return fmt::format("{}-{:x}", size, hash);
}

Submission::Step Submission::follow(const control::SubmitBatch& part, bool is_closed,
                                    const PartLabels& labels) const {
  // A label only stands for the `next` of a part that was accepted. So no part overtakes another,
  // or follows one that was refused.
  const std::optional<std::string> after =
      part.after.starts_with('@') ? labels.next_of(part.after.substr(1)) : part.after;
  if (!after) {
    refuse_part("the part before this one is not known: send this one again with its `next`",
                base::Errc::not_found);
  }
  SubmitCursor cursor = submit_cursor_in(*after);
  if (cursor.size > size) {
    refuse_part(fmt::format("the size of the batch is {}, and this part follows {} messages: it "
                            "has expired, or `after` is of another batch. Submit it again from the "
                            "beginning",
                            size, cursor.size),
                base::Errc::not_found);
  }
  Step step;
  for (; step.known < part.messages.size() && cursor.size < size; ++step.known) {
    check_message(part.messages[step.known], cursor.size);
    pass_known_message(cursor, control::message_at(part, step.known));
    if (cursor.size == size) {
      join_stored_end(cursor, *this);
    }
  }
  step.after = {cursor.size, cursor.hashes[SubmitCursor::as_sent]};
  // Each submission that begins anew passes the present end, before it adds a job.
  const bool fits = cursor.size < size || step.after.hash == hash;
  if (const std::uint64_t by_value = cursor.hashes[SubmitCursor::shortest]; cursor.size == size) {
    step.after.value_hash = by_value != hash ? by_value : value_hash;
  }
  for (std::size_t at = step.known; at < part.messages.size(); ++at) {
    check_message(part.messages[at], step.after.size);
    step.after = with_new_message(step.after, part.messages[at]);
  }
  if (!fits || (part.is_last && step.after.size < size)) {
    refuse_part(
        "a batch with this id has other messages; their order counts, and so does a field that "
        "is left out. Follow that batch by its id, as `troupe work wait ID` does, or choose "
        "another id",
        base::Errc::already_exists);
  }
  if (is_closed && step.after.size > size) {
    refuse_part(fmt::format("a batch with this id was closed or cancelled with {} messages: choose "
                            "another id, or first retry it if it was cancelled while it was open",
                            size),
                base::Errc::already_exists);
  }
  step.next = step.after.size <= size ? cursor.text() : step.after.text();
  return step;
}

base::Bytes job_body(const control::SubmitBatch& part, std::size_t at) {
  return control::message_at(part, at).full();
}

control::BatchPlan checked_plan(control::BatchPlan plan, const std::string& id,
                                base::WallTime now) {
  check_delivery_options(
      {.delay = plan.delay, .start_at = plan.start_at, .start_within = plan.start_within});
  if (plan.start_at && *plan.start_at > now + actors::Outbox::delay_max) {
    refuse_part("start_at may lie up to 10 years ahead");
  }
  std::ranges::sort(plan.after);
  plan.after.erase(std::unique(plan.after.begin(), plan.after.end()), plan.after.end());
  std::size_t bytes = 0;
  for (const std::string& before : plan.after) {
    if (before.empty() || before.size() > control::batch_id_bytes_max) {
      refuse_part(fmt::format("`after` has the ids of batches, each of 1 to {} bytes",
                              control::batch_id_bytes_max));
    }
    if (before == id) {
      refuse_part("a batch cannot wait for itself: take its own id out of `after`");
    }
    bytes += before.size();
  }
  if (plan.after.size() > control::batch_after_max || bytes > control::batch_after_bytes_max) {
    refuse_part(fmt::format("`after` may have {} ids of {} bytes together, and has {} of {}: let "
                            "several batches wait for a part each, and this one for those",
                            control::batch_after_max, control::batch_after_bytes_max,
                            plan.after.size(), bytes),
                base::Errc::limit_exceeded);
  }
  return plan;
}

void check_same_options(const control::SubmitBatch& part, const control::SubmitBatch& stored,
                        const std::string& id, const control::BatchPlan& plan,
                        const control::BatchPlan& stored_plan) {
  if (!part.after.empty()) {
    return;
  }
  std::string differences;
  const auto compare = [&](const char* option, const std::string& has, const std::string& wanted) {
    if (has != wanted) {
      differences +=
          fmt::format("{}{} {}, not {}", differences.empty() ? "" : "; ", option, has, wanted);
    }
  };
  compare("attempts", std::to_string(stored.attempts), std::to_string(part.attempts));
  compare("free_stops", fmt::to_string(stored.free_stops), fmt::to_string(part.free_stops));
  compare("backoff", base::exact_text(stored.backoff), base::exact_text(part.backoff));
  compare("attempt timeout", base::exact_text(stored.timeout), base::exact_text(part.timeout));
  compare("priority", std::to_string(stored.priority), std::to_string(part.priority));
  compare("key", "'" + stored.key + "'", "'" + (part.key.empty() ? id : part.key) + "'");
  compare("retention", base::exact_text(stored.retention), base::exact_text(part.retention));
  const auto time_text = [](const control::BatchPlan& of) {
    return of.start_at ? base::exact_text(*of.start_at) : std::string{"none"};
  };
  compare("delay", base::exact_text(stored_plan.delay), base::exact_text(plan.delay));
  compare("start_at", time_text(stored_plan), time_text(plan));
  compare("start_within", base::exact_text(stored_plan.start_within),
          base::exact_text(plan.start_within));
  compare("running_max", std::to_string(stored_plan.running_max), std::to_string(plan.running_max));
  if (stored_plan.after != plan.after) {
    const auto ids_text = [](const control::BatchPlan& of) {
      return base::abridged(
          fmt::format("{} batches [{}]", of.after.size(), fmt::join(of.after, ", ")));
    };
    differences += fmt::format("{}after {}, not {}", differences.empty() ? "" : "; ",
                               ids_text(stored_plan), ids_text(plan));
  }
  if (!differences.empty()) {
    refuse_part(fmt::format("a batch with this id has other options ({}), which cannot change. "
                            "Repeat its options, retry its failed jobs, or choose another id",
                            differences),
                base::Errc::already_exists);
  }
}

actors::DeliveryOptions options_of(const control::SubmitBatch& part) {
  return {.attempts = part.attempts,
          .backoff = part.backoff,
          .timeout = part.timeout,
          .priority = part.priority,
          .key = part.key,
          .free_stops = part.free_stops};
}

void check_first_part(const control::SubmitBatch& part) {
  // A batch sends with the rights of a node, so it must not reach the services of the cluster.
  if (part.to.empty() || part.to.size() > base::record_name_bytes_max ||
      part.to.starts_with("system/")) {
    refuse_part("`to` names a pool: 1 to 255 bytes that do not begin with system/");
  }
  // A worker would take these as coming from the runtime.
  const bool is_reserved = !actors::work_message_name(base::fnv1a(part.message)).empty();
  if (part.message.empty() || part.message.size() > base::record_name_bytes_max || is_reserved) {
    refuse_part("`message` names a message of yours: 1 to 255 bytes, and no name that Troupe uses");
  }
  if (part.retention < std::chrono::seconds{1} || part.retention > std::chrono::years{10}) {
    refuse_part("the retention of a batch is from 1 s to 10 years");
  }
  check_delivery_options(options_of(part));
}

}  // namespace troupe::node
