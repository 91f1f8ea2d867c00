#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/state/map_entries.hpp"
#include "actors/state/state_fields.hpp"
#include "actors/state/unknown_fields.hpp"

namespace troupe::actors {

/// The last good values of the fields of TROUPE_STATE, encoded, with what other versions of the
/// class have stored. Belongs to the actor's turn, and outlives its object.
class FieldValues {
 public:
  using Entries = base::StateStore::Entries;

  /// `context` resolves references to actors.
  FieldValues(const StateFields& fields, const void* context)
      : fields_(fields), context_(context) {}

  void load(base::Bytes fields) { good_ = std::make_unique<base::Bytes>(std::move(fields)); }
  /// An entry for which MapEntries::field_of() names a field.
  void load_entry(std::string_view key, const base::Bytes& value);
  /// Gives the values to a new object. Throws std::runtime_error if a field does not fit.
  /// `name` is the actor's, for warnings.
  void restore(Actor& actor, std::string_view name);
  /// The same, but returns the differences instead of warning.
  [[nodiscard]] StateChanges restore_quietly(Actor& actor, std::string_view name);

  /// Whether the object differs from the last good values, which it then replaces. Throws if they
  /// cannot be stored. `is_waiting`: a coroutine is open.
  [[nodiscard]] bool note_changes(Actor& actor, bool is_waiting);
  /// Something else is saved. So are the initial and upgraded values, with which the actor has run.
  void adopt();
  void erase();
  /// The plain fields. Empty if none were ever saved, or if they are erased.
  [[nodiscard]] const base::Bytes& bytes() const { return good_ ? *good_ : known_; }
  /// The changed items of maps.
  [[nodiscard]] Entries take_unsaved();

  /// From now on, or no more, roll_back() returns to the present values.
  void set_mark(bool is_set);
  /// Gives the present object the last good values, or those at the mark.
  void roll_back(Actor& actor);

 private:
  using Spellings = std::map<std::string, std::string, std::less<>>;
  /// What few actors need.
  struct Rare {
    std::map<std::string, MapEntries, std::less<>> maps;
    Entries unsaved;
    OldState::Names dropped_maps;
    base::Bytes merged;  ///< known_ with the fields that the class lacks. Empty if there are none
    PartialLists lists;  ///< of `merged`
    base::Bytes at_mark;
    base::Bytes renames;  ///< FormerNames::encoded()
    /// The stored names that differ from those of the class, as "this->credit" from "credit".
    Spellings spellings;
    std::string actor;  ///< its name, if it has unknown fields
  };
  /// What restore() finds.
  struct Reading {
    std::vector<EncodedField> stored;
    int version = 1;
    ValueReader reader;
    /// The fields that are unknown, or have unknown ones inside.
    std::vector<std::pair<std::string, base::Bytes>> partial{};
    PartialLists lists{};
    std::map<std::string, std::string, std::less<>> misfits{};  ///< why, by field
    OldState::Names maps{};                                     ///< of the class
    OldState::Names taken{};                                    ///< by on_upgrade()
  };

  [[nodiscard]] Rare& rare();
  [[nodiscard]] MapEntries& map_of(std::string_view field);
  void encode(const Actor& actor, base::WireWriter& out) const;
  [[nodiscard]] base::Bytes encode(const Actor& actor) const;
  [[nodiscard]] Reading begin_reading(std::string_view actor) const;
  [[nodiscard]] std::string_view stored_name(std::string_view field) const;
  [[nodiscard]] std::string_view listed_name(std::string_view stored) const;
  [[nodiscard]] bool is_stored(const Reading& reading, std::string_view name) const;
  void find_spellings(const Reading& reading);
  void find_missing(Reading& reading) const;
  void read_maps(Actor& actor, Reading& reading);
  void read_fields(Actor& actor, Reading& reading);
  void upgrade(Actor& actor, Reading& reading);
  void keep_unknown(Reading& reading, const ValueChange& converted);
  void warn_of_inherited(std::vector<std::string>& places) const;
  void check(const Actor& actor, base::ByteView all) const;

  const StateFields& fields_;
  const void* const context_;
  std::unique_ptr<base::Bytes> good_;  ///< null: as known_
  base::Bytes known_;                  ///< the same as the class encodes it
  std::unique_ptr<Rare> rare_;
};

}  // namespace troupe::actors
