#pragma once

// Makes types of other libraries travel; see docs/messages.md. Installed as <troupe/codec.hpp>.

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/wire/message.hpp"
#include "base/wire/schema.hpp"

namespace troupe {

using base::Bytes;

/// The base of a base::WireCodec that converts its type to a `Form`, which can travel:
///
///   template <>
///   struct troupe::base::WireCodec<Url> : troupe::EncodedAs<std::string> {
///     static std::string to(const Url& url) { return url.text(); }
///     static Url from(const std::string& text) { return Url::parse(text); }
///   };
///
/// The bytes, the schema and the JSON are those of the form. from() may throw to reject a value.
template <class Form>
struct EncodedAs {
  using TroupeForm = Form;

  static std::string schema() { return base::detail::wire_kind<Form>(); }
  template <class T>
  static void encode(base::WireWriter& out, const T& value) {
    base::wire_encode<Form>(out, base::CodecOf<T>::to(value));
  }
  template <class T>
  static bool decode(base::WireReader& in, T& value) {
    Form form{};
    if (!base::wire_decode(in, form)) {
      return false;
    }
    try {
      value = base::CodecOf<T>::from(std::move(form));
    } catch (const std::exception& error) {
      // A sender's bad value must not crash its receiver.
      return in.fail(std::string{"a valid value: "} + error.what());
    }
    return true;
  }
};

}  // namespace troupe

namespace troupe::base::detail {

/// TROUPE_FIELDS specialises this.
template <class T>
struct FieldList;

/// A message whose fields are those of a T. So all rules of messages hold for that.
template <class T>
struct FieldsView {
  T* object;

  static constexpr std::string_view troupe_message_name() { return FieldList<T>::name; }
  static constexpr auto troupe_field_names() { return FieldList<T>::names; }
  [[nodiscard]] auto troupe_fields() const {
    return [this](auto&& take) -> decltype(auto) { return FieldList<T>::visit(object, take); };
  }
  auto visit_constant(auto take) const {
    return FieldList<T>::visit(static_cast<const T*>(object), take);
  }
};

/// "Box" for "lib::Box<std::string>", as TROUPE_MESSAGE would name it.
constexpr std::string_view bare_name(std::string_view type) {
  std::size_t end = 0;
  while (end < type.size() && type[end] != '<' && type[end] != ' ') {
    ++end;
  }
  return member_name(type.substr(0, end));
}

// NOLINTBEGIN(*-avoid-c-arrays): the structs of C libraries have them

/// A C array travels as a std::array does.
template <WritablePart T, std::size_t size>
struct DefaultCodec<T[size]> {
  using TroupeForm = std::array<T, size>;

  static std::string_view schema() { return "list"; }
  static void encode(WireWriter& out, const T (&all)[size]) {
    out.array(size);
    for (const T& element : all) {
      base::wire_encode(out, element);
    }
  }
  static bool decode(WireReader& in, T (&all)[size]) {
    std::uint32_t count = 0;
    if (!in.enter_array(count) || count > size) {
      return in.fail("at most " + std::to_string(size) + " elements");
    }
    for (std::size_t i = 0; i < size; ++i) {
      T element{};
      if (i < count && !base::wire_decode(in, element)) {
        return in.fail_inside(std::to_string(i));
      }
      std::swap(all[i], element);  // it may be an array, which cannot be assigned
    }
    in.leave();
    return true;
  }
  static std::size_t held_bytes(const T (&all)[size]) {
    std::size_t bytes = 0;
    for (const T& element : all) {
      bytes += base::held_bytes(element);
    }
    return bytes;
  }
};

// NOLINTEND(*-avoid-c-arrays)

/// The iterators of some maps, such as Qt's, give no keys. These need a codec of the program.
template <class T>
concept MapOfPairs = MapLike<T> && requires(const T& map) {
  { map.begin()->first } -> std::convertible_to<typename T::key_type>;
  { map.begin()->second } -> std::convertible_to<typename T::mapped_type>;
};

template <MapOfPairs T>
std::size_t held_by_entries(const T& map) {
  std::size_t bytes = map.size() * sizeof(*map.begin());
  for (const auto& [key, value] : map) {
    bytes += base::held_bytes(key) + base::held_bytes(value);
  }
  return bytes;
}

/// A text, an integer or an enum, or a type that EncodedAs converts to one, also in several steps.
template <class T>
inline constexpr bool is_simple_key = MapKey<T>;
template <HasForm T>
inline constexpr bool is_simple_key<T> =
    MapKey<T> || is_simple_key<typename CodecOf<T>::TroupeForm>;
template <class T>
concept SimpleKey = is_simple_key<T>;

/// A map whose keys have a codec travels as one with the forms of these keys.
template <MapLike T>
  requires(!MapKey<typename T::key_type> && SimpleKey<typename T::key_type> &&
           WritablePart<typename T::mapped_type> && MapOfPairs<T>)
struct DefaultCodec<T>
    : EncodedAs<
          std::map<typename CodecOf<typename T::key_type>::TroupeForm, typename T::mapped_type>> {
  using KeyCodec = CodecOf<typename T::key_type>;
  using Form = std::map<typename KeyCodec::TroupeForm, typename T::mapped_type>;

  static Form to(const T& map) {
    Form form;
    for (const auto& [key, value] : map) {
      if (!form.try_emplace(KeyCodec::to(key), value).second) {
        throw std::invalid_argument{"the codec of " + qualified_name(typeid(key)) +
                                    " makes two keys of a map equal, so one would be lost"};
      }
    }
    return form;
  }
  static T from(Form form) {
    T map;
    for (auto& [key, value] : form) {
      map[KeyCodec::from(typename Form::key_type(key))] = std::move(value);
    }
    return map;
  }
  static std::size_t held_bytes(const T& map) { return held_by_entries(map); }
};

template <class T>
inline constexpr bool is_compound_key = false;
template <SimpleKey A, SimpleKey B>
inline constexpr bool is_compound_key<std::pair<A, B>> = true;
template <SimpleKey... Parts>
inline constexpr bool is_compound_key<std::tuple<Parts...>> = true;

/// JSON has only texts as keys, so a map with pairs or tuples as keys is a list of its entries.
template <MapLike T>
  requires(is_compound_key<typename T::key_type> && !SimpleKey<typename T::key_type> &&
           WritablePart<typename T::mapped_type> && MapOfPairs<T>)
struct DefaultCodec<T>
    : EncodedAs<std::vector<std::pair<typename T::key_type, typename T::mapped_type>>> {
  using Entry = std::pair<typename T::key_type, typename T::mapped_type>;

  static std::vector<Entry> to(const T& map) {
    std::vector<Entry> entries(map.begin(), map.end());
    // Equal maps must have equal bytes, so the order must not depend on a hash.
    std::ranges::sort(entries, std::less<>{}, &Entry::first);
    return entries;
  }
  static T from(std::vector<Entry> entries) {
    T map;
    for (Entry& entry : entries) {
      map[std::move(entry.first)] = std::move(entry.second);
    }
    return map;
  }
  static bool decode(WireReader& in, T& map) {
    WireReader header{in.remaining(), nullptr, {.elements_max = UINT32_MAX}};
    if (!EncodedAs<std::vector<Entry>>::decode(in, map)) {
      return false;
    }
    if (std::uint32_t count = 0; in.notes != nullptr && header.enter_array(count)) {
      in.note_map(WireReader::Note::keyed_list, header.position(),
                  static_cast<std::size_t>(map.size()) < count);
    }
    return true;
  }
  static std::size_t held_bytes(const T& map) { return held_by_entries(map); }
};

/// What has_unlisted_field() needs to know of a struct with TROUPE_FIELDS.
template <class T>
struct ForeignListing {
  using Macro = ForeignListing;
  using All = OwnFieldTypes<FieldsView<T>>;
  using Own = All;

  static constexpr auto visit(const T& object, const auto& take) {
    return FieldList<T>::visit(std::addressof(object), take);
  }
  static constexpr bool names_members() { return are_whole_members(FieldList<T>::names); }
  static constexpr void check_bases() {}
};

template <class T>
  requires requires { FieldList<T>::name; }
struct DefaultCodec<T> {
  using TroupeForm = FieldsView<T>;
  using TroupeParts = TypeList<FieldsView<T>>;
  static_assert(!has_unlisted_field<T, ForeignListing<T>>(),
                "name all fields in TROUPE_FIELDS; to leave one out, write a codec with EncodedAs");

  static std::string_view schema() { return "map"; }
  static void encode(WireWriter& out, const T& value) { base::wire_encode(out, view_of(value)); }
  static bool decode(WireReader& in, T& value) {
    TroupeForm view = view_of(value);
    return base::wire_decode(in, view);
  }
  static std::size_t held_bytes(const T& value) { return base::held_bytes(view_of(value)); }

 private:
  /// Only decode() writes through a view.
  static TroupeForm view_of(const T& value) { return {const_cast<T*>(std::addressof(value))}; }
};

struct NoAlternative {
  TROUPE_MESSAGE(none)
};
template <>
struct DefaultCodec<std::monostate> : EncodedAs<NoAlternative> {
  static NoAlternative to(std::monostate /*empty*/) { return {}; }
  static std::monostate from(NoAlternative /*empty*/) { return {}; }
};

/// The name of a struct, or else the kind of the value, such as "int" or "list". Stored variants
/// have these names, so they must not change.
template <class T>
std::string alternative_name() {
  if constexpr (Message<T>) {
    return std::string{T::troupe_message_name()};
  } else if constexpr (HasForm<T>) {
    return alternative_name<typename CodecOf<T>::TroupeForm>();
  } else {
    const std::string kind = wire_kind<T>();
    return kind.starts_with('?') ? "optional" : kind.substr(0, kind.find('<'));
  }
}

/// A variant with other alternatives than messages. Like one of messages, it is a map from the name
/// of its alternative to the value.
template <WritablePart... Held>
  requires(!(Message<Held> && ...))
struct DefaultCodec<std::variant<Held...>> {
  using Variant = std::variant<Held...>;
  using TroupeParts = TypeList<Held...>;

  static std::string_view schema() { return "map"; }
  static std::string describe(SchemaBuilder& builder) {
    std::string name;
    (name.append(alternative_name<Held>()).push_back('|'), ...);
    if (sizeof...(Held) > 1) {  // else it would be the name of its alternative
      name.pop_back();
    }
    return builder.add_struct(typeid(Variant), name, tags(), TroupeParts{}, true);
  }
  static void encode(WireWriter& out, const Variant& value) {
    std::visit(
        [&](const auto& held) {
          out.map(1);
          out.text(tags()[value.index()]);
          base::wire_encode(out, held);
        },
        value);
  }
  static bool decode(WireReader& in, Variant& value) {
    std::uint32_t count = 0;
    std::string_view tag;
    if (!in.enter_map(count) || (count == 1 && !in.text(tag))) {
      return false;
    }
    const std::size_t index = find_namesake(in, value, tags(), tag);
    if (index == std::variant_npos) {
      return in.fail("one of " + tags().text());
    }
    const bool ok = decode_alternative(in, value, index, std::index_sequence_for<Held...>{});
    in.leave();
    return ok || in.fail_inside(tag);
  }
  static std::size_t held_bytes(const Variant& value) {
    return std::visit([](const auto& held) { return base::held_bytes(held); }, value);
  }

 private:
  static const VariantTags& tags() {
    // Never destroyed, because a static node may still send while the program ends.
    static const auto* const all =
        new VariantTags{VariantTags::Alternative{alternative_name<Held>(), &typeid(Held)}...};
    return *all;
  }
};

}  // namespace troupe::base::detail

// The preprocessor has no loops. Each scan of the text handles one more field, and these make over
// 256 scans.
#define TROUPE_DETAIL_SCAN1(...) __VA_ARGS__
#define TROUPE_DETAIL_SCAN4(...) \
  TROUPE_DETAIL_SCAN1(TROUPE_DETAIL_SCAN1(TROUPE_DETAIL_SCAN1(TROUPE_DETAIL_SCAN1(__VA_ARGS__))))
#define TROUPE_DETAIL_SCAN16(...) \
  TROUPE_DETAIL_SCAN4(TROUPE_DETAIL_SCAN4(TROUPE_DETAIL_SCAN4(TROUPE_DETAIL_SCAN4(__VA_ARGS__))))
#define TROUPE_DETAIL_SCAN64(...) \
  TROUPE_DETAIL_SCAN16(           \
      TROUPE_DETAIL_SCAN16(TROUPE_DETAIL_SCAN16(TROUPE_DETAIL_SCAN16(__VA_ARGS__))))
#define TROUPE_DETAIL_SCAN(...) \
  TROUPE_DETAIL_SCAN64(         \
      TROUPE_DETAIL_SCAN64(TROUPE_DETAIL_SCAN64(TROUPE_DETAIL_SCAN64(__VA_ARGS__))))
#define TROUPE_DETAIL_CALL ()
#define TROUPE_DETAIL_MEMBERS_AGAIN() TROUPE_DETAIL_MEMBERS
#define TROUPE_DETAIL_MEMBERS(field, ...) \
  object->field __VA_OPT__(, TROUPE_DETAIL_MEMBERS_AGAIN TROUPE_DETAIL_CALL(__VA_ARGS__))

// NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses

/// Makes a struct that you cannot edit a field of messages, replies and states. Write it outside of
/// any namespace, before the first such use, with all fields, also the inherited ones:
///
///   TROUPE_FIELDS(fleet::Fix, lat, lon, at)
///
/// The bytes are those of a struct with TROUPE_MESSAGE(Fix, lat, lon, at).
#define TROUPE_FIELDS(Type, ...)                                                        \
  template <>                                                                           \
  struct troupe::base::detail::FieldList<Type> {                                        \
    static constexpr std::string_view name = bare_name(#Type);                          \
    static constexpr auto names = split_names<count_names(#__VA_ARGS__)>(#__VA_ARGS__); \
    static constexpr decltype(auto) visit(auto* object, auto& take) {                   \
      return take(TROUPE_DETAIL_SCAN(TROUPE_DETAIL_MEMBERS(__VA_ARGS__, )));            \
    }                                                                                   \
  };

// NOLINTEND(bugprone-macro-parentheses)
