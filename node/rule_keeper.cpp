#include "node/rule_keeper.hpp"

#include <fmt/format.h>

#include <ranges>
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

/// The new rules of the names that `change` concerns.
actors::PoolRules::All changed_rules(const actors::PoolRules& present,
                                     const registry::Settings& change) {
  actors::PoolRules::All rules;
  for (const auto& [key, value] : change) {
    const auto read = [&]<class T>(std::string_view prefix,
                                   std::optional<T> actors::PoolRule::* field) {
      if (key.starts_with(prefix)) {
        const std::string pool = key.substr(prefix.size());
        const auto decoded = base::from_wire<T>(value);
        rules.try_emplace(pool, present.own(pool)).first->second.*field =
            decoded.ok() ? std::optional{decoded.value()} : std::nullopt;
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
  if (adds &&
      registry::count_settings(claims_.cluster().find(registry::settings_record)) >= settings_max) {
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
    const actors::PoolRule rule = system_.core().runs().rules().own(command.pool);
    setting(pause_setting) = base::to_wire(rule.paused_since.value_or(system_.clock().wall_now()));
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
  const base::Bytes before =
      std::exchange(followed_, record != nullptr ? record->args : base::Bytes{});
  const actors::PoolRules::All changed =
      changed_rules(rules, registry::settings_change(before, followed_));
  if (changed.empty()) {
    return;
  }
  rules.set(changed);
  for (const std::string& pool : std::views::keys(changed)) {
    if (!pool.ends_with('*')) {
      remind(catalog_.actor_of(pool));
      continue;
    }
    const std::string prefix = pool.substr(0, pool.size() - 1);
    const auto& all = catalog_.activations();
    for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix);
         ++at) {
      remind(at->second.actor);
    }
  }
}

void RuleKeeper::remind(base::ActorId actor) {
  if (!actor) {
    return;
  }
  // An actor with a state gets no jobs.
  if (const auto running = system_.activation_of(actor);
      !running || !running.identity().has_state) {
    (void)system_.call(system_.ref_of(actor), recheck_offers);
  }
}

}  // namespace troupe::node
