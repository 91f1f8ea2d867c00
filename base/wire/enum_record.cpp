#include "base/wire/enum_record.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <deque>
#include <set>
#include <tuple>
#include <utility>

#include "base/wire/enum_names.hpp"

namespace troupe::base {

namespace {

void add_path(EnumUse& use, const std::string& place) {
  if (const auto at = std::ranges::lower_bound(use.places, place);
      at == use.places.end() || *at != place) {
    use.places.insert(at, place);
  }
}

void add_use(EnumUses& uses, const EnumSchema& schema, const std::string& place) {
  // A release keeps the numbers of its own enums, but may rename them.
  if (schema.name.starts_with("troupe::")) {
    return;
  }
  auto use = std::ranges::find_if(uses, [&](const EnumUse& one) {
    return one.type == schema.name && one.enumerators == schema.enumerators;
  });
  if (use == uses.end()) {
    use = uses.insert(use, {schema.name, {}, schema.enumerators});
  }
  add_path(*use, schema.map == 0   ? place
                 : schema.map == 1 ? place + " (key)"
                                   : fmt::format("{} (key {})", place, schema.map));
}

/// Empty if they have none in common.
std::string_view shared_path(const EnumUse& a, const EnumUse& b) {
  const auto found = std::ranges::find_first_of(a.places, b.places);
  return found == a.places.end() ? std::string_view{} : *found;
}

bool has_number(const Enumerators& all, std::int64_t number) {
  return std::ranges::count(all, number, &Enumerator::number) > 0;
}

/// What a program makes of the number of a recorded enumerator. Empty if the number means the same,
/// or nothing.
std::string change_of(const Enumerator& was, const EnumUse& recorded, const EnumUse& own) {
  if (const Enumerator* const now = find_enumerator(own.enumerators, was.name)) {
    return now->number == was.number
               ? ""
               : fmt::format("{} was {} and is {}", was.name, was.number, now->number);
  }
  // A number has several names after a declared rename. Any one of them keeps its meaning.
  std::string heir;
  for (const Enumerator& now : own.enumerators) {
    if (now.number == was.number) {
      if (std::ranges::count(recorded.enumerators, now) > 0) {
        return {};
      }
      heir = fmt::format("{} was {} and is {}", was.number, was.name, now.name);
    }
  }
  return heir;
}

bool agree(const EnumUse& recorded, const EnumUse& own) {
  return std::ranges::all_of(recorded.enumerators, [&](const Enumerator& was) {
    return change_of(was, recorded, own).empty();
  });
}

bool has_all_names(const EnumUse& of, const EnumUse& in) {
  return std::ranges::all_of(of.enumerators, [&](const Enumerator& one) {
    return find_enumerator(in.enumerators, one.name) != nullptr;
  });
}

/// For an enum at other paths: its field or its message may have been renamed, and it too.
bool may_be_same_enum(const EnumUse& recorded, const EnumUses& all_recorded, const EnumUse& own) {
  if (own.type == recorded.type) {
    return std::ranges::any_of(own.enumerators, [&](const Enumerator& one) {
      return find_enumerator(recorded.enumerators, one.name) != nullptr;
    });
  }
  return std::ranges::count(all_recorded, own.type, &EnumUse::type) == 0 &&
         (has_all_names(recorded, own) || has_all_names(own, recorded));
}

/// The enums of a program that may get the values of a recorded one.
std::vector<const EnumUse*> heirs_of(const EnumUse& recorded, const EnumUses& all_recorded,
                                     const EnumUses& own) {
  std::vector<const EnumUse*> by_path;
  std::vector<const EnumUse*> by_name;
  for (const EnumUse& one : own) {
    if (!shared_path(one, recorded).empty()) {
      by_path.push_back(&one);
    } else if (may_be_same_enum(recorded, all_recorded, one)) {
      by_name.push_back(&one);
    }
  }
  // Several enums may share a path, as the checkpoints of two workers do.
  const auto is_other = [&](const EnumUse* one) { return one->type != recorded.type; };
  std::erase_if(by_path, [&, all = by_path](const EnumUse* one) {
    return is_other(one) && std::ranges::any_of(all, [&](const EnumUse* kept) {
             return !is_other(kept) && !shared_path(*kept, *one).empty();
           });
  });
  // One that is recorded at that path under its own name has not taken over from this one.
  const bool has_place = !by_path.empty();
  std::erase_if(by_path, [&](const EnumUse* one) {
    return is_other(one) && std::ranges::any_of(all_recorded, [&](const EnumUse& was) {
             return was.type == one->type && agree(was, *one) && !agree(recorded, was) &&
                    !shared_path(was, recorded).empty();
           });
  });
  return has_place ? by_path : by_name;
}

/// Above all numbers of both. Flags get the next bit.
std::int64_t free_number(const Enumerators& taken) {
  const std::int64_t highest = taken.back().number;
  const bool are_flags =
      highest >= 4 && std::ranges::all_of(taken, [](const Enumerator& one) {
        return one.number >= 0 && std::popcount(static_cast<std::uint64_t>(one.number)) <= 1;
      });
  return highest > INT64_MAX / 2 ? highest : are_flags ? 2 * highest : highest + 1;
}

}  // namespace

void add_enum_uses(EnumUses& uses, const FieldSchema& root,
                   const std::vector<StructSchema>& structs) {
  // Each struct that holds another one twice doubles its paths, so only the nearest ones count.
  constexpr int places_max = 16;
  std::map<const StructSchema*, int> reached;
  using Outer = std::set<const StructSchema*>;  // a struct may contain itself
  for (std::deque open{std::tuple{root.name, &root, Outer{}}}; !open.empty(); open.pop_front()) {
    auto& [place, field, outer] = open.front();
    for (const EnumSchema& schema : field->enums) {
      add_use(uses, schema, place);
    }
    const auto inner = std::ranges::find(structs, innermost_type(field->type), &StructSchema::name);
    if (inner != structs.end() && outer.insert(&*inner).second &&
        ++reached[&*inner] <= places_max) {
      for (const FieldSchema& one : inner->fields) {
        open.emplace_back(place + "." + one.name, &one, outer);
      }
    }
  }
}

void add_enum_uses(EnumUses& uses, std::string root, SchemaBuilder::Add add) {
  if (add != nullptr) {
    SchemaBuilder builder;
    const std::string type = builder.name_of((builder.*add)());
    add_enum_uses(uses, {std::move(root), type, false, builder.take_enums()}, builder.structs());
  }
}

void merge_enum_uses(EnumUses& recorded, const EnumUses& own) {
  for (const EnumUse& one : own) {
    const auto same = std::ranges::find_if(recorded, [&](const EnumUse& was) {
      return was.type == one.type && !shared_path(was, one).empty() && agree(was, one);
    });
    if (same == recorded.end()) {
      recorded.push_back(one);
      continue;
    }
    for (const std::string& place : one.places) {
      add_path(*same, place);
    }
    for (const Enumerator& each : one.enumerators) {
      add_enumerator(same->enumerators, each.name, each.number);
    }
  }
}

std::string EnumConflict::id() const {
  return fmt::format("{:08x}",
                     fnv1a(as_text(to_wire(std::pair{recorded.enumerators, own.enumerators}))));
}

std::string EnumConflict::why() const {
  std::vector<std::string> changes;
  for (const Enumerator& was : recorded.enumerators) {
    if (std::string change = change_of(was, recorded, own); !change.empty()) {
      changes.push_back(std::move(change));
    }
  }
  const std::string_view place = shared_path(own, recorded);
  return fmt::format("{} in {} of '{}': {}", own.type, place.empty() ? own.places.front() : place,
                     owner, fmt::join(changes, ", "));
}

std::string EnumConflict::cure() const {
  Enumerators taken = recorded.enumerators;
  std::vector<std::string> lines;
  std::string rename;
  for (const Enumerator& now : own.enumerators) {
    if (find_enumerator(taken, now.name) == nullptr) {
      const auto was = std::ranges::find(recorded.enumerators, now.number, &Enumerator::number);
      if (was != recorded.enumerators.end() && !find_enumerator(own.enumerators, was->name)) {
        rename = fmt::format(", or after a rename `TROUPE_ENUMERATORS({0}, {{\"{1}\", {0}::{2}}})`",
                             short_name(own.type), was->name, now.name);
      }
      add_enumerator(taken, now.name,
                     has_number(taken, now.number) ? free_number(taken) : now.number);
    }
    // An explicit number shifts the enumerators behind it, so these get theirs too.
    if (const std::int64_t right = find_enumerator(taken, now.name)->number;
        right != now.number || !lines.empty()) {
      lines.push_back(fmt::format("{} = {}", now.name, right));
    }
  }
  return fmt::format("in {}, write `{}`{}", own.type, fmt::join(lines, ", "), rename);
}

EnumConflicts conflicts_with_owner(const EnumRecord& record, const std::string& owner,
                                   const EnumUses& own) {
  EnumConflicts conflicts;
  if (const auto uses = record.find(owner); uses != record.end()) {
    for (const EnumUse& recorded : uses->second) {
      const std::vector<const EnumUse*> heirs = heirs_of(recorded, uses->second, own);
      for (const EnumUse* heir : heirs) {
        // Of namesakes at one path, such as two kinds of checkpoints, one is the recorded enum.
        const auto is_right = [&](const EnumUse* other) {
          return agree(recorded, *other) && !shared_path(*other, *heir).empty();
        };
        if (std::ranges::none_of(heirs, is_right)) {
          conflicts.push_back({owner, recorded, *heir});
        }
      }
    }
  }
  return conflicts;
}

EnumConflicts conflicts_with_any(const EnumRecord& record, const EnumUses& own) {
  EnumConflicts conflicts;
  for (const EnumUse& one : own) {
    EnumConflicts found;
    bool has_match = false;
    for (const auto& [owner, uses] : record) {
      for (const EnumUse& recorded : uses) {
        if (shared_path(recorded, one).empty() || recorded.type != one.type) {
          continue;
        }
        if (agree(recorded, one)) {
          has_match = true;
        } else if (has_all_names(recorded, one) || has_all_names(one, recorded)) {
          found.push_back({owner, recorded, one});
        }
      }
    }
    if (!has_match) {
      conflicts.insert(conflicts.end(), found.begin(), found.end());
    }
  }
  return conflicts;
}

EnumConflicts conflicts_with_former(const EnumRecord& former, const EnumUses& own) {
  EnumConflicts conflicts;
  for (const auto& [owner, uses] : former) {
    for (EnumConflict& one : conflicts_with_owner(former, owner, own)) {
      if (one.recorded.type == one.own.type || has_all_names(one.recorded, one.own) ||
          has_all_names(one.own, one.recorded)) {
        conflicts.push_back(std::move(one));
      }
    }
  }
  return conflicts;
}

bool covers_name(std::string_view owner, std::string_view name) {
  return owner == name ||
         (owner.ends_with('*') && name.starts_with(owner.substr(0, owner.size() - 1)));
}

}  // namespace troupe::base
