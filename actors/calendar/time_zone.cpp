#include "actors/calendar/time_zone.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <stdexcept>
#include <string_view>

#ifndef TROUPE_STANDARD_ZONES
#include <cctz/time_zone.h>
#endif

namespace troupe::actors {

#ifdef TROUPE_STANDARD_ZONES

/// From the standard library, on a system without cctz.
struct TimeZone::Rules {
  static std::optional<Rules> load(const std::string& name) {
    try {
      return Rules{std::chrono::locate_zone(name)};
    } catch (const std::runtime_error&) {
      return std::nullopt;
    }
  }

  const std::chrono::time_zone* zone = nullptr;
};

std::chrono::local_seconds TimeZone::local_time(std::chrono::sys_seconds instant) const {
  return rules_->zone->to_local(instant);
}

TimeZone::Instants TimeZone::instants_of(std::chrono::local_seconds local) const {
  const std::chrono::time_zone& zone = *rules_->zone;
  return {zone.to_sys(local, std::chrono::choose::earliest),
          zone.to_sys(local, std::chrono::choose::latest),
          zone.get_info(local).result == std::chrono::local_info::nonexistent};
}

#else

struct TimeZone::Rules {
  static std::optional<Rules> load(const std::string& name) {
    // cctz remembers each failure for ever. Wrong names would fill the memory, and a node would
    // not notice that tzdata has been installed.
    const char* const given =
        std::getenv("TZDIR");  // NOLINT(concurrency-mt-unsafe): never set here
    const std::filesystem::path folder =
        given != nullptr && *given != '\0' ? given : "/usr/share/zoneinfo";
    std::error_code error;
    Rules rules;
    const bool is_there = name == "UTC" || std::filesystem::is_regular_file(folder / name, error);
    return is_there && cctz::load_time_zone(name, &rules.zone) ? std::optional{rules}
                                                               : std::nullopt;
  }

  cctz::time_zone zone;
};

std::chrono::local_seconds TimeZone::local_time(std::chrono::sys_seconds instant) const {
  return std::chrono::local_seconds{instant.time_since_epoch() +
                                    std::chrono::seconds{rules_->zone.lookup(instant).offset}};
}

TimeZone::Instants TimeZone::instants_of(std::chrono::local_seconds local) const {
  const auto found =
      rules_->zone.lookup(cctz::civil_second{1970} + local.time_since_epoch().count());
  return found.kind == cctz::time_zone::civil_lookup::SKIPPED
             ? Instants{found.trans, found.trans, true}
             : Instants{found.pre, found.post};
}

#endif

namespace {

/// The name becomes a path. The database's names begin with a capital, unlike "localtime" and
/// "right/…", which mean different things on different machines.
bool is_zone_name(std::string_view name) {
  constexpr std::size_t bytes_max = 64;
  const auto is_capital = [](char c) { return c >= 'A' && c <= 'Z'; };
  return !name.empty() && name.size() <= bytes_max && is_capital(name.front()) &&
         name.find("//") == std::string_view::npos && std::ranges::all_of(name, [&](char c) {
           return is_capital(c) || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
                  std::string_view{"/_+-"}.find(c) != std::string_view::npos;
         });
}

}  // namespace

base::Result<TimeZone> TimeZone::find(const std::string& name) {
  if (!is_zone_name(name)) {
    return base::Error{base::Errc::invalid_argument,
                       "a schedule's time zone must be a name such as Europe/Berlin or UTC"};
  }
  const std::optional<Rules> rules = Rules::load(name);
  if (!rules) {
    return base::Error{base::Errc::invalid_argument,
                       "this node does not know the time zone '" + name +
                           "': check its spelling, and install or update the package tzdata"};
  }
  return TimeZone{std::make_shared<const Rules>(*rules)};
}

}  // namespace troupe::actors
