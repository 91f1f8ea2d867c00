#pragma once

#include <string_view>
#include <type_traits>
#include <typeinfo>

// The refusals of types and values that would not reach their reader whole. If the type alone shows
// that, the program does not compile. Otherwise the encoder throws std::invalid_argument.

/// Each error names the type, and shows a deleted line whose comment says how to fix the program.
namespace troupe::mistake {

// clang-format off
template <class Message>
struct MessageLeavesFieldOut {
  MessageLeavesFieldOut() = delete;  // Name all fields, also those of a base without the macro, in TROUPE_MESSAGE or TROUPE_FIELDS. Rename one that hides a base's field. To leave one out, write a codec with EncodedAs.
};

template <class Class>
struct FieldIsListedTwice {
  FieldIsListedTwice() = delete;  // List each field once. In TROUPE_STATE, `count` and `count_` are one name.
};

template <class Class>
struct BaseCannotBeReached {
  BaseCannotBeReached() = delete;  // A base that lists fields is there twice, is private to a class without the macro, or lists a bit field. Make it virtual, public or a field, and list no bit field.
};

template <class Class>
struct InheritedFieldCannotTravel {
  InheritedFieldCannotTravel() = delete;  // A base lists a field that is const, or whose type cannot travel. Remove the const, or give the type a TROUPE_MESSAGE or a codec.
};

template <class Container>
struct ContainerHasOwnFields {
  ContainerHasOwnFields() = delete;  // Only its elements would travel. Make the container a field instead of a base class, or give the class a codec.
};

template <class Container>
struct ComparatorHasFields {
  ComparatorHasFields() = delete;  // The reader would get another order. Use a comparator without fields, or a std::vector.
};

template <class Number>
struct NumberIsTooWide {
  NumberIsTooWide() = delete;  // Numbers travel with 64 bits. Use double or std::int64_t, which read what was stored, or give the type a codec.
};
// clang-format on

}  // namespace troupe::mistake

namespace troupe::base::detail {

[[noreturn, gnu::cold]] void refuse_hidden_field(const std::type_info& type,
                                                 std::string_view field);
[[noreturn, gnu::cold]] void refuse_empty_in_optional(const std::type_info& type);
[[noreturn, gnu::cold]] void refuse_wide_count();

/// For the count of a time, which has 64 bits on the wire.
template <class T>
void check_wide_number(T count) {
  using Whole = std::conditional_t<std::is_signed_v<T>, long long, unsigned long long>;
  const T sent = static_cast<std::conditional_t<std::is_floating_point_v<T>, double, Whole>>(count);
  if (sent < count || sent > count) {
    refuse_wide_count();
  }
}

}  // namespace troupe::base::detail
