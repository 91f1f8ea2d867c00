#include "actors/calendar/time_zone.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string_view>

#ifndef TROUPE_STANDARD_ZONES
#include <cctz/time_zone.h>

#include "actors/calendar/zone_rule.hpp"
#include "base/mutex.hpp"
#endif

namespace troupe::actors {

namespace {

base::Error unknown_zone(const std::string& name) {
  return {
      base::Errc::invalid_argument,
      "this node does not know the time zone '" + name +
          "': check its spelling and its letter case, and install or update the package tzdata"};
}

}  // namespace

#ifdef TROUPE_STANDARD_ZONES

/// From the standard library, on a system without cctz.
struct TimeZone::Rules {
  static base::Result<std::shared_ptr<const Rules>> find(const std::string& name) {
    try {
      return std::make_shared<const Rules>(Rules{std::chrono::locate_zone(name)});
    } catch (const std::runtime_error&) {
      return unknown_zone(name);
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

/// cctz has the changes that the zone's file lists, and ZoneRule has the later ones.
struct TimeZone::Rules {
  using Found = base::Result<std::shared_ptr<const Rules>>;

  static Found find(const std::string& name) {
    if (name == "UTC") {
      return std::make_shared<const Rules>();
    }
    const char* const given =
        std::getenv("TZDIR");  // NOLINT(concurrency-mt-unsafe): never set here
    const std::filesystem::path folder =
        given != nullptr && *given != '\0' ? given : "/usr/share/zoneinfo";
    std::error_code error;
    const std::string path = std::filesystem::absolute(folder / name, error);
    static base::Mutex mutex;
    static std::map<std::string, std::shared_ptr<const Rules>> known;
    const base::MutexLock lock{mutex};
    if (const auto at = known.find(path); at != known.end()) {
      return at->second;
    }
    // cctz remembers each failure for ever. Wrong names would fill the memory, and a node would
    // not notice that tzdata has been installed.
    if (!std::filesystem::is_regular_file(path, error)) {
      return unknown_zone(name);
    }
    Found found = read(path);
    if (found.ok()) {
      known.emplace(path, found.value());
    }
    return found;
  }

  static Found read(const std::string& path) {
    std::ostringstream file;
    file << std::ifstream{path, std::ios::binary}.rdbuf();
    const auto rule = ZoneRule::of_file(file.str());
    cctz::time_zone zone;
    if (!rule.ok() || !cctz::load_time_zone(path, &zone)) {
      return base::Error{base::Errc::invalid_argument,
                         "this node cannot read the time zone " + path + ": " +
                             (rule.ok() ? "cctz refuses it" : rule.error().context) +
                             ". Install the package tzdata, or make the file with `zic -b fat`"};
    }
    return std::make_shared<const Rules>(Rules{zone, rule.value()});
  }

  [[nodiscard]] std::chrono::seconds offset_at(std::chrono::sys_seconds instant) const {
    return later && later->holds_at(instant) ? later->offset_at(instant)
                                             : std::chrono::seconds{listed.lookup(instant).offset};
  }

  cctz::time_zone listed = cctz::utc_time_zone();
  std::optional<ZoneRule> later{};
};

std::chrono::local_seconds TimeZone::local_time(std::chrono::sys_seconds instant) const {
  return std::chrono::local_seconds{instant.time_since_epoch() + rules_->offset_at(instant)};
}

TimeZone::Instants TimeZone::instants_of(std::chrono::local_seconds local) const {
  // No clock is a day away from UTC, or changes twice within two days.
  constexpr std::chrono::days day{1};
  const std::chrono::sys_seconds as_utc{local.time_since_epoch()};
  const std::chrono::seconds old_offset = rules_->offset_at(as_utc - day);
  const std::chrono::sys_seconds by_old = as_utc - old_offset;
  const std::chrono::sys_seconds by_new = as_utc - rules_->offset_at(as_utc + day);
  const bool shows_old = local_time(by_old) == local;
  const bool shows_new = local_time(by_new) == local;
  if (shows_old || shows_new) {
    return {shows_old ? by_old : by_new, shows_new ? by_new : by_old};
  }
  // The clock jumps over the reading, somewhere between the two.
  std::chrono::sys_seconds before = by_new;
  std::chrono::sys_seconds after = by_old;
  while (after - before > std::chrono::seconds{1}) {
    const std::chrono::sys_seconds middle = before + (after - before) / 2;
    if (rules_->offset_at(middle) == old_offset) {
      before = middle;
    } else {
      after = middle;
    }
  }
  return {after, after, true};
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
                       "a schedule's time zone must be a name such as Europe/Berlin or UTC, "
                       "in that letter case"};
  }
  auto rules = Rules::find(name);
  TROUPE_RETURN_IF_ERROR(rules);
  return TimeZone{std::move(rules).value()};
}

}  // namespace troupe::actors
