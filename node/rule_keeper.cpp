#include "node/rule_keeper.hpp"

#include <fmt/format.h>

#include <cmath>
#include <string>
#include <string_view>
#include <utility>

#include "actors/activation.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/pool/any_pool.hpp"
#include "base/text/characters.hpp"
#include "base/wire/record.hpp"

namespace troupe::node {

namespace {

// A setting has one of these, and the name of the pool. So no command undoes another one.
constexpr std::string_view pause_setting = "pause/";
constexpr std::string_view running_setting = "running/";
constexpr std::string_view rate_setting = "rate/";

actors::PoolRules::All rules_in(const registry::Settings& settings) {
  actors::PoolRules::All rules;
  for (const auto& setting : settings) {
    const auto read = [&]<class T>(std::string_view prefix,
                                   std::optional<T> actors::PoolRule::* field) {
      if (!setting.first.starts_with(prefix)) {
        return;
      }
      if (const auto value = base::from_wire<T>(setting.second); value.ok()) {
        rules[setting.first.substr(prefix.size())].*field = value.value();
      }
    };
    read(pause_setting, &actors::PoolRule::paused_since);
    read(running_setting, &actors::PoolRule::running_max);
    read(rate_setting, &actors::PoolRule::per_second);
  }
  return rules;
}

/// In the actor's turn. One without workers of its own looks at its offers after any call.
void recheck_offers() {
  if (actors::AnyPool* const pool = actors::AnyPool::in_turn()) {
    pool->go_on();
  }
}

}  // namespace

base::Result<void> RuleKeeper::check(const control::SteerPool& command) const {
  const auto wrong = [](std::string why) {
    return base::Error{base::Errc::invalid_argument, std::move(why)};
  };
  const std::string& pool = command.pool;
  const std::size_t star = pool.find('*');
  if (pool.empty() || pool.size() > base::record_name_bytes_max || pool.starts_with("system/") ||
      (star != std::string::npos && (star + 1 != pool.size() || !pool.ends_with("/*")))) {
    return wrong("'" + base::abridged(pool) +
                 "' is neither the name of a pool nor a pattern such as render/*");
  }
  if (command.jobs_per_second &&
      !(__builtin_isfinite(*command.jobs_per_second) && *command.jobs_per_second >= 0)) {
    return wrong("jobs_per_second is a number from 0 on, where 0 means no limit");
  }
  const bool adds =
      command.pauses.value_or(false) || command.running_jobs_max || command.jobs_per_second;
  if (adds && registry::settings_in(claims_.cluster().find(registry::settings_record)).size() >=
                  settings_max) {
    return base::Error{base::Errc::limit_exceeded,
                       fmt::format("the cluster has {} pauses and limits: reset some, or use a "
                                   "pattern such as render/*",
                                   settings_max)};
  }
  return {};
}

void RuleKeeper::steer(const control::SteerPool& command, const Done& done) {
  if (const base::Result<void> checked = check(command); !checked.ok()) {
    done(checked.error());
    return;
  }
  registry::Settings change;
  const auto setting = [&](std::string_view prefix) -> base::Bytes& {
    return change[std::string{prefix} + command.pool];
  };
  if (command.resets_limits) {
    setting(running_setting) = setting(rate_setting) = base::Bytes{};
  }
  if (command.pauses == std::optional{false}) {
    setting(pause_setting) = base::Bytes{};
  } else if (command.pauses) {
    // A second pause keeps the time of the first.
    setting(pause_setting) =
        base::to_wire(all()[command.pool].paused_since.value_or(system_.clock().wall_now()));
  }
  if (command.running_jobs_max) {
    setting(running_setting) = base::to_wire(*command.running_jobs_max);
  }
  if (command.jobs_per_second) {
    setting(rate_setting) = base::to_wire(*command.jobs_per_second);
  }
  claims_.set(std::move(change), [this, done](const base::Result<control::NameRow>& stored) {
    if (stored.ok()) {
      done(revision_);
    } else {
      done(stored.error());
    }
  });
}

actors::PoolRules::All RuleKeeper::all() const {
  return system_.core().runs().rules().all();
}

void RuleKeeper::follow() {
  const registry::Record* const record = claims_.cluster().find(registry::settings_record);
  revision_ = record != nullptr ? record->revision : 0;
  actors::PoolRules& rules = system_.core().runs().rules();
  actors::PoolRules::All earlier = rules.all();
  actors::PoolRules::All present = rules_in(registry::settings_in(record));
  if (present == earlier) {
    return;
  }
  actors::PoolRules before;
  before.set(std::move(earlier));
  rules.set(std::move(present));
  for (const auto& [slot_name, slot] : catalog_.slots()) {
    for (const auto& [name, actor] : catalog_.actors_in(slot_name)) {
      const auto running = system_.activation_of(actor);
      if (running && running.identity().has_state) {
        break;  // it gets no jobs, nor do the others of its slot
      }
      if (rules.of(name) != before.of(name)) {
        (void)system_.call(system_.ref_of(actor), recheck_offers);
      }
    }
  }
}

}  // namespace troupe::node
