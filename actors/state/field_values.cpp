#include "actors/state/field_values.hpp"

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

#include "base/wire/whole_floats.hpp"

namespace troupe::actors {

namespace {

constexpr std::string_view version_field = "$version";
constexpr std::size_t stack_bytes = 2'048;

base::ByteView value_of_field(const std::vector<EncodedField>& fields, std::string_view name) {
  const auto field = std::ranges::find(fields, name, &EncodedField::name);
  return field == fields.end() ? base::ByteView{} : field->value;
}

/// The place of an error in a deep tree has thousands of parts.
std::string shortened_problem(const std::string& problem) {
  constexpr std::size_t half = 100;
  return problem.size() <= 3 * half
             ? problem
             : problem.substr(0, half) + " ... " + problem.substr(problem.size() - half);
}

/// The fields with their whole floats as floats, for readers without a schema. Empty if `compact`
/// is to be stored.
base::Bytes fields_with_floats(base::ByteView compact, const std::vector<std::uint32_t>& offsets) {
  // Half of the limit stays free for the fields of other versions, so floats break no limit.
  if (offsets.empty() ||
      compact.size() + sizeof(double) * offsets.size() > detail::stored_bytes_max / 2) {
    return {};
  }
  // keep_unknown_fields() matches the structs of a list by their bytes, also in a node of 0.4.0.
  // It would refuse each change to a list whose numbers it writes in another way.
  return base::with_floats_outside_of_rows(compact, offsets);
}

}  // namespace

FieldValues::Rare& FieldValues::rare() {
  if (!rare_) {
    rare_ = std::make_unique<Rare>();
  }
  return *rare_;
}

MapEntries& FieldValues::map_of(std::string_view field) {
  const auto known = rare().maps.find(field);
  return known != rare_->maps.end() ? known->second
                                    : rare_->maps.emplace(field, field).first->second;
}

void FieldValues::load_entry(std::string_view key, const base::Bytes& value) {
  map_of(MapEntries::field_of(key)).load(key, value);
}

void FieldValues::encode(const Actor& actor, base::WireWriter& out) const {
  detail::write_as_stored(out);
  fields_.encode(actor, out, fields_.version > 1 ? 1 : 0);
  if (fields_.version > 1) {
    out.text(version_field);
    out.signed_integer(fields_.version);
  }
}

base::Bytes FieldValues::encode(const Actor& actor) const {
  std::vector<std::uint32_t> whole_floats;
  base::WireWriter out;
  out.whole_floats = &whole_floats;
  encode(actor, out);
  base::Bytes full = fields_with_floats(out.written(), whole_floats);
  return full.empty() ? out.take() : std::move(full);
}

// From the store into an object.

void FieldValues::restore(Actor& actor) {
  if (!good_) {
    load(std::move(known_));
  }
  known_.clear();
  Reading reading = begin_reading();
  read_maps(actor, reading);
  read_fields(actor, reading);
  base::Bytes known = encode(actor);
  const base::Bytes before = reading.has_unknown ? known : base::Bytes{};
  if (reading.version < fields_.version) {
    upgrade(actor, reading);
    known = encode(actor);
  }
  for (const auto& [field, why] : reading.misfits) {
    if (!reading.taken.contains(field)) {
      throw std::runtime_error{
          "its stored state does not fit its class: " + shortened_problem(why) +
          ". Raise state_version and read the field in on_upgrade(), or mend "
          "it with `troupe state set`"};
    }
  }
  if (reading.has_unknown) {
    std::erase_if(reading.stored, [&](const EncodedField& field) {
      return reading.taken.contains(field.name) || reading.maps.contains(field.name);
    });
    rare().merged = keep_unknown_fields({join_fields(reading.stored), before, known});
  } else if (rare_) {
    rare_->merged.clear();
  }
  if (known != *good_) {
    check(actor, known);
  } else {
    good_.reset();
  }
  known_ = std::move(known);
}

FieldValues::Reading FieldValues::begin_reading() const {
  if (bytes().empty()) {
    return {.stored = {}, .version = fields_.version};
  }
  Reading reading{.stored = split_fields(bytes())};
  if (const base::ByteView stored = value_of_field(reading.stored, version_field);
      !stored.empty()) {
    const auto version = base::from_wire<int>(stored);
    if (!version.ok()) {
      throw std::runtime_error{"the $version of its stored state is no number"};
    }
    reading.version = version.value();
  }
  if (reading.version > fields_.version) {
    throw std::runtime_error{"its stored state has version " + std::to_string(reading.version) +
                             ", and this program has state_version " +
                             std::to_string(fields_.version) + ". Run the newer program here"};
  }
  return reading;
}

void FieldValues::read_maps(Actor& actor, Reading& reading) {
  fields_.visit_maps(actor, [&](std::string_view name, AnyStoredMap& map) {
    reading.maps.emplace(name);
    std::string why = map_of(name).restore(map, value_of_field(reading.stored, name), context_);
    if (!why.empty()) {
      reading.misfits.emplace(name, std::move(why));
    }
  });
  if (!rare_) {
    return;
  }
  rare_->dropped_maps.clear();
  for (const auto& [name, entries] : rare_->maps) {
    if (!entries.is_empty() && !reading.maps.contains(name) && fields_.has(name)) {
      reading.misfits.emplace(name, "/" + name + ": it was stored as a StoredMap");
    }
  }
}

void FieldValues::read_fields(Actor& actor, Reading& reading) {
  const base::Bytes initial = reading.version < fields_.version ? encode(actor) : base::Bytes{};
  for (const auto& [name, value] : reading.stored) {
    if (name == version_field || reading.maps.contains(name)) {
      continue;
    }
    base::WireReader in{value, context_, detail::stored_limits};
    const StateFields::Read read = fields_.decode(actor, name, in);
    reading.has_unknown |= read == StateFields::Read::unknown || in.has_unknown_fields;
    if (read != StateFields::Read::failed) {
      continue;
    }
    in.fail_inside(name);
    reading.misfits.emplace(name, in.error().context);
    if (!initial.empty()) {  // it may be half read
      base::WireReader again{value_of_field(split_fields(initial), name), context_,
                             detail::stored_limits};
      (void)fields_.decode(actor, name, again);
    }
  }
}

void FieldValues::upgrade(Actor& actor, Reading& reading) {
  const auto find = [&](std::string_view name) {
    const base::ByteView plain = value_of_field(reading.stored, name);
    const bool is_map = plain.empty() && rare().maps.contains(name) && !map_of(name).is_empty();
    return is_map ? map_of(name).whole() : base::Bytes{plain.begin(), plain.end()};
  };
  OldState old{reading.version, find, reading.taken, context_};
  fields_.upgrade(actor, old);
  fields_.visit_maps(actor, [&](std::string_view name, AnyStoredMap& map) {
    if (reading.taken.contains(name)) {
      map_of(name).replace(map);
    }
  });
  for (const std::string& name : reading.taken) {
    if (rare().maps.contains(name) && !reading.maps.contains(name)) {
      rare_->dropped_maps.insert(name);
    }
  }
}

// From the object into the store.

void FieldValues::check(const Actor& actor, base::ByteView all) const {
  base::WireReader in{all, context_, detail::stored_limits};
  // Outside of a node nothing is stored, and references cannot be read.
  if (context_ != nullptr && !fields_.read_on_trial(actor, in)) {
    throw std::runtime_error{"its state could not be read back: " +
                             shortened_problem(in.error().context)};
  }
}

bool FieldValues::note_changes(Actor& actor, bool is_waiting) {
  // This follows each handler, and usually needs no new memory.
  std::array<std::byte, stack_bytes> room;
  std::vector<std::uint32_t> whole_floats;
  base::WireWriter out{room.data(), room.size()};
  out.whole_floats = &whole_floats;
  encode(actor, out);
  const base::Bytes full = fields_with_floats(out.written(), whole_floats);
  const base::ByteView known = full.empty() ? out.written() : base::ByteView{full};
  const bool fits = known.size() <= known_.capacity() && known.size() >= known_.capacity() / 2;
  base::Bytes resized;
  base::Bytes merged;
  const bool have_fields_changed = base::as_text(known) != base::as_text(known_);
  if (have_fields_changed) {
    check(actor, known);
    if (rare_ && !rare_->merged.empty()) {
      merged = keep_unknown_fields({rare_->merged, known_, known});
    }
    if (const std::size_t bytes = std::max(known.size(), merged.size());
        bytes > detail::stored_bytes_max) {
      throw std::length_error{"its state would take " + std::to_string(bytes) +
                              " bytes, and may take " + std::to_string(detail::stored_bytes_max) +
                              "; a troupe::StoredMap holds more"};
    }
    if (!fits) {
      resized.assign(known.begin(), known.end());
    }
  }
  if (rare_) {
    fields_.visit_maps(actor, [&](std::string_view name, AnyStoredMap& map) {
      map_of(name).compare(map, is_waiting, context_);
    });
    // Nothing throws from here on.
    for (auto& [name, entries] : rare_->maps) {
      entries.keep(rare_->unsaved);
    }
    if (have_fields_changed) {
      rare_->merged = std::move(merged);
    }
  }
  if (!have_fields_changed && (!rare_ || rare_->unsaved.empty())) {
    return false;
  }
  if (have_fields_changed && fits) {
    known_.assign(known.begin(), known.end());
  } else if (have_fields_changed) {
    known_ = std::move(resized);
  }
  adopt();
  return true;
}

void FieldValues::adopt() {
  if (rare_ && !rare_->merged.empty()) {
    load(rare_->merged);
  } else {
    good_.reset();
  }
  if (rare_) {
    for (const std::string& name : std::exchange(rare_->dropped_maps, {})) {
      map_of(name).erase_all(rare_->unsaved);
    }
  }
}

void FieldValues::erase() {
  load({});
  if (rare_) {
    for (auto& [name, entries] : std::exchange(rare_->maps, {})) {
      entries.erase_all(rare_->unsaved);
    }
  }
}

FieldValues::Entries FieldValues::take_unsaved() {
  return rare_ ? std::exchange(rare_->unsaved, {}) : Entries{};
}

// Undoing.

void FieldValues::set_mark(bool is_set) {
  if (is_set || (rare_ && !rare_->at_mark.empty())) {
    rare().at_mark = is_set ? known_ : base::Bytes{};
    for (auto& [name, entries] : rare_->maps) {
      entries.set_mark(is_set);
    }
  }
}

void FieldValues::roll_back(Actor& actor) {
  const base::Bytes& wanted = rare_ && !rare_->at_mark.empty() ? rare_->at_mark : known_;
  if (encode(actor) != wanted) {
    for (const auto& [name, value] : split_fields(wanted)) {
      base::WireReader in{value, context_, detail::stored_limits};
      if (fields_.decode(actor, name, in) == StateFields::Read::failed) {
        throw std::runtime_error{"its changes cannot be undone: " + in.error().context};
      }
    }
  }
  fields_.visit_maps(actor, [&](std::string_view name, AnyStoredMap& map) {
    map_of(name).roll_back(map, context_);
  });
}

}  // namespace troupe::actors
