#include "node/watch/busy_sampler.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/observer.hpp"

namespace troupe::node {

namespace {

constexpr std::chrono::microseconds look_interval{10'000};
/// A look that comes late does not blame one actor for all that time.
constexpr base::Duration look_weight_max = 5 * look_interval;

}  // namespace

BusySampler::BusySampler(actors::ActorSystem& system, Turns turns)
    : system_(system), turns_(std::move(turns)), random_(system.core().seed()) {}

BusySampler::~BusySampler() {
  (void)system_.timers().cancel(timer_);
}

void BusySampler::begin_second() {
  seconds_.emplace_back();
  if (seconds_.size() > seconds_kept) {
    seconds_.pop_front();
  }
  std::vector<actors::CurrentTurn> turns = turns_();
  const bool has_work = turns != turns_before_ || std::ranges::any_of(turns, [](const auto& turn) {
                          return turn.runnable != nullptr;
                        });
  turns_before_ = std::move(turns);
  if (has_work && timer_ == 0) {
    look_later();
  } else if (!has_work && timer_ != 0) {
    (void)system_.timers().cancel(std::exchange(timer_, 0));
  }
}

void BusySampler::look_later() {
  const std::chrono::microseconds more{random_.below(look_interval.count())};
  looked_at_ = system_.clock().now();
  timer_ = system_.timers().add(looked_at_ + look_interval / 2 + more, [this] { look(); });
}

void BusySampler::look() {
  if (timer_ == 0) {
    return;  // it was due already when it was cancelled
  }
  actors::Observer& observer = system_.core().observer();
  const base::Duration weight = std::min(system_.clock().now() - looked_at_, look_weight_max);
  for (const actors::CurrentTurn& turn : turns_()) {
    if (const auto* cell = turn.runnable != nullptr ? system_.cell_of(turn.runnable) : nullptr) {
      const base::ActorId actor = cell->last_id();
      Busy& busy = seconds_.back()[actor];
      if (!busy.actor) {
        busy = {actor, observer.name_of(actor), cell->kind()};
      }
      busy.time += weight;
      observer.note_busy(busy.kind, weight);
    }
  }
  look_later();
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

}  // namespace troupe::node
