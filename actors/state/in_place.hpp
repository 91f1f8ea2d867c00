#pragma once

#include <cstdint>
#include <iterator>
#include <set>
#include <string_view>
#include <type_traits>

#include "actors/state/stored_value.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors::detail {

/// Gives a value back what stored_bytes() has written of it. Unlike wire_decode(), it keeps the
/// items of maps, lists and optionals where they are. An undo leaves the actor's object alive, and
/// a coroutine or an index may point to an item that the undone handler has not removed.
template <class T>
[[nodiscard]] bool read_in_place(base::WireReader& in, T& value);

template <class Map>
[[nodiscard]] bool read_map_in_place(base::WireReader& in, Map& map) {
  std::uint32_t count = 0;
  if (!in.enter_map(count)) {
    return false;
  }
  std::set<std::string_view> wanted;
  for (std::uint32_t i = 0; i < count; ++i) {
    std::string_view text;
    typename Map::key_type key{};
    if (!in.text(text) || !base::detail::read_key(text, key)) {
      return false;
    }
    // A comparator may take two spellings for one key.
    if (const auto at = map.find(key);
        at != map.end() && base::detail::key_text(at->first) != text) {
      map.erase(at);
    }
    if (!read_in_place(in, map[std::move(key)])) {
      return false;
    }
    wanted.insert(text);
  }
  for (auto at = map.begin(); at != map.end();) {
    at = wanted.contains(base::detail::key_text(at->first)) ? std::next(at) : map.erase(at);
  }
  in.leave();
  return true;
}

template <class List>
[[nodiscard]] bool read_list_in_place(base::WireReader& in, List& list) {
  std::uint32_t count = 0;
  if (!in.enter_array(count)) {
    return false;
  }
  if constexpr (requires { list.resize(count); }) {
    list.resize(count);
  }
  for (auto& element : list) {
    if (!read_in_place(in, element)) {
      return false;
    }
  }
  in.leave();
  return true;
}

template <class Struct>
[[nodiscard]] bool read_struct_in_place(base::WireReader& in, Struct& value) {
  std::uint32_t count = 0;
  std::string_view name;
  // The same build has written them, so they come in their order.
  const bool is_read = in.enter_map(count) &&
                       base::detail::MessageFields<Struct>::visit(value, [&](auto&... fields) {
                         return ((in.text(name) && read_in_place(in, fields)) && ...);
                       });
  in.leave();
  return is_read;
}

/// Not a set, whose elements are constant, nor a std::vector<bool>.
template <class T>
concept ListOfPlaces = requires(T& list) {
  requires std::is_same_v<decltype(*list.begin()), typename T::value_type&>;
  requires base::detail::IsArray<T>::value || requires { list.resize(1); };
};

template <class T>
bool read_in_place(base::WireReader& in, T& value) {
  namespace wire = base::detail;
  if constexpr (base::HasCodec<T> || !std::is_class_v<T> || wire::BuiltinField<T>) {
    // Read below.
  } else if constexpr (wire::IsOptional<T>::value) {
    if constexpr (!wire::IsOptional<typename T::value_type>::value) {
      if (value && in.peek() != base::WireReader::Kind::nil) {
        return read_in_place(in, *value);
      }
    }
  } else if constexpr (wire::ListLike<T> || wire::IsArray<T>::value) {
    if constexpr (ListOfPlaces<T>) {
      return read_list_in_place(in, value);
    }
  } else if constexpr (wire::MapLike<T>) {
    if constexpr (requires(typename T::iterator at) { at = value.erase(at); }) {
      return read_map_in_place(in, value);
    }
  } else if constexpr (base::Message<T>) {
    return read_struct_in_place(in, value);
  }
  // Any other value is made anew, so only if it has changed.
  if constexpr (std::is_class_v<T>) {
    const base::Bytes present =
        stored_bytes([&](base::WireWriter& out) { base::wire_encode(out, value); });
    if (base::as_text(in.remaining()).starts_with(base::as_text(present))) {
      return in.skip();
    }
  }
  return base::wire_decode(in, value);
}

}  // namespace troupe::actors::detail
