#include "node/hosting/down_names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/activation.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

/// For each thousand names, so that their number does not add to the load of a node.
constexpr base::Duration down_poll_interval = std::chrono::seconds{2};
/// A name that has just moved here gets this time to start.
constexpr base::Duration arrival_time = std::chrono::seconds{5};

constexpr std::string_view full_tree = "its tree had no room for another name";

/// Empty if the actor has started.
std::string obstacle_in(const actors::Activation::Status& actor) {
  const std::string_view crash = actor.crash_text;
  if (actor.has_failed_start) {
    return crash.empty() ? "its start fails" : fmt::format("its start fails: {:.200}", crash);
  }
  return actor.has_object || actor.is_dormant || !crash.empty() ? "" : "it waits for its state";
}

}  // namespace

std::string DownNames::report() {
  if (claims_.is_closed() || !claims_.cluster().has_table() || claims_.cluster().self().leaving) {
    down_.clear();
    return {};
  }
  const base::TimePoint now = system_.clock().now();
  if (now >= polls_at_) {
    poll();
  }
  // The causes come first: the names that wait for another one may be many.
  std::vector<const Downs::value_type*> reported;
  for (const auto& each : down_) {
    const Down& down = each.second;
    if (down.is_reported_here && down.since <= now - down_after &&
        down.known_since <= now - arrival_time) {
      reported.push_back(&each);
    }
  }
  if (reported.empty()) {
    return {};
  }
  std::stable_partition(reported.begin(), reported.end(), [this](const Downs::value_type* each) {
    const registry::TreeName* name = trees_.find(each->first);
    return name == nullptr || name->want == registry::Want::run;
  });
  std::string text = "started, but down for over a minute:";
  for (std::size_t i = 0; i < std::min(reported.size(), named_max); ++i) {
    text += fmt::format("{} '{}' ({})", i > 0 ? "," : "", reported[i]->first,
                        reported[i]->second.cause);
  }
  if (reported.size() > named_max) {
    text += fmt::format(", and {} more", reported.size() - named_max);
  }
  return text +
         ". `troupe start` starts one that was given up, and `troupe stop` ends one that "
         "is not needed";
}

void DownNames::poll() {
  is_leader_ = claims_.cluster().leader() == system_.node();
  std::erase_if(probed_,
                [this](const auto& each) { return catalog_.actor_of(each.first) != each.second; });
  std::vector<std::string> started;
  for (const auto& [name, record] : claims_.cluster().records()) {
    if (registry::is_slot(name)) {
      if (record.holder == system_.node() || !registry::is_held(record.state) ||
          registry::was_moved_for_load(record)) {
        std::ranges::copy(registry::kept_names(record), std::back_inserter(started));
      }
    } else if (record.is_started) {
      started.push_back(name);
    }
  }
  std::erase_if(started, [this](const std::string& name) {
    return trees_.supervises(name) || trees_.is_stopped(name);
  });
  for (const auto& [record, tree] : trees_.all()) {
    for (const registry::TreeName& each : tree.names) {
      if (!tree.is_stopped(each.name)) {
        started.push_back(each.name);
      }
    }
  }
  const Downs before = std::exchange(down_, {});
  for (const std::string& name : started) {
    check(name, before);
  }
  for (const std::string& name : commands_.unhosted()) {
    note_down(name, before, "no node hosts it", true);  // no other node knows of this start
  }
  commands_.forget_settled();
  for (const std::string& name : commands_.unstarted()) {
    note_down(name, before, std::string{full_tree}, true);
  }
  const auto thousands = (started.size() + claims_.cluster().records().size() / 10) / 1000;
  polls_at_ = system_.clock().now() +
              down_poll_interval * (1 + static_cast<base::Duration::rep>(thousands));
}

void DownNames::check(const std::string& name, const Downs& before) {
  const auto earlier = before.find(name);
  if (const base::ActorId actor = catalog_.actor_of(name)) {
    // An actor that has not answered the last probe is in a handler, so it runs.
    if (probed_.emplace(name, actor).second) {
      if (earlier != before.end()) {
        down_.insert(*earlier);
      }
      probe(name, actor);
    }
    return;
  }
  const registry::Record* const record = claims_.record_of(name);
  const bool is_own =
      record != nullptr && registry::is_held(record->state) && record->holder == system_.node();
  if (std::string obstacle = obstacle_of_started(name); !obstacle.empty()) {
    note_down(name, before, std::move(obstacle), is_own || is_leader_);
  } else if (is_own) {
    const Catalog::PastEnd* const end = catalog_.last_end_of(name);
    note_down(name, before,
              end != nullptr && !end->text.empty()
                  ? fmt::format("its last actor has ended: {:.200}", end->text)
                  : "its node has not started it",
              true);
  } else if (record != nullptr && registry::was_moved_for_load(*record)) {
    // A name that starts nowhere moves once a minute. Its time must not begin anew on each node.
    down_[name].since = earlier != before.end() ? earlier->second.since : system_.clock().now();
  }
}

void DownNames::probe(const std::string& name, base::ActorId actor) {
  system_.run_in_turn(actor, [this, name] {
    loop_.post([this, name, obstacle = obstacle_in(actors::Activation::current().status())] {
      probed_.erase(name);
      if (obstacle.empty()) {
        down_.erase(name);
      } else {
        note_down(name, down_, obstacle, true);
      }
    });
  });
}

void DownNames::note_down(const std::string& name, const Downs& before, std::string cause,
                          bool is_own) {
  const base::TimePoint now = system_.clock().now();
  const auto earlier = before.find(name);
  const Down known = earlier != before.end() ? earlier->second : Down{.since = now};
  down_[name] = {known.since, std::min(known.known_since, now), is_own, std::move(cause)};
}

std::string DownNames::obstacle_of(const std::string& name) {
  if (commands_.unstarted().contains(name)) {
    return std::string{full_tree};
  }
  const bool is_wanted = trees_.supervises(name) || is_started(name);
  return is_wanted && !catalog_.actor_of(name) ? obstacle_of_started(name) : "";
}

bool DownNames::is_started(const std::string& name) const {
  if (trees_.supervises(name)) {
    return !trees_.tree_of(name)->is_stopped(name);
  }
  const registry::Record* const record = claims_.record_of(name);
  return commands_.unhosted().contains(name) ||
         (record != nullptr &&
          (is_single(record->name) ? record->is_started
                                   : registry::kept_names(*record).contains(name)));
}

std::string DownNames::obstacle_of_started(const std::string& name) {
  if (std::string own = own_obstacle_of(name); !own.empty()) {
    return own;
  }
  const registry::AwaitedName awaited = trees_.awaited_by(name);
  if (awaited.name == nullptr) {
    return {};
  }
  const std::string cause = own_obstacle_of(awaited.name->name);
  return fmt::format("it waits for '{}'{}{}", awaited.name->name,
                     !cause.empty()       ? ": "
                     : awaited.has_to_end ? " to end"
                                          : " to start",
                     cause);
}

std::string DownNames::own_obstacle_of(const std::string& name) const {
  if (const registry::TreeName* found = trees_.find(name);
      found != nullptr && !found->failure.empty()) {
    return fmt::format("it failed too often: {:.200}", found->failure);
  }
  const registry::Record* const record = claims_.record_of(name);
  if (record != nullptr && registry::is_held(record->state)) {
    return {};
  }
  return hosted_.has_host(name) ? "no node has taken it" : "no node hosts it";
}

}  // namespace troupe::node
