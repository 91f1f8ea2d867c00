#include "actors/durable/failure_notes.hpp"

#include <algorithm>
#include <charconv>
#include <memory>
#include <utility>

#include "actors/ask.hpp"
#include "actors/durable/retry.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

constexpr std::size_t notes_a_request = 32;
/// A request costs the history a commit, and this actor a save. So after one, notes gather this
/// long.
constexpr base::Duration note_gathering_time = std::chrono::milliseconds{20};
constexpr base::Duration note_request_time = std::chrono::seconds{30};
/// An hour or more. A history whose state is damaged must not keep its senders awake for ever.
constexpr std::uint32_t note_failures_max = 1'000;

std::string key_of_note(std::uint64_t number) {
  return std::string{FailureNotes::prefix} + std::to_string(number);
}

}  // namespace

base::Result<void> FailureNotes::load(std::string_view key, const base::Bytes& entry) {
  std::uint64_t number = 0;
  (void)std::from_chars(key.data() + prefix.size(), key.data() + key.size(), number);
  last_number_ = std::max(last_number_, number);
  // A note that cannot be read is no reason to stop its actor.
  if (auto note = base::from_wire<FailureNote>(entry); note.ok() && key == key_of_note(number)) {
    kept_[number] = {std::move(note).value()};
  } else {
    removed_.emplace_back(key);
  }
  return {};
}

void FailureNotes::write(base::StateStore::State& save) {
  for (const std::string& key : std::exchange(removed_, {})) {
    save.entries[key] = {};
  }
}

void FailureNotes::commit(base::StateStore::State& save) {
  for (FailureNote& note : std::exchange(noted_, {})) {
    save.entries[key_of_note(++last_number_)] = base::to_wire(note);
    kept_[last_number_] = {std::move(note), save.version};
    make_room(save.entries);
  }
}

/// A cancelled job goes before one that has failed.
void FailureNotes::make_room(Entries& save) {
  if (kept_.size() <= notes_max) {
    return;
  }
  auto dropped = std::ranges::find_if(kept_, [](const auto& each) {
    return each.second.note.shelf == FailureNote::Shelf::cancelled_jobs;
  });
  if (dropped == kept_.end()) {
    dropped = kept_.begin();
  }
  save[key_of_note(dropped->first)] = {};
  kept_.erase(dropped);
}

bool FailureNotes::roll_back(const std::string& /*reason*/) {
  noted_.clear();
  return false;
}

WorkNeeds FailureNotes::needs() const {
  const bool has_notes = !kept_.empty() || !noted_.empty();
  return {.due = has_notes ? base::StateStore::due_at_once : base::StateStore::never_due,
          .is_changed = !noted_.empty() || !removed_.empty(),
          .has_unsaved = !removed_.empty(),
          .has_entries = has_notes};
}

bool FailureNotes::waits_for_more() {
  const base::Duration left = gathers_until_ - context_.owner.clock().now();
  if (left <= base::Duration{} || kept_.size() >= notes_a_request) {
    return false;
  }
  if (!std::exchange(has_gathering_timer_, true)) {
    context_.owner.set_timer(left, InTurn::always, [this] {
      has_gathering_timer_ = false;
      context_.committer.go_on();
    });
  }
  return true;
}

void FailureNotes::go_on(bool /*has_room*/) {
  // The history must not tell of an end that the death of this node could take back.
  if (is_asking_ || kept_.empty() || kept_.begin()->second.version > stored_version_ ||
      !context_.owner.is_running() || waits_for_more()) {
    return;
  }
  const std::string& receiver = kept_.begin()->second.note.receiver;
  KeepFailureNotes request;
  std::vector<std::uint64_t> numbers;
  for (auto at = kept_.begin(); at != kept_.end() && numbers.size() < notes_a_request; ++at) {
    if (at->second.version <= stored_version_ && at->second.note.receiver == receiver) {
      request.notes.push_back(at->second.note);
      numbers.push_back(at->first);
    }
  }
  is_asking_ = true;
  context_.owner.request(
      context_.owner.history_of(receiver), request_of(std::move(request)), note_request_time,
      [this, numbers = std::move(numbers), port = context_.owner.port()](Envelope&& answer) {
        port.post(InTurn::always,
                  [this, numbers, held = std::make_shared<Envelope>(std::move(answer))] {
                    on_answer(numbers, *held);
                  });
      });
}

void FailureNotes::on_answer(const std::vector<std::uint64_t>& numbers, const Envelope& answer) {
  WorkOwner& owner = context_.owner;
  if (answer->kind != BlockKind::reply) {
    const AskError error = detail::error_of(answer);
    if (error.kind != AskError::Kind::refusal && ++failures_ < note_failures_max) {
      owner.set_timer(backoff_after(FailureKind::own_handler).delay(failures_, owner.random()),
                      InTurn::always, [this] {
                        is_asking_ = false;
                        context_.committer.go_on();
                      });
      return;
    }
    base::log(base::LogLevel::warn, "actors",
              "{} failed jobs of '{}' are missing in the history of their pool: {}", numbers.size(),
              owner.label(), cut_reason(error.reason));
  } else {
    failures_ = 0;
  }
  is_asking_ = false;
  gathers_until_ = owner.clock().now() + note_gathering_time;
  for (const std::uint64_t number : numbers) {
    if (kept_.erase(number) > 0) {
      removed_.push_back(key_of_note(number));
    }
  }
  context_.committer.save_entries();
}

}  // namespace troupe::actors
