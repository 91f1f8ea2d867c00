#include "node/monitoring/busy_sampler.hpp"

#include <algorithm>
#include <utility>

#include "actors/system/observer.hpp"

namespace troupe::node {

namespace {

constexpr std::chrono::microseconds sample_interval{10'000};
/// While the threads are nearly idle, samples would be most of a node's work.
constexpr std::chrono::microseconds rare_sample_interval{50'000};
constexpr base::Duration rare_samples_after = std::chrono::seconds{2};
/// A sample that comes late does not blame one actor for all that time.
constexpr base::Duration sample_weight_max = 8 * sample_interval;

}  // namespace

BusySampler::BusySampler(actors::ActorSystem& system, const WorkerGauge& workers)
    : system_(system), workers_(workers), random_(system.core().seed()) {}

BusySampler::~BusySampler() {
  (void)system_.timers().cancel(timer_);
}

std::vector<actors::CurrentTurn> BusySampler::turns() const {
  return workers_.turns ? workers_.turns() : std::vector<actors::CurrentTurn>{};
}

void BusySampler::begin_second() {
  load_.begin_second();
  seconds_.emplace_back();
  if (seconds_.size() > seconds_kept) {
    seconds_.pop_front();
  }
  std::vector<actors::CurrentTurn> turns = this->turns();
  const bool has_work = turns != turns_before_ || std::ranges::any_of(turns, [](const auto& turn) {
                          return turn.runnable != nullptr;
                        });
  turns_before_ = std::move(turns);
  if (has_work && timer_ == 0) {
    sample_later();
  } else if (!has_work && timer_ != 0) {
    (void)system_.timers().cancel(std::exchange(timer_, 0));
  }
}

void BusySampler::sample_later() {
  sampled_at_ = system_.clock().now();
  const auto interval =
      sampled_at_ < busy_at_ + rare_samples_after ? sample_interval : rare_sample_interval;
  const std::chrono::microseconds more{random_.below(interval.count())};
  timer_ = system_.timers().add(sampled_at_ + interval / 2 + more, [this] { sample(); });
  system_.timers().set_slack(timer_);
}

void BusySampler::sample() {
  if (timer_ == 0) {
    return;  // it was due already when it was cancelled
  }
  actors::Observer& observer = system_.core().observer();
  const base::Duration weight = std::min(system_.clock().now() - sampled_at_, sample_weight_max);
  load_.add_sample(workers_.load ? workers_.load() : 0);
  std::uint32_t thread = 0;
  for (const actors::CurrentTurn& turn : turns()) {
    const bool has_own_thread = thread++ >= workers_.count;
    if (const auto running = system_.activation_of(turn.runnable)) {
      const actors::Activation::Identity identity = running.identity();
      const base::ActorId actor = identity.actor;
      Busy& busy = seconds_.back()[actor];
      if (!busy.actor) {
        busy = {actor, observer.name_of(actor), identity.kind, {}, has_own_thread};
      }
      busy.time += weight;
      busy_at_ = system_.clock().now();
      observer.note_busy(busy.kind, weight);
    }
  }
  sample_later();
}

std::vector<BusySampler::Busy> BusySampler::recent() const {
  std::vector<Busy> all;
  for (const auto& second : seconds_) {
    for (const auto& [actor, busy] : second) {
      all.push_back(busy);
    }
  }
  return all;
}

std::map<std::string, double> BusySampler::kept_workers(std::size_t seconds) const {
  const std::size_t ended = seconds_.size() - 1;
  const std::size_t counted = std::min(seconds, ended);
  std::map<std::string, double> kept;
  for (std::size_t second = ended - counted; second < ended; ++second) {
    for (const auto& [actor, busy] : seconds_[second]) {
      if (!busy.has_own_thread) {
        kept[busy.name] +=
            std::chrono::duration<double>(busy.time).count() / static_cast<double>(counted);
      }
    }
  }
  return kept;
}

}  // namespace troupe::node
