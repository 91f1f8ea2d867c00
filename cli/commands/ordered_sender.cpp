#include "cli/commands/ordered_sender.hpp"

#include <algorithm>
#include <utility>

#include "actors/message/repeatable.hpp"
#include "base/wire/record.hpp"
#include "protocol/repetition.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration room_pause = std::chrono::milliseconds{5};
constexpr std::size_t rooms_max = 1024;

/// What may have run once is never said not to have run.
void take_answer(Posting& posting, clients::Answer next) {
  const std::optional<Failure>& before = posting.answer.error;
  if (before && before->kind == FailureKind::may_have_run) {
    if (next.unsent || (next.receipt && next.receipt != base::Outcome::accepted)) {
      return;
    }
    if (next.error && next.error->kind == FailureKind::not_run) {
      next.error->kind = FailureKind::may_have_run;
      next.error->reason +=
          "; it was repeated after: " + before->reason.substr(0, before->reason.find(';'));
    }
  }
  posting.answer = std::move(next);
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
          take_answer(*posting, {.unsent = pause.error()});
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
  const auto is_unsent = [](const auto& one) { return one.unsent.has_value(); };
  if (const auto last = answers.back().unsent; last && std::ranges::all_of(answers, is_unsent)) {
    return *last;
  }
  for (clients::Answer& one : answers) {
    if (one.unsent) {  // a node has answered others, so it is worth a repeat
      one = {.error = Failure{FailureKind::not_run, base::Outcome::node_lost, one.unsent->context}};
    }
  }
  base::Duration pause{};
  auto answer = answers.begin();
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
  const std::optional<Failure>& failure = posting.answer.error;
  const bool has_not_run = failure && failure->kind == FailureKind::not_run;
  if ((has_not_run ? failure->outcome : posting.answer.receipt) == base::Outcome::mailbox_full) {
    if (when_full_ == WhenFull::wait && stuck_ != actor && room_pause < time_left) {
      return room_pause;
    }
    stuck_ = actor;
  } else if (stuck_ == actor) {
    stuck_.clear();
  }
  if (!failure) {
    return std::nullopt;
  }
  return node::pause_before_repeat(
      {.error = *failure, .may_run_twice = posting.may_repeat, .time_left = time_left});
}

}  // namespace troupe::cli
