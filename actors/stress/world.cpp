#include "actors/stress/world.hpp"

#include <algorithm>
#include <functional>
#include <stdexcept>

#include "actors/patterns/gather.hpp"

namespace troupe::actors::stress {

namespace {

constexpr std::uint32_t branch_width = 16;
constexpr std::uint32_t forwards_max = 3;

SpawnOptions draw_spawn(base::Random& random) {
  SpawnOptions spawn;
  spawn.mailbox_messages_max = static_cast<std::uint32_t>(1 + random.below(200));
  spawn.restart.restart = Restart::permanent;
  spawn.keep_mailbox = random.chance(0.8);
  if (random.chance(0.3)) {
    spawn.overflow = static_cast<Overflow>(random.below(3));
    spawn.mailbox_bytes_max = random.chance(0.3) ? 2'000 : 0;
  }
  spawn.mailbox_by_priority = random.chance(0.1);
  if (random.chance(0.1)) {
    spawn.stop_timeout = base::Duration{1ms} * static_cast<int>(random.below(3));
  }
  return spawn;
}

RestartPolicy unlimited() {
  return {.restart = Restart::permanent,
          .restarts_max = RestartPolicy::restarts_unlimited,
          .backoff_min = 1ms,
          .backoff_max = 5ms};
}

base::Duration draw_timeout(base::Random& random) {
  return base::Duration{1ms} * static_cast<int>(1 + random.below(30));
}

/// An actor of the crowd. It works, asks, gives up, crashes and stops at random, and checks the
/// order of its messages.
class Member : public Actor {
 public:
  using Protocol = CrowdProtocol;
  Member(World* world, std::uint32_t place) : world_(*world), place_(place) {}

  void on_start() override { life_ = world_.life_of(place_, self_as<CrowdProtocol>()); }

  /// Most messages lead to another one.
  void on(const Work& m) {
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

  void on(const Urgent& m) {
    const Handling handling{*this, m.stamp, true};
    pass_on();
  }

  void on(const Query& m, ReplyTo<std::uint64_t> reply) {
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

  void on(const AnswerLater&) {
    if (!owed_.empty()) {
      owed_.back().reply.send(Question::answer_to(owed_.back().question));
      owed_.pop_back();
    }
  }

  [[noreturn]] void on(const Fail&) {
    ++world_.crashes;
    throw std::runtime_error{"as the dice say"};
  }

  Task<> on(Visit m) {
    {
      const Handling handling{*this, m.stamp};
    }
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

  void on(const Terminated&) {}

 private:
  /// Lives while a handler runs, and checks that no other does. Counts the message and checks its
  /// order.
  class Handling {
   public:
    Handling(Member& member, const Stamp& stamp, bool is_urgent = false) : life_(*member.life_) {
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
        world.digest = (world.digest ^ (std::uint64_t{member.place_} << 40U | stamp.from << 20U) ^
                        stamp.number) *
                       0x100000001B3U;
      }
    }
    ~Handling() { life_.is_inside.store(false, std::memory_order_release); }
    Handling(const Handling&) = delete;
    Handling& operator=(const Handling&) = delete;

   private:
    Life& life_;
  };

  [[nodiscard]] Stamp stamp_for(std::uint32_t place) {
    return {place_, life_->number, place, ++life_->sent};
  }

  std::uint32_t someone() {
    const std::vector<std::uint32_t>& knows = world_.places[place_].knows;
    const std::uint64_t dice = random().below(knows.size() + 2);
    return dice < knows.size() ? knows[dice] : world_.any_place(random());
  }

  void pass_on() {
    if (!world_.is_over()) {
      const std::uint32_t to = someone();
      (void)world_.at(to).tell(Work{stamp_for(to), {}});
    }
  }

  void ask_without_waiting(std::uint64_t dice) {
    const std::uint32_t to = someone();
    const auto question = std::make_shared<Question>(
        world_.evidence, dice == 0 ? Question::Asker::is_told : Question::Asker::may_give_up);
    const auto end = [question](const AskResult<std::uint64_t>& result) { question->end(result); };
    auto asked =
        world_.at(to).ask(Query{stamp_for(to), question->number()}, draw_timeout(random()));
    if (dice == 0) {
      asked.then(end);
    } else if (dice == 1) {
      pipe(std::move(asked), end);
    } else {
      asked.cancel();
    }
  }

  Task<> ask_one() {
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

  Task<> ask_several() {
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

  Task<> send_one() {
    const std::uint32_t to = someone();
    Work work{stamp_for(to), std::string(random().chance(0.1) ? random().below(3'000) : 0, 'x')};
    if (world_.places[place_].is_reentrant) {
      work.stamp.number = 0;  // messages that it sends while this one waits arrive first
    }
    (void)co_await world_.at(to).send(work, draw_timeout(random()));
  }

  World& world_;
  const std::uint32_t place_;
  std::shared_ptr<Life> life_;
  struct Owed {
    std::uint64_t question;
    ReplyTo<std::uint64_t> reply;
  };
  std::vector<Owed> owed_;
};

/// Handles other messages while it waits.
class ReentrantMember final : public Member {
 public:
  static constexpr bool reentrant = true;
  using Member::Member;
};

/// The parent of other branches and of a part of the crowd. It fails if its children fail too
/// often, and starts those anew that have ended.
class Branch final : public Actor {
 public:
  using Protocol = actors::Protocol<Fail>;
  Branch(World* world, std::uint32_t branch) : world_(*world), branch_(branch) {}

  /// Branch n has the branches 2n + 1 and 2n + 2.
  void on_start() override {
    const auto places = static_cast<std::uint32_t>(world_.places.size());
    for (std::uint32_t child = 2 * branch_ + 1; child <= 2 * branch_ + 2; ++child) {
      if (child * branch_width < places) {
        start(children_.emplace_back([this, child] { return start_branch(child); }));
      }
    }
    const std::uint32_t first = branch_ * branch_width;
    for (std::uint32_t place = first; place < std::min(first + branch_width, places); ++place) {
      start(children_.emplace_back([this, place] { return start_member(place); }));
    }
  }
  void on(const Terminated& notice) {
    start(*std::ranges::find(children_, notice.actor, &Child::actor));
  }
  [[noreturn]] void on(const Fail&) { throw std::runtime_error{"a branch breaks"}; }

 private:
  struct Child {
    std::function<AnyRef()> start;
    AnyRef actor{};
  };

  void start(Child& child) {
    child.actor = child.start();
    watch(child.actor);
  }
  AnyRef start_branch(std::uint32_t branch) {
    const std::string name = "branch " + std::to_string(branch);
    return spawn<Branch>({.name = name, .restart = unlimited()}, &world_, branch).value();
  }
  AnyRef start_member(std::uint32_t place) {
    SpawnOptions options = world_.places[place].spawn;
    options.name = "place " + std::to_string(place);
    options.restart = unlimited();
    options.restart.restarts_max = static_cast<std::uint32_t>(3 + random().below(40));
    options.restart.window = 500ms;
    if (world_.places[place].is_reentrant) {
      return spawn<ReentrantMember>(std::move(options), &world_, place).value();
    }
    return spawn<Member>(std::move(options), &world_, place).value();
  }

  World& world_;
  const std::uint32_t branch_;
  std::vector<Child> children_;
};

class Laborer : public Actor {
 public:
  using Protocol = actors::Protocol<Work, Query, Fail>;
  Laborer(World* world, bool is_shared) : world_(*world), is_shared_(is_shared) {}

  void on(const Work&) {
    --world_.left;
    if (random().below(2'000) == 0) {
      on(Fail{});
    }
    if (!world_.is_over()) {
      (void)world_.anyone(random()).tell(Work{});
    }
  }
  std::uint64_t on(const Query& m) {
    if (is_shared_) {
      world_.evidence.note_shared(m.question);
    } else {
      world_.evidence.note_handled(m.question);
    }
    if (random().below(50) == 0) {
      on(Fail{});
    }
    return Question::answer_to(m.question);
  }
  [[noreturn]] void on(const Fail&) {
    ++world_.crashes;
    throw std::runtime_error{"as the dice say"};
  }

 private:
  World& world_;
  const bool is_shared_;
};

}  // namespace

bool Life::is_in_order(const Stamp& stamp, bool is_urgent) {
  Last& before = last_[2 * stamp.from + (is_urgent ? 1 : 0)];
  if (stamp.number == 0 || stamp.life < before.life) {
    return true;  // from an actor whose successor has already sent
  }
  const bool is_later = stamp.life > before.life || stamp.number > before.number;
  before = {stamp.life, stamp.number};
  return is_later;
}

World::World(const StressOptions& its_options)
    : options(its_options),
      evidence(its_options.messages + 1'000'000),
      places(its_options.actors),
      left(static_cast<std::int64_t>(its_options.messages)) {
  base::Random random{options.seed};
  for (Place& place : places) {
    place.spawn = draw_spawn(random);
    place.is_reentrant = random.chance(0.1);
    for (std::uint64_t i = 4 + random.below(12); i > 0; --i) {
      place.knows.push_back(any_place(random));
    }
    // A few actors get a thread of their own.
    place.spawn.own_thread = random.below(300) == 0;
  }
}

std::shared_ptr<Life> World::life_of(std::uint32_t place, const CrowdRef& self) {
  Place& here = places[place];
  base::MutexLock lock{here.mutex};
  if (here.life == nullptr || here.life->id != self.id()) {
    here.life = std::make_shared<Life>(next_life(), self.id(), places.size() + outsiders);
    base::MutexLock refs_lock{mutex_};
    here.actor.store(&refs_.emplace_back(self), std::memory_order_release);
  }
  return here.life;
}

std::vector<AnyRef> plant(World& world, ActorSystem& system) {
  std::vector<AnyRef> planted;
  for (const Routing routing : {Routing::round_robin, Routing::random, Routing::least_loaded,
                              Routing::on_demand, Routing::broadcast}) {
    const bool is_shared = world.pools.size() == 4;
    const auto pool = system.spawn<Laborer>({.workers = 4, .routing = routing}, &world, is_shared).value();
    world.pools.emplace_back(pool);
    planted.push_back(pool);
  }
  planted.push_back(system.spawn<Branch>({.restart = unlimited()}, &world, 0U).value());
  return planted;
}

}  // namespace troupe::actors::stress
