#pragma once

#include <array>
#include <charconv>
#include <concepts>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/wire/field_types.hpp"
#include "base/wire/former_fields.hpp"
#include "base/wire/time_wire.hpp"
#include "base/wire/wire.hpp"

namespace troupe::base {

/// 32-bit FNV-1a (Fowler, Noll, Vo). The hash of a message's name is its type number on the wire.
[[nodiscard]] constexpr std::uint32_t fnv1a(std::string_view text) {
  std::uint32_t hash = 2166136261U;
  for (const char c : text) {
    hash = (hash ^ static_cast<std::uint8_t>(c)) * 16777619U;
  }
  return hash;
}

namespace detail {

/// The number of names in "a, b, c".
constexpr std::size_t count_names(std::string_view list) {
  std::size_t count = list.empty() ? 0 : 1;
  for (const char c : list) {
    count += c == ',' ? 1 : 0;
  }
  return count;
}

template <std::size_t N>
constexpr std::array<std::string_view, N> split_names(std::string_view list) {
  std::array<std::string_view, N> names{};
  for (std::size_t i = 0; i < N; ++i) {
    while (!list.empty() && (list.front() == ' ' || list.front() == ',')) {
      list.remove_prefix(1);
    }
    std::size_t length = 0;
    while (length < list.size() && list[length] != ',' && list[length] != ' ') {
      ++length;
    }
    names[i] = list.substr(0, length);
    list.remove_prefix(length);
  }
  return names;
}

}  // namespace detail

namespace detail {

template <class... Types>
struct TypeList {};
struct ListTypes {
  template <class... Types>
  TypeList<std::remove_const_t<Types>...> operator()(Types&...) const {
    return {};
  }
};

}  // namespace detail

/// The types of a message's fields, as a detail::TypeList in the order of TROUPE_MESSAGE.
template <Message T>
using FieldTypes = decltype(std::declval<T&>().troupe_fields()(detail::ListTypes{}));

namespace detail {

template <std::size_t i, class First, class... Rest>
constexpr auto& field_at(First& first, Rest&... rest) {
  if constexpr (i == 0) {
    return first;
  } else {
    return field_at<i - 1>(rest...);
  }
}

/// Converts to any base class of T, or to any field. Only for unevaluated expressions.
template <class T, bool is_base>
struct AnyPart {
  template <class Part>
  requires(std::is_base_of_v<Part, T> == is_base)
  operator Part() const;
};

template <class T>
constexpr bool has_base = requires { T{AnyPart<T, true>{}}; };

template <class T, std::size_t... i>
constexpr bool has_more_fields_than(std::index_sequence<i...>) {
  using Field = AnyPart<T, false>;
  return requires { T{(static_cast<void>(i), Field{})..., Field{}}; };
}

}  // namespace detail

/// Whether the struct has a field that its TROUPE_MESSAGE does not name. False for a struct with
/// constructors or a base class, where this cannot be known.
template <Message T>
constexpr bool leaves_field_out =
    std::is_aggregate_v<T> && !detail::has_base<T> &&
    detail::has_more_fields_than<T>(std::make_index_sequence<T::troupe_field_names().size()>{});

/// The memory that a value holds outside of itself, such as the characters of its strings. Does not
/// count the overhead of allocators. 0 for types whose WireCodec does not tell.
template <Serialisable T>
[[nodiscard]] std::size_t held_bytes(const T& value) {
  std::size_t bytes = 0;
  if constexpr (HasWireCodec<T>) {
    if constexpr (requires { WireCodec<T>::held_bytes(value); }) {
      bytes = WireCodec<T>::held_bytes(value);
    }
  } else if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, Bytes>) {
    bytes = value.size();
  } else if constexpr (detail::IsOptional<T>::value) {
    bytes = value ? held_bytes(*value) : 0;
  } else if constexpr (detail::IsVariant<T>::value) {
    bytes = std::visit([](const auto& held) { return held_bytes(held); }, value);
  } else if constexpr (detail::ListLike<T> || detail::IsArray<T>::value) {
    bytes = detail::IsArray<T>::value ? 0 : value.size() * sizeof(typename T::value_type);
    for (const auto& element : value) {
      bytes += held_bytes<typename T::value_type>(element);
    }
  } else if constexpr (detail::MapLike<T>) {
    for (const auto& [key, element] : value) {
      bytes += sizeof(key) + sizeof(element) + held_bytes(key) + held_bytes(element);
    }
  } else if constexpr (Message<T>) {
    value.troupe_fields()([&](const auto&... fields) { ((bytes += held_bytes(fields)), ...); });
  }
  return bytes;
}

namespace detail {

// nil cannot say which of several nested optionals is the empty one. A text does, which is no UTF-8.

inline std::string inner_empty_text(unsigned levels) {
  return "\xC1 empty optional " + std::to_string(levels);
}

/// How many optionals hold an empty one. 0 if there is a value inside.
template <class T>
unsigned levels_above_empty([[maybe_unused]] const T& value, [[maybe_unused]] unsigned above = 0) {
  if constexpr (IsOptional<T>::value) {
    return value ? levels_above_empty(*value, above + 1) : above;
  } else {
    return 0;
  }
}

/// Reads nothing, and returns false, unless such a text comes next.
template <class T>
bool read_inner_empty(WireReader& in, T& value, [[maybe_unused]] unsigned levels = 1) {
  if constexpr (IsOptional<typename T::value_type>::value) {
    WireReader ahead = in;
    std::string_view text;
    value.emplace();
    return in.peek() == WireReader::Kind::text && ahead.text(text) &&
           (text == inner_empty_text(levels) ? in.skip() : read_inner_empty(in, *value, levels + 1));
  } else {
    return false;
  }
}

}  // namespace detail

template <Serialisable T>
void wire_encode(WireWriter& out, const T& value) {
  if constexpr (HasWireCodec<T>) {
    WireCodec<T>::encode(out, value);
  } else if constexpr (std::is_same_v<T, bool>) {
    out.boolean(value);
  } else if constexpr (std::is_enum_v<T>) {
    wire_encode(out, static_cast<std::underlying_type_t<T>>(value));
  } else if constexpr (std::is_floating_point_v<T>) {
    out.floating(value);
  } else if constexpr (std::is_unsigned_v<T>) {
    out.unsigned_integer(value);
  } else if constexpr (std::is_integral_v<T>) {
    out.signed_integer(value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    out.text(value);
  } else if constexpr (std::is_same_v<T, Bytes>) {
    out.binary(value);
  } else if constexpr (detail::IsOptional<T>::value) {
    if constexpr (detail::IsOptional<typename T::value_type>::value) {
      if (const unsigned levels = detail::levels_above_empty(value); out.is_exact && levels > 0) {
        out.text(detail::inner_empty_text(levels));
        return;
      }
    }
    if (value) {
      wire_encode(out, *value);
    } else {
      out.nil();
    }
  } else if constexpr (detail::IsVariant<T>::value) {
    std::visit(
        [&out]<class Held>(const Held& held) {
          out.map(1);
          out.text(Held::troupe_message_name());
          wire_encode(out, held);
        },
        value);
  } else if constexpr (detail::ListLike<T> || detail::IsArray<T>::value) {
    out.array(value.size());
    for (const auto& element : value) {
      wire_encode<typename T::value_type>(out, element);
    }
  } else if constexpr (detail::MapLike<T>) {
    out.map(value.size());
    for (const auto& [key, element] : value) {
      if constexpr (std::is_same_v<typename T::key_type, std::string>) {
        out.text(key);
      } else {
        out.text(detail::key_text(key));
      }
      wire_encode(out, element);
    }
  } else {
    constexpr auto names = T::troupe_field_names();
    if (out.by_name) {
      out.map(names.size());
    } else {
      out.array(names.size());
    }
    value.troupe_fields()([&](const auto&... fields) {
      std::size_t i = 0;
      ((out.by_name ? out.text(names[i++]) : void(), wire_encode(out, fields)), ...);
    });
  }
}

template <Serialisable T>
[[nodiscard]] bool wire_decode(WireReader& in, T& value);

namespace detail {

/// Reads fields in order. Missing fields keep their default; additional fields of a newer sender
/// are skipped.
template <Message T>
bool decode_array(WireReader& in, T& value) {
  constexpr auto names = T::troupe_field_names();
  std::uint32_t count = 0;
  if (!in.enter_array(count)) {
    return false;
  }
  std::uint32_t read = 0;
  const bool ok = value.troupe_fields()([&](auto&... fields) {
    return ((read == count ||
             (wire_decode(in, fields) ? (++read, true) : in.fail_inside(names[read]))) &&
            ...);
  });
  for (; ok && read < count; ++read) {
    if (!in.skip()) {
      return false;
    }
  }
  in.leave();
  return ok;
}

template <class... Fields>
constexpr std::array<std::string (*)(), sizeof...(Fields)> wire_kinds(TypeList<Fields...>) {
  return {&wire_kind<Fields>...};
}

template <Message T>
bool decode_map(WireReader& in, T& value) {
  constexpr auto names = T::troupe_field_names();
  std::uint32_t count = 0;
  if (!in.enter_map(count)) {
    return false;
  }
  std::array<bool, names.size()> were_given{};
  std::vector<UnknownField> unknown;
  for (std::uint32_t i = 0; i < count; ++i) {
    std::string_view key;
    if (!in.text(key)) {
      return false;
    }
    bool is_former = false;
    if constexpr (HasFormerFields<T>) {
      static_assert(are_former_fields_of(T::former_fields, names),
                    "in former_fields, `name` is no field of the message any more, and `now` is one");
      for (const FormerField& former : T::former_fields) {
        if (former.name == key) {
          is_former = true;
          // If the bytes have both names, the present one counts.
          const auto now = std::find(names.begin(), names.end(), former.now);
          key = now != names.end() && !were_given[now - names.begin()] ? *now : key;
        }
      }
    }
    bool known = false;
    const bool ok = value.troupe_fields()([&](auto&... fields) {
      std::size_t at = 0;
      return ((names[at++] == key ? (were_given[at - 1] = known = true, wire_decode(in, fields))
                                  : true) &&
              ...);
    });
    if (!ok) {
      return in.fail_inside(key);
    }
    if (!known) [[unlikely]] {
      in.has_unknown_fields = true;
      if (in.is_stored_message && !is_former) {
        unknown.push_back({key, in});
      }
      if (!in.skip()) {
        return false;
      }
    }
  }
  in.leave();
  return unknown.empty() ||
         check_unknown_fields(
             in, unknown, {T::troupe_message_name(), names, wire_kinds(FieldTypes<T>{}), were_given});
}

template <class T>
bool decode_list(WireReader& in, T& value) {
  std::uint32_t count = 0;
  if (!in.enter_array(count)) {
    return false;
  }
  if constexpr (IsArray<T>::value) {
    value = {};
    if (count > value.size()) {
      return in.fail("at most " + std::to_string(value.size()) + " elements");
    }
  } else {
    value.clear();
  }
  for (std::uint32_t i = 0; i < count; ++i) {
    typename T::value_type element{};
    if (!wire_decode(in, element)) {
      return in.fail_inside(std::to_string(i));
    }
    if constexpr (IsArray<T>::value) {
      value[i] = std::move(element);
    } else {
      value.insert(value.end(), std::move(element));
    }
  }
  in.leave();
  return true;
}

template <MapLike T>
bool decode_entries(WireReader& in, T& value) {
  std::uint32_t count = 0;
  if (!in.enter_map(count)) {
    return false;
  }
  value.clear();
  for (std::uint32_t i = 0; i < count; ++i) {
    std::string_view text;
    if (!in.text(text)) {
      return false;
    }
    typename T::key_type key{};
    if (!read_key(text, key)) {
      return in.fail("an integer as key, got \"" + std::string{text} + '"');
    }
    if (!wire_decode(in, value[std::move(key)])) {
      return in.fail_inside(text);
    }
  }
  in.leave();
  return true;
}

template <class... T>
bool decode_variant(WireReader& in, std::variant<T...>& value) {
  std::uint32_t count = 0;
  std::string_view name;
  if (!in.enter_map(count) || (count == 1 && !in.text(name))) {
    return false;
  }
  bool is_known = false;
  const bool ok = ((T::troupe_message_name() != name ||
                    (is_known = true, wire_decode(in, value.template emplace<T>()))) &&
                   ...);
  if (!is_known) {
    return in.fail("one of " + variant_name<T...>());
  }
  in.leave();
  return ok || in.fail_inside(name);
}

}  // namespace detail

template <Serialisable T>
bool wire_decode(WireReader& in, T& value) {
  if constexpr (HasWireCodec<T>) {
    return WireCodec<T>::decode(in, value);
  } else if constexpr (std::is_same_v<T, bool>) {
    return in.boolean(value);
  } else if constexpr (std::is_enum_v<T>) {
    std::underlying_type_t<T> number{};
    if (!wire_decode(in, number)) {
      return false;
    }
    value = static_cast<T>(number);
    return true;
  } else if constexpr (std::is_floating_point_v<T>) {
    double number = 0;
    if (!in.floating(number)) {
      return false;
    }
    constexpr double most = std::numeric_limits<T>::max();
    constexpr double infinity = std::numeric_limits<double>::infinity();
    if ((number > most && number < infinity) || (number < -most && number > -infinity)) {
      return in.fail("float of 32 bits");
    }
    value = static_cast<T>(number);
    return true;
  } else if constexpr (std::is_unsigned_v<T>) {
    std::uint64_t number = 0;
    if (!in.unsigned_integer(number, std::numeric_limits<T>::max())) {
      return false;
    }
    value = static_cast<T>(number);
    return true;
  } else if constexpr (std::is_integral_v<T>) {
    std::int64_t number = 0;
    if (!in.signed_integer(number, std::numeric_limits<T>::min(), std::numeric_limits<T>::max())) {
      return false;
    }
    value = static_cast<T>(number);
    return true;
  } else if constexpr (std::is_same_v<T, std::string>) {
    std::string_view view;
    if (!in.text(view)) {
      return false;
    }
    value = std::string{view};  // for a new string this is quicker than assign()
    return true;
  } else if constexpr (std::is_same_v<T, Bytes>) {
    ByteView view;
    if (!in.binary(view)) {
      return false;
    }
    value.assign(view.begin(), view.end());
    return true;
  } else if constexpr (detail::IsOptional<T>::value) {
    if (in.peek() == WireReader::Kind::nil) {
      value.reset();
      return in.nil();
    }
    if constexpr (detail::IsOptional<typename T::value_type>::value) {
      if (detail::read_inner_empty(in, value)) {
        return true;
      }
    }
    return wire_decode(in, value.emplace());
  } else if constexpr (detail::IsVariant<T>::value) {
    return detail::decode_variant(in, value);
  } else if constexpr (detail::ListLike<T> || detail::IsArray<T>::value) {
    return detail::decode_list(in, value);
  } else if constexpr (detail::MapLike<T>) {
    return detail::decode_entries(in, value);
  } else {
    return in.peek() == WireReader::Kind::map ? detail::decode_map(in, value)
                                              : detail::decode_array(in, value);
  }
}

/// Encodes one value as a whole message body.
template <Serialisable T>
[[nodiscard]] Bytes to_wire(const T& value) {
  WireWriter writer;
  wire_encode(writer, value);
  return writer.take();
}

/// Encodes structs as maps by field name, for readers without the schema.
template <Serialisable T>
[[nodiscard]] Bytes to_wire_by_name(const T& value) {
  WireWriter writer;
  writer.by_name = true;
  wire_encode(writer, value);
  return writer.take();
}

namespace detail {

template <Serialisable T>
Result<T> read_whole(WireReader& reader) {
  T value{};
  if (!wire_decode(reader, value)) {
    return reader.error();
  }
  if (!reader.at_end()) {
    return Error{Errc::malformed, std::to_string(reader.remaining_bytes()) + " bytes too many"};
  }
  return value;
}

}  // namespace detail

/// Decodes a whole body. Fails if bytes are left over.
template <Serialisable T>
[[nodiscard]] Result<T> from_wire(ByteView bytes, const void* context = nullptr) {
  WireReader reader{bytes, context};
  return detail::read_whole<T>(reader);
}

/// The same for a stored message; see WireReader::is_stored_message.
template <Serialisable T>
[[nodiscard]] Result<T> from_stored(ByteView bytes, const void* context = nullptr) {
  WireReader reader{bytes, context};
  reader.is_stored_message = true;
  return detail::read_whole<T>(reader);
}

}  // namespace troupe::base

/// Makes a struct a message. Write it at the end of the struct, with the struct's name and all its
/// fields. You may add fields at the end later, with a default value: old and new nodes
/// still understand each other. To rename one, see FormerField.
#define TROUPE_MESSAGE(Name, ...)                                                            \
  static constexpr std::string_view troupe_message_name() { return #Name; }                  \
  static constexpr auto troupe_field_names() {                                               \
    return ::troupe::base::detail::split_names<::troupe::base::detail::count_names(          \
        "" #__VA_ARGS__)>("" #__VA_ARGS__);                                                  \
  }                                                                                          \
  auto troupe_fields() {                                                                     \
    return [&](auto&& troupe_visit) -> decltype(auto) { return troupe_visit(__VA_ARGS__); }; \
  }                                                                                          \
  auto troupe_fields() const {                                                               \
    return [&](auto&& troupe_visit) -> decltype(auto) { return troupe_visit(__VA_ARGS__); }; \
  }
