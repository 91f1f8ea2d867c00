#include "actors/stress/member.hpp"

#include <stdexcept>

#include "actors/patterns/gather.hpp"

namespace troupe::actors::stress {

namespace {

constexpr std::uint32_t forwards_max = 3;

base::Duration draw_timeout(base::Random& random) {
  return base::Duration{1ms} * static_cast<int>(1 + random.below(30));
}

}  // namespace

Member::Handling::Handling(Member& member, const Stamp& stamp, bool is_urgent)
    : life_(*member.life_) {
  World& world = member.world_;
  --world.left;
  if (life_.is_inside.exchange(true, std::memory_order_acquire)) {
    world.evidence.findings.add("two handlers of one actor ran at once");
  }
  // Messages that an actor left to its successor have the stamps of another receiver.
  if (stamp.to == member.place_ && !life_.is_in_order(stamp, is_urgent)) {
    world.evidence.findings.add("messages of a pair came out of order", stamp.from);
  }
  if (!world.has_threads()) {
    world.digest =
        (world.digest ^ (std::uint64_t{member.place_} << 40U | stamp.from << 20U) ^ stamp.number) *
        0x100000001B3U;
  }
}

std::uint32_t Member::someone() {
  const std::vector<std::uint32_t>& knows = world_.places[place_].knows;
  const std::uint64_t dice = random().below(knows.size() + 2);
  return dice < knows.size() ? knows[dice] : world_.any_place(random());
}

void Member::pass_on() {
  if (!world_.is_over()) {
    const std::uint32_t to = someone();
    (void)world_.at(to).tell(Work{stamp_for(to), {}});
  }
}

/// Most messages lead to another one.
void Member::on(const Work& m) {
  const Handling handling{*this, m.stamp};
  const std::uint64_t dice = random().below(10'000);
  if (dice >= 700) {
    pass_on();
    return;
  }
  if (world_.is_over()) {
    return;
  }
  const std::uint32_t to = someone();
  if (dice < 3) {
    on(Fail{});
  } else if (dice < 5) {
    stop();
  } else if (dice < 250) {
    (void)world_.at(to).tell(Visit{stamp_for(to)});
  } else if (dice < 350) {
    ask_without_waiting(dice % 3);
  } else if (dice < 430) {
    (void)world_.at(to).tell(Urgent{stamp_for(to)});
  } else if (dice < 500) {
    (void)world_.at(to).tell(Work{stamp_for(to), std::string(random().below(800), 'x')});
  } else if (dice < 560) {
    (void)world_.at(to).tell_within(1ms, Work{stamp_for(to), {}});
  } else if (dice < 600) {
    (void)world_.pools[dice % world_.pools.size()].tell(Work{});
  } else if (dice < 650) {
    watch(world_.at(to));
  } else {
    unwatch(world_.at(to));
  }
}

void Member::on(const Urgent& m) {
  const Handling handling{*this, m.stamp, true};
  pass_on();
}

void Member::ask_without_waiting(std::uint64_t dice) {
  const std::uint32_t to = someone();
  const auto question = std::make_shared<Question>(
      world_.evidence, dice == 0 ? Question::Asker::is_told : Question::Asker::may_give_up);
  const auto end = [question](const AskResult<std::uint64_t>& result) { question->end(result); };
  auto asked = world_.at(to).ask(Query{stamp_for(to), question->number()}, draw_timeout(random()));
  if (dice == 0) {
    asked.then(end);
  } else if (dice == 1) {
    pipe(std::move(asked), end);
  } else {
    asked.cancel();
  }
}

void Member::on(const Query& m, ReplyTo<std::uint64_t> reply) {
  const Handling handling{*this, m.stamp};
  const std::uint64_t dice = random().below(100);
  if (dice < 20 && m.forwards < forwards_max) {
    const std::uint32_t to = someone();
    (void)reply.forward(world_.at(to), Query{stamp_for(to), m.question, m.forwards + 1});
    return;
  }
  world_.evidence.note_handled(m.question);
  if (dice < 70) {
    reply.send(Question::answer_to(m.question));
  } else if (dice < 80) {
    owed_.push_back({m.question, std::move(reply)});
    after(1ms, AnswerLater{});
  } else if (dice < 90) {
    reply.refuse("as the dice say");
  } else if (dice < 91) {
    on(Fail{});
  }  // otherwise nobody answers, and the ask fails
}

void Member::on(const AnswerLater&) {
  if (!owed_.empty()) {
    owed_.back().reply.send(Question::answer_to(owed_.back().question));
    owed_.pop_back();
  }
}

void Member::on(const Fail&) {
  ++world_.crashes;
  throw std::runtime_error{"as the dice say"};
}

// Coroutines.

Task<> Member::on(Visit m) {
  { const Handling handling{*this, m.stamp}; }
  if (world_.is_over()) {
    co_return;
  }
  const std::uint64_t dice = random().below(100);
  Task<> visit = dice < 40 ? ask_one() : dice < 60 ? ask_several() : send_one();
  co_await std::move(visit);
  if (random().chance(0.1)) {
    co_await delay(1ms);
  }
  if (random().chance(0.002)) {
    on(Fail{});
  }
  pass_on();
}

Task<> Member::ask_one() {
  const std::uint32_t to = someone();
  Question question{world_.evidence};
  const Query query{stamp_for(to), question.number()};
  const base::Duration timeout = draw_timeout(random());
  if (world_.places[place_].spawn.own_thread && world_.has_threads()) {
    question.end(world_.at(to).ask(query, timeout).get());
  } else {
    question.end(co_await world_.at(to).ask(query, timeout));
  }
}

Task<> Member::ask_several() {
  std::vector<std::unique_ptr<Question>> questions;
  std::vector<Ask<std::uint64_t>> asks;
  for (int i = 0; i < 3; ++i) {
    const std::uint32_t to = someone();
    questions.push_back(std::make_unique<Question>(world_.evidence));
    asks.push_back(world_.at(to).ask(Query{stamp_for(to), questions.back()->number()}, 20ms));
  }
  if (random().chance(0.5)) {
    const auto reply = co_await first_of(std::move(asks));
    questions[reply.index]->end(reply.result);
  } else {
    const auto replies = co_await gather(std::move(asks));
    for (std::size_t i = 0; i < replies.size(); ++i) {
      questions[i]->end(replies[i]);
    }
  }
}

Task<> Member::send_one() {
  const std::uint32_t to = someone();
  Work work{stamp_for(to), std::string(random().chance(0.1) ? random().below(3'000) : 0, 'x')};
  if (world_.places[place_].is_reentrant) {
    work.stamp.number = 0;  // messages that it sends while this one waits arrive first
  }
  (void)co_await world_.at(to).send(work, draw_timeout(random()));
}

}  // namespace troupe::actors::stress
