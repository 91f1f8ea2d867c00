#include "actors/state/state_changes.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/log.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

namespace {

bool lies_in_field(std::string_view place, std::string_view field) {
  return place.substr(1, place.find('/', 1) - 1) == field;
}

/// Whether they are fields of one struct, or have one name in two structs.
bool may_be_one_field(std::string_view a, std::string_view b) {
  return a.substr(0, a.rfind('/')) == b.substr(0, b.rfind('/')) ||
         a.substr(a.rfind('/')) == b.substr(b.rfind('/'));
}

/// The place of an inherited field has the keys of maps, and each key must not get a warning.
FieldChange without_keys(FieldChange change) {
  if (change.kind == FieldChange::Kind::inherited) {
    const std::size_t inner = change.place.find('/', 1);
    change.place.erase(inner, change.place.rfind('/') - inner);
  }
  return change;
}

/// Counts how often each class has met each change. Thread-safe.
class ChangeCounts {
 public:
  /// Returns 0 if there is no room for another change.
  std::uint64_t add(const void* type, const FieldChange& change) {
    const base::MutexLock lock{mutex_};
    auto& counts = counts_[type];
    return counts.size() < StateChanges::count_max || counts.contains(change) ? ++counts[change]
                                                                              : 0;
  }

 private:
  base::Mutex mutex_;
  std::map<const void*, std::map<FieldChange, std::uint64_t>> counts_ TROUPE_GUARDED_BY(mutex_);
};

bool is_power_of_ten(std::uint64_t number) {
  while (number >= 10 && number % 10 == 0) {
    number /= 10;
  }
  return number == 1;
}

}  // namespace

bool FieldChange::is_risky() const {
  return kind == Kind::unknown_in_list || kind == Kind::maybe_renamed || kind == Kind::superseded ||
         kind == Kind::rounded || kind == Kind::deduplicated || kind == Kind::inherited;
}

std::string FieldChange::text() const {
  switch (kind) {
    case Kind::missing: return place + " begins with its default";
    case Kind::unknown:
    case Kind::retired: return place + " is dropped from the class, and stays in the store";
    case Kind::unknown_in_list:
      return place +
             " is unknown inside a list, so a handler that changes such an item fails. If you have "
             "removed the field, raise state_version, and call drop() for the list in on_upgrade()";
    case Kind::maybe_renamed:
      return place + " is stored but unknown, and " + other +
             " begins with its default. If the field was renamed, also in a base class, raise the "
             "state_version of the actor's own class, and read it in on_upgrade()";
    case Kind::former_name:
      return place + " is read as '" + other +
             "' because of former_fields. A program with the old name loses its value if it was "
             "built with Troupe 0.4.0 or earlier: raise state_version if one may still run";
    case Kind::other_name: return place + " is read as '" + other + "'";
    case Kind::superseded:
      return place + " is stored under its new name '" + other +
             "' too, and only that counts. If an old program has changed it, mend the state with "
             "`troupe state set`";
    case Kind::rounded:
      return place + " is rounded to its new type. Use a wider type to keep the stored value";
    case Kind::deduplicated:
      return place + " loses its duplicates, because it is a set now. Use a list to keep them";
    case Kind::made_stored_map: return place + " becomes a StoredMap";
    case Kind::taken: return place + " is converted or dropped by on_upgrade()";
    case Kind::dropped: return place + " is dropped by on_upgrade()";
    case Kind::inherited:
      return place +
             " is unknown to this program, and keeps its stored value although a handler has "
             "changed the struct around it. If that was replaced, the value belongs to the earlier "
             "one. Raise state_version when you add or remove a field of such a struct";
  }
  return place;
}

void StateChanges::add(FieldChange change) {
  if (all_.size() < (change.is_risky() ? 2 : 1) * count_max) {
    all_.insert(std::move(change));
  }
}

void StateChanges::add(const StateChanges& others) {
  for (const FieldChange& change : others.all_) {
    add(change);
  }
}

void StateChanges::note_upgrade() {
  is_upgraded_ = true;
  for (FieldChange change : std::exchange(all_, {})) {
    // The higher version keeps the programs with the old name away.
    if (change.kind == FieldChange::Kind::former_name) {
      change.kind = FieldChange::Kind::other_name;
    }
    add(std::move(change));
  }
}

void StateChanges::note_taken(std::string_view field) {
  using enum FieldChange::Kind;
  const std::string place = std::string{"/"}.append(field);
  for (const FieldChange& change : std::exchange(all_, {})) {
    if (!lies_in_field(change.place, field) || change.kind == missing) {
      add(change);
    } else if ((change.kind == unknown || change.kind == retired) && change.place != place) {
      add({change.place, dropped});
    }
  }
  add({place, taken});
}

void StateChanges::note_assigned(std::string_view field) {
  std::erase_if(all_, [field](const FieldChange& change) {
    return change.kind == FieldChange::Kind::missing && lies_in_field(change.place, field);
  });
}

void StateChanges::find_renames() {
  using enum FieldChange::Kind;
  for (const FieldChange& stored : all_) {
    if (stored.kind != unknown) {
      continue;
    }
    const auto other = std::ranges::find_if(all_, [&](const FieldChange& change) {
      return change.kind == missing && may_be_one_field(stored.place, change.place);
    });
    if (other != all_.end()) {
      add({stored.place, maybe_renamed, other->place});
    }
  }
}

void StateChanges::warn(const void* type, std::string_view actor) const {
  for (const FieldChange& change : all_) {
    // The handler that would lose an unknown field of a list fails, and says so itself.
    const bool is_silent_risk =
        change.is_risky() && change.kind != FieldChange::Kind::unknown_in_list;
    if (!is_silent_risk && change.kind != FieldChange::Kind::former_name) {
      continue;
    }
    // Never destroyed, because a static node may still run while the program ends.
    static auto* const counts = new ChangeCounts;
    if (const std::uint64_t count = counts->add(type, without_keys(change));
        is_power_of_ten(count)) {
      base::log(base::LogLevel::warn, "actors", "in the state of '{}'{}, {}", actor,
                count == 1 ? "" : fmt::format(" (case {} in its class)", count), change.text());
    }
  }
}

bool StateChanges::is_converted() const {
  using enum FieldChange::Kind;
  return is_upgraded_ || std::ranges::any_of(all_, [](const FieldChange& change) {
           return change.kind == former_name || change.kind == other_name ||
                  change.kind == rounded || change.kind == deduplicated ||
                  change.kind == made_stored_map;
         });
}

}  // namespace troupe::actors
