#include "node/hosting/crews.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "actors/activation.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/pool/pool_actor.hpp"
#include "actors/system/observer.hpp"
#include "node/hosting/run_after.hpp"

namespace troupe::node {

using actors::detail::PoolActor;
using base::Errc;
using base::Error;

namespace {

/// Calls the function with the crew's object in its turn, unless it has none then.
template <class Function>
void call_crew(actors::ActorSystem& system, const Crew& crew, Function function) {
  (void)system.call(crew.ref, [function = std::move(function)] {
    if (actors::AnyPool* const object = actors::AnyPool::in_turn()) {
      std::invoke(function, static_cast<PoolActor&>(*object));
    }
  });
}

}  // namespace

void Crews::count(const CountJobs& wanted, actors::ReplyTo<JobCount> reply) {
  const auto jobs =
      static_cast<std::uint32_t>(system_.core().runs().count_open(wanted.name, wanted.age));
  const auto entry = crews_.find(wanted.name);
  if (!wanted.wants_keys || entry == crews_.end() || !is_alive(entry->second.crew.ref)) {
    reply.send(JobCount{jobs});
    return;
  }
  const auto shared = std::make_shared<actors::ReplyTo<JobCount>>(std::move(reply));
  call_crew(system_, entry->second.crew, [jobs, shared](const PoolActor& crew) {
    shared->send(JobCount{jobs, crew.keys_of_messages()});
  });
}

bool Crews::is_alive(const actors::AnyRef& crew) {
  const auto local = actors::Activation::behind(crew ? crew.sink() : nullptr);
  return local && local.id() == crew.id();
}

base::Result<Crew> Crews::find(const FindCrew& wanted) {
  if (is_ending_) {
    return Error{Errc::unavailable, "this node is leaving"};
  }
  Entry& entry = crews_[wanted.name];
  if (!is_alive(entry.crew.ref)) {
    auto started = start(wanted);
    if (!started.ok()) {
      crews_.erase(wanted.name);
      return started.error();
    }
    entry.crew = std::move(started).value();
  } else if (wanted.revision > entry.crew.revision) {
    entry.crew.workers = wanted.workers;
    entry.crew.revision = wanted.revision;
    call_crew(system_, entry.crew,
              [workers = wanted.workers](PoolActor& crew) { crew.on(actors::Resize{workers}); });
  }
  entry.asked = system_.clock().now();
  entry.crew.uptime = entry.asked - started_;
  entry.crew.refuses_jobs = system_.core().runs().intake() != actors::RunTracker::Intake::all_jobs;
  if (!std::exchange(is_timer_set_, true)) {
    end_unasked();
  }
  return entry.crew;
}

std::vector<std::string> Crews::pools() const {
  return crews_ | std::views::keys | std::ranges::to<std::vector>();
}

std::map<std::string, std::uint64_t> Crews::workers() const {
  std::map<std::string, std::uint64_t> all;
  for (const auto& [pool, entry] : crews_) {
    all[actors::WorkCounters::group_of(pool, true)] += entry.crew.workers;
  }
  for (const auto& kind : kinds_.all()) {
    if (kind->options.workers > 0) {
      all.try_emplace(kind->name, kind->name.ends_with('*') ? 0 : kind->options.workers);
    }
  }
  return all;
}

base::Result<Crew> Crews::start(const FindCrew& wanted) {
  const auto kind = kinds_.find(wanted.kind);
  if (kind == nullptr || kind->options.workers == 0) {
    return Error{Errc::not_found, "this node hosts no pool '" + wanted.kind + "'"};
  }
  auto factory = kind->prepare({});
  TROUPE_RETURN_IF_ERROR(factory);
  actors::SpawnOptions options = kind->options;
  options.name = wanted.name + std::string{actors::crew_suffix};
  if (wanted.revision > 0) {
    options.workers = wanted.workers;
  }
  const std::uint32_t workers = options.workers;
  auto setup = std::make_shared<actors::detail::PoolSetup>(actors::detail::pool_setup(
      *kind->counted_type,
      actors::MakerPtr{new actors::detail::FunctionMaker{std::move(factory).value()}}, options));
  setup->workers = workers;
  setup->is_crew = true;
  setup->limits = {};  // the pool's actor keeps them, for all nodes
  const auto crew = system_.spawn_any(
      actors::detail::pool_type(*kind->type),
      actors::make_maker<PoolActor>(std::shared_ptr<const actors::detail::PoolSetup>{setup}),
      std::move(options), nullptr);
  TROUPE_RETURN_IF_ERROR(crew);
  return Crew{
      .ref = *crew, .workers = workers, .revision = wanted.revision, .takes_early_offers = true};
}

/// Comes again while there are crews.
void Crews::end_unasked() {
  std::erase_if(crews_, [](const auto& entry) { return !is_alive(entry.second.crew.ref); });
  const base::TimePoint now = system_.clock().now();
  for (auto& [name, entry] : crews_) {
    if (system_.core().lease().until() <= now) {
      // Without the store, the pool pauses too. It gets its whole time after the next poll.
      entry.asked = now + unasked_max;
    } else if (entry.asked + unasked_max <= now) {
      // A crew with jobs stays the crew of its name. A second one would double the workers.
      call_crew(system_, entry.crew, &PoolActor::end_if_idle);
    }
  }
  is_timer_set_ = !crews_.empty();
  if (is_timer_set_) {
    run_lazily(system_, unasked_max, [this, due = now + unasked_max] {
      // No pool could ask while this node stood still.
      for (auto& [name, entry] : crews_) {
        entry.asked += system_.clock().now() - due;
      }
      end_unasked();
    });
  }
}

void Crews::end_all() {
  is_ending_ = true;
  for (const auto& [name, entry] : crews_) {
    call_crew(system_, entry.crew, &PoolActor::end_when_done);
  }
}

void Crews::cut_off(const std::function<void(const std::string&, std::uint32_t)>& report) {
  for (const auto& [name, entry] : crews_) {
    call_crew(system_, entry.crew, [report](const PoolActor& crew) {
      report(std::string{actors::Activation{crew}.status().name}, crew.unfinished_messages());
    });
    system_.stop(entry.crew.ref);
  }
}

bool Crews::is_busy() const {
  return std::any_of(crews_.begin(), crews_.end(),
                     [](const auto& entry) { return is_alive(entry.second.crew.ref); });
}

}  // namespace troupe::node
