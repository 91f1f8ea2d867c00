#include "actors/system/suspects.hpp"

#include <algorithm>
#include <bitset>
#include <iterator>
#include <stdexcept>

#include "actors/cell/actor_cell.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

Lineage lineage_of(ActorCell& cell) {
  const SystemCore& system = cell.system();
  ActorCell* top = &cell;
  for (;;) {
    const std::uint32_t parent = top->links().parent.load(std::memory_order_acquire);
    if (parent >= ChildLinks::ended || &system.cell(parent) == &system.root()) {
      break;
    }
    top = &system.cell(parent);
  }
  std::string_view actor = top->label();
  const bool is_named = actor.data() != top->type().name.data();
  if (top->epoch() == 0 && actor.ends_with(crew_suffix)) {
    actor.remove_suffix(crew_suffix.size());
  }
  return {.actor = actor.substr(0, Lineage::bytes_max),
          .child = cell.label().substr(0, top == &cell ? 0 : Lineage::bytes_max),
          .is_named = is_named};
}

void Suspects::set(std::span<const base::ProcessDeath> deaths) {
  std::bitset<buckets> filter;
  for (const base::ProcessDeath& death : deaths) {
    filter.set(bucket_of(death.actor));
    if (!death.message.empty()) {
      HandlerScope::suspect(base::fnv1a(death.message));
    }
  }
  const base::MutexLock lock{mutex_};
  if (deaths.empty() && !has_any_) {
    return;
  }
  bans_ = bans_after(deaths);
  for (std::size_t i = 0; i < buckets; ++i) {
    filter_[i] = filter[i];
  }
  has_any_ = !deaths.empty();
}

void Suspects::check_start(ActorCell& cell) const {
  if (!may_contain(cell)) {
    return;
  }
  if (const std::string ban = ban_of(cell, {}); !ban.empty()) {
    throw std::runtime_error{ban};
  }
}

std::string Suspects::ban_of(ActorCell& cell, const HandledMessage& message) const {
  const Lineage lineage = lineage_of(cell);
  const base::ProcessDeath work{
      .actor = std::string{lineage.actor},
      .child = std::string{lineage.child},
      .message = message.type != nullptr ? std::string{message.type->name} : "",
      .fingerprint = message.fingerprint,
      .is_own = message.is_own};
  const base::MutexLock lock{mutex_};
  const auto ban = std::ranges::find_if(bans_, [&](const Ban& each) { return each.covers(work); });
  return ban == bans_.end() ? "" : ban->text();
}

std::vector<Ban> Suspects::bans_of(std::string_view actor) const {
  std::vector<Ban> bans;
  const base::MutexLock lock{mutex_};
  std::ranges::copy_if(bans_, std::back_inserter(bans),
                       [&](const Ban& ban) { return ban.death.actor == actor; });
  return bans;
}

}  // namespace troupe::actors
