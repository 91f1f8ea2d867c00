#pragma once

#include <array>
#include <charconv>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::base {

class WireReader;

/// A struct that names its fields with TROUPE_MESSAGE.
template <class T>
concept Message = requires(T& value) {
  { T::troupe_message_name() } -> std::convertible_to<std::string_view>;
  value.troupe_fields();
  T::troupe_field_names();
};

namespace detail {

template <class... Types>
struct TypeList {};

template <class T>
struct IsOptional : std::false_type {};
template <class T>
struct IsOptional<std::optional<T>> : std::true_type {};
template <class T>
struct IsVariant : std::false_type {};
template <class... T>
struct IsVariant<std::variant<T...>> : std::true_type {};

/// std::map, std::unordered_map, and all that is used like them.
template <class T>
concept MapLike = requires(T& map, typename T::key_type key) {
  typename T::mapped_type;
  map[key];
};
/// std::vector, std::deque, std::set, std::unordered_set, and all that is used like them.
template <class T>
concept ListLike = requires(T& list, typename T::value_type element) {
  list.insert(list.end(), std::move(element));
  list.clear();
} && !requires {
  typename T::mapped_type;
} && !requires {
  typename T::traits_type;  // of a text
};
template <class T>
struct IsArray : std::false_type {};
template <class T, std::size_t size>
struct IsArray<std::array<T, size>> : std::true_type {};

/// The type itself, or that of an enum's numbers.
template <class T>
using NumberOf = typename std::conditional_t<std::is_enum_v<T>, std::underlying_type<T>,
                                             std::type_identity<T>>::type;

/// These have a sign on x86, and none on ARM. Each build reads the numbers of both.
template <class T>
concept EitherSign = std::is_same_v<T, char> || std::is_same_v<T, wchar_t>;
template <EitherSign T>
inline constexpr std::int64_t either_sign_min = -(std::int64_t{1} << (8 * sizeof(T) - 1));
template <EitherSign T>
inline constexpr std::int64_t either_sign_max = (std::int64_t{1} << (8 * sizeof(T))) - 1;

/// A map's key travels as text.
template <class T>
concept MapKey = std::is_same_v<T, std::string> || std::is_enum_v<T> ||
    (std::is_integral_v<T> && !std::is_same_v<T, bool>);

template <MapKey Key>
std::string key_text(const Key& key) {
  if constexpr (std::is_enum_v<Key>) {
    return std::to_string(static_cast<std::underlying_type_t<Key>>(key));
  } else if constexpr (std::is_integral_v<Key>) {
    return std::to_string(key);
  } else {
    return key;
  }
}

template <MapKey Key>
bool read_key(std::string_view text, Key& key) {
  if constexpr (std::is_enum_v<Key>) {
    std::underlying_type_t<Key> number{};
    const bool ok = read_key(text, number);
    key = static_cast<Key>(number);
    return ok;
  } else if constexpr (EitherSign<Key>) {
    std::int64_t number = 0;
    const bool ok = read_key(text, number);
    key = static_cast<Key>(number);
    return ok && number >= either_sign_min<Key> && number <= either_sign_max<Key>;
  } else if constexpr (std::is_integral_v<Key>) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), key);
    return error == std::errc{} && end == text.data() + text.size();
  } else {
    key.assign(text);
    return true;
  }
}

}  // namespace detail

/// Specialise this to make a type a field of messages, replies and states; see docs/messages.md:
///   static std::string_view schema();
///   static void encode(WireWriter&, const T&);
///   static bool decode(WireReader&, T&);
/// If its values hold memory that the byte limits of mailboxes should count, add:
///   static std::size_t held_bytes(const T&);
template <class T>
struct WireCodec;

template <class T>
concept HasWireCodec = requires { WireCodec<T>::schema(); };

namespace detail {

/// Troupe's codecs for types of other libraries. They are no specialisations of WireCodec, because
/// programs have their own for these types, which would then be redefined or ambiguous.
template <class T>
struct DefaultCodec;

}  // namespace detail

template <class T>
concept HasCodec = HasWireCodec<T> || requires { detail::DefaultCodec<T>::schema(); };
/// The program's codec wins, so its stored bytes and its shape numbers stay.
template <class T>
using CodecOf = std::conditional_t<HasWireCodec<T>, WireCodec<T>, detail::DefaultCodec<T>>;

namespace detail {

/// The codec writes a value of the type `TroupeForm`, and so has its schema.
template <class T>
concept HasForm = HasCodec<T> && requires { typename CodecOf<T>::TroupeForm; };
/// The codec only puts one list or map around values of the types in `TroupeParts`, a TypeList.
template <class T>
concept HasParts = HasCodec<T> && requires { typename CodecOf<T>::TroupeParts; };

}  // namespace detail

/// The types that a field or a reply may have:
///
/// - bool, integers, floats, enums, std::string and Bytes
/// - std::chrono::duration, and time points of std::chrono::system_clock
/// - std::optional, std::vector, std::array, std::deque, std::set and std::unordered_set of these
/// - std::pair and std::tuple of these
/// - std::map and std::unordered_map, with texts, integers or enums as keys
/// - structs with TROUPE_MESSAGE, and std::variant of such structs
/// - references to actors, and types with a WireCodec
template <class T>
struct IsSerialisable;

namespace detail {

template <class T>
struct HasKnownShape : std::bool_constant<std::is_arithmetic_v<T> || std::is_enum_v<T> ||
                                          std::is_same_v<T, std::string> || Message<T>> {};
template <class T>
struct HasKnownShape<std::optional<T>> : IsSerialisable<T> {};
/// A document, such as one of JSON, may look like a list of itself.
template <ListLike T>
struct HasKnownShape<T> : std::conditional_t<std::is_same_v<T, typename T::value_type>,
                                             std::false_type, IsSerialisable<typename T::value_type>> {
};
template <class T, std::size_t size>
struct HasKnownShape<std::array<T, size>> : IsSerialisable<T> {};
template <MapLike T>
struct HasKnownShape<T> : std::bool_constant<MapKey<typename T::key_type> &&
                                             IsSerialisable<typename T::mapped_type>::value> {};
template <class... T>
struct HasKnownShape<std::variant<T...>> : std::bool_constant<(Message<T> && ...)> {};

}  // namespace detail

/// A codec wins, so nothing looks into a type that has one.
template <class T>
struct IsSerialisable
    : std::conditional_t<HasCodec<T>, std::true_type, detail::HasKnownShape<T>> {};

template <class T>
concept Serialisable = IsSerialisable<T>::value;

namespace detail {

/// "Circle|Square". A schema describes a variant as a struct with this name, of which one field is
/// given: the name of the alternative.
template <Message First, Message... Rest>
std::string variant_name() {
  std::string name{First::troupe_message_name()};
  ((name += '|', name += Rest::troupe_message_name()), ...);
  return name;
}

/// The name in C++, such as "shop::Changed<std::string>". GCC and Clang give the same one.
[[nodiscard]] std::string qualified_name(const std::type_info& type);

/// The names of a variant's alternatives in the bytes. That is the name in TROUPE_MESSAGE, unless
/// several have the same. These get their names in C++, without the namespaces that they share.
/// So the order of the alternatives never matters.
class VariantTags {
 public:
  struct Alternative {
    std::string_view name;
    const std::type_info* type;
  };

  VariantTags(std::initializer_list<Alternative> alternatives);

  [[nodiscard]] const std::string& operator[](std::size_t index) const { return all_[index].tag; }
  /// The alternatives that a tag may mean. Its writer may have had more namesakes, or fewer.
  [[nodiscard]] std::vector<std::size_t> find(std::string_view tag) const;
  using Decode = bool (*)(WireReader& in, void* variant, std::size_t index);
  /// The one of these that the next value of `in` fits, or std::variant_npos. Changes `scratch`.
  [[nodiscard]] std::size_t choose(std::string_view tag, const WireReader& in, void* scratch,
                                   Decode decode) const;
  /// "Circle|Square"
  [[nodiscard]] std::string text() const;

 private:
  struct Names {
    std::string bare;
    std::string qualified;
    std::string tag;
  };
  std::vector<Names> all_;
};

template <class... T>
const VariantTags& tags_of(std::type_identity<std::variant<T...>>) {
  // Never destroyed, because a static node may still send while the program ends.
  static const auto* const tags =
      new VariantTags{VariantTags::Alternative{T::troupe_message_name(), &typeid(T)}...};
  return *tags;
}

template <class Held, class... T>
constexpr bool has_namesake(std::type_identity<std::variant<T...>>) {
  return (int{T::troupe_message_name() == Held::troupe_message_name()} + ...) > 1;
}

/// A schema describes a pair or a tuple as a struct with this name, and the fields "0", "1", and so
/// on. Released clients understand that, because any struct may travel as a list.
inline constexpr std::string_view tuple_name = "std::tuple";

/// Whether a struct of a schema, such as "std::tuple#2", is a pair or a tuple.
[[nodiscard]] bool is_tuple_name(std::string_view name);

/// The names of a tuple's fields.
struct TupleFieldNames {
  [[nodiscard]] std::string operator[](std::size_t position) const;
};

struct TupleElement {
  void* value;
  bool (*read)(WireReader& in, void* value);
};

/// Reads a list with exactly these elements, or a map of them by TupleFieldNames.
[[nodiscard]] bool read_tuple(WireReader& in, std::initializer_list<TupleElement> elements);

}  // namespace detail

}  // namespace troupe::base
