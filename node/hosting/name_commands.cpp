#include "node/hosting/name_commands.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "actors/activation.hpp"
#include "actors/system/name_watch.hpp"
#include "base/log.hpp"
#include "base/wire/record.hpp"
#include "node/hosting/run_after.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

using base::Errc;
using base::Error;

namespace {

constexpr base::Duration command_interval = std::chrono::milliseconds{300};
constexpr base::Duration one_stamp = std::chrono::microseconds{1};
constexpr base::Duration record_poll = std::chrono::milliseconds{2};

/// Empty if a node that joins later may host the name. Its key may end in a slash.
std::string rule_against(const std::string& name) {
  const bool may_have_key = name.ends_with('/') && name.find('/') + 1 < name.size() &&
                            name.size() <= base::record_name_bytes_max;
  return may_have_key ? "" : actors::broken_key_rule(name);
}

}  // namespace

void NameCommands::Command::operator()(const base::Result<control::NameRow>& result) const {
  for (const Claims::Done& done : waiting) {
    done(result);
  }
}

NameCommands::StopTime NameCommands::time_of_stop(const std::string& name) const {
  // The actor that an earlier message is about to start counts as older.
  if (names_.parked_for(name) > 0) {
    return {};
  }
  const base::TimePoint now = system_.clock().now();
  auto time = std::make_shared<std::atomic<base::TimePoint>>(now);
  const actors::ActorRef<actors::Protocol<actors::TroupeNameWatch>> to{names_.known_ref(name)};
  const auto holder = to ? to.sink()->reached({}) : actors::MessageSink::Reached{};
  if (holder.sink != nullptr && !holder.actor) {
    // Such a message may be on its way to another node. This question travels behind it.
    *time = base::TimePoint::min();
    actors::Activation::call_outside([&] {
      to.ask(actors::TroupeNameWatch{}, record_wait_max)
          .then([time, now, &clock = system_.clock()](const auto& found) {
            *time = !found.ok() ? base::time_never : found.value() ? clock.now() + one_stamp : now;
          });
    });
  }
  return time;
}

void NameCommands::give(Verb verb, const std::string& name, Claims::Done done, StopTime ordered,
                        Claims::Origin origin) {
  if (ordered && catalog_.actor_of(name)) {
    // This actor is older, even if the clock has not moved since its start.
    *ordered = system_.clock().now() + one_stamp;
  }
  add({verb, name, done ? std::vector{std::move(done)} : std::vector<Claims::Done>{},
       std::move(ordered), origin});
}

bool NameCommands::defer_behind_stop(const std::string& name, const std::function<void()>& then) {
  const auto early = std::ranges::find(early_.rbegin(), early_.rend(), name, &Command::name);
  const auto line = lines_.find(name);
  Command* const last = early != early_.rend() ? &*early
                        : line != lines_.end() ? &line->second.back()
                                               : nullptr;
  if (last == nullptr || last->verb == Verb::start) {
    return false;
  }
  last->waiting.emplace_back([this, then](const auto& /*result*/) { loop_.post(then); });
  return true;
}

void NameCommands::add(Command command) {
  if (!early_.empty() || !claims_.cluster().has_table()) {
    early_.push_back(std::move(command));
    return;
  }
  const std::string name = command.name;
  std::list<Command>& line = lines_[name];
  line.push_back(std::move(command));
  if (line.size() == 1) {
    carry_out(name);
  }
}

void NameCommands::resume() {
  if (!claims_.cluster().has_table()) {
    return;
  }
  for (Command& command : std::exchange(early_, {})) {
    add(std::move(command));
  }
  for (auto next = unhosted_.begin(); next != unhosted_.end();) {
    const Claims::Origin origin = next->second.origin;
    const std::string name = next++->first;
    if (claims_.may_be_lost(origin)) {
      unhosted_.extract(name).mapped()(Claims::lost_command());
    } else if (!claims_.location_of(name).kind.empty() && !lines_.contains(name)) {
      give(Verb::start, name, nullptr, {}, origin);
    }
  }
}

std::set<std::string> NameCommands::unhosted() const {
  return unhosted_ | std::views::keys | std::ranges::to<std::set<std::string>>();
}

void NameCommands::note_unstarted(const std::string& name, const std::string& why) {
  if (unstarted_.empty()) {  // a loop may start thousands
    base::log(base::LogLevel::error, "node", "{}", why);
  }
  unstarted_.insert(name);
}

void NameCommands::forget_settled() {
  std::erase_if(unstarted_, [this](const std::string& name) {
    return trees_.supervises(name) || trees_.is_stopped(name);
  });
}

void NameCommands::carry_out(const std::string& name) {
  unstarted_.erase(name);
  std::list<Command>& line = lines_.at(name);
  // Only the next incarnation learns whether the store went back.
  if (line.front().origin && !claims_.cluster().has_table()) {
    finish(name, Error{Errc::unavailable, "this node joins again"});
    return;
  }
  if (claims_.may_be_lost(line.front().origin)) {
    take_first(name)(Claims::lost_command());
    return;
  }
  if (const auto earlier = unhosted_.extract(name)) {
    std::vector<Claims::Done>& waiting = line.front().waiting;
    waiting.insert(waiting.begin(), earlier.mapped().waiting.begin(),
                   earlier.mapped().waiting.end());
  }
  // The registry keeps the order of all events of a tree, so they need not wait for each other.
  while (!line.empty() && !claims_.may_be_lost(line.front().origin) && pass_to_tree(line.front())) {
    line.pop_front();
  }
  if (line.empty()) {
    lines_.erase(name);
  } else if (claims_.may_be_lost(line.front().origin)) {
    take_first(name)(Claims::lost_command());
  } else if (line.front().verb == Verb::start) {
    start(name);
  } else {
    stop(name, line.front().verb);
  }
}

bool NameCommands::pass_to_tree(const Command& command) {
  if (claims_.location_of(command.name).kind.empty() && !rule_against(command.name).empty()) {
    return false;
  }
  if (command.verb == Verb::start) {
    const auto is_starting = [this](const std::string& name) {
      const auto line = lines_.find(name);
      return line != lines_.end() ? line->second.back().verb == Verb::start
                                  : unhosted_.contains(name);
    };
    return trees_.start(command.name, is_starting, command, command.origin);
  }
  if (!trees_.contains(command.name)) {
    return false;
  }
  const Claims::Done recorded = [this, command](const auto& result) {
    if (result.ok() && command.verb == Verb::stop_and_wait) {
      trees_.await_end(command.name, command);
    } else {
      command(result);
    }
  };
  // The tree ends all below the name first.
  claims_.note({.kind = registry::TreeEvent::Kind::stop, .name = command.name}, recorded,
               command.origin);
  return true;
}

void NameCommands::start(const std::string& name) {
  const NameLocation place = claims_.location_of(name);
  if (!place.kind.empty()) {
    claims_.keep(place, {name, true}, [this, name](const auto& result) { finish(name, result); });
  } else if (const std::string rule = rule_against(name); !rule.empty()) {
    base::log(base::LogLevel::error, "node", "'{:.60}' is not started: {}", name, rule);
    finish(name, Error{Errc::invalid_argument, rule});
  } else {
    base::log(base::LogLevel::warn, "node", "'{}' starts when a node hosts it; none does yet",
              name);
    unhosted_.emplace(name, take_first(name));
  }
}

void NameCommands::stop(const std::string& name, Verb verb) {
  const NameLocation place = claims_.location_of(name);
  const Claims::Done done = [this, name](const auto& result) { finish(name, result); };
  if (place.slot.empty()) {
    done(Error{Errc::not_found, "no name '" + name + "'"});
  } else if (place.is_single) {
    if (verb == Verb::stop) {
      claims_.keep(place, {name, false}, done);
    } else {
      claims_.withdraw(name, done);
    }
  } else {
    const registry::Record* slot = claims_.cluster().find(place.slot);
    const bool was_kept = slot != nullptr && registry::kept_names(*slot).contains(name);
    const registry::Keep let_go{name, false, may_fail_over(place.kind)};
    claims_.keep(place, let_go, [this, name, was_kept](const auto& result) {
      if (result.ok()) {
        end_activation(name, was_kept);
      } else {
        finish(name, result);
      }
    });
  }
}

/// Then the store may say that a name is awake, and only a holder can change that. Only a host
/// knows the options of a kind.
bool NameCommands::may_fail_over(const std::string& kind) const {
  return catalog_.fails_over(kind) || !registry::does_host(claims_.cluster().self(), kind);
}

void NameCommands::end_activation(const std::string& name, bool was_kept) {
  const NameLocation place = claims_.location_of(name);
  const registry::Record* slot = claims_.cluster().find(place.slot);
  const bool is_held = slot != nullptr && registry::is_held(slot->state);
  const control::NameRow row{name,
                             place.kind,
                             is_held ? slot->holder.name : "",
                             is_held ? slot->epoch : 0,
                             catalog_.actor_of(name).value,
                             catalog_.actor_of(name) ? "running" : "stopped"};
  const auto answer = [this, row, was_kept](bool was_active) {
    if (was_active || was_kept) {
      finish(row.name, row);
    } else {
      finish(row.name, Error{Errc::not_found, "'" + row.name + "' does not run"});
    }
  };
  if (is_held && slot->holder == system_.node() && !catalog_.can_stop_in(place.slot)) {
    finish(name, Error{Errc::unavailable, "its slot moves"});  // and may resume it elsewhere
    return;
  }
  if (!is_held && may_fail_over(place.kind) &&
      (slot == nullptr || !std::ranges::contains(slot->stopped, name))) {
    finish(name, Error{Errc::unavailable, "its slot has lost its holder"});
    return;
  }
  // A start before the stop keeps every actor of the name awake, whatever has begun it.
  const StopTime& time = lines_.at(name).front().ordered;
  const base::TimePoint ordered = was_kept || !time ? base::time_never : time->load();
  if (ordered == base::TimePoint::min()) {
    run_after(system_, record_poll, [this, name, was_kept] { end_activation(name, was_kept); });
    return;
  }
  if (catalog_.is_woken_since(name, ordered)) {
    answer(false);
    return;
  }
  if (!is_held || slot->holder == system_.node()) {
    answer(catalog_.activations().contains(name));  // first: the actor may have given the command
    catalog_.stop(name);
    return;
  }
  const actors::ActorRef<actors::Protocol<EndActivation>> holder{
      router_.ref(slot->holder, control_actor_id)};
  // The holder converts a deadline to its own clock, late by the quickest way between the nodes.
  // So what a later message starts there is younger, and what has answered here is older.
  const base::TimePoint deadline = system_.clock().coarse_now() + actors::ask_timeout_default;
  const base::Duration before = ordered == base::time_never ? base::Duration{} : deadline - ordered;
  holder.ask(EndActivation{name, slot->revision, before.count()})
      .then(loop_.posting([=, this](const actors::AskResult<bool>& told) {
        if (told.ok()) {
          answer(told.value());
        } else {
          finish(name, Error{Errc::unavailable, told.error().text()});
        }
      }));
}

void NameCommands::on(const EndActivation& request, base::TimePoint deadline, base::TimePoint end,
                      const std::function<void(bool)>& reply) {
  const registry::Record* slot = claims_.record_of(request.name);
  if (slot != nullptr && slot->revision >= request.revision) {
    if (catalog_.can_stop_in(slot->name)) {
      const bool is_spared =
          request.ordered_before_ns > 0 &&
          catalog_.is_woken_since(request.name,
                                  deadline - base::Duration{request.ordered_before_ns});
      reply(!is_spared && catalog_.stop(request.name));
    }
  } else if (system_.clock().now() < end) {
    run_after(system_, record_poll, [=, this] { on(request, deadline, end, reply); });
  }
}

void NameCommands::finish(const std::string& name, const base::Result<control::NameRow>& result) {
  const bool may_succeed_later = !result.ok() && (result.error().code == Errc::unavailable ||
                                                  result.error().code == Errc::closed);
  if (may_succeed_later && !claims_.is_closed()) {
    run_after(system_, command_interval, [this, name, result] {
      if (claims_.cluster().has_table()) {
        carry_out(name);
      } else {
        finish(name, result);
      }
    });
    return;
  }
  take_first(name)(may_succeed_later ? Error{Errc::closed, "this node is ending"} : result);
}

/// The next command for the name follows.
NameCommands::Command NameCommands::take_first(const std::string& name) {
  std::list<Command>& line = lines_.at(name);
  Command first = std::move(line.front());
  line.pop_front();
  if (line.empty()) {
    lines_.erase(name);
  } else {
    loop_.post([this, name] { carry_out(name); });
  }
  return first;
}

}  // namespace troupe::node
