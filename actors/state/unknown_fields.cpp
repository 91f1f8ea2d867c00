#include "actors/state/unknown_fields.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <unordered_map>

#include "actors/state/stored_value.hpp"
#include "base/random.hpp"
#include "base/wire/same_value.hpp"

namespace troupe::actors {

namespace {

using ValueKind = base::WireReader::Kind;

ValueKind kind_of_value(base::ByteView value) {
  return base::WireReader{value}.peek();
}

/// For two encodings by this build. What the store has needs base::are_same_values().
bool have_same_bytes(base::ByteView a, base::ByteView b) {
  return base::as_text(a) == base::as_text(b);
}

std::string comparable_text(base::ByteView value) {
  return std::string{base::as_text(base::comparable_form(value))};
}

std::string name_in(std::string_view encoded_key) {
  return base::from_wire<std::string>(base::as_bytes(encoded_key)).value_or("?");
}

bool is_container(base::ByteView value) {
  return kind_of_value(value) == ValueKind::map || kind_of_value(value) == ValueKind::array;
}

/// The elements of a list, or the keys and values of a map in turn.
std::vector<base::ByteView> members_of(base::ByteView all, ValueKind kind) {
  base::WireReader in{all, nullptr, detail::stored_limits};
  std::uint32_t count = 0;
  bool ok = kind == ValueKind::map ? in.enter_map(count) : in.enter_array(count);
  std::vector<base::ByteView> members;
  for (count *= kind == ValueKind::map ? 2 : 1; ok && count > 0; --count) {
    const base::ByteView rest = all.last(in.remaining_bytes());
    ok = in.skip();
    members.push_back(rest.first(rest.size() - in.remaining_bytes()));
  }
  if (!ok) {
    throw std::runtime_error{"its stored state does not fit its class: " + in.error().context};
  }
  return members;
}

std::map<std::string_view, base::ByteView> by_encoded_key(base::ByteView map) {
  const std::vector<base::ByteView> members = members_of(map, ValueKind::map);
  std::map<std::string_view, base::ByteView> values;
  for (std::size_t i = 0; i < members.size(); i += 2) {
    values[base::as_text(members[i])] = members[i + 1];
  }
  return values;
}

/// The same for a list of keys with their values. Empty if it has other elements.
std::optional<std::map<std::string, base::ByteView>> by_entry_key(base::ByteView list) {
  std::map<std::string, base::ByteView> values;
  for (const base::ByteView entry : split_members(list)) {
    const std::vector<base::ByteView> pair = split_members(entry);
    if (kind_of_value(entry) != ValueKind::array || pair.size() != 2 ||
        !values.emplace(comparable_text(pair[0]), pair[1]).second) {
      return std::nullopt;
    }
  }
  return values;
}

/// Whether two structs have equal numbers and texts in the fields that both have.
bool may_be_same_element(base::ByteView stored, base::ByteView before) {
  if (kind_of_value(stored) != ValueKind::map || kind_of_value(before) != ValueKind::map) {
    return true;
  }
  const auto known = by_encoded_key(before);
  return std::ranges::all_of(by_encoded_key(stored), [&](const auto& field) {
    const auto other = known.find(field.first);
    // A time may be a text in one build, and a list in another.
    return other == known.end() || is_container(field.second) || is_container(other->second) ||
           base::are_same_values(field.second, other->second);
  });
}

// NOLINTBEGIN(misc-no-recursion): as deep as the value, which the reader limits

/// Whether the positions in the lists inside an element count. They do in a pair, but not in a set.
enum class InnerOrder : std::uint8_t { counts, is_ignored };

std::uint64_t hash_with(std::uint64_t hash, std::uint64_t more) {
  return base::Random{base::Random{hash}.next() ^ more}.next();
}

/// Gets a hash of the path to a part of a value, and one of both the path and that part. Returns
/// whether the part helps to identify the value.
using PartFilter = std::function<bool(std::uint64_t path, std::uint64_t hash)>;

/// A hash of the parts that `admits` lets pass, and of how they are nested. 0 if there are none.
std::uint64_t hash_of_parts(base::ByteView value, std::uint64_t path, InnerOrder order,
                            const PartFilter& admits) {
  const std::hash<std::string_view> hash;
  if (!is_container(value)) {
    const std::uint64_t part = hash_with(path, hash(comparable_text(value)));
    return admits(path, part) ? part : 0;
  }
  // Even an empty container is a part: it may be a variant's alternative, or the value of a key.
  const std::uint64_t presence = hash_with(~path, 0);
  std::uint64_t sum = admits(~path, presence) ? presence : 0;
  const ValueKind kind = kind_of_value(value);
  const std::vector<base::ByteView> members = members_of(value, kind);
  for (std::size_t i = 0; i < members.size(); ++i) {
    std::uint64_t step = order == InnerOrder::counts ? i : 0;
    if (kind == ValueKind::map) {
      step = hash(base::as_text(members[i++]));
    }
    sum += hash_of_parts(members[i], hash_with(path, step), order, admits);
  }
  return sum == 0 ? 0 : hash_with(path, sum);
}

/// For each element that was read, its place among the stored ones. Empty if one is not found.
std::vector<std::size_t> indexes_in_store(const std::vector<base::ByteView>& stored,
                                          const std::vector<base::ByteView>& read,
                                          InnerOrder order) {
  // Only a path with the same values in both lists can identify an element. That leaves out the
  // fields that one version lacks, or writes in another way.
  std::unordered_map<std::uint64_t, std::uint64_t> surplus;
  const auto walk = [order](base::ByteView element, const PartFilter& admits) {
    const std::uint64_t rough = hash_of_parts(element, 0, InnerOrder::is_ignored, admits);
    return order == InnerOrder::counts ? rough + hash_of_parts(element, 1, order, admits) : rough;
  };
  for (std::size_t i = 0; i < stored.size(); ++i) {
    walk(stored[i], [&](auto path, auto hash) {
      surplus[path] += hash;
      return false;
    });
    walk(read[i], [&](auto path, auto hash) {
      surplus[path] -= hash;
      return false;
    });
  }
  const auto identity_of = [&](base::ByteView element) {
    return walk(element, [&](auto path, auto /*hash*/) { return surplus[path] == 0; });
  };
  std::multimap<std::uint64_t, std::size_t> unclaimed;
  for (std::size_t i = 0; i < stored.size(); ++i) {
    unclaimed.emplace(identity_of(stored[i]), i);
  }
  std::vector<std::size_t> places;
  for (const base::ByteView element : read) {
    const auto [first, end] = unclaimed.equal_range(identity_of(element));
    if (first == end) {
      return {};
    }
    places.push_back(unclaimed.extract(first).mapped());
  }
  return places;
}

/// Whether two elements have the same values at each path that both have, in whatever order.
bool agree_in_shared_parts(base::ByteView stored, base::ByteView read) {
  const auto sums_of = [](base::ByteView element) {
    std::unordered_map<std::uint64_t, std::uint64_t> sums;
    hash_of_parts(element, 0, InnerOrder::is_ignored, [&](auto path, auto hash) {
      sums[path] += hash;
      return false;
    });
    return sums;
  };
  const auto known = sums_of(read);
  return std::ranges::all_of(sums_of(stored), [&](const auto& sum) {
    const auto other = known.find(sum.first);
    return other == known.end() || other->second == sum.second;
  });
}

/// A set may list its elements in another order than the one in which it has read them.
std::vector<base::ByteView> in_order_of(const std::vector<base::ByteView>& read,
                                        const std::vector<base::ByteView>& stored, bool is_set) {
  if (stored.size() != read.size()) {
    return stored;
  }
  const auto rough = indexes_in_store(stored, read, InnerOrder::is_ignored);
  const bool may_be_list = std::ranges::is_sorted(rough);
  if (!is_set && may_be_list && std::ranges::equal(stored, read, agree_in_shared_parts)) {
    return stored;  // a list keeps its order, whatever the sets inside its elements do
  }
  const auto exact = indexes_in_store(stored, read, InnerOrder::counts);
  std::vector<base::ByteView> ordered;
  for (const std::size_t place : exact.empty() ? rough : exact) {
    ordered.push_back(stored[place]);
  }
  // A field that only some stored elements have identifies none, but can disprove their order.
  return !may_be_list || std::ranges::equal(ordered, read, agree_in_shared_parts) ? ordered
                                                                                  : stored;
}

class FieldMerger {
 public:
  FieldMerger(const ValueChange& whole, std::string_view place)
      : lists_(whole.lists), are_structs_edited_(whole.are_structs_edited), place_(place) {}

  base::Bytes merged(const ValueChange& change) {
    base::WireWriter out;
    write(change, out);
    return out.take();
  }

 private:
  /// The elements of a list that this version cannot tell apart.
  struct Equals {
    std::vector<base::ByteView> stored;
    std::size_t kept = 0;
    std::size_t left = 0;  ///< how many the list has after the change
  };

  void write(const ValueChange& change, base::WireWriter& out) {
    const ValueKind kind = kind_of_value(change.after);
    if (!is_container(change.after) || kind != kind_of_value(change.stored) ||
        kind != kind_of_value(change.before) ||
        base::are_same_values(change.stored, change.before) ||
        (kind == ValueKind::array && lists_ != nullptr && !lists_->contains(path_))) {
      out.raw(change.after);
    } else if (kind == ValueKind::map) {
      write_map(change, out);
    } else {
      const PartialLists::Path list = std::exchange(path_, PartialLists::element_of(path_));
      if (lists_ == nullptr || !lists_->is_keyed(list) || !write_entries(change, out)) {
        write_list(change, lists_ != nullptr && lists_->is_set(list), out);
      }
      path_ = list;
    }
  }

  void write_map(const ValueChange& change, base::WireWriter& out) {
    const auto stored = by_encoded_key(change.stored);
    const auto before = by_encoded_key(change.before);
    const std::vector<base::ByteView> after = members_of(change.after, ValueKind::map);
    auto unknown = stored;
    std::erase_if(unknown, [&](const auto& field) { return before.contains(field.first); });
    for (std::size_t i = 0; i < after.size(); i += 2) {
      unknown.erase(base::as_text(after[i]));
    }
    // The fields of the actor itself are no struct that a handler could replace.
    const bool is_changed = !place_.empty() && !have_same_bytes(change.before, change.after) &&
                            !base::are_same_values(change.before, change.after);
    if (is_changed || !keeps_dropped_) {
      std::erase_if(unknown, [&](const auto& field) {
        return lists_ != nullptr &&
               lists_->is_dropped(PartialLists::member_of(path_, name_in(field.first)));
      });
    }
    // If the struct was replaced, the unknown value would belong to the earlier one.
    if (is_changed && !unknown.empty() && !are_structs_edited_) {
      refuse(place_ + '/' + name_in(unknown.begin()->first) + " is a stored field");
    }
    out.map(after.size() / 2 + unknown.size());
    for (std::size_t i = 0; i < after.size(); i += 2) {
      const std::string_view key = base::as_text(after[i]);
      out.raw(after[i]);
      if (stored.contains(key) && before.contains(key)) {
        const std::size_t outer = place_.size();
        const std::string name = name_in(key);
        const PartialLists::Path map = std::exchange(path_, PartialLists::member_of(path_, name));
        place_.append("/").append(name);
        write({stored.at(key), before.at(key), after[i + 1]}, out);
        place_.resize(outer);
        path_ = map;
      } else {
        out.raw(after[i + 1]);
      }
    }
    for (const auto& [key, value] : unknown) {
      out.raw(base::as_bytes(key));
      out.raw(value);
    }
  }

  /// For a map that is stored as a list of pairs. Writes nothing, and returns false, if the keys
  /// cannot be matched by their values.
  bool write_entries(const ValueChange& change, base::WireWriter& out) {
    const auto stored = by_entry_key(change.stored);
    const auto before = by_entry_key(change.before);
    const auto has_same_key = [](const auto& a, const auto& b) { return a.first == b.first; };
    if (!stored || !before || !by_entry_key(change.after) ||
        !std::ranges::equal(*stored, *before, has_same_key)) {
      return false;
    }
    const std::size_t outer = place_.size();
    place_ += "/*";
    path_ = PartialLists::element_of(path_);
    const auto after = split_members(change.after);
    out.array(after.size());
    for (const base::ByteView entry : after) {
      const auto pair = split_members(entry);
      if (const std::string key = comparable_text(pair[0]); stored->contains(key)) {
        out.array(2);
        out.raw(pair[0]);
        write({stored->at(key), before->at(key), pair[1]}, out);
      } else {
        out.raw(entry);
      }
    }
    place_.resize(outer);
    return true;
  }

  void write_list(const ValueChange& change, bool is_set, base::WireWriter& out) {
    auto stored = members_of(change.stored, ValueKind::array);
    const auto before = members_of(change.before, ValueKind::array);
    const auto after = members_of(change.after, ValueKind::array);
    if (after.empty() || std::ranges::none_of(stored, is_container)) {
      out.raw(change.after);
      return;
    }
    stored = in_order_of(before, stored, is_set);
    if (stored.size() > before.size() ||
        !std::equal(stored.begin(), stored.end(), before.begin(), may_be_same_element)) {
      // A set that has dropped duplicates, or whose elements this version writes in another way.
      if (have_same_bytes(change.before, change.after)) {
        out.raw(change.stored);
      } else {
        refuse_elements();
      }
      return;
    }
    std::map<std::string_view, Equals> groups;
    for (std::size_t i = 0; i < before.size(); ++i) {
      groups[base::as_text(before[i])].stored.push_back(i < stored.size() ? stored[i] : before[i]);
    }
    for (const base::ByteView element : after) {
      ++groups[base::as_text(element)].left;
    }
    bool has_new = false;
    out.array(after.size());
    for (const base::ByteView element : after) {
      Equals& group = groups[base::as_text(element)];
      const bool is_new = group.kept == group.stored.size();
      has_new = has_new || is_new;
      // Of equal elements that are fewer now, any may be left. None must get another's dropped
      // field.
      const bool are_all_left = group.left >= group.stored.size();
      const bool kept_dropped = std::exchange(keeps_dropped_, keeps_dropped_ && are_all_left);
      write({is_new ? element : group.stored[group.kept++], element, element}, out);
      keeps_dropped_ = kept_dropped;
    }
    for (const auto& [known, group] : groups) {
      check_vanished(base::as_bytes(known), group, has_new);
    }
  }

  void check_vanished(base::ByteView known, const Equals& group, bool has_new) {
    if (group.kept == group.stored.size() || (group.kept == 0 && !has_new)) {
      return;
    }
    // Nobody misses a dropped field, so only the others forbid the change.
    const bool kept_dropped = std::exchange(keeps_dropped_, false);
    const base::Bytes first = merged({group.stored.front(), known, known});
    for (const base::ByteView stored : group.stored) {
      if (!base::are_same_values(merged({stored, known, known}), has_new ? known : first)) {
        refuse_elements();
      }
    }
    keeps_dropped_ = kept_dropped;
  }

  [[noreturn]] void refuse_elements() const {
    refuse("an element of " + place_ + " has a stored field");
  }

  [[noreturn]] static void refuse(const std::string& field) {
    throw std::runtime_error{
        field +
        " that this program does not know, so a change of its struct could lose it, or give it to "
        "another one. Run the program that wrote it. If the field was dropped, list it in "
        "former_fields of that struct; --troupe-check-states names the line"};
  }

  const PartialLists* lists_;
  bool are_structs_edited_;
  bool keeps_dropped_ = true;
  std::string place_;
  PartialLists::Path path_ = 0;
};
// NOLINTEND(misc-no-recursion)

}  // namespace

PartialLists::Path PartialLists::member_of(Path map, std::string_view key) {
  return hash_with(map, std::hash<std::string_view>{}(key));
}

PartialLists::Path PartialLists::element_of(Path list) {
  return hash_with(list, 0);
}

void PartialLists::add(Path list, bool has_keys, bool is_set) {
  // The elements of a tuple share a path, and only some of them may be maps or sets.
  Kind& kind = kinds_[list];
  kind.is_keyed &= has_keys;
  kind.is_set &= is_set;
}

std::vector<base::ByteView> split_members(base::ByteView value) {
  return is_container(value) ? members_of(value, kind_of_value(value))
                             : std::vector<base::ByteView>{};
}

bool has_member(const std::vector<base::ByteView>& members, std::string_view name) {
  for (std::size_t i = 0; i < members.size(); i += 2) {
    if (std::string_view key; base::WireReader{members[i]}.text(key) && key == name) {
      return true;
    }
  }
  return false;
}

std::vector<EncodedField> split_fields(base::ByteView map) {
  const std::vector<base::ByteView> members = members_of(map, ValueKind::map);
  std::vector<EncodedField> fields(members.size() / 2);
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (!base::WireReader{members[2 * i]}.text(fields[i].name)) {
      throw std::runtime_error{"its stored state has a field without a name"};
    }
    fields[i].value = members[2 * i + 1];
  }
  return fields;
}

base::Bytes join_fields(const std::vector<EncodedField>& fields) {
  base::WireWriter out;
  out.map(fields.size());
  for (const EncodedField& field : fields) {
    out.text(field.name);
    out.raw(field.value);
  }
  return out.take();
}

base::Bytes take_field(base::Bytes& map, std::string_view name) try {
  if (base::as_text(map).find(name) == std::string_view::npos) {
    return {};
  }
  std::vector<EncodedField> fields = split_fields(map);
  const auto field = std::ranges::find(fields, name, &EncodedField::name);
  if (field == fields.end()) {
    return {};
  }
  base::Bytes value{field->value.begin(), field->value.end()};
  fields.erase(field);
  map = join_fields(fields);
  return value;
} catch (const std::runtime_error&) {
  return {};
}

base::Bytes with_field(base::ByteView map, const EncodedField& field) {
  base::WireReader in{map, nullptr, detail::stored_limits};
  std::uint32_t count = 0;
  base::WireWriter out;
  out.map(in.enter_map(count) ? count + 1 : 1);
  out.raw(map.last(in.remaining_bytes()));
  out.text(field.name);
  out.raw(field.value);
  return out.take();
}

base::Bytes keep_unknown_fields(const ValueChange& change, std::string_view place) {
  return FieldMerger{change, place}.merged(change);
}

}  // namespace troupe::actors
