#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "actors/state/stored_value.hpp"
#include "base/wire/message.hpp"

namespace troupe::node {

/// A codec for the structs in a batch's state. It stores one by field name as usual, but without
/// the fields that are zero or empty. That saves a third of the state of a batch with one job.
///
/// Each release reads a missing field as its initialiser. So a field with another initialiser than
/// zero is always written. So are the first `kept_fields`.
template <base::Message T, unsigned kept_fields = 0>
class SparseCodec : public actors::detail::SureCodec {
 public:
  static std::string_view schema() { return "struct"; }

  static void encode(base::WireWriter& out, const T& value) {
    static constexpr auto names = T::troupe_field_names();
    static_assert(names.size() <= 64);
    static_assert([]<class... Fields>(base::detail::TypeList<Fields...>) {
      return (actors::detail::is_always_readable<Fields>() && ...);
    }(base::FieldTypes<T>{}));
    static const std::uint64_t always_written = filled_fields(T{}) | ((1U << kept_fields) - 1);
    const std::uint64_t written = always_written | filled_fields(value);
    out.map(static_cast<std::size_t>(std::popcount(written)));
    value.troupe_fields()([&](const auto&... fields) {
      std::size_t at = 0;
      const auto write = [&](const auto& field) {
        if ((written >> at & 1U) != 0) {
          out.text(names[at]);
          base::wire_encode(out, field);
        }
        ++at;
      };
      (write(fields), ...);
    });
  }

  static bool decode(base::WireReader& in, T& value) {
    value = T{};  // a roll-back reads into the values that a handler has left
    return base::detail::decode_struct(in, value);
  }

 private:
  /// A bit for each field that is not zero or empty.
  template <class Struct>
  static std::uint64_t filled_fields(const Struct& value) {
    return value.troupe_fields()([](const auto&... fields) {
      std::uint64_t bits = 0;
      std::size_t at = 0;
      ((bits |= std::uint64_t{is_filled(fields)} << at++), ...);
      return bits;
    });
  }

  template <class Field>
  static bool is_filled(const Field& field) {
    if constexpr (base::Message<Field>) {
      return filled_fields(field) != 0;
    } else if constexpr (requires { field.empty(); }) {
      return !field.empty();
    } else {
      return field != Field{};
    }
  }
};

}  // namespace troupe::node
