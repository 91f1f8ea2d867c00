#include "node/hosting.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <stdexcept>
#include <utility>

#include "actors/activation.hpp"
#include "actors/host_rules.hpp"
#include "actors/state/unknown_fields.hpp"
#include "actors/state/work_entries.hpp"
#include "actors/system/absent_receivers.hpp"
#include "actors/system/simulation.hpp"
#include "base/log.hpp"
#include "base/waiting_list.hpp"
#include "node/hosting/pools.hpp"
#include "node/routing/options_codec.hpp"
#include "registry/placement.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

using base::Errc;
using base::Error;
using registry::NameState;

namespace {

constexpr std::size_t skipped_in_page_max = 4'096;

/// `row_for` gives nothing for an entry that is not listed.
template <class Map, class RowFor>
control::ListReply page_of(const Map& map, const control::List& request, const RowFor& row_for) {
  control::ListReply page;
  std::size_t skipped = 0;
  for (auto at = request.after < request.prefix ? map.lower_bound(request.prefix)
                                                : map.upper_bound(request.after);
       at != map.end() && at->first.starts_with(request.prefix); ++at) {
    std::optional<control::NameRow> row = row_for(at->first, at->second);
    const bool is_full = row ? page.names.size() == request.limit : ++skipped > skipped_in_page_max;
    if (request.limit > 0 && is_full) {
      page.next = std::prev(at)->first;
      return page;
    }
    if (row) {
      page.names.push_back(std::move(*row));
    }
  }
  page.total = request.after.empty() ? std::ssize(page.names) : -1;
  return page;
}

/// -1 if the prefix selects only some names of a pattern.
std::int64_t count_actors(const Catalog& catalog, const std::string& prefix) {
  if (catalog.singles() > skipped_in_page_max) {
    return -1;
  }
  std::int64_t count = 0;
  for (const auto& [name, slot] : catalog.slots()) {
    if (slot.is_single) {
      continue;
    }
    const std::string_view stem = std::string_view{slot.kind}.substr(0, slot.kind.size() - 1);
    if (stem.starts_with(prefix)) {
      count += slot.actors;
    } else if (prefix.starts_with(stem)) {
      return -1;
    }
  }
  return count;
}

}  // namespace

Hosting::Hosting(Parts parts) : parts_(std::move(parts)) {
  parts_.names.set_starter(locator_);
  locator_.set_defer_behind_stop(std::bind_front(&NameCommands::defer_behind_stop, &commands_));
  catalog_.set_on_listed([this](base::WallTime due) { waker_.on_listed(due); });
  catalog_.set_on_failed_start(
      parts_.loop.posting([this](const auto& failed) { failing_.on_failed_start(failed); }));
  // The rounds of a drain would end only one name of a group each.
  trees_.set_on_turn_to_end([this](const std::string& name) { drainer_.actors().end_actor(name); });
  waker_.listen_to_senders();
}

// Requests of programs and of the command line.

void Hosting::spawn(OwnActor own, bool may_respawn, Done done) {
  registry::Claim claim{.name = own.options.name, .placement = "local"};
  for (const auto& kind : parts_.kinds.all()) {
    if (may_respawn && kind->type == own.type && own.options.workers == 0) {
      claim.kind = kind->name;
      claim.options = encode_options(own.options);
      claim.respawn = true;
    }
  }
  const auto actor = std::make_shared<base::ActorId>();
  const Claims::Grant grant = [this, actor, own = std::move(own)](const registry::Record& record) {
    catalog_.receive(record);
    catalog_.open(record, &own);
    *actor = catalog_.actor_of(record.name);
  };
  const Done answer = [this, actor, done = std::move(done)](const auto& result) {
    if (!result.ok() && result.error().code == Errc::timed_out && *actor) {
      parts_.system.stop(parts_.system.ref_of(*actor));
    }
    done(result);
  };
  parts_.loop.post([this, claim, answer, grant] { claims_.claim(claim, answer, grant); });
}

void Hosting::start_kind(const std::string& kind, NameOptions options, Done done) {
  parts_.loop.post([this, kind, options = std::move(options), done = std::move(done)] {
    std::string placement = options.placement;
    if (!placement.empty() && !registry::parse_placement(placement).ok()) {
      if (std::ranges::none_of(claims_.cluster().members(), [&](const registry::Member& member) {
            return member.id.name == placement && registry::is_live(member);
          })) {
        done(Error{Errc::not_found, "no node '" + placement + "' in the cluster"});
        return;
      }
      placement = "node:" + placement;
    }
    if (!hosted_.contains(kind)) {
      done(Error{Errc::not_found, "no kind '" + kind + "' on any node"});
      return;
    }
    claims_.claim({.name = options.name,
                   .kind = kind,
                   .args = options.args,
                   .respawn = options.respawn,
                   .placement = placement},
                  done);
  });
}

void Hosting::give_command(actors::Names::Order command, const std::string& name,
                           std::function<void()> recorded) {
  // Only stored actors want to know that a command is recorded.
  const auto origin = recorded ? Claims::Origin{parts_.system.core().lease().boot()} : std::nullopt;
  const auto verb =
      command == actors::Names::Order::start ? NameCommands::Verb::start : NameCommands::Verb::stop;
  give(verb, name, origin, [=, this, recorded = std::move(recorded)](const auto& result) {
    if (verb == NameCommands::Verb::start && !result.ok()) {
      report_failed_start(name, result.error(), origin);
    }
    if (recorded && (result.ok() || result.error().code != Errc::closed)) {
      recorded();
    }
  });
}

/// Its caller has returned long ago.
void Hosting::report_failed_start(const std::string& name, const Error& error,
                                  Claims::Origin origin) {
  if (error.code == Errc::limit_exceeded) {
    commands_.note_unstarted(name, error.context);
  } else if (error.code == Errc::refused) {
    base::log(base::LogLevel::error, "node", "start() of '{}' has failed: {}", name, error.context);
  } else {
    return;
  }
  if (auto* const kit = actors::Simulation::of(parts_.system.core());
      kit != nullptr && !claims_.may_be_lost(origin)) {
    kit->note_refused_start(name, error.context);
  }
}

void Hosting::start(const std::string& name, Done done) {
  give(NameCommands::Verb::start, name, parts_.system.core().lease().boot(), std::move(done));
}

void Hosting::give(NameCommands::Verb verb, const std::string& name, Claims::Origin origin,
                   Done then) {
  FreshStarts& fresh = parts_.names.fresh_starts();
  fresh.remove(name);
  const std::uint64_t start = verb == NameCommands::Verb::start ? fresh.add(name) : 0;
  const Done done = [this, name, start, then = std::move(then)](const auto& result) {
    parts_.names.fresh_starts().note_recorded(name, start, parts_.system.clock().now());
    then(result);
  };
  const auto time = verb == NameCommands::Verb::stop ? commands_.time_of_stop(name) : nullptr;
  parts_.loop.post([=, this] { commands_.give(verb, name, done, time, origin); });
}

void Hosting::stop(const std::string& name, Done done) {
  parts_.loop.post([this, name, done = std::move(done), time = commands_.time_of_stop(name)] {
    commands_.give(NameCommands::Verb::stop_and_wait, name, done, time);
  });
}

void Hosting::check_class(const std::string& name, const actors::Names::Expected& as) const {
  const auto kind = parts_.kinds.host_of(name);
  if (kind == nullptr) {
    return;
  }
  // A pool of commands that takes any fields does not describe its message.
  const auto is_described = [&kind](std::string_view message) {
    return std::ranges::any_of(kind->description.messages,
                               [&](const auto& each) { return each.name == message; });
  };
  if (const std::string why = actors::why_wrong_class(name, *kind->type, as, is_described);
      !why.empty()) {
    throw std::logic_error{why};
  }
}

void Hosting::replace_state(const std::string& name, const base::Bytes& fields,
                            const Erased& done) {
  const NameLocation location = claims_.location_of(name);
  const registry::Record* record = claims_.cluster().find(location.slot);
  const Catalog::LockedWork erase = [this, name, fields, done](const auto& unlock) {
    replace_now(name, fields, [done, unlock](const auto& result) {
      unlock();
      done(result);
    });
  };
  if (location.is_single && record == nullptr && !location.slot.empty() &&
      registry::is_placeable(claims_.cluster().self())) {
    replace_free_name(name, fields, done);
  } else if (!location.is_single && record != nullptr && registry::is_held(record->state) &&
             catalog_.epoch_of(location.slot) == 0) {
    done(Error{Errc::unavailable, "'" + name + "' is moving to another node; try again"});
  } else if (record == nullptr || (!location.is_single && !registry::is_held(record->state))) {
    replace_now(name, fields, done);
  } else if (location.is_single || !catalog_.lock(name, erase)) {
    done(Error{Errc::already_exists, "'" + name + "' runs on " + record->holder.name});
  }
}

/// Holds the name meanwhile, so that no node starts its actor.
void Hosting::replace_free_name(const std::string& name, const base::Bytes& fields,
                                const Erased& done) {
  // Empty until the name is granted. The claim ends when the name is free again.
  const auto erased = std::make_shared<std::optional<base::Result<bool>>>();
  claims_.claim(
      {.name = name, .placement = "local"},
      [this, name, fields, erased, done](const auto& claimed) {
        if (*erased) {
          done(**erased);
        } else if (claimed.error().code == Errc::already_exists ||
                   claimed.error().code == Errc::timed_out) {
          done(claimed.error());
        } else {
          replace_now(name, fields, done);  // this node gets no names; the store fences a holder
        }
      },
      [this, fields, erased](const registry::Record& record) {
        *erased = Error{Errc::timed_out, "the store has not answered; the state may be changed"};
        replace_now(record.name, fields, [this, record, erased](const auto& result) {
          *erased = result;
          claims_.report_stopped(record.name, record.epoch);
        });
      });
}

void Hosting::replace_now(const std::string& name, const base::Bytes& fields, const Erased& done) {
  const auto store = parts_.states();
  if (!store.ok() || store.value() == nullptr) {
    done(Error{Errc::unavailable, store.ok() ? "this node stores nothing" : store.error().context});
    return;
  }
  if (!fields.empty()) {
    store.value()->read(name, parts_.loop.posting([=, this](const auto& old) {
      set_fields(name, fields, old, done);
    }));
    return;
  }
  const auto erase = [this, name, done](bool had_work) {
    base::StateStore* const same = parts_.states().value_or(nullptr);
    if (same == nullptr) {
      done(Error{Errc::unavailable, "this node has lost its store"});
      return;
    }
    same->erase(name, [&loop = parts_.loop, name, had_work, done](const auto& erased) {
      if (erased.ok() && had_work) {
        base::log(base::LogLevel::warn, "node", "'{}' was erased with unfinished work", name);
      }
      loop.post([=] { done(erased.ok() ? base::Result<bool>{had_work} : erased.error()); });
    });
  };
  store.value()->read_entries(
      {.name = name, .prefix = std::string{actors::ReminderEntry::prefix}, .count_max = 1},
      [&loop = parts_.loop, erase](auto page) {
        actors::WaitingWork work{{}};
        if (page.ok()) {
          work.add(page->state);
        }
        const bool had_work =
            !work.is_empty() || (page.ok() && base::may_have_outbox(page->state.due));
        loop.post([erase, had_work] { erase(had_work); });
      });
}

/// Keeps the reminder among the old fields, unless they are damaged.
void Hosting::set_fields(const std::string& name, base::Bytes fields,
                         base::Result<base::StateStore::State> old, const Erased& done) {
  base::StateStore* const store = parts_.states().value_or(nullptr);
  if (store == nullptr ||
      (!old.ok() && old.error().code != Errc::not_found && old.error().code != Errc::malformed)) {
    done(old.ok() ? Error{Errc::unavailable, "this node has lost its store"} : old.error());
    return;
  }
  store->set_fields(
      name, actors::with_stored_work(std::move(fields), old.ok() ? old->fields : base::Bytes{}),
      parts_.loop.posting(
          [done](const auto& set) { done(set.ok() ? base::Result<bool>{false} : set.error()); }));
}

Task<> Hosting::wake_listed(std::string name) {
  base::StateStore* const store = parts_.states().value_or(nullptr);
  if (store == nullptr || catalog_.actor_of(name) || waker_.lists().size() == 0) {
    co_return;
  }
  const auto state =
      co_await tasks_.ask<base::StateStore::State>(&base::StateStore::read, store, name);
  if (!state.ok() || !base::WaitingList::holds(state->due) || !waker_.wake(name)) {
    co_return;
  }
  // An actor that has started needs a moment to load its state.
  for (int polls_left = 20; polls_left > 0;) {
    polls_left = catalog_.actor_of(name) ? 0 : polls_left - 1;
    co_await tasks_.delay(std::chrono::milliseconds{50});
  }
}

Task<> Hosting::plan_moves(std::function<void(std::vector<control::MoveRow>)> done,
                           bool moves_pinned) {
  std::vector<control::MoveRow> rows = co_await rebalancer_.plan(moves_pinned);
  const std::vector<control::MoveRow> by_load = co_await balancer_.plan(true);
  rows.insert(rows.end(), by_load.begin(), by_load.end());
  done(std::move(rows));
}

void Hosting::rebalance_now(bool moves_pinned) {
  balancer_.move_planned();
  rebalancer_.move_now(moves_pinned);
}

// News of the registry.

void Hosting::on_members(const std::vector<registry::Member>& members) {
  hosted_.add(members);
  parts_.system.core().set_release(registry::release_of(members));
  parts_.loop.post([this] { commands_.resume(); });
  kind_changes_.poll_soon();
}

void Hosting::on_returned(const base::NodeId& holder) {
  for (const auto& [name, record] : claims_.cluster().records()) {
    if (record.holder == holder && record.state == NameState::bound) {
      locator_.follow(record);
    }
  }
}

void Hosting::on_ready() {
  rules_.follow();
  trees_.on_ready();
  kind_changes_.poll_soon();
  commands_.resume();
  waker_.start();
  if (!std::exchange(was_ready_, true)) {
    rebalancer_.start();
    balancer_.start();
    evictor_.start();
  }
}

void Hosting::on_event(const registry::Event& event) {
  if (const auto* start = std::get_if<registry::StartHere>(&event)) {
    on_start_here(*start);
    trees_.reconcile_slot(start->record.name);
    return;
  } else if (const auto* stop = std::get_if<registry::StopHere>(&event)) {
    if (drainer_.course().has_reached(DrainPhase::turn)) {
      handover_.owe(stop->name);
    }
    drainer_.close(*stop);
    trees_.reconcile_slot(stop->name);
    return;
  } else if (const auto* bound = std::get_if<registry::NameBound>(&event)) {
    on_record(bound->record);
    return;
  } else if (const auto* released = std::get_if<registry::NameReleased>(&event)) {
    on_record(released->record);
    return;
  } else if (const auto* changed = std::get_if<registry::TreeChanged>(&event)) {
    trees_.on_changed(*changed);
    return;
  } else if (const auto* lost = std::get_if<registry::TreeEventLost>(&event)) {
    trees_.on_lost(*lost);
  } else if (const auto* done = std::get_if<registry::ClaimDone>(&event)) {
    claims_.on_done(*done);
    return;
  } else if (const auto* news = std::get_if<registry::MemberChanged>(&event)) {
    if (news->member.state == registry::MemberState::suspect) {
      (void)handover_.heard_members();  // its silence counts from now, so a later drain waits less
    }
    tell_pools_of_hosts();
  } else if (std::holds_alternative<registry::MemberDown>(event) ||
             std::holds_alternative<registry::MemberLeft>(event)) {
    (void)handover_.heard_members();  // forgets its silence, while it is still among the members
  } else if (std::holds_alternative<registry::SettingsChanged>(event)) {
    rules_.follow();
  }
  trees_.reconcile_soon();
}

/// A pool looks at its hosts only from time to time, but a cordon holds from the next job on.
void Hosting::tell_pools_of_hosts() {
  for (const auto& [slot_name, slot] : catalog_.slots()) {
    const auto kind = parts_.kinds.find(slot.kind);
    if (kind == nullptr || kind->options.workers == 0) {
      continue;
    }
    for (const auto& [name, actor] : catalog_.actors_in(slot_name)) {
      (void)parts_.system.call(parts_.system.ref_of(actor), [] {
        if (auto* pool = dynamic_cast<PoolOfCrews*>(actors::Activation::current().object())) {
          pool->follow_hosts();
        }
      });
    }
  }
}

void Hosting::on_start_here(const registry::StartHere& command) {
  locator_.follow(command.record);  // this node may have passed messages on to the former holder
  if (!claims_.on_granted(command)) {
    catalog_.receive(command.record);
    handover_.take(command.record, [this, record = command.record] {
      catalog_.open(record);
      trees_.reconcile_slot(record.name);
    });
  }
}

void Hosting::on_record(const registry::Record& record) {
  if (!is_single(record.name) || record.kind == record.name) {
    hosted_.add_stored(record.kind);
  }
  locator_.follow(record, true);
  handover_.follow(record);
  if (record.state == NameState::bound || record.state == NameState::released) {
    catalog_.on_settled(record);
    waker_.on_settled(record);
  }
  // A pool's first worker has come. Until their next tries, the senders of each node would leave it
  // idle, or to younger jobs.
  if (record.state == NameState::bound && record.kind == client_pool_kind) {
    parts_.system.core().absent_receivers().note_found(record.name, true);
  }
  rebalancer_.on_changed(record);
  failing_.on_changed(record);
  kind_changes_.on_record(record);
  trees_.reconcile_slot(record.name);
}

// The end of the node, or of its time in the cluster.

Drainer& Hosting::begin_drain(base::Duration time) {
  trees_.on_drain(time);
  handover_.begin_drain();
  rebalancer_.stop();
  balancer_.stop();
  drainer_.begin(time);
  return drainer_;
}

void Hosting::begin_handover() {
  drainer_.begin_handover();
  waker_.stop();  // until now, the reminders of the kinds that work on came here
}

void Hosting::close() {
  waker_.stop();
  rebalancer_.stop();
  balancer_.stop();
  evictor_.stop();
  drainer_.stop();
  claims_.close();
  catalog_.proceed_all();
}

void Hosting::reset() {
  catalog_.reset();
  locator_.reset();
  trees_.reset();
  claims_.reset_epochs();
  rebalancer_.reset();
}

// Queries.

std::optional<control::NameRow> Hosting::status(const std::string& name) const {
  const NameLocation location = claims_.location_of(name);
  const registry::Record* record = claims_.cluster().find(location.slot);
  if (location.is_single && record != nullptr) {
    return row_of(*record);
  }
  const base::ActorId actor = catalog_.actor_of(name);
  if (!actor && location.kind.empty()) {
    return std::nullopt;
  }
  const bool has_node = record != nullptr && (actor || record->state == NameState::bound);
  return control::NameRow{name,
                          location.kind,
                          has_node ? record->holder.name : "",
                          has_node ? record->epoch : 0,
                          actor.value,
                          actor ? "running" : "asleep"};
}

control::ListReply Hosting::list_singles(const control::List& request) const {
  return page_of(claims_.cluster().records(), request,
                 [](const std::string& name, const registry::Record& record) {
                   return is_single(name) ? std::optional{row_of(record)} : std::nullopt;
                 });
}

control::ListReply Hosting::list_actors(const control::List& request) const {
  const auto row_for =
      [&](const std::string& name,
          const Catalog::Activation& activation) -> std::optional<control::NameRow> {
    const Catalog::Slot& slot = catalog_.slots().at(*activation.slot);
    if (!activation.actor || slot.is_single) {
      return std::nullopt;
    }
    return control::NameRow{
        name, slot.kind, parts_.system.node().name, slot.epoch, activation.actor.value, "running"};
  };
  control::ListReply page = page_of(catalog_.activations(), request, row_for);
  if (request.after.empty() && page.total < 0) {
    page.total = count_actors(catalog_, request.prefix);
  }
  return page;
}

std::vector<std::string> Hosting::held_names() const {
  std::vector<std::string> names;
  for (const auto& [name, slot] : catalog_.slots()) {
    if (slot.is_single) {
      names.push_back(name);
    }
  }
  return names;
}

std::vector<Hosting::Movable> Hosting::movable_actors(std::size_t names_max) const {
  std::vector<Movable> all;
  for (const auto& [name, slot] : catalog_.slots()) {
    const registry::Record* record = claims_.cluster().find(name);
    if (record == nullptr || !record->respawn || slot.kind == topic_pattern || slot.actors == 0) {
      continue;
    }
    const auto kind = parts_.kinds.find(slot.kind);
    Movable movable{name, slot.actors,
                    kind != nullptr && kind->type->state != nullptr && kind->options.workers == 0};
    movable.is_pool = kind != nullptr && kind->is_pool();
    for (auto at = slot.names.begin();
         at != slot.names.end() && movable.first_names.size() < names_max; ++at) {
      if (slot.actors == slot.names.size() || catalog_.actor_of(*at)) {
        movable.first_names.push_back(*at);
      }
    }
    all.push_back(std::move(movable));
  }
  return all;
}

std::string Hosting::name_of(base::ActorId actor) const {
  const auto& all = catalog_.activations();
  const auto found =
      std::ranges::find_if(all, [&](const auto& each) { return each.second.actor == actor; });
  return actor && found != all.end() ? found->first : "";
}

}  // namespace troupe::node
