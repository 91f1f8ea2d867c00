#include "cli/commands/ordered_sender.hpp"

#include <algorithm>
#include <utility>

#include "actors/message/repeatable.hpp"
#include "base/wire/record.hpp"
#include "protocol/lost_ask.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration room_pause = std::chrono::milliseconds{5};
constexpr std::size_t rooms_max = 1024;

const Failure* failure_in(const base::Result<Answer>& answer) {
  return answer.ok() ? std::get_if<Failure>(&*answer) : nullptr;
}

/// What may have run once is never said not to have run.
void take_answer(Posting& posting, base::Result<Answer> next) {
  const Failure* before = failure_in(posting.answer);
  if (before != nullptr && before->kind == FailureKind::may_have_run) {
    const auto* receipt = next.ok() ? std::get_if<base::Outcome>(&*next) : nullptr;
    if (!next.ok() || (receipt != nullptr && *receipt != base::Outcome::accepted)) {
      return;
    }
    if (auto* again = std::get_if<Failure>(&*next);
        again != nullptr && again->kind == FailureKind::not_run) {
      again->kind = FailureKind::may_have_run;
      again->reason +=
          "; it was repeated after: " + before->reason.substr(0, before->reason.find(';'));
    }
  }
  posting.answer = std::move(next);
}

bool has_met_full_mailbox(const Answer& answer) {
  if (const auto* failure = std::get_if<Failure>(&answer)) {
    return failure->kind == FailureKind::not_run && failure->outcome == base::Outcome::mailbox_full;
  }
  const auto* receipt = std::get_if<base::Outcome>(&answer);
  return receipt != nullptr && *receipt == base::Outcome::mailbox_full;
}

}  // namespace

void OrderedSender::send(std::vector<Posting*> postings) {
  std::stable_sort(postings.begin(), postings.end(), [](const Posting* a, const Posting* b) {
    return a->request.target < b->request.target;
  });
  std::vector<Queue> queues;
  for (auto first = postings.begin(); first != postings.end();) {
    const auto last = std::find_if(first, postings.end(), [&](const Posting* other) {
      return other->request.target != (*first)->request.target;
    });
    queues.push_back({{std::exchange(first, last), last}});
  }
  while (!queues.empty()) {
    const auto pause = send_round(queues);
    if (!pause.ok()) {
      for (const Queue& queue : queues) {
        for (Posting* posting : queue.open) {
          take_answer(*posting, pause.error());
        }
      }
      return;
    }
    if (*pause > base::Duration{0}) {
      context_.cluster.pause(*pause);
    }
    std::erase_if(queues, [](const Queue& queue) { return queue.open.empty(); });
  }
}

base::Result<base::Duration> OrderedSender::send_round(std::vector<Queue>& queues) {
  // A sleeping actor has told of no room. By now it may be awake.
  const bool is_crowded = rooms_.size() > rooms_max;
  std::erase_if(rooms_, [&](const auto& known) { return is_crowded || known.second <= 0; });
  std::size_t open = 0;
  for (const Queue& queue : queues) {
    open += queue.open.size();
  }
  std::vector<Request> requests;
  for (Queue& queue : queues) {
    queue.in_flight = count_fitting(queue, open);
    const base::TimePoint now = context_.clock.now();
    for (Posting* posting : queue.open.first(queue.in_flight)) {
      posting->sent_at = std::min(posting->sent_at, now);
      requests.emplace_back(posting->request).timeout -= now - posting->sent_at;
    }
  }
  auto answers = context_.cluster.request_all(requests);
  if (!answers.ok()) {
    return answers.error();
  }
  base::Duration pause{};
  auto answer = answers->begin();
  for (Queue& queue : queues) {
    std::size_t done = 0;  // none is sent again that a later one has passed
    for (std::size_t i = 0; i < queue.in_flight; ++i) {
      take_answer(*queue.open[i], std::move(*answer++));
      const auto wanted = pause_before_repeat(*queue.open[i]);
      done = wanted ? done : i + 1;
      pause = std::max(pause, wanted.value_or(pause));
    }
    queue.open = queue.open.subspan(done);
  }
  return pause;
}

/// A full mailbox could refuse one message and take the next. So an actor gets several at a time
/// only after a node has said that they fit twice. That question pays only for long queues. Short
/// ones of asks, which leave no backlog, rely on the answer for another actor of their kind.
std::size_t OrderedSender::count_fitting(const Queue& queue, std::size_t open_in_all) {
  const Request& first = queue.open.front()->request;
  const bool is_short = queue.open.size() < std::max<std::size_t>(4, open_in_all / 32);
  if (queue.open.size() == 1 || (is_short && first.wants_receipt)) {
    return 1;
  }
  const std::size_t slash = first.target.rfind('/');
  const std::string kind =
      slash == std::string::npos ? first.target : first.target.substr(0, slash + 1);
  if (!is_short || !rooms_.contains(kind)) {
    const auto why = ask_control(context_.asking(), control::Why{.name = first.target});
    rooms_[kind] = why.ok() ? (why->mailbox_messages_max - why->mailbox_messages) / 2 : 0;
  }
  std::int64_t room = rooms_[kind];
  std::size_t count = 0;
  for (const Posting* posting : queue.open) {
    room -= base::places_for(posting->request.body.size());
    count += room >= 0 ? 1 : 0;
  }
  return std::max<std::size_t>(count, 1);
}

std::optional<base::Duration> OrderedSender::pause_before_repeat(const Posting& posting) {
  const base::Duration time_left = std::min(posting.request.timeout, actors::once_repeat_time_max) -
                                   (context_.clock.now() - posting.sent_at);
  const std::string& actor = posting.request.target;
  if (has_met_full_mailbox(*posting.answer)) {
    if (when_full_ == WhenFull::wait && stuck_ != actor && room_pause < time_left) {
      return room_pause;
    }
    stuck_ = actor;
  } else if (stuck_ == actor) {
    stuck_.clear();
  }
  const Failure* failure = failure_in(posting.answer);
  if (failure == nullptr) {
    return std::nullopt;
  }
  return node::pause_before_repeat(
      {.error = *failure, .may_run_twice = posting.may_repeat, .time_left = time_left});
}

}  // namespace troupe::cli
