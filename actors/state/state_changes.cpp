#include "actors/state/state_changes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "actors/state/unknown_fields.hpp"
#include "base/text/characters.hpp"
#include "base/wire/former_fields.hpp"

namespace troupe::actors {

namespace {

bool lies_in_field(std::string_view place, std::string_view field) {
  return place.substr(1, place.find('/', 1) - 1) == field;
}

std::string_view last_name_of(std::string_view place) {
  return place.substr(place.rfind('/') + 1);
}

/// Whether the value is a struct with a field of this name.
bool has_inner_field(base::ByteView value, std::string_view name) {
  return base::WireReader{value}.peek() == base::WireReader::Kind::map &&
         has_member(split_members(value), name);
}

/// What to write if the unknown field was dropped, or was renamed to `now`.
std::string former_line(const FieldChange& change, std::string_view now = {}) {
  return fmt::format(
      "write in {}: static constexpr troupe::FormerField former_fields[] = {{{{.name = "
      "\"{}\"{}}}}};",
      change.owner.empty() ? "the actor's class" : change.owner, last_name_of(change.place),
      now.empty() ? "" : fmt::format(", .now = \"{}\"", now));
}

}  // namespace

std::string FieldChange::text() const {
  constexpr std::string_view convert =
      "raise state_version, and convert it in on_upgrade(), where get() reads it with its old type";
  switch (kind) {
    case Kind::missing: return place + " begins with its default";
    case Kind::unknown: return place + " is unknown to the class, and stays in the store";
    case Kind::retired: return place + " is dropped by former_fields";
    case Kind::unknown_inside:
      return fmt::format(
          "{} is unknown, so a handler that changes its struct fails. If it was dropped, {}", place,
          former_line(*this));
    case Kind::other_name: return place + " is read as '" + other + "'";
    case Kind::made_stored_map: return place + " becomes a StoredMap";
    case Kind::taken: return place + " is converted or dropped by on_upgrade()";
    case Kind::dropped: return place + " is dropped by on_upgrade()";
    case Kind::maybe_renamed:
      return fmt::format(
          "{} is stored but unknown, and {} is missing. If it was renamed, {} If it was dropped, "
          "leave .now out",
          place, other, former_line(*this, last_name_of(other)));
    case Kind::maybe_moved:
      return fmt::format(
          "{} is stored but unknown, and {} is missing. If it has moved, {}. If it was dropped, {}",
          place, other, convert, former_line(*this));
    case Kind::superseded:
      return fmt::format(
          "{} is stored under the name '{}' too. Keep the right one with `troupe state set`. If "
          "that is always '{}', {}",
          place, other, other, former_line(*this));
    case Kind::rounded:
      return fmt::format("{} would be rounded to its new type. Use a wider type, or {}", place,
                         convert);
    case Kind::deduplicated:
      return fmt::format("{} would lose its duplicates as a set. Use a list, or {}", place,
                         convert);
  }
  return place;
}

void StateChanges::add(FieldChange change) {
  if (all_.size() < (change.is_doubt() ? 3 : change.is_risky() ? 2 : 1) * count_max) {
    all_.insert(std::move(change));
  }
}

void StateChanges::add(const StateChanges& others) {
  for (const FieldChange& change : others.all_) {
    add(change);
  }
}

void StateChanges::find_renames(const UnmatchedFields& fields) {
  using enum FieldChange::Kind;
  const auto place_of = [&](std::string_view name) {
    return fmt::format("{}/{}", fields.place, name);
  };
  std::size_t next = 0;  // several renamed fields usually keep their order
  for (const UnmatchedFields::Unknown& stored : fields.unknown) {
    for (std::size_t tried = 0; tried < fields.missing.size(); ++tried) {
      const UnmatchedFields::Missing& wanted = fields.missing[next++ % fields.missing.size()];
      // Fields may also have been gathered into a struct, or taken out of one.
      const std::span inner{wanted.kind->inner, wanted.kind->inner_count};
      const bool has_moved = has_inner_field(stored.value, wanted.name) ||
                             std::ranges::count(inner, stored.name) > 0 ||
                             has_inner_field(wanted.initial, stored.name);
      const bool is_alike = base::detail::could_be(*wanted.kind, base::WireReader{stored.value});
      if (is_alike || has_moved) {
        add({place_of(stored.name), is_alike ? maybe_renamed : maybe_moved, place_of(wanted.name),
             std::string{fields.owner}});
        break;
      }
    }
  }
}

void StateChanges::find_moves() {
  using enum FieldChange::Kind;
  for (const FieldChange& stored : all_) {
    if (stored.kind != unknown) {
      continue;
    }
    const auto other = std::ranges::find_if(all_, [&](const FieldChange& change) {
      // The elements of a tuple share a path, and one may have a field that the other lacks.
      return change.kind == missing && change.place != stored.place &&
             last_name_of(change.place) == last_name_of(stored.place);
    });
    if (other != all_.end()) {
      add({stored.place, maybe_moved, other->place, stored.owner});
    }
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

std::string StateChanges::doubts() const {
  constexpr int shown_max = 4;
  std::string text;
  int shown = 0;
  for (const FieldChange& change : all_) {
    if (change.is_doubt() && shown++ < shown_max) {
      // A path in a deep tree has thousands of parts.
      const FieldChange shorter{base::abridged(change.place), change.kind,
                                base::abridged(change.other), change.owner};
      if (!text.empty()) {
        text += text.ends_with(';') ? " " : ". ";
      }
      text += shorter.text();
    }
  }
  return text;
}

bool StateChanges::is_converted() const {
  using enum FieldChange::Kind;
  return is_upgraded_ || std::ranges::any_of(all_, [](const FieldChange& change) {
           return change.kind == other_name || change.kind == made_stored_map;
         });
}

}  // namespace troupe::actors
