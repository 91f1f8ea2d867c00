#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace troupe::actors {

/// What a class does with one field of a state that another version has stored.
struct FieldChange {
  enum class Kind : std::uint8_t {
    missing,
    unknown,
    retired,  ///< unknown, and `former_fields` says that it was dropped
    unknown_in_list,
    maybe_renamed,  ///< unknown, while `other` is missing
    former_name,    ///< read as `other`, because of the class's `former_fields`
    other_name,     ///< read as `other`, for another reason
    superseded,     ///< stored under its former name, and as `other` too
    rounded,
    deduplicated,
    made_stored_map,
    taken,      ///< by on_upgrade()
    dropped,    ///< unknown, inside a field that on_upgrade() has taken
    inherited,  ///< unknown, inside a struct that a handler has changed
  };

  std::string place;  ///< such as "/items/*/price"
  Kind kind = Kind::missing;
  std::string other{};

  /// Whether a value may be lost or wrong, or a handler may fail.
  [[nodiscard]] bool is_risky() const;
  /// A sentence that begins with the place.
  [[nodiscard]] std::string text() const;
  auto operator<=>(const FieldChange&) const = default;
};

/// All differences between one stored state and the class that has read it. Not thread-safe.
class StateChanges {
 public:
  /// Keeps at most `count_max` changes without a risk, and as many more with one.
  void add(FieldChange change);
  void add(const StateChanges& others);
  /// on_upgrade() has run.
  void note_upgrade();
  /// It has read or dropped this field of the state.
  void note_taken(std::string_view field);
  /// It has changed this one, which so does not begin with its defaults.
  void note_assigned(std::string_view field);
  /// Pairs the unknown fields with the missing ones. Call it last.
  void find_renames();

  /// Logs the changes that an operator must know. Of the actors of one `type` with the same change,
  /// it names the first, the tenth, the hundredth, and so on.
  void warn(const void* type, std::string_view actor) const;

  [[nodiscard]] const std::set<FieldChange>& all() const { return all_; }
  /// Whether the next save gives a stored value another form.
  [[nodiscard]] bool is_converted() const;

  /// A recursive struct, or a map that has become a struct, has any number of places.
  static constexpr std::size_t count_max = 500;

 private:
  std::set<FieldChange> all_;
  bool is_upgraded_ = false;
};

}  // namespace troupe::actors
