#include "actors/stress/evidence.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <numeric>

namespace troupe::actors::stress {

void Findings::add(std::string_view what, std::uint64_t detail) {
  base::MutexLock lock{mutex_};
  if (++counts_[std::string{what}] == 1) {
    fmt::print("WRONG: {} ({})\n", what, detail);
    std::fflush(stdout);
  }
}

std::string Findings::text() const {
  base::MutexLock lock{mutex_};
  std::string text;
  for (const auto& [what, count] : counts_) {
    text += "WRONG, " + std::to_string(count) + " times: " + what + "\n";
  }
  return text;
}

Evidence::Evidence(std::uint64_t asks_max)
    : asks_max_(asks_max), marks_(std::make_unique<std::atomic<std::uint8_t>[]>(asks_max + 1)) {}

void Evidence::check_ledger(const LedgerSnapshot& now, bool is_exact) {
  const auto ended = [](const LedgerSnapshot& ledger) {
    return std::accumulate(ledger.dead.begin(), ledger.dead.end(), ledger.delivered);
  };
  if (is_exact) {
    findings.check(now.is_balanced(), "the ledger does not add up between two turns");
  }
  // Messages that had ended at the last check had been sent before this one.
  findings.check(ended(last_ledger_) <= now.sent, "more messages ended than were sent");
  findings.check(last_ledger_.delivered <= now.delivered, "the ledger forgot deliveries");
  last_ledger_ = now;
}

void Evidence::note_handled(std::uint64_t ask) {
  const std::uint8_t before = mark(ask, handled);
  findings.check((before & handled) == 0, "an ask was handled twice");
  findings.check((before & not_run) == 0, "an ask was handled that had ended as not_run");
}

Question::Question(Evidence& evidence, Asker asker)
    : evidence_(evidence), asker_(asker), number_(++evidence.last_ask_) {
  TROUPE_CHECK(number_ <= evidence.asks_max_, "too many asks: run fewer messages at once");
  ++evidence_.open_asks_;
}

Question::~Question() {
  if (!has_ended_ && asker_ == Asker::is_told) {
    evidence_.findings.add("a callback was destroyed without having been called", number_);
  }
  --evidence_.open_asks_;
}

void Question::end(const AskResult<std::uint64_t>& result) {
  Findings& findings = evidence_.findings;
  findings.check(!std::exchange(has_ended_, true), "an ask ended twice");
  const bool is_not_run = !result.ok() && result.error().kind == AskError::Kind::not_run;
  const std::uint8_t before =
      evidence_.mark(number_, static_cast<std::uint8_t>(is_not_run ? Evidence::not_run : 0));
  const bool was_handled = (before & Evidence::handled) != 0;
  ++evidence_.ends_[result.ok() ? 0 : static_cast<std::size_t>(result.error().kind)];
  if (result.ok()) {
    findings.check(result.value() == answer_to(number_), "an ask got another's answer");
    findings.check(was_handled, "an ask was answered that nobody handled");
  } else if (result.error().kind == AskError::Kind::refusal) {
    findings.check(was_handled, "an ask was refused that nobody handled");
  } else if (is_not_run && was_handled && (before & Evidence::shared) == 0) {
    findings.add("an ask that was handled ended as " + result.error().text().substr(0, 90),
                 number_);
  }
}

}  // namespace troupe::actors::stress
