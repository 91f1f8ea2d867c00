#pragma once

#include <algorithm>
#include <array>
#include <string_view>
#include <type_traits>

#include "base/wire/field_types.hpp"

// The parts of former_names_of, in message.hpp.

namespace troupe::base::detail {

/// A field of that name is the program's own.
template <class T>
concept ListsFormerNames =
    requires { requires !std::is_member_pointer_v<decltype(&T::former_names)>; };

/// A struct inherits the list of its base, but has never had those names.
template <class T, class... Bases>
constexpr bool inherits_former_names(TypeList<Bases...> /*bases*/) {
  [[maybe_unused]] const auto is_from = []<class Base>(std::type_identity<Base>) {
    if constexpr (ListsFormerNames<Base>) {
      return static_cast<const void*>(&Base::former_names) == &T::former_names;
    } else {
      return false;
    }
  };
  return (is_from(std::type_identity<Bases>{}) || ...);
}

template <class T>
struct [[gnu::visibility("hidden")]] FormerNamesOf {
  static_assert(
      requires { std::string_view{T::former_names[0]}; },
      "write: static constexpr std::string_view former_names[] = {\"OldName\"};");
  static constexpr auto all = [] {
    std::array<std::string_view, std::size(T::former_names)> names{};
    std::copy_n(std::begin(T::former_names), names.size(), names.begin());
    return names;
  }();
};

}  // namespace troupe::base::detail
