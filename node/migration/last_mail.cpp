#include "node/migration/last_mail.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "actors/pool/any_pool.hpp"

namespace troupe::node {

LastMail::PoolCounts LastMail::count_in_turn(actors::Activation actor) {
  const actors::AnyPool* const pool = actors::AnyPool::in_turn();
  return {.accepted = actor.mailbox().messages + (pool != nullptr ? pool->taken_messages() : 0),
          .finished = pool != nullptr ? pool->finished_messages() : 0};
}

Task<bool> LastMail::is_any_waiting(Scope scope, base::TimePoint deadline) {
  const auto has_pool_mail = std::make_shared<std::atomic<bool>>();
  const Signal pools{tasks_};
  std::shared_ptr<void> token;
  for (const auto& [slot_name, slot] : catalog_.slots()) {
    if (!scope.kinds.contains(slot.kind)) {
      continue;
    }
    for (const std::string& name : slot.names) {
      if (has_queued(name)) {
        co_return true;
      }
      if (scope.pools.contains(slot.kind) && catalog_.actor_of(name)) {
        token = token ? token : pools.token();
        system_.run_in_turn(catalog_.actor_of(name), [has_pool_mail, token] {
          const PoolCounts counts = count_in_turn(actors::Activation::current());
          if (counts.finished != counts.accepted) {
            *has_pool_mail = true;
          }
        });
      }
    }
  }
  if (token) {
    token.reset();
    if (const bool have_answered = co_await pools.wait(deadline);
        !have_answered || *has_pool_mail) {
      co_return true;
    }
  }
  const auto is_mail = [](const auto& message) { return sender_of_mail(message).has_value(); };
  co_return std::ranges::any_of(names_.awaited_by(is_mail), [&](const std::string& name) {
    return scope.kinds.contains(claims_.location_of(name).kind);
  });
}

void LastMail::begin_round(Scope scope) {
  const Scope before = std::exchange(scope_, std::move(scope));
  forget_ended();
  const bool has_new_kinds = !std::ranges::includes(before.kinds, scope_.kinds);
  if (has_new_kinds) {
    rule_.renew();
  }
  for (const auto& [slot_name, slot] : catalog_.slots()) {
    if (scope_.pools.contains(slot.kind)) {
      for (const auto& [name, actor] : catalog_.actors_in(slot_name)) {
        if (catalog_.running_actor_of(name) && !std::exchange(pools_[name].is_asked, true)) {
          tasks_.spawn(inspect_pool(name, actor));
        }
      }
    }
  }
  // Once more after the last such round, for the mail that has come since.
  if (has_new_kinds || scope_.is_all_accepted || before.is_all_accepted) {
    cut([](const std::string& /*unused*/) { return true; });
  } else if (!scope_.accepted.empty() || !before.accepted.empty()) {
    cut([&](const std::string& name) {
      return scope_.accepted.contains(name) || before.accepted.contains(name);
    });
  }
  // Such a worker is a client, and the node still accepts what its handler asks or tells.
  const bool awaits_worker = awaits_external_worker();
  if (std::exchange(has_awaited_external_worker_, awaits_worker) || awaits_worker) {
    cut([this](const std::string& name) { return !pools_.contains(name); });
  }
}

bool LastMail::awaits_external_worker() const {
  return std::ranges::any_of(pools_, [this](const auto& named) {
    const Catalog::Slot* slot = catalog_.find_slot(named.first);
    return named.second.finished < named.second.owed && slot != nullptr &&
           slot->kind == client_pool_kind;
  });
}

void LastMail::forget_ended() {
  for (const std::string& name : rule_.watched()) {
    // The mail of a kind moves as always, if a further host has joined.
    if (catalog_.running_actor_of(name) != rule_.actor_of(name) ||
        !covers(catalog_.find_slot(*catalog_.activations().at(name).slot)->kind)) {
      rule_.note_end(name);
      pools_.erase(name);
    }
  }
}

void LastMail::cut(const std::function<bool(const std::string&)>& fits) {
  for (const std::string& name : rule_.watched()) {
    if (fits(name) && (rule_.has_waiting_mail(name) || has_queued(name))) {
      rule_.cut(name);
    }
  }
  for (const std::string& name : parked([](std::uint64_t /*unused*/) { return true; })) {
    if (fits(name)) {
      rule_.cut(name);
    }
  }
}

void LastMail::end_round(const Start& start) {
  if (const std::set<std::uint64_t> feeders = rule_.feeders(); !feeders.empty()) {
    for (const std::string& name : parked([&](std::uint64_t by) { return feeders.contains(by); })) {
      rule_.want(name);
    }
  }
  for (const std::string& name : rule_.wanted()) {
    if (covers(claims_.location_of(name).kind) && names_.parked_for(name) > 0) {
      start(name);
    }
    if (!rule_.actor_of(name) && !may_start_later(name)) {
      rule_.give_up(name);
    }
  }
  rule_.end_round(parked([](std::uint64_t sender) { return sender != MailPass::outside; }));
}

/// False if its start has failed: the drain does not wait through the back-off.
bool LastMail::may_start_later(const std::string& name) const {
  const NameLocation place = claims_.location_of(name);
  // In an open slot the actor starts and works as always. Only a pool is watched there.
  if (place.kind.empty() || !covers(place.kind) ||
      (catalog_.epoch_of(place.slot) != 0 && !scope_.pools.contains(place.kind))) {
    return false;
  }
  if (const auto found = catalog_.activations().find(name); found != catalog_.activations().end()) {
    return found->second.state != Catalog::Activation::State::backing_off;
  }
  if (names_.parked_for(name) == 0) {
    return false;
  }
  if (const Catalog::Slot* slot = catalog_.find_slot(place.slot)) {
    return slot->is_arriving || slot->state == Catalog::Slot::State::open;
  }
  // The first message to a slot claims it, and only a full member gets it.
  const registry::Record* record = claims_.cluster().find(place.slot);
  return registry::is_placeable(claims_.cluster().self()) &&
         (record == nullptr || record->failures == 0);
}

MailPass LastMail::take_pass(const std::string& name, Past past) {
  const base::ActorId actor = catalog_.actor_of(name);
  if (const base::ActorId known = rule_.actor_of(name); known != actor) {
    if (known) {
      rule_.note_end(name);
    }
    rule_.watch(name, actor);
    if (past == Past::held || (past == Past::running && has_queued(name))) {
      rule_.cut(name);
    }
  }
  return rule_.take_pass(name);
}

void LastMail::on_report(const std::string& name, base::ActorId actor, const MailReport& report) {
  if (rule_.actor_of(name) == actor) {
    rule_.on_report(name, report);
  }
}

/// Its mailbox does not show the messages in its queue.
Task<> LastMail::inspect_pool(std::string name, base::ActorId actor) {
  const MailPass pass = take_pass(name, Past::held);
  const std::optional<PoolCounts> answer = co_await tasks_.in_turn(actor, &count_in_turn);
  if (!answer || rule_.actor_of(name) != actor) {
    co_return;
  }
  const PoolCounts counts = *answer;
  Pool& pool = pools_.at(name);
  pool.is_asked = false;
  MailReport report;
  if (pass.is_empty()) {
    // A worker may have told an actor something after the last report of that one.
    pool.has_moved = pool.has_moved || counts.finished > std::max(pool.finished, pool.owed);
    pool.owed = std::min(pool.owed, counts.accepted);  // a message may have been dropped
  } else {
    pool.has_moved = false;
    pool.owed = counts.accepted;
    report.taken = {MailPass::relayed};
  }
  pool.finished = counts.finished;
  report.has_work = !pass.is_empty() || counts.finished < pool.owed;
  if (pool.has_moved || counts.accepted > std::max(counts.finished, pool.owed)) {
    report.waiting = {MailPass::relayed};
  }
  rule_.on_report(name, report);
}

bool LastMail::has_queued(const std::string& name) const {
  const actors::Activation actor = system_.activation_of(catalog_.actor_of(name));
  return actor && actor.mailbox().messages > 0;
}

std::vector<std::string> LastMail::parked(const std::function<bool(std::uint64_t)>& fits) const {
  // No message starts an actor of the empty kind. So most drains need not search their messages.
  if (scope_.kinds.size() == scope_.kinds.count("")) {
    return {};
  }
  std::vector<std::string> names = names_.awaited_by([&](const actors::MessageBlock& message) {
    const std::optional<std::uint64_t> sender = sender_of_mail(message);
    return sender && fits(*sender);
  });
  std::erase_if(names, [this](const std::string& name) {
    const std::string kind = claims_.location_of(name).kind;
    return rule_.actor_of(name) || kind.empty() || !covers(kind);
  });
  return names;
}

}  // namespace troupe::node
