#pragma once

#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "actors/state/state_changes.hpp"
#include "actors/state/stored_value.hpp"
#include "actors/state/unknown_fields.hpp"

namespace troupe::actors {

/// Whether two listed names, such as "credit" and "this->credit", mean one member.
[[nodiscard]] bool is_same_member(std::string_view a, std::string_view b);

/// The `former_fields` of a class and of the structs in its state.
///
/// A state carries those of each program that has written it. So an older program, whose struct has
/// only the former name, finds its value too, and knows why it lacks a dropped one.
class FormerNames {
 public:
  /// The field of a state that holds encoded().
  static constexpr std::string_view stored_field = "$renamed";

  void add(std::span<const base::FormerField> fields);
  /// An empty StoredMap leaves no trace, so a reader could take it for renamed to another map.
  void add_stored_map(std::string_view name) { renamed_.emplace(name, name); }
  /// Takes what encoded() has returned in another program. Ignores other bytes.
  void add_encoded(base::ByteView renames);
  /// Empty if nothing was added.
  [[nodiscard]] base::Bytes encoded() const;

  /// By a newer program. If this one declares a rename, a struct with the former name is another.
  [[nodiscard]] bool is_renamed(std::string_view former, std::string_view now) const;
  [[nodiscard]] bool is_dropped(std::string_view name) const { return is_renamed(name, {}); }
  /// Whether the last writer of the state had this StoredMap.
  [[nodiscard]] bool had_stored_map(std::string_view name) const;

 private:
  using Pairs = std::set<std::pair<std::string, std::string>>;

  Pairs renamed_;  ///< a StoredMap is a pair with its name twice
  std::set<std::pair<std::string_view, std::string_view>> declared_;
  Pairs maps_of_writer_;  ///< they say nothing about the next writer
};

/// Reads the fields of a state and the items of its maps, and finds what that changes.
///
/// A value that would be cut is a misfit. One that may be wrong is a doubt in changes(), which
/// on_upgrade() can still settle. Not thread-safe.
class ValueReader {
 public:
  struct Value {
    base::ByteView stored;
    std::string_view field;  ///< empty for a whole state
    bool is_item = false;    ///< of a StoredMap
    /// Reads into the object. May be called several times.
    std::function<bool(base::WireReader&)> decode;
    /// Writes what was read.
    std::function<base::Bytes()> encode;
  };
  struct Result {
    std::string misfit{};  ///< such as "/id: expected int"; empty if the value was read
    /// For keep_unknown_fields(): the value with the names and numbers of this class. Empty unless
    /// it has unknown fields.
    base::Bytes partial{};
    PartialLists lists{};
  };

  /// `context` resolves references to actors. A lenient reader accepts all that the codec does.
  ValueReader(const void* context, FormerNames names, bool is_lenient)
      : context_(context), names_(std::move(names)), is_lenient_(is_lenient) {}

  [[nodiscard]] Result read(const Value& value);
  /// Of all values that were read.
  [[nodiscard]] StateChanges& changes() { return changes_; }
  /// The fields in which a value would be changed, and for which OldState::drop() is no consent.
  [[nodiscard]] const std::set<std::string>& must_be_read() const { return must_be_read_; }
  [[nodiscard]] bool is_lenient() const { return is_lenient_; }
  [[nodiscard]] const FormerNames& names() const { return names_; }
  [[nodiscard]] const void* context() const { return context_; }

 private:
  const void* context_;
  FormerNames names_;
  bool is_lenient_;
  StateChanges changes_;
  std::set<std::string> must_be_read_;
};

/// Reads a value that is not written back. Returns its misfit or its doubts, if it has any.
[[nodiscard]] std::string read_or_refuse(ValueReader& reader, const ValueReader::Value& value);

/// The misfit of a value inside the field or the key `name`.
[[nodiscard]] std::string misfit_inside(std::string_view name, std::string_view misfit);

}  // namespace troupe::actors
