#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/wire/wire.hpp"

namespace troupe::actors {

/// What a class does with one field of a state that another version has stored.
struct FieldChange {
  enum class Kind : std::uint8_t {
    missing,
    unknown,
    retired,         ///< unknown, and `former_fields` says that it was dropped
    unknown_inside,  ///< unknown, in a struct that a handler so cannot change
    other_name,      ///< read as `other`
    made_stored_map,
    taken,    ///< by on_upgrade()
    dropped,  ///< unknown, inside a field that on_upgrade() has taken
    // The doubts.
    maybe_renamed,  ///< unknown, while `other`, of the same kind, is missing
    maybe_moved,    ///< unknown, while `other`, in another struct, is missing
    superseded,     ///< stored under its former name, and as `other` too
    rounded,
    deduplicated,
  };

  std::string place;  ///< such as "/items/*/price"
  Kind kind = Kind::missing;
  std::string other{};
  std::string owner{};  ///< the struct of an unknown field; empty for the actor's class

  /// Whether a value could be read wrongly. The actor then does not start.
  [[nodiscard]] bool is_doubt() const { return kind >= Kind::maybe_renamed; }
  /// The same, or a handler may fail.
  [[nodiscard]] bool is_risky() const { return is_doubt() || kind == Kind::unknown_inside; }
  /// A sentence that begins with the path. That of a risk names the cure.
  [[nodiscard]] std::string text() const;
  auto operator<=>(const FieldChange&) const = default;
};

/// The fields of one stored struct that its type lacks, and those that only the type has.
struct UnmatchedFields {
  struct Unknown {
    std::string_view name;
    base::ByteView value;
  };
  struct Missing {
    std::string_view name;
    const base::detail::FieldKind* kind;
    base::ByteView initial{};  ///< its value, if that is known
  };

  std::string_view place;
  std::string_view owner;
  std::span<const Unknown> unknown;
  std::span<const Missing> missing;
};

/// All differences between one stored state and the class that has read it. Not thread-safe.
class StateChanges {
 public:
  /// Keeps at most `count_max` changes without a risk, as many more risks, and as many more doubts.
  void add(FieldChange change);
  void add(const StateChanges& others);
  /// Adds a doubt for each unknown field that could be a missing one.
  void find_renames(const UnmatchedFields& fields);
  /// The same for fields with one name in two structs. Call it last.
  void find_moves();
  /// on_upgrade() has run.
  void note_upgrade() { is_upgraded_ = true; }
  /// It has read or dropped this field of the state.
  void note_taken(std::string_view field);
  /// It has changed this one, which so does not begin with its defaults.
  void note_assigned(std::string_view field);

  [[nodiscard]] const std::set<FieldChange>& all() const { return all_; }
  /// The texts of the first few doubts. Empty if each value is read as it was meant.
  [[nodiscard]] std::string doubts() const;
  /// Whether the next save gives a stored value another form.
  [[nodiscard]] bool is_converted() const;

  /// A recursive struct, or a map that has become a struct, has any number of paths.
  static constexpr std::size_t count_max = 500;

 private:
  std::set<FieldChange> all_;
  bool is_upgraded_ = false;
};

}  // namespace troupe::actors
