#include "node/hosting/claims.hpp"

#include <algorithm>

#include "actors/host_rules.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

using base::Errc;
using base::Error;

namespace {

constexpr base::Duration table_poll = std::chrono::milliseconds{100};

registry::Claim claim_for(std::uint64_t token, const NameLocation& location) {
  return {.token = token,
          .name = location.slot,
          .kind = location.kind,
          .respawn = true,
          .placement = location.is_single ? "spread" : ""};
}

}  // namespace

control::NameRow row_of(const registry::Record& record) {
  const bool is_bound = record.state == registry::NameState::bound;
  return {record.name,  record.kind,        record.holder.name,
          record.epoch, record.actor.value, is_bound ? "running" : "starting"};
}

bool is_single(const std::string& record) {
  return !registry::is_slot(record) && !registry::is_tree(record);
}

NameLocation Claims::location_of(const std::string& name) const {
  std::string kind = hosted_.host_of(name);
  if (!registry::is_pattern(kind)) {
    return actors::is_actor_name(name) ? NameLocation{std::move(kind), name} : NameLocation{};
  }
  if (is_single(name) && cluster().find(name) != nullptr) {
    return {{}, name};  // it was spawned before any node hosted the pattern
  }
  std::string slot = registry::slot_of(name, kind);
  return {std::move(kind), std::move(slot), false};
}

const registry::Record* Claims::record_of(const std::string& name) const {
  return cluster().find(location_of(name).slot);
}

void Claims::set_epoch_min(const std::string& kind, std::uint64_t epoch) {
  epochs_min_[kind] = epoch;
}

std::uint64_t Claims::epoch_of(const std::string& name, std::uint64_t slot_epoch) const {
  std::uint64_t epoch = slot_epoch;
  for (const auto& [kind, epoch_min] : epochs_min_) {
    if (slot_epoch != 0 && (name == kind || !registry::key_of(name, kind).empty())) {
      epoch = std::max(epoch, epoch_min);
    }
  }
  return epoch;
}

std::uint64_t Claims::open(Done done, Lasts lasts, Grant grant) {
  if (is_closed_) {
    done(Error{Errc::closed, "this node is ending"});
    return 0;
  }
  requests_.emplace(++last_token_, Request{std::move(done), std::move(grant), lasts});
  return last_token_;
}

void Claims::claim(registry::Claim claim, Done done, Grant grant) {
  if (!actors::is_actor_name(claim.name)) {
    done(Error{Errc::invalid_argument, std::string{actors::actor_name_rule}});
    return;
  }
  if (const NameLocation location = location_of(claim.name);
      !location.is_single && hosted_.contains(location.kind)) {
    done(Error{Errc::invalid_argument, "'" + claim.name + "' belongs to '" + location.kind +
                                           "'; its first message starts it"});
    return;
  }
  const bool has_timeout = static_cast<bool>(grant);
  claim.token =
      open(std::move(done), has_timeout ? Lasts::process : Lasts::power_cut, std::move(grant));
  if (claim.token == 0) {
    return;
  }
  if (has_timeout) {
    run_after(system_, grant_wait_max, [this, token = claim.token, name = claim.name] {
      on_done({token, Error{Errc::timed_out, "the cluster did not grant '" + name + "' in time"}});
    });
  }
  registry_.carry_out(registry_.cluster().claim(std::move(claim), now()));
}

void Claims::claim_slot(const NameLocation& location, Done done) {
  if (const std::uint64_t token = open(std::move(done), Lasts::process)) {
    registry_.carry_out(registry_.cluster().claim(claim_for(token, location), now()));
  }
}

void Claims::keep(const NameLocation& location, const registry::Keep& keep, Done done) {
  if (const std::uint64_t token = open(std::move(done), Lasts::power_cut)) {
    registry_.carry_out(registry_.cluster().keep(claim_for(token, location), keep, now()));
  }
}

void Claims::withdraw(const std::string& name, Done done) {
  if (const std::uint64_t token = open(std::move(done), Lasts::power_cut)) {
    registry_.carry_out(registry_.cluster().withdraw(token, name, now()));
  }
}

void Claims::look_up(const std::string& record, std::function<void()> then) {
  const Done done = [then = std::move(then)](const auto& /*result*/) { then(); };
  if (const std::uint64_t token = open(done, Lasts::process)) {
    run_lazily(system_, grant_wait_max, [this, token] {
      finish({token, Error{Errc::timed_out, "the store has not answered"}});
    });
    registry_.carry_out(registry_.cluster().look_up(token, record, now()));
  }
}

bool Claims::may_be_lost(Origin origin) const {
  return origin && *origin != system_.core().lease().boot();
}

Error Claims::lost_command() {
  return {Errc::refused, "the store went back, and may have lost this order"};
}

void Claims::note(registry::TreeEvent event, Done done, Origin origin) {
  if (done) {
    event.token = open(std::move(done), Lasts::power_cut);
    if (event.token != 0) {
      requests_.at(event.token).event = event;
      requests_.at(event.token).origin = origin;
    }
  }
  if (const auto request = requests_.find(event.token);
      request != requests_.end() && request->second.origin) {
    if (may_be_lost(request->second.origin)) {
      finish({event.token, lost_command()});
      return;
    }
    // Only the next incarnation learns whether the store went back.
    if (!cluster().has_table()) {
      run_after(system_, table_poll, [this, event] { note(event); });
      return;
    }
  }
  if (!is_closed_) {
    registry_.carry_out(registry_.cluster().note(std::move(event), now()));
  }
}

void Claims::set(registry::Settings change, Done done) {
  if (const std::uint64_t token = open(std::move(done), Lasts::power_cut)) {
    registry_.carry_out(registry_.cluster().set(token, std::move(change), now()));
  }
}

void Claims::report_bound(const std::string& slot, std::uint64_t epoch, base::ActorId actor) {
  if (!is_closed_) {
    registry_.carry_out(registry_.cluster().bound(slot, epoch, actor, now()));
  }
}

void Claims::report_failed(const std::string& slot, std::uint64_t epoch, const std::string& why) {
  if (!is_closed_) {
    registry_.carry_out(registry_.cluster().failed(slot, epoch, why, now()));
  }
}

bool Claims::report_outdated(const std::string& name) {
  // Epochs follow the microseconds since 1970. The state may come from a clock that was ahead, so
  // each further attempt leaps 32 times as far: from a second to a year.
  constexpr std::uint32_t raises_max = 6;
  if (raised_by_ == system_.node().incarnation) {
    return true;
  }
  raises_ = now() < raised_at_ + std::chrono::hours{1} ? raises_ : 0;
  if (raises_ == raises_max) {
    return false;
  }
  base::log(base::LogLevel::warn, "node",
            "the state of '{}' is newer than its name; asking the store for higher epochs", name);
  raised_by_ = system_.node().incarnation;
  raised_at_ = now();
  const auto time = system_.clock().wall_now().time_since_epoch() +
                    std::chrono::seconds{std::int64_t{1} << (5 * raises_++)};
  const auto epoch_min = static_cast<std::uint64_t>(time / std::chrono::microseconds{1});
  registry_.carry_out(registry_.cluster().raise_epochs(epoch_min, now()));
  return true;
}

void Claims::report_stopped(const std::string& slot, std::uint64_t epoch,
                            std::vector<std::string> resumed) {
  if (!is_closed_) {
    registry_.carry_out(registry_.cluster().stopped(slot, epoch, now(), std::move(resumed)));
  }
}

void Claims::give_away(const std::string& slot, std::uint64_t epoch,
                       std::vector<std::string> resumed, base::NodeId target, bool is_failing) {
  if (!is_closed_) {
    registry_.carry_out(registry_.cluster().give_away(slot, epoch, now(), std::move(resumed),
                                                      std::move(target), is_failing));
  }
}

bool Claims::on_granted(const registry::StartHere& command) {
  if (command.token == 0) {
    return false;
  }
  const auto request = requests_.find(command.token);
  if (request == requests_.end()) {
    report_failed(command.record.name, command.record.epoch, "the name was granted too late");
    return true;
  }
  const Grant grant = request->second.grant;
  if (grant) {
    grant(command.record);
  }
  return static_cast<bool>(grant);
}

void Claims::on_done(const registry::ClaimDone& done) {
  const auto request = requests_.find(done.token);
  // "It does not run" confirms a stop too, and may rest on an earlier one that is not synced yet.
  const bool confirms = done.result.ok() || done.result.error().code == Errc::not_found;
  if (request == requests_.end() || request->second.lasts == Lasts::process || !confirms) {
    finish(done);
    return;
  }
  ++unsynced_;
  registry_.when_synced([this, done](bool is_kept) { on_synced(done, is_kept); });
}

void Claims::on_synced(const registry::ClaimDone& done, bool is_kept) {
  --unsynced_;
  const auto request = requests_.find(done.token);
  if (is_kept || request == requests_.end()) {
    finish(done);
  } else if (const std::optional<registry::TreeEvent>& event = request->second.event) {
    note(*event);
  } else {
    finish({done.token, Error{Errc::unavailable, "the store went back before it had synced this"}});
  }
}

void Claims::finish(const registry::ClaimDone& done) {
  const auto request = requests_.extract(done.token);
  if (request && done.result.ok()) {
    request.mapped().done(row_of(done.result.value()));
  } else if (request) {
    request.mapped().done(done.result.error());
  }
}

void Claims::close() {
  is_closed_ = true;
  for (const auto& [token, request] : std::exchange(requests_, {})) {
    request.done(Error{Errc::closed, "this node is ending"});
  }
}

}  // namespace troupe::node
