#include "actors/pool/any_pool.hpp"

#include <algorithm>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/cell/actor_cell.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/system/job_run.hpp"
#include "actors/system/observer.hpp"

namespace troupe::actors {

AnyPool::AnyPool() : blame_(system().clock()) {
  dispatcher_.set_budget(system().core().budget());
}

AnyPool* AnyPool::in_turn() {
  ActorCell& cell = *ActorCell::current();
  return cell.has_object() ? dynamic_cast<AnyPool*>(&cell.object()) : nullptr;
}

std::uint64_t AnyPool::finished_messages() const {
  return taken_messages_ - std::min(owed_messages(), taken_messages_);
}

void AnyPool::obey_rules() {
  dispatcher_.obey(system().core().runs().rules(), name());
  dispatcher_.set_blame(blame_);
}

void AnyPool::show_quarantine() {
  blame_.set_listener([&book = system().core().observer().work(),
                       pool = name()](const auto& sites) { book.set_quarantined(pool, sites); });
}

void AnyPool::pass_on(Envelope message) {
  system().core().count_sent();  // again: it was counted as delivered
  cell().pass_on(std::move(message));
}

void AnyPool::set_timer(base::Duration delay, void (AnyPool::*function)()) {
  (void)cell().call_later(delay, [function] {
    if (AnyPool* const pool = in_turn()) {
      (pool->*function)();
      pool->go_on();
    }
  });
}

void AnyPool::on_alarm() {
  Dispatcher::Alarm alarm = dispatcher_.on_alarm(now());
  // The last first, because each goes back to the head of its queue.
  for (; !alarm.returned.empty(); alarm.returned.pop_back()) {
    return_early_offer(std::move(alarm.returned.back()));
  }
  for (auto& [sender, step] : alarm.explanations) {
    explain_to_sender(system().core().runs(), sender, std::move(step));
  }
  if (const auto hint = alarm.is_overdue ? overdue_hint() : std::nullopt) {
    system().core().observer().note(
        cell(), {.what = "delivery", .text = std::string{Dispatcher::overdue_text} + *hint});
  }
}

}  // namespace troupe::actors
