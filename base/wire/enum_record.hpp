#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/wire/schema.hpp"

// Only the number of an enumerator is stored and sent. These rules say whether two programs mean
// the same by it.

namespace troupe::base {

/// An enum, and where its values lie.
struct EnumUse {
  std::string type;  ///< its name in C++
  /// Such as "state.step" or "Pay.items.unit". A path outlasts a new name of the enum.
  std::vector<std::string> places;
  Enumerators enumerators;
  bool operator==(const EnumUse&) const = default;
  TROUPE_MESSAGE(EnumUse, type, places, enumerators)
};
using EnumUses = std::vector<EnumUse>;
/// By owner, which is a hosted name or pattern. The enums of two owners have nothing to do with
/// each other, whatever their names are.
using EnumRecord = std::map<std::string, EnumUses>;

/// Adds the enums inside a value, whose own path is `root.name`. Leaves out those of Troupe.
void add_enum_uses(EnumUses& uses, const FieldSchema& root,
                   const std::vector<StructSchema>& structs);
/// The same for the type that `add` describes. No effect if that is null.
void add_enum_uses(EnumUses& uses, std::string root, SchemaBuilder::Add add);
/// Adds the names and paths that `recorded` lacks. No name is ever dropped, because stored values
/// may have its number.
void merge_enum_uses(EnumUses& recorded, const EnumUses& own);

/// A recorded enum of which a number has another meaning in a program.
struct EnumConflict {
  std::string owner;
  EnumUse recorded;
  EnumUse own;

  /// Eight letters. They depend only on the enumerators of the two.
  [[nodiscard]] std::string id() const;
  /// "Step in state.step of 'order/*': paid was 1 and is 2"
  [[nodiscard]] std::string why() const;
  /// "in Step, write `cancelled = 2, paid = 1`"
  [[nodiscard]] std::string cure() const;
};
using EnumConflicts = std::vector<EnumConflict>;

/// For enums of this owner. They meet the recorded ones by their paths, or else by their names.
[[nodiscard]] EnumConflicts conflicts_with_owner(const EnumRecord& record, const std::string& owner,
                                                 const EnumUses& own);
/// For enums whose owner is not known, such as those of a topic. Other programs may have namesakes.
/// So this finds a conflict only with what is clearly another version of the same enum, and only if
/// no owner agrees.
[[nodiscard]] EnumConflicts conflicts_with_any(const EnumRecord& record, const EnumUses& own);
/// For enums of a new owner, whose names these owners may have had. They may also be other classes,
/// so a conflict needs the same name of the enum, or all enumerators of one of the two.
[[nodiscard]] EnumConflicts conflicts_with_former(const EnumRecord& former, const EnumUses& own);
/// Whether the owner is this name, or a pattern that it fits.
[[nodiscard]] bool covers_name(std::string_view owner, std::string_view name);

}  // namespace troupe::base
