#include "actors/state/map_entries.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "actors/state/unknown_fields.hpp"
#include "base/wire/read_notes.hpp"

namespace troupe::actors {

namespace {

constexpr std::string_view item_prefix = "map/";
constexpr std::string_view initialised_prefix = "initialised/";

std::size_t item_bytes(std::string_view key, base::ByteView value) {
  return value.empty() ? 0 : key.size() + value.size();
}

}  // namespace

void AnyStoredMap::check_key(std::size_t encoded_bytes) {
  if (encoded_bytes > key_bytes_max + text_header_bytes) {
    throw base::LimitExceeded{"a key of a StoredMap may take " + std::to_string(key_bytes_max) +
                              " bytes"};
  }
}

void AnyStoredMap::check_time_key(long double count, long double read) {
  if (count != read) {
    throw std::invalid_argument{
        "a key of a StoredMap cannot be stored, because it is NaN or has more digits than a "
        "double: round the time, or count it in integers"};
  }
}

std::string item_key_text(std::string_view key) {
  const base::ByteView bytes = base::as_bytes(key);
  if (const auto number = base::from_wire<std::uint64_t>(bytes); number.ok()) {
    return std::to_string(number.value());
  }
  if (const auto number = base::from_wire<std::int64_t>(bytes); number.ok()) {
    return std::to_string(number.value());
  }
  return base::from_wire<std::string>(bytes).value_or(std::string{key});
}

std::string_view MapEntries::field_of(std::string_view key) {
  if (key.starts_with(initialised_prefix)) {
    return key.substr(initialised_prefix.size());
  }
  const std::size_t end = key.find('/', item_prefix.size());
  return key.starts_with(item_prefix) && end != std::string_view::npos
             ? key.substr(item_prefix.size(), end - item_prefix.size())
             : std::string_view{};
}

std::string_view MapEntries::stored_key(std::string_view key) const {
  const auto other = stored_keys_.find(key);
  return other == stored_keys_.end() ? key : other->second;
}

std::string MapEntries::entry_of(std::string_view key) const {
  return std::string{item_prefix}.append(field_).append("/").append(stored_key(key));
}

std::string MapEntries::own_key(const AnyStoredMap& map, std::string_view key) {
  base::ReadNotes notes;
  base::WireReader in{base::as_bytes(key)};
  in.notes = &notes;
  const base::Bytes own = map.own_form_of_key(in);
  // Any other note says that reading has changed the key, as after a change of its type.
  const bool is_same = notes.all.empty() || notes.has(base::WireReader::Note::other_sign);
  return std::string{!own.empty() && is_same ? base::as_text(own) : key};
}

/// An entry keeps the name that another build gave it, so no item is stored twice.
void MapEntries::adopt_keys(const AnyStoredMap& map) {
  std::vector<std::pair<std::string, std::string>> others;
  good_.for_each([&](std::string_view key, base::ByteView /*value*/) {
    if (std::string own = own_key(map, key); own != key) {
      others.emplace_back(key, std::move(own));
    }
  });
  for (const auto& [key, own] : others) {
    // Of two keys that have become one, the second stays as it is, and read_item() refuses it.
    if (good_.find(own).empty()) {
      const base::ByteView value = good_.find(key);
      good_.set(own, base::Bytes{value.begin(), value.end()});
      good_.set(key, {});
      stored_keys_[own] = stored_key(key);
    }
  }
}

void MapEntries::load(std::string_view key, const base::Bytes& value) {
  if (key.starts_with(initialised_prefix)) {
    is_initialised_ = true;
    return;
  }
  key.remove_prefix(item_prefix.size() + field_.size() + 1);
  good_.set(key, value);
}

void MapEntries::visit(const std::function<void(base::ByteView value)>& take) const {
  good_.for_each([&](std::string_view /*key*/, base::ByteView value) { take(value); });
}

base::Bytes MapEntries::whole() const {
  base::WireWriter out;
  out.map(good_.count());
  good_.for_each([&](std::string_view key, base::ByteView value) {
    out.text(item_key_text(stored_key(key)));
    out.raw(value);
  });
  return out.take();
}

std::string MapEntries::restore(AnyStoredMap& map, std::string_view listed, base::ByteView whole,
                                ValueReader& reader) {
  listed_ = listed;
  is_lenient_ = reader.is_lenient();
  partial_.clear();
  watched_.clear();
  map.touched_.clear();
  if (map.has_forms_of_keys()) {
    adopt_keys(map);
  }
  has_initialiser_ = map.item_count() > 0;
  map.is_replaced_ = !whole.empty() || (has_initialiser_ && !is_initialised_ && good_.is_empty());
  if (map.is_replaced_) {
    return whole.empty() ? std::string{} : restore_whole(map, whole, reader);
  }
  map.erase_all();
  std::string misfit;
  good_.for_each([&](std::string_view key, base::ByteView value) {
    if (misfit.empty()) {
      misfit = read_item(map, key, value, reader);
    }
  });
  if (!misfit.empty()) {
    map.erase_all();
  }
  return misfit;
}

std::string MapEntries::read_item(AnyStoredMap& map, std::string_view key, base::ByteView value,
                                  ValueReader& reader) {
  ValueReader::Result read =
      reader.read({.stored = value,
                   .field = listed_,
                   .is_item = true,
                   .decode = [&](base::WireReader& in) { return map.decode_item(key, in); },
                   .encode = [&] { return map.encode_item(key); }});
  if (!read.misfit.empty()) {
    return misfit_inside(field_, misfit_inside(item_key_text(key), read.misfit));
  }
  if (!read.partial.empty()) {
    partial_[std::string{key}] = {std::move(read.partial), map.encode_item(key),
                                  std::move(read.lists)};
  }
  return {};
}

std::string MapEntries::restore_whole(AnyStoredMap& map, base::ByteView whole,
                                      ValueReader& reader) {
  std::string misfit;
  if (base::WireReader in{whole, reader.context(), detail::stored_limits}; !map.decode_whole(in)) {
    in.fail_inside(field_);
    misfit = in.error().context;
  } else {
    misfit = read_items_again(map, whole, reader);
  }
  if (misfit.empty()) {
    reader.changes().add({"/" + field_, FieldChange::Kind::made_stored_map});
  } else {
    map.erase_all();
  }
  return misfit;
}

/// Only the whole map can turn the texts into keys, and only single items are judged.
std::string MapEntries::read_items_again(AnyStoredMap& map, base::ByteView whole,
                                         ValueReader& reader) {
  const std::vector<base::ByteView> members = split_members(whole);
  if (map.item_count() < members.size() / 2) {
    return misfit_inside(field_, "expected keys that differ in their new type too");
  }
  std::map<std::string, base::ByteView> by_text;
  for (std::size_t i = 0; i < members.size(); i += 2) {
    std::string text = item_key_text(base::as_text(members[i]));
    if (std::int64_t number = 0; map.has_forms_of_keys() && base::detail::read_key(text, number)) {
      text = item_key_text(own_key(map, base::as_text(base::to_wire(number))));
    }
    by_text[text] = members[i + 1];
  }
  map.touch_all();
  for (const std::string& key : map.touched_) {
    const auto item = by_text.find(item_key_text(key));
    if (std::string misfit = item == by_text.end() ? "" : read_item(map, key, item->second, reader);
        !misfit.empty()) {
      return misfit;
    }
  }
  return {};
}

void MapEntries::replace(AnyStoredMap& map) {
  partial_.clear();
  map.is_replaced_ = true;
}

void MapEntries::collect_touched(AnyStoredMap& map) {
  map.touched_.insert(watched_.begin(), watched_.end());
  if (std::exchange(map.is_replaced_, false)) {
    map.touch_all();
    good_.for_each(
        [&](std::string_view key, base::ByteView /*value*/) { map.touched_.emplace(key); });
  }
}

/// `value` is the item's present encoding. The stored one differs from it without any change if the
/// item's struct has gained a field, or has a hash table. A read must not pass for a change (G15).
bool MapEntries::is_unchanged(const AnyStoredMap& map, const std::string& key, base::ByteView value,
                              const void* context) const {
  const auto partial = partial_.find(key);
  const base::ByteView good = partial != partial_.end() ? partial->second.known : good_.find(key);
  base::WireReader in{good, context, detail::stored_limits};
  return std::ranges::equal(value, good) || (!good.empty() && map.has_item(key, in));
}

void MapEntries::preview(
    AnyStoredMap& map, const void* context,
    const std::function<void(base::ByteView before, base::Bytes after)>& take) {
  collect_touched(map);
  for (const std::string& key : map.touched_) {
    if (base::Bytes value = map.encode_item(key); !is_unchanged(map, key, value, context)) {
      take(good_.find(key), std::move(value));
    }
  }
}

void MapEntries::compare(AnyStoredMap& map, bool is_waiting, const void* context) {
  if (is_waiting) {
    watched_.insert(watched_.end(), map.touched_.begin(), map.touched_.end());
  }
  collect_touched(map);
  while (watched_.size() > (is_waiting ? watched_max : 0)) {
    watched_.pop_front();
  }
  changes_.clear();
  std::size_t bytes = good_.bytes();
  for (const std::string& key : std::exchange(map.touched_, {})) {
    Change change{key, map.encode_item(key), {}};
    if (is_waiting && is_unchanged(map, key, change.value, context)) {
      continue;  // a later save brings its form up to date
    }
    if (const auto old = partial_.find(key); old != partial_.end() && !change.value.empty()) {
      change.known = std::move(change.value);
      change.value = keep_unknown_fields(
          {old->second.stored, old->second.known, change.known, &old->second.lists, is_lenient_},
          "/" + field_ + "/" + item_key_text(key));
    }
    if (const base::ByteView good = good_.find(key); !std::ranges::equal(good, change.value)) {
      check(map, change, context);
      bytes = bytes + item_bytes(key, change.value) - item_bytes(key, good);
      changes_.push_back(std::move(change));
    }
  }
  if (map.item_count() > AnyStoredMap::items_max || bytes > std::max(bytes_max, good_.bytes())) {
    throw base::LimitExceeded{"the StoredMap '" + field_ + "' may hold " +
                              std::to_string(AnyStoredMap::items_max) + " items with " +
                              std::to_string(bytes_max >> 20U) +
                              " MiB in all: erase some, or spread them over several actors"};
  }
}

void MapEntries::check(const AnyStoredMap& map, const Change& change, const void* context) const {
  if (change.value.empty()) {
    return;
  }
  AnyStoredMap::check_key(change.key.size());  // the whole map may have been assigned
  if (change.value.size() > detail::stored_bytes_max) {
    throw base::LimitExceeded{"a value of the StoredMap '" + field_ + "' would take " +
                              std::to_string(change.value.size()) + " bytes, and may take " +
                              std::to_string(detail::stored_bytes_max)};
  }
  if (base::WireReader in{change.value, context, detail::stored_limits};
      context != nullptr && !map.read_on_trial(in)) {
    in.fail_inside(field_);
    throw std::runtime_error{"its state could not be read back: " + in.error().context};
  }
}

void MapEntries::keep(Entries& unsaved) {
  if (has_initialiser_ && !std::exchange(is_initialised_, true)) {
    unsaved[std::string{initialised_prefix} + field_] = base::to_wire(true);
  }
  for (Change& change : std::exchange(changes_, {})) {
    if (change.known.empty()) {
      partial_.erase(change.key);
    } else {
      Partial& partial = partial_[change.key];
      partial.stored = change.value;
      partial.known = std::move(change.known);
    }
    good_.set(change.key, change.value);
    unsaved[entry_of(change.key)] = std::move(change.value);
  }
}

void MapEntries::erase_all(Entries& unsaved) {
  std::exchange(good_, {}).for_each(
      [&](std::string_view key, base::ByteView /*value*/) { unsaved[entry_of(key)] = {}; });
  if (std::exchange(is_initialised_, false)) {
    unsaved[std::string{initialised_prefix} + field_] = {};
  }
}

void MapEntries::roll_back(AnyStoredMap& map, ValueReader& reader) {
  collect_touched(map);
  const auto has_changed = [&](const std::string& key) {
    try {
      return !is_unchanged(map, key, map.encode_item(key), reader.context());
    } catch (const std::length_error&) {
      return true;  // it is beyond detail::written_limit, and a refusal must not become a crash
    }
  };
  for (const std::string& key : map.touched_) {
    // Another coroutine may hold a reference to an item that this handler has left alone.
    if (has_changed(key)) {
      (void)read_item(map, key, good_.find(key), reader);
    }
  }
}

}  // namespace troupe::actors
