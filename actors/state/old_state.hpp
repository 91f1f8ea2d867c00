#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "actors/state/stored_value.hpp"

namespace troupe::actors {

namespace detail {

/// A field has the same name with and without the underscore of a private member.
constexpr std::string_view state_name(std::string_view field) {
  return field.ends_with('_') ? field.substr(0, field.size() - 1) : field;
}

}  // namespace detail

/// A state that an earlier version of the class has stored. To retype or move a field, raise the
/// version, which is 1 unless the class says otherwise:
///
///   static constexpr int state_version = 2;
///   void on_upgrade(const troupe::OldState& old) { id_ = std::to_string(old.get<int>("id")); }
///
/// on_upgrade() runs before on_start(), when the fields that still fit have their stored values.
/// The result is stored with the next change. From then on, older programs do not start the actor.
class OldState {
 public:
  using Names = std::set<std::string, std::less<>>;
  /// Returns no bytes if the field is not stored.
  using Find = std::function<base::Bytes(std::string_view field)>;

  OldState(int version, Find find, Names& taken, const void* context)
      : version_(version), find_(std::move(find)), taken_(taken), context_(context) {}

  [[nodiscard]] int version() const { return version_; }
  [[nodiscard]] bool has(std::string_view field) const {
    return !find_(detail::state_name(field)).empty();
  }
  /// Reads a field with its old type, and a StoredMap as a std::map. The old value leaves the
  /// state. Throws std::runtime_error if the field is not stored, or a T would not hold it whole.
  template <base::Serialisable T>
  [[nodiscard]] T get(std::string_view field) const {
    T value{};
    using Codec = base::detail::ErasedCodec<T>;
    read(field, std::addressof(value), &Codec::read, &Codec::write, base::detail::MapLike<T>);
    return value;
  }
  /// Gives up what the class cannot read of this field.
  void drop(std::string_view field) const { taken_.emplace(detail::state_name(field)); }

 private:
  void read(std::string_view field, void* value, base::detail::ReadValue decode,
            base::detail::WriteValue encode, bool is_map) const;

  int version_;
  Find find_;
  Names& taken_;
  const void* context_;
};

}  // namespace troupe::actors
