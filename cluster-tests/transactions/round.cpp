#include "cluster-tests/transactions/round.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

namespace troupe::transactions {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration ask_timeout = 40s;
/// A failure comes once on each of three nodes, so the fourth repeat has the lasting answer.
constexpr int repeats_max = 4;
/// Seconds that stored work may take after the last answer.
constexpr int looks_max = 60;

template <class Reply>
actors::AskResult<Reply> result_of(const Caller& caller, actors::Ask<Reply>& ask) {
  if (caller.run_until) {
    caller.run_until([&] { return ask.is_ready(); });
  }
  return ask.get();
}

void pause(const Caller& caller) {
  const Pause second{.wait = 1s};
  auto ask = caller.find("clerk", "judge").ask(second, ask_timeout);
  result_of(caller, ask).value();
}

}  // namespace

std::vector<Run> all_pairs() {
  std::vector<Run> runs;
  for (std::size_t shape = 0; shape < shape_names.size(); ++shape) {
    for (std::size_t way = 0; way < way_names.size(); ++way) {
      runs.push_back({.shape = static_cast<Shape>(shape), .way = static_cast<Way>(way)});
    }
  }
  return runs;
}

std::vector<Run> all_pairs_with_mishaps(base::Random& random, unsigned percent) {
  std::vector<Run> runs = all_pairs();
  for (Run& run : runs) {
    if (random.below(100) < percent) {
      run.mishap = static_cast<Mishap>(1 + random.below(mishap_names.size() - 1));
      run.at = static_cast<int>(random.below(stretches));
    }
  }
  return runs;
}

Round::Round(Caller caller, const std::string& name, const std::vector<Run>& runs,
             bool is_disturbed)
    : caller_(std::move(caller)), is_disturbed_(is_disturbed) {
  entries_.reserve(runs.size());
  for (const Run& run : runs) {
    entries_.push_back({.run = run, .key = name + "-" + std::to_string(entries_.size())});
  }
}

actors::ActorRef<Party> Round::account(const Entry& entry) const {
  return caller_.find(account_kind(entry.run.shape), entry.key);
}

void Round::begin() {
  read_ends(true);
  std::vector<actors::Ask<void>> orders;
  for (Entry& entry : entries_) {
    if (entry.run.is_stored_work()) {
      const auto to = entry.run.is_reminder() ? account(entry) : caller_.find("sender", entry.key);
      const Begin order{.run = entry.run};
      orders.push_back(to.ask(order, ask_timeout));
    } else {
      send_payment(entry);
    }
  }
  // Only work that is stored must end.
  for (actors::Ask<void>& order : orders) {
    result_of(caller_, order).value();
  }
}

void Round::send_payment(Entry& entry) {
  with_payment(entry.run, [&](const auto& payment) {
    if (entry.run.is_ask()) {
      entry.ask.emplace(account(entry).ask(payment, ask_timeout));
    } else if (account(entry).tell(payment) != base::Outcome::accepted) {
      throw std::runtime_error{"a tell was not accepted"};
    }
  });
}

void Round::take_answers() {
  for (Entry& entry : entries_) {
    if (!entry.ask) {
      continue;
    }
    const actors::AskResult<int> result = result_of(caller_, *entry.ask);
    entry.ask.reset();
    End& end = entry.end;
    const Answer earlier = end.answer;
    end.error = result.ok() ? "" : result.error().text();
    if (result.ok()) {
      end.answer = Answer::done;
      end.has_other_answers |= result.value() != whole;
    } else {
      const bool is_refusal = result.error().kind == actors::AskError::Kind::refusal;
      end.answer = is_refusal ? Answer::refused : Answer::unknown;
    }
    end.has_other_answers |=
        (earlier == Answer::done || earlier == Answer::refused) && end.answer != earlier;
  }
}

void Round::repeat_requests() {
  for (Entry& entry : entries_) {
    if (entry.run.has_id() && !entry.run.is_stored_work()) {
      send_payment(entry);
    }
  }
  take_answers();
}

void Round::settle() {
  take_answers();
  for (int look = 0; look < looks_max; ++look) {
    if (look < repeats_max) {
      repeat_requests();
    }
    pause(caller_);
    read_ends(look == repeats_max - 1);
    if (look >= repeats_max - 1 &&
        std::ranges::all_of(entries_, [this](const Entry& entry) { return is_right(entry); })) {
      return;
    }
  }
}

void Round::read_ends(bool reads_all) {
  struct Reading {
    End* end;
    actors::Ask<Report> account;
    actors::Ask<Report> book;
    std::optional<actors::Ask<Report>> sender{};
  };
  const GetReport question;
  std::vector<Reading> readings;
  for (Entry& entry : entries_) {
    if (reads_all || !is_right(entry)) {
      readings.push_back({&entry.end, account(entry).ask(question, ask_timeout),
                          caller_.find("book", entry.key).ask(question, ask_timeout)});
      if (entry.run.is_delivery()) {
        readings.back().sender.emplace(
            caller_.find("sender", entry.key).ask(question, ask_timeout));
      }
    }
  }
  for (Reading& reading : readings) {
    End& end = *reading.end;
    end.cents = result_of(caller_, reading.account).value().cents;
    const Report book = result_of(caller_, reading.book).value();
    end.booked = book.cents;
    end.crash = book.text;
    if (reading.sender) {
      const Report sender = result_of(caller_, *reading.sender).value();
      end.answer = sender.answer;
      end.error = sender.text;
    }
  }
}

bool Round::is_right(const Entry& entry) const {
  return judge(entry.run, entry.end, is_disturbed_).empty();
}

std::vector<std::string> Round::problems() {
  repeat_requests();
  read_ends(true);
  std::vector<std::string> lines;
  for (const Entry& entry : entries_) {
    if (const std::string_view why = judge(entry.run, entry.end, is_disturbed_); !why.empty()) {
      lines.push_back(entry.run.text() + " (" + entry.key + "): " + std::string{why} + ": " +
                      entry.end.text());
    }
  }
  return lines;
}

}  // namespace troupe::transactions
