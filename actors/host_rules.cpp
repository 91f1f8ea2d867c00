#include "actors/host_rules.hpp"

#include <algorithm>

#include "actors/actor.hpp"
#include "base/wire/record.hpp"

namespace troupe::actors {

namespace {

constexpr const char* temporary_workers =
    "the workers of a pool always restart: remove Restart::temporary";

bool has_temporary_workers(const SpawnOptions& options) {
  return options.workers > 0 && options.restart.restart == Restart::temporary;
}

/// Null if the class and the options fit each other.
const char* why_no_host(const std::string& names, const ActorType& type,
                        const SpawnOptions& options) {
  if (has_temporary_workers(options)) {
    return temporary_workers;
  }
  if (!options.own_process && (options.process_bytes_max != 0 || options.process_jobs_max != 0)) {
    return "its limits for a process have no effect: add .own_process = true";
  }
  if (options.own_process && options.workers == 0) {
    return "only the workers of a pool can have .own_process: add .workers = 1";
  }
  if (options.own_process && type.state != nullptr) {
    return "a worker with .own_process cannot store anything: remove TROUPE_STATE";
  }
  if (options.fails_over && (!names.ends_with("/*") || options.workers > 0)) {
    return "only the actors of a pattern such as room/* need .fails_over, and no pool or "
           "singleton: remove it";
  }
  if (options.fails_over && type.state == nullptr) {
    return ".fails_over notes in the store which actors are awake: add TROUPE_STATE() to the class";
  }
  return nullptr;
}

}  // namespace

bool is_actor_name(const std::string& name) {
  return !name.empty() && name.size() <= base::record_name_bytes_max &&
         !name.starts_with("system/") && std::ranges::none_of(name, [](unsigned char c) {
           return c <= ' ' || c == 0x7F || c == '*';
         });
}

base::Result<void> check_host(const std::string& names, const ActorType& type,
                              const SpawnOptions& options) {
  const std::size_t star = names.find('*');
  if (names.empty() ||
      (star != std::string::npos && (star < 2 || names.find("/*") != names.size() - 2))) {
    return base::Error{base::Errc::invalid_argument,
                       "'" + names + "' is neither a name nor a pattern such as account/*"};
  }
  if (const char* const why = why_no_host(names, type, options)) {
    return base::Error{base::Errc::invalid_argument, "'" + names + "' cannot be hosted: " + why};
  }
  return {};
}

const char* why_no_spawn(const SpawnOptions& options) {
  if (options.strategy != Strategy::one_for_one || options.restarts_subtree) {
    return ".strategy and .restarts_subtree have no effect with spawn(): host() the name, and "
           "start() it";
  }
  if (options.fails_over) {
    return ".fails_over has no effect with spawn(): host() a pattern instead";
  }
  return has_temporary_workers(options) ? temporary_workers : nullptr;
}

base::Result<void> check_spawn(const SpawnOptions& options) {
  if (const char* const why = why_no_spawn(options)) {
    return base::Error{base::Errc::invalid_argument, why};
  }
  return {};
}

base::Error already_hosted(const std::string& names) {
  return {base::Errc::already_exists, "'" + names + "' is already hosted"};
}

base::Error hosted_too_late(const std::string& names) {
  return {base::Errc::refused,
          "'" + names +
              "' is hosted too late"
              "\n  why: the node has told the cluster what it hosts, so no message would start its "
              "actors here"
              "\n  try: call host() before the first find(), spawn(), publish() or start()"};
}

std::string why_wrong_class(const std::string& name, const ActorType& type,
                            const Names::Expected& as,
                            const std::function<bool(std::string_view)>& has_besides) {
  if (type.protocol == as.protocol) {
    return {};
  }
  for (const MessageInfo& wanted : as.protocol().messages) {
    if (!type.understands(base::fnv1a(wanted.name)) && !has_besides(wanted.name)) {
      return "'" + name + "' is of the class " + std::string{type.name} +
             ", which has no message '" + wanted.name + "' of " + std::string{as.name};
    }
  }
  return {};
}

}  // namespace troupe::actors
