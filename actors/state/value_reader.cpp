#include "actors/state/value_reader.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include "base/wire/read_notes.hpp"

namespace troupe::actors {

namespace {

/// Follows the notes of one reading through the bytes, to give each its path.
class NoteWalk {
 public:
  NoteWalk(base::ByteView value, base::ReadNotes&& notes, const FormerNames& names,
           std::string position)
      : value_(value),
        notes_(std::move(notes.all)),
        names_(names),
        path_(std::move(position)),
        outer_bytes_(path_.size()) {
    std::ranges::stable_sort(notes_, {}, &Note::at);
  }

  /// Returns whether the value has unknown fields.
  bool run(PartialLists::Path path) { return visit(value_, path, Parent::other); }

  /// The value with the keys of `found_keys` replaced.
  [[nodiscard]] base::Bytes with_found_keys() const { return edited(found_keys_); }
  [[nodiscard]] bool has_found_keys() const { return !found_keys_.empty(); }
  [[nodiscard]] base::Bytes as_read() const { return edited(edits_); }

  std::set<std::string> misfits;
  StateChanges changes;
  StateChanges found_names;
  PartialLists lists;

 private:
  using Note = base::ReadNotes::Note;
  using Noted = base::WireReader::Note;
  using Change = FieldChange::Kind;
  using Members = std::vector<base::ByteView>;
  /// By their beginnings: the sizes of the replaced parts, and the new bytes.
  using Edits = std::map<const std::byte*, std::pair<std::size_t, base::Bytes>>;
  enum class Parent : std::uint8_t { other, keyed_list };

  static const std::byte* end_of(base::ByteView part) { return part.data() + part.size(); }
  static std::string_view text_in(base::ByteView key) {
    std::string_view text;
    return base::WireReader{key}.text(text) ? text : "?";
  }
  static bool has(std::span<const Note> notes, Noted kind) {
    return std::ranges::find(notes, kind, &Note::kind) != notes.end();
  }
  [[nodiscard]] std::span<const Note> notes_in(base::ByteView part) const {
    return {std::ranges::upper_bound(notes_, part.data(), {}, &Note::at),
            std::ranges::upper_bound(notes_, end_of(part), {}, &Note::at)};
  }

  // NOLINTBEGIN(misc-no-recursion): as deep as the value, which the reader limits
  bool visit(base::ByteView value, PartialLists::Path path, Parent parent) {
    if (notes_in(value).empty()) {
      return false;
    }
    const Members members = split_members(value);
    const auto own =
        notes_in({value.data(), members.empty() ? end_of(value) : members.front().data()});
    for (const Note& note : own) {
      // A number is cut because it passes for nanoseconds, so the refusal names that cause.
      if (note.kind != Noted::cut_time || !has(own, Noted::number_as_time)) {
        judge(note, value);
      }
    }
    return is_map(value) ? visit_map(members, own, path) : visit_list(members, own, path, parent);
  }

  bool visit_list(const Members& elements, std::span<const Note> own, PartialLists::Path path,
                  Parent parent) {
    const bool is_keyed = has(own, Noted::keyed_list);
    const bool is_entry = parent == Parent::keyed_list;
    const std::size_t outer = path_.size();
    path_ += is_entry ? "" : "/*";
    bool has_unknown = false;
    for (const base::ByteView element : elements) {
      has_unknown |= visit(element, PartialLists::element_of(path),
                           is_keyed ? Parent::keyed_list : Parent::other);
    }
    path_.resize(outer);
    if (has_unknown) {
      lists.add(path, is_keyed, has(own, Noted::set));
    }
    return has_unknown;
  }

  bool visit_map(const Members& members, std::span<const Note> own, PartialLists::Path path) {
    const std::size_t outer = path_.size();
    bool has_unknown = false;
    std::vector<UnmatchedFields::Unknown> unknown;
    for (std::size_t i = 0; i < members.size(); i += 2) {
      std::string_view name = text_in(members[i]);
      path_.append("/").append(has(own, Noted::map) ? "*" : name);
      const Member member = judge_key(members, members[i], own, name);
      const PartialLists::Path inner = PartialLists::member_of(path, name);
      if (member == Member::unknown) {
        unknown.push_back({name, members[i + 1]});
      } else if (member == Member::dropped) {
        lists.add_dropped(inner);
      }
      has_unknown |= member != Member::read || visit(members[i + 1], inner, Parent::other);
      path_.resize(outer);
    }
    find_renames(unknown, own);
    return has_unknown;
  }
  // NOLINTEND(misc-no-recursion)

  static bool is_map(base::ByteView value) {
    return base::WireReader{value}.peek() == base::WireReader::Kind::map;
  }

  enum class Member : std::uint8_t { read, unknown, dropped, set_aside };
  /// Sets `name` to the one that this class writes.
  Member judge_key(const Members& members, base::ByteView key, std::span<const Note> of_struct,
                   std::string_view& name) {
    const auto notes = notes_in(key);
    if (notes.empty()) {
      return Member::read;
    }
    const Note& note = notes.front();
    if (note.kind == Noted::unknown_field) {
      return judge_unknown(key, note, of_struct);
    }
    if (note.kind == Noted::other_sign_of_key) {
      name = note.name;  // or else it would pass for an unknown field, and outlive its erasure
      edits_[key.data()] = {key.size(), base::to_wire(note.name)};
      return Member::read;
    }
    if (note.kind == Noted::superseded_field || has_member(members, note.name)) {
      // It may hold updates of an old program.
      const std::string owner{notes.back().struct_name};
      changes.add({path_, Change::superseded, note.name, owner.empty() ? "its struct" : owner});
      return Member::set_aside;
    }
    if (note.kind == Noted::renamed_field || note.kind == Noted::renamed_tag) {
      // Under its stored name it would pass for an unknown field, and be stored twice.
      name = note.name;
      edits_[key.data()] = {key.size(), base::to_wire(note.name)};
      changes.add({path_, Change::other_name, note.name});
    }
    return Member::read;
  }

  Member judge_unknown(base::ByteView key, const Note& unknown, std::span<const Note> of_struct) {
    const std::string_view name = text_in(key);
    if (name.starts_with('$')) {
      return Member::set_aside;  // such as $version
    }
    if (unknown.is_dropped) {
      changes.add({path_, Change::retired});
      return Member::dropped;
    }
    const auto wanted = std::ranges::find_if(of_struct, [&](const Note& note) {
      return note.kind == Noted::missing_field && note.name != name &&
             (names_.is_renamed(note.name, name) || is_same_member(note.name, name));
    });
    if (wanted != of_struct.end() && claimed_.insert(&*wanted).second) {
      found_keys_[key.data()] = {key.size(), base::to_wire(wanted->name)};
      found_names.add({path_, Change::other_name, wanted->name});
    }
    changes.add({path_, Change::unknown, {}, std::string{unknown.struct_name}});
    changes.add({path_, Change::unknown_inside, {}, std::string{unknown.struct_name}});
    return Member::unknown;
  }

  /// Whether the writer has said why the struct at `path_` lacks this field.
  [[nodiscard]] bool is_explained(std::string_view missing) const {
    return names_.is_dropped(missing) || (path_.empty() && names_.had_stored_map(missing));
  }

  void find_renames(std::span<const UnmatchedFields::Unknown> unknown, std::span<const Note> own) {
    std::vector<UnmatchedFields::Missing> missing;
    std::string_view owner;
    for (const Note& note : own) {
      if (!unknown.empty() && note.field_kind != nullptr && !is_explained(note.name)) {
        missing.push_back({note.name, note.field_kind});
        owner = note.struct_name;
      }
    }
    changes.find_renames({path_, owner, unknown, missing});
  }

  void judge(const Note& note, base::ByteView value) {
    switch (note.kind) {
      case Noted::missing_field:
        if (!is_explained(note.name)) {
          changes.add({path_ + "/" + note.name, Change::missing});
        }
        break;
      case Noted::merged_elements: changes.add({path_, Change::deduplicated}); break;
      case Noted::rounded: changes.add({path_, Change::rounded}); break;
      // Only the type tells that -28 and 228 are one char, so a comparison needs this build's.
      case Noted::other_sign:
        edits_[value.data()] = {value.size(), base::to_wire(std::stoll(note.name))};
        break;
      // The next save would destroy these values.
      case Noted::number_as_time: refuse("a time or duration, got a number without a unit"); break;
      case Noted::cut_time: refuse("a time or duration that its unit and range can hold"); break;
      case Noted::list_as_struct: refuse("a struct, got a list"); break;
      case Noted::merged_keys: refuse("keys that differ in their new type too"); break;
      default: break;
    }
  }

  void refuse(std::string_view expected) {
    std::string misfit = path_.substr(outer_bytes_);
    misfits.insert(misfit.append(misfit.empty() ? "expected " : ": expected ").append(expected));
  }

  [[nodiscard]] base::Bytes edited(const Edits& edits) const {
    base::WireWriter out;
    const std::byte* from = value_.data();
    for (const auto& [at, edit] : edits) {
      out.raw({from, at});
      out.raw(edit.second);
      from = at + edit.first;
    }
    out.raw({from, end_of(value_)});
    return out.take();
  }

  base::ByteView value_;
  std::vector<Note> notes_;
  const FormerNames& names_;
  std::string path_;
  std::size_t outer_bytes_;
  Edits edits_;
  Edits found_keys_;               ///< unknown keys that are other names of missing fields
  std::set<const Note*> claimed_;  ///< those missing fields
};

/// A program's codec may store a duration as a number. What it writes back then seems a misfit
/// too, although nothing is cut.
void erase_own_misfits(std::set<std::string>& misfits, const ValueReader::Value& value,
                       const void* context) {
  const base::Bytes written = value.encode();
  base::ReadNotes notes;
  base::WireReader in{written, context, detail::stored_limits};
  in.notes = &notes;
  if (!value.decode(in)) {
    return;
  }
  const FormerNames no_names;
  NoteWalk walk{written, std::move(notes), no_names, {}};
  walk.run(0);
  std::erase_if(misfits, [&](const std::string& misfit) { return walk.misfits.contains(misfit); });
}

bool changes_value(const FieldChange& change) {
  return change.kind == FieldChange::Kind::rounded ||
         change.kind == FieldChange::Kind::deduplicated;
}

bool only_lacks_fields(const base::ReadNotes& notes) {
  using Noted = base::WireReader::Note;
  return std::ranges::all_of(notes.all, [](const base::ReadNotes::Note& note) {
    return note.kind == Noted::missing_field || note.kind == Noted::map ||
           note.kind == Noted::keyed_list || note.kind == Noted::set;
  });
}

}  // namespace

bool is_same_member(std::string_view a, std::string_view b) {
  // Left::id and Right::id are two members.
  return base::detail::member_name(a) == base::detail::member_name(b) &&
         (a.find("::") == std::string_view::npos || b.find("::") == std::string_view::npos);
}

std::string misfit_inside(std::string_view name, std::string_view misfit) {
  return std::string{"/"}.append(name).append(misfit.starts_with('/') ? "" : ": ").append(misfit);
}

void FormerNames::add(std::span<const base::FormerField> fields) {
  for (const base::FormerField& field : fields) {
    renamed_.emplace(field.name, field.now);
    declared_.emplace(field.name, field.now);
  }
}

void FormerNames::add_encoded(base::ByteView renames) {
  if (renames.empty()) {
    return;
  }
  for (const auto& pair : base::from_wire<Pairs>(renames).value_or({})) {
    (pair.first == pair.second ? maps_of_writer_ : renamed_).insert(pair);
  }
}

base::Bytes FormerNames::encoded() const {
  return renamed_.empty() ? base::Bytes{} : base::to_wire(renamed_);
}

bool FormerNames::had_stored_map(std::string_view name) const {
  return maps_of_writer_.contains({std::string{name}, std::string{name}});
}

bool FormerNames::is_renamed(std::string_view former, std::string_view now) const {
  return renamed_.contains({std::string{former}, std::string{now}}) &&
         !declared_.contains({former, now});
}

ValueReader::Result ValueReader::read(const Value& value) {
  base::ByteView bytes = value.stored;
  base::Bytes renamed;
  // Each round can only find the names one level further inside.
  for (std::uint32_t round = 0;; ++round) {
    base::ReadNotes notes;
    base::WireReader in{bytes, context_, detail::stored_limits};
    in.notes = &notes;
    if (!value.decode(in)) {
      in.fail("another value");  // if a program's codec has not said more
      return {.misfit = in.error().context};
    }
    // A batch leaves its empty fields out, and Troupe's own actors have no doubts. To give
    // each missing field its path would cost more than the rest of the batch's start.
    if (notes.all.empty() || (is_lenient_ && only_lacks_fields(notes))) {
      return {};
    }
    std::string position = value.field.empty() ? "" : "/";
    position.append(value.field).append(value.is_item ? "/*" : "");
    NoteWalk walk{bytes, std::move(notes), names_, std::move(position)};
    const bool has_unknown = walk.run(value.is_item ? 0 : PartialLists::member_of(0, value.field));
    if (walk.has_found_keys() && round < detail::stored_limits.depth_max) {
      changes_.add(walk.found_names);
      renamed = walk.with_found_keys();
      bytes = renamed;
      continue;
    }
    if (!walk.misfits.empty() && !is_lenient_) {
      erase_own_misfits(walk.misfits, value, context_);
    }
    if (!walk.misfits.empty() && !is_lenient_) {
      if (has_unknown) {
        must_be_read_.emplace(value.field);
      }
      return {.misfit = *walk.misfits.begin()};
    }
    if (std::ranges::any_of(walk.changes.all(), changes_value)) {
      must_be_read_.emplace(value.field);
    }
    changes_.add(walk.changes);
    return {.partial = has_unknown ? walk.as_read() : base::Bytes{},
            .lists = std::move(walk.lists)};
  }
}

std::string read_or_refuse(ValueReader& reader, const ValueReader::Value& value) {
  if (std::string misfit = reader.read(value).misfit; !misfit.empty()) {
    return misfit;
  }
  reader.changes().find_moves();
  return reader.changes().doubts();
}

}  // namespace troupe::actors
