#include <algorithm>
#include <functional>
#include <stdexcept>

#include "actors/stress/member.hpp"

namespace troupe::actors::stress {

namespace {

constexpr std::uint32_t branch_width = 16;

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
        add([this, child]() -> AnyRef {
          return spawn<Branch>({.name = "branch " + std::to_string(child), .restart = unlimited()},
                               &world_, child)
              .value();
        });
      }
    }
    const std::uint32_t first = branch_ * branch_width;
    for (std::uint32_t place = first; place < std::min(first + branch_width, places); ++place) {
      add([this, place] { return start_member(place); });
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

  void add(std::function<AnyRef()> start) {
    this->start(children_.emplace_back(Child{std::move(start)}));
  }
  void start(Child& child) {
    child.actor = child.start();
    watch(child.actor);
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
