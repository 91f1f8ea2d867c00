#include "compat/supervisor.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::compat {

namespace {

using actors::ExitReason;
using actors::Restart;
using actors::RestartPolicy;
using actors::Strategy;

RestartPolicy restarting(RestartPolicy policy, Restart when) {
  policy.restart = when;
  return policy;
}

}  // namespace

Supervisor::Supervisor(SupervisorOptions options)
    : options_(std::move(options)),
      restarts_(restarting(options_.restarts, Restart::permanent), now()) {}

void Supervisor::on_start() {
  cell().family().set_stop_in_order(true);
  for (const ChildSpec& spec : options_.children) {
    add_child(spec).value();
  }
}

ChildList Supervisor::on(const WhichChildren&) const {
  ChildList list;
  for (const auto& [place, entry] : children_) {
    const char* const settled = entry.ref ? "running" : "ended";
    list.children.push_back(
        {entry.spec.options.name, entry.ref, entry.comes_back ? "restarting" : settled});
  }
  return list;
}

std::uint64_t Supervisor::place_of(const std::string& name) const {
  const auto found = std::find_if(children_.begin(), children_.end(), [&](const auto& at) {
    return at.second.spec.options.name == name;
  });
  return found == children_.end() ? 0 : found->first;
}

actors::AnyRef Supervisor::child(const std::string& name) const {
  const std::uint64_t place = place_of(name);
  return place == 0 ? actors::AnyRef{} : children_.at(place).ref;
}

base::Result<actors::AnyRef> Supervisor::add_child(ChildSpec spec) {
  if (const std::string& name = spec.options.name; !name.empty() && place_of(name) != 0) {
    return base::Error{base::Errc::already_exists, "a child '" + name + "'"};
  }
  Child entry{std::move(spec)};
  if (const auto spawned = spawn_child(++last_place_, entry); !spawned.ok()) {
    return spawned.error();
  }
  return children_.emplace(last_place_, std::move(entry)).first->second.ref;
}

base::Result<void> Supervisor::restart_child(const std::string& name) {
  const std::uint64_t place = place_of(name);
  if (place == 0) {
    return base::Error{base::Errc::not_found, "no child '" + name + "'"};
  }
  children_.at(place).comes_back = true;
  go_on_restarting();
  return {};
}

base::Result<void> Supervisor::remove_child(const std::string& name) {
  const std::uint64_t place = place_of(name);
  if (place == 0) {
    return base::Error{base::Errc::not_found, "no child '" + name + "'"};
  }
  stop(children_.extract(place).mapped().ref);
  go_on_restarting();
  return {};
}

base::Result<void> Supervisor::spawn_child(std::uint64_t place, Child& entry) {
  actors::SpawnOptions options = entry.spec.options;
  const bool is_alone = options_.strategy == Strategy::one_for_one;
  options.restart =
      restarting(options_.restarts, is_alone ? options.restart.restart : Restart::temporary);
  // A watch would need the handler of Terminated, which a derived class may have for itself.
  options.on_exit = [this, place, life = ++entry.life, &owner = system(), parent = cell().ref(),
                     alive = std::weak_ptr{alive_}, hook = std::move(options.on_exit)](
                        ExitReason reason, const std::function<void()>& proceed) {
    const actors::ActorCell* const ended = actors::ActorCell::current();
    const auto tell = [=, this, &owner, text = ended != nullptr ? ended->exit_text() : ""] {
      (void)owner.call(parent, [=, this] {
        if (!alive.expired()) {
          on_end(place, life, reason, text);
        }
      });
      proceed();
    };
    if (hook) {
      hook(reason, tell);
    } else {
      tell();
    }
  };
  const auto spawned =
      system().spawn_any(*entry.spec.type, entry.spec.maker(), std::move(options), &cell());
  if (!spawned.ok()) {
    return spawned.error();
  }
  entry.ref = spawned.value();
  entry.comes_back = false;
  return {};
}

void Supervisor::on_end(std::uint64_t place, std::uint64_t life, ExitReason reason,
                        const std::string& text) {
  const auto found = children_.find(place);
  if (found == children_.end() || found->second.life != life || !found->second.ref) {
    return;
  }
  Child& entry = found->second;
  entry.ref = {};
  entry.is_stopping = false;
  if (!entry.comes_back) {
    if (answers_with_restart(entry.spec.options.restart.restart, reason)) {
      restart_group(place, reason, text);
    } else {
      ended_for_good(place);
    }
  }
  go_on_restarting();
}

void Supervisor::restart_group(std::uint64_t failed, ExitReason reason, const std::string& text) {
  const auto decision = restarts_.on_exit(reason, now(), random());
  if (decision.action != actors::RestartTracker::Action::restart) {
    throw std::runtime_error{"its child '" + children_.at(failed).spec.options.name +
                             "' failed too often: " + text};
  }
  for (auto& [place, entry] : children_) {
    const bool depends = options_.strategy == Strategy::one_for_all ||
                         (options_.strategy == Strategy::rest_for_one && place > failed);
    if (depends && entry.spec.options.restart.restart == Restart::temporary) {
      entry.spec.significant = false;  // it does not end by itself
      stop(entry.ref);
    } else if (place == failed || (depends && entry.ref)) {
      entry.comes_back = true;
    }
  }
  ++pauses_;
  later(decision.delay, [this] {
    --pauses_;
    go_on_restarting();
  });
}

void Supervisor::ended_for_good(std::uint64_t place) {
  const ChildSpec& spec = children_.at(place).spec;
  const auto is_needed = [](const auto& at) {
    return at.second.spec.significant && (at.second.ref || at.second.comes_back);
  };
  if (spec.significant && options_.auto_shutdown != AutoShutdown::never &&
      (options_.auto_shutdown == AutoShutdown::any_significant ||
       std::none_of(children_.begin(), children_.end(), is_needed))) {
    stop(cell().ref());
  }
  if (spec.options.name.empty() || spec.options.restart.restart == Restart::temporary) {
    children_.erase(place);
  }
}

/// Stops the children that come back, the last one first. Then spawns them in order.
void Supervisor::go_on_restarting() {
  const auto last = std::find_if(children_.rbegin(), children_.rend(), [](const auto& at) {
    return at.second.comes_back && at.second.ref;
  });
  if (last != children_.rend()) {
    if (Child& entry = last->second; !std::exchange(entry.is_stopping, true)) {
      stop(entry.ref);
      later(entry.spec.options.stop_timeout, [this, place = last->first, life = entry.life] {
        on_end(place, life, ExitReason::killed, "it did not stop in time");
      });
    }
    return;
  }
  for (auto& [place, entry] : children_) {
    if (entry.comes_back && pauses_ == 0) {
      spawn_child(place, entry).value();
    }
  }
}

void Supervisor::later(base::Duration pause, std::function<void()> function) {
  (void)cell().call_later(pause, [alive = std::weak_ptr{alive_}, function = std::move(function)] {
    if (!alive.expired()) {
      function();
    }
  });
}

}  // namespace troupe::compat
