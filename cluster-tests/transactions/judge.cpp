#include "cluster-tests/transactions/judge.hpp"

#include <array>
#include <cstddef>

namespace troupe::transactions {
namespace {

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

/// The balance after so many stretches.
int cents_after(int count) {
  return std::array{0, 1, 11, whole}.at(static_cast<std::size_t>(count));
}

bool takes_stored_reply_to(Shape shape) {
  return shape == Shape::stored_reply_to || shape == Shape::coroutine_stored_reply_to;
}

/// Whether it stores changes before its answer, however it is reached.
bool always_stores_part(Shape shape) {
  return shape == Shape::checkpoint || shape == Shape::reentrant || shape == Shape::stash ||
         shape == Shape::kept_reply_to;
}

/// Nobody repeats a plain ask or tell, so their handlers store at each wait.
bool stores_part(const Run& run) {
  const bool is_repeated = run.has_id() || run.is_stored_work();
  return always_stores_part(run.shape) ||
         (!is_repeated && run.shape != Shape::plain && run.shape != Shape::reentrant_late);
}

struct Expected {
  Answer answer = Answer::done;
  int cents = whole;
};

/// For a mishap that comes after a stored part, which nothing undoes.
Expected after_part(const Run& run) {
  if (run.shape == Shape::kept_reply_to) {
    // A notice that has thrown comes again, but the restart has destroyed the ReplyTo.
    return run.refuses() ? Expected{Answer::refused, 0} : Expected{Answer::unknown, whole};
  }
  // Only after saved() may a refusal leave changes.
  const Answer answer =
      run.refuses() && run.shape == Shape::checkpoint ? Answer::refused : Answer::unknown;
  if (run.mishap != Mishap::throws_bug || run.shape == Shape::forward) {
    return {answer, cents_after(run.at + 1)};
  }
  // An exception undoes all since the last commit. With `once`, no wait after saved() commits.
  const bool commits_once =
      run.shape == Shape::stash || (run.shape == Shape::checkpoint && run.has_id());
  return {answer, cents_after(commits_once ? 1 : run.at)};
}

/// The end of a run that nothing disturbs, if its sender could hear the answer.
Expected undisturbed(const Run& run) {
  if (run.mishap == Mishap::none) {
    return {};
  }
  const int first_wait = run.shape == Shape::forward ? 2 : 1;
  if (stores_part(run) && run.at >= first_wait) {
    return after_part(run);
  }
  if (run.refuses()) {
    return {Answer::refused, 0};
  }
  if (run.way == Way::ask || run.way == Way::tell) {
    return {Answer::unknown, 0};
  }
  // The later steps of a saga are notices, and use up no attempt of the delivery.
  const bool is_in_notice = takes_stored_reply_to(run.shape) && run.at > 0;
  return run.way == Way::once_attempt && !is_in_notice ? Expected{Answer::refused, 0} : Expected{};
}

std::string_view judge_rejected(const Run& run, const End& end, bool is_disturbed) {
  if (end.cents != 0 || end.answer == Answer::done) {
    return "it was not rejected";
  }
  const std::string_view rewrite = rewrite_for(run);
  if (takes_stored_reply_to(run.shape)) {
    // A tell and a reminder have nobody to refuse, and a plain ask may be lost with its node.
    const bool is_unheard =
        run.is_tell() || run.is_reminder() || (is_disturbed && end.answer == Answer::unknown);
    return is_unheard || (end.answer == Answer::refused && has(end.error, rewrite))
               ? ""
               : "the refusal lacks the rewrite";
  }
  if (run.refuses() && run.at == 0) {  // it ends before it would store a part
    return run.is_reminder() || end.answer == Answer::refused ? "" : "its refusal has not come";
  }
  if (run.way == Way::once_attempt) {
    const bool is_used_up = is_disturbed || (run.fails() && run.at == 0);
    return end.answer == Answer::refused && (is_used_up || has(end.error, rewrite))
               ? ""
               : "Undelivered lacks the rewrite";
  }
  if (end.answer != Answer::none) {
    return "the delivery does not wait for a mended program";
  }
  return has(end.crash, rewrite) ? "" : "the exception lacks the rewrite";
}

/// Returns whether a kill, a drain or a stop explains an end other than the undisturbed one.
bool is_cut_off(const Run& run, const End& end) {
  if (run.way == Way::once_attempt) {
    return end.answer == Answer::refused && end.cents == 0;
  }
  if (run.is_stored_work() || end.answer == Answer::done || end.answer == Answer::refused) {
    return false;
  }
  if (stores_part(run)) {
    // A request with `once` that has stored nothing runs again when it is repeated.
    return !run.has_id() || end.cents != 0 || (run.refuses() && run.shape == Shape::kept_reply_to);
  }
  return !run.has_id() && (end.cents == 0 || end.cents == undisturbed(run).cents);
}

}  // namespace

std::string End::text() const {
  constexpr std::array names{"no answer", "done", "refused", "unknown"};
  return std::string{names.at(static_cast<std::size_t>(answer))} + ", has " +
         std::to_string(cents) + ", booked " + std::to_string(booked) +
         (error.empty() ? "" : ", error: " + error) + (crash.empty() ? "" : ", crash: " + crash);
}

std::string_view rewrite_for(const Run& run) {
  if (takes_stored_reply_to(run.shape) && !run.has_id()) {
    return "needs an id in its `once` field";
  }
  if (always_stores_part(run.shape) && run.is_stored_work()) {
    return "give the message `once` and take a StoredReplyTo, or declare it `idempotent`";
  }
  return {};
}

std::string_view judge(const Run& run, const End& end, bool is_disturbed) {
  if (end.cents != 0 && end.cents != 1 && end.cents != 11 && end.cents != whole) {
    return "a stretch has taken effect twice, or without an earlier one";
  }
  if (end.booked != end.cents % 100) {
    return "the deliveries differ from the state";
  }
  if (end.has_other_answers) {
    return "a repeat has got another answer";
  }
  if (!rewrite_for(run).empty()) {
    return judge_rejected(run, end, is_disturbed);
  }
  if (!end.crash.empty()) {
    return "it was rejected, or has crashed";
  }
  const Expected expected = undisturbed(run);
  const Answer heard = run.is_tell() || run.is_reminder() ? Answer::none : expected.answer;
  if (end.answer == heard && end.cents == expected.cents) {
    return end.answer == Answer::refused && run.refuses() && !has(end.error, refusal_text) &&
                   !(is_disturbed && run.way == Way::once_attempt)
               ? "the refusal has lost its reason"
               : "";
  }
  if (is_disturbed && is_cut_off(run, end)) {
    return {};
  }
  return end.cents != expected.cents ? "the balance is wrong" : "the answer is wrong";
}

}  // namespace troupe::transactions
