#include "actors/message/ledger.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace troupe::actors {

bool LedgerSnapshot::is_balanced() const {
  return std::accumulate(dead.begin(), dead.end(), delivered + in_flight) == sent;
}

std::string LedgerSnapshot::text() const {
  std::string text = "sent " + std::to_string(sent) + (is_balanced() ? " = " : " != ") +
                     "delivered " + std::to_string(delivered) + " + in flight " +
                     std::to_string(in_flight);
  for (std::size_t reason = 0; reason < dead.size(); ++reason) {
    if (dead[reason] > 0) {
      text += " + " + std::string{base::to_string(static_cast<base::Outcome>(reason))} + " " +
              std::to_string(dead[reason]);
    }
  }
  return text;
}

Ledger::Counters& Ledger::own_or_shared() {
  Counters* counters = counters_.make_own();
  return counters != nullptr ? *counters : counters_.shared();
}

void Ledger::add_first(Counter counter, std::int64_t count) {
  (own_or_shared().*counter).fetch_add(static_cast<std::uint64_t>(count), std::memory_order_relaxed);
}

std::uint32_t Ledger::draw_weight(KindId kind) {
  // Primes, so that the sample does not fall in step with the messages.
  constexpr std::array<std::uint32_t, 3> weights{1, 251, 4'093};
  constexpr std::uint64_t timed_for_weight = 1'000;
  KindCounters& counters = own_or_shared().kinds[kind];
  if (!counters.is_due()) {
    return 0;
  }
  const std::uint32_t weight =
      weights[std::min<std::size_t>(counters.timed++ / timed_for_weight, weights.size() - 1)];
  counters.timed_from.store(counters.handled + weight, std::memory_order_relaxed);
  return weight;
}

void Ledger::begin_second() {
  counters_.visit([count = kind_count()](const Counters& one) {
    for (std::size_t kind = 0; kind < count; ++kind) {
      one.kinds[kind].timed.store(0, std::memory_order_relaxed);
      one.kinds[kind].timed_from.store(0, std::memory_order_relaxed);
    }
  });
}

std::vector<Ledger::KindCount> Ledger::by_kind() const {
  std::vector<KindCount> all(kind_count());
  counters_.visit([&](const Counters& one) {
    for (std::size_t kind = 0; kind < all.size(); ++kind) {
      all[kind].ended += one.kinds[kind].ended;
      all[kind].spawned += one.kinds[kind].spawned;
      all[kind].handled += one.kinds[kind].handled;
    }
  });
  return all;
}

std::uint64_t Ledger::waiting_deliveries() const {
  // The threads are not read at one moment.
  return std::max<std::int64_t>(static_cast<std::int64_t>(sum(&Counters::deliveries)), 0);
}

std::uint64_t Ledger::sum(KindCounter counter) const {
  std::uint64_t all = 0;
  counters_.visit([&all, counter, count = kind_count()](const Counters& one) {
    for (std::size_t kind = 0; kind < count; ++kind) {
      all += (one.kinds[kind].*counter).load(std::memory_order_acquire);
    }
  });
  return all;
}

std::uint64_t Ledger::sum(Counter counter) const {
  std::uint64_t all = 0;
  counters_.visit(
      [&](const Counters& one) { all += (one.*counter).load(std::memory_order_acquire); });
  return all;
}

void Ledger::count_dead(DeadLetter letter) {
  dead_[static_cast<std::size_t>(letter.reason)].fetch_add(1, std::memory_order_relaxed);
  base::MutexLock lock{mutex_};
  if (dead_letters_.size() == dead_letters_kept) {
    dead_letters_.pop_front();
  }
  dead_letters_.push_back(std::move(letter));
}

LedgerSnapshot Ledger::snapshot() const {
  LedgerSnapshot snapshot;
  std::uint64_t ended = 0;
  for (std::size_t reason = 0; reason < dead_.size(); ++reason) {
    snapshot.dead[reason] = dead_[reason].load(std::memory_order_relaxed);
    ended += snapshot.dead[reason];
  }
  snapshot.delivered = sum(&Counters::delivered) + sum(&KindCounters::handled);
  snapshot.sent = sum(&Counters::sent);
  ended += snapshot.delivered;
  snapshot.in_flight = snapshot.sent - std::min(snapshot.sent, ended);
  return snapshot;
}

std::uint32_t Ledger::actor_count() const {
  // Read in this order, so that an actor that ends meanwhile is not counted as ended but not
  // spawned.
  const std::uint64_t ended = sum(&KindCounters::ended);
  const std::uint64_t spawned = sum(&KindCounters::spawned);
  return static_cast<std::uint32_t>(spawned - std::min(ended, spawned));
}

std::vector<DeadLetter> Ledger::recent_dead_letters() const {
  base::MutexLock lock{mutex_};
  return {dead_letters_.begin(), dead_letters_.end()};
}

}  // namespace troupe::actors
