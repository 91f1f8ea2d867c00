#include "actors/system/load_shedder.hpp"

#include <algorithm>
#include <limits>
#include <string>

namespace troupe::actors {

namespace {

constexpr auto unordered = std::memory_order_relaxed;
constexpr std::size_t buckets_tried_max = 16;

std::string whole_ms_text(base::Duration time) {
  return std::to_string(time / std::chrono::milliseconds{1}) + " ms";
}

std::uint32_t faded(std::uint32_t time) {
  return time - time / 16;
}

/// Never 0, which stands in an empty bucket.
std::uint32_t hash_of_handler(base::ActorId actor, std::uint32_t type) {
  constexpr std::uint64_t mixer = 0x9E3779B97F4A7C15U;
  return static_cast<std::uint32_t>(((actor.value * mixer ^ type) * mixer) >> 32U) | 1U << 31U;
}

}  // namespace

LoadShedder::Times* LoadShedder::find(KindId kind, std::uint32_t type, bool adds) {
  const std::uint64_t key = (std::uint64_t{kind} + 1) << 32U | type;
  const std::size_t home = (key * 0x9E3779B97F4A7C15U) >> 40U;
  for (std::size_t tried = 0; tried < buckets_tried_max; ++tried) {
    Times& times = times_[(home + tried) % times_.size()];
    std::uint64_t found = times.key.load(unordered);
    if (found == 0 && !adds) {
      return nullptr;
    }
    if ((found == 0 && times.key.compare_exchange_strong(found, key, unordered)) || found == key) {
      return &times;
    }
  }
  return nullptr;
}

std::optional<std::uint32_t> LoadShedder::own_time(base::ActorId actor, std::uint32_t type) const {
  const std::uint32_t hash = hash_of_handler(actor, type);
  const std::uint64_t found = own_times_[hash % own_times_.size()].load(unordered);
  return found >> 32U == hash ? std::optional{static_cast<std::uint32_t>(found)} : std::nullopt;
}

void LoadShedder::note_time(KindId kind, base::ActorId actor, std::uint32_t type,
                            base::Duration time) {
  Times* const times = find(kind, type, true);
  if (times == nullptr) {
    return;
  }
  const auto sample = static_cast<std::uint32_t>(std::clamp<std::int64_t>(
      time / std::chrono::microseconds{1}, 0, std::numeric_limits<std::uint32_t>::max()));
  const std::uint32_t longest = times->longest.load(unordered);
  const std::uint32_t confirmed = std::min(sample, longest);
  const std::uint32_t usual = times->usual.load(unordered);
  times->longest.store(std::max(sample, faded(longest)), unordered);
  times->slow.store(std::max(confirmed, faded(times->slow.load(unordered))), unordered);
  times->usual.store(usual - usual / 4 + confirmed / 4, unordered);
  const std::uint32_t hash = hash_of_handler(actor, type);
  const std::uint32_t own = std::max(sample, faded(own_time(actor, type).value_or(0)));
  own_times_[hash % own_times_.size()].store(std::uint64_t{hash} << 32U | own, unordered);
}

void LoadShedder::note_save(KindId kind, std::uint32_t type, bool has_saved) {
  if (Times* const times = find(kind, type, true)) {
    const unsigned earlier = times->saves.load(unordered);
    times->saves.store(static_cast<std::uint8_t>(earlier << 1U | (has_saved ? 1U : 0U)), unordered);
  }
}

std::optional<AskError> LoadShedder::judge(const MessageBlock& ask, const Situation& situation) {
  const Times* const times = find(situation.kind, ask.type_id, false);
  if (times == nullptr) {
    return std::nullopt;
  }
  const base::StateStore::Pace store =
      times->saves.load(unordered) != 0 ? situation.store : base::StateStore::Pace{};
  // Half, because later saves may join its commit.
  if (store.backlog > situation.left / 2) {
    count(Cause::store, situation.kind);
    return store_error(store.backlog);
  }
  // An ask that has not waited always begins (G21). So times that are too long are corrected.
  const base::Duration waited = ask.time_at_arrival() - situation.left;
  if (waited <= base::Duration{}) {
    return std::nullopt;
  }
  const base::Duration left = situation.left - situation.further_wait;
  // Slow neighbours shed no ask (G21). They stand in for an actor without times of its own only if
  // the node has no thread for it. Otherwise it is taken to need no longer than the ask has waited.
  const std::optional<std::uint32_t> own = own_time(situation.actor, ask.type_id);
  const base::Duration at_most = own ? base::Duration{std::chrono::microseconds{*own}}
                                 : situation.further_wait > base::Duration{} ? base::Duration::max()
                                                                             : waited;
  const auto for_this_actor = [at_most](const std::atomic<std::uint32_t>& time) {
    return std::min<base::Duration>(std::chrono::microseconds{time.load(unordered)}, at_most);
  };
  const base::Duration usual = for_this_actor(times->usual);
  const base::Duration slow = for_this_actor(times->slow);
  const base::Duration safe = slow * 3 / 2 + std::max(store.backlog, 2 * store.commit) + reply_time;
  // An ask with most of its time left gets its chance, even if it is only an even one.
  if (left >= usual && (left >= safe || waited < situation.left)) {
    return std::nullopt;
  }
  count(Cause::handlers, situation.kind);
  return AskError{AskError::Kind::not_run, base::Outcome::expired,
                  "the actor is overloaded: the request has waited so long that it could not end "
                  "in time; ask again later",
                  base::Errc::limit_exceeded};
}

AskError LoadShedder::store_error(base::Duration backlog) {
  return {AskError::Kind::not_run, base::Outcome::expired,
          "the store is overloaded: it needs " + whole_ms_text(backlog) +
              " for what waits already; ask again later",
          base::Errc::limit_exceeded};
}

void LoadShedder::count(Cause cause, KindId kind, std::uint64_t asks) {
  counts_.at(static_cast<std::size_t>(cause)).fetch_add(asks, unordered);
  if (cause == Cause::handlers) {
    last_kind_.store(kind, unordered);
  }
}

}  // namespace troupe::actors
