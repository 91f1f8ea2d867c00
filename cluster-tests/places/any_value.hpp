#pragma once

#include <any>
#include <array>
#include <limits>
#include <map>
#include <string>
#include <typeinfo>
#include <utility>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/random.hpp"
#include "base/wire/schema.hpp"

namespace troupe::places {

/// A value of any type that may travel. On the wire it is the name of that type, and the value. So
/// the actors of the table are compiled once, and not for each type. Not thread-safe.
class AnyValue {
 public:
  AnyValue() : AnyValue(of(false)) {}
  template <class T>
  static AnyValue of(T value) {
    static_cast<void>(&is_enrolled<T>);
    return {&operations_of<T>, Field<T>{std::move(value)}};
  }

  bool operator==(const AnyValue& other) const {
    return operations_ == other.operations_ && operations_->are_equal(value_, other.value_);
  }
  void encode(base::WireWriter& out) const {
    out.array(2);
    out.text(value_.type().name());
    operations_->encode(out, value_);
  }
  bool decode(base::WireReader& in) {
    std::uint32_t count = 0;
    std::string name;
    if (!in.enter_array(count) || !base::wire_decode(in, name)) {
      return false;
    }
    operations_ = types().at(name);
    const bool ok = operations_->decode(in, value_);
    in.leave();
    return ok;
  }

  /// Prints it as the command line prints a reply, and reads that text as it reads a message.
  [[nodiscard]] base::Result<AnyValue> through_json() const {
    base::WireWriter out;
    out.by_name = true;
    operations_->encode(out, value_);
    const auto shown = base::json::decode_reply(out.written());
    if (!shown.ok()) {
      return shown.error();
    }
    base::json::Structs structs;
    const std::string name = operations_->describe(structs);
    auto body = base::json::encode_compact(
        structs, name, base::json::parse_json(base::json::to_json(*shown)).value());
    if (!body.ok()) {
      return body.error();
    }
    AnyValue read{operations_, {}};
    const base::Bytes bytes = std::move(*body).full();
    if (base::WireReader in{bytes}; !operations_->decode(in, read.value_)) {
      return in.error();
    }
    return read;
  }

 private:
  template <class T>
  struct Field {
    T value{};
    TROUPE_MESSAGE(Field, value)
  };
  struct Operations {
    bool (*are_equal)(const std::any&, const std::any&);
    void (*encode)(base::WireWriter&, const std::any&);
    bool (*decode)(base::WireReader&, std::any&);
    std::string (*describe)(base::json::Structs&);
  };
  template <class T>
  struct Typed {
    static bool are_equal(const std::any& a, const std::any& b) {
      return std::any_cast<Field<T>>(&a)->value == std::any_cast<Field<T>>(&b)->value;
    }
    static void encode(base::WireWriter& out, const std::any& value) {
      base::wire_encode(out, *std::any_cast<Field<T>>(&value));
    }
    static bool decode(base::WireReader& in, std::any& value) {
      return base::wire_decode(in, value.emplace<Field<T>>());
    }
  };
  template <class T>
  static constexpr Operations operations_of{&Typed<T>::are_equal, &Typed<T>::encode,
                                            &Typed<T>::decode, &base::schema_of<Field<T>>};

  AnyValue(const Operations* operations, std::any value)
      : operations_(operations), value_(std::move(value)) {}

  /// Filled before main(), because a worker's process reads types that it has never made.
  static std::map<std::string, const Operations*>& types() {
    static std::map<std::string, const Operations*> all;
    return all;
  }
  static bool enrol(const std::type_info& type, const Operations& operations) noexcept {
    return types().emplace(type.name(), &operations).second;
  }
  template <class T>
  static inline const bool is_enrolled = enrol(typeid(Field<T>), operations_of<T>);

  const Operations* operations_;
  std::any value_;
};

/// A random value, with many extremes. A struct with base classes or a codec has its own
/// `static T draw(base::Random&)`, so that this does not depend on what is tested.
template <class T>
T draw(base::Random& random, int depth = 0) {
  namespace wire = base::detail;
  T value{};
  if constexpr (requires { T::draw(random); }) {
    value = T::draw(random);
  } else if constexpr (std::is_same_v<T, bool>) {
    value = random.chance(0.5);
  } else if constexpr (std::is_arithmetic_v<T>) {
    using Limits = std::numeric_limits<T>;
    const auto some = static_cast<T>(static_cast<std::int64_t>(random.next()) >> random.below(64));
    const std::array<T, 3> extremes{Limits::lowest(), Limits::max(), Limits::denorm_min()};
    value = random.chance(0.3) ? extremes.at(random.below(3)) : static_cast<T>(some / 3);
  } else if constexpr (std::is_enum_v<T>) {
    value = T{draw<std::underlying_type_t<T>>(random)};
  } else if constexpr (std::is_same_v<T, std::string>) {
    value = std::array<T, 4>{"", "tea", T{'a', '\0', 'b'}, "😀\n\""}.at(random.below(4));
  } else if constexpr (requires { value.time_since_epoch(); }) {
    value = T{draw<typename T::duration>(random)};
  } else if constexpr (requires { typename T::period; }) {
    value = T{draw<typename T::rep>(random)};
  } else if constexpr (base::Message<T>) {
    value.troupe_fields()(
        [&]<class... F>(F&... all) { ((all = draw<F>(random, depth + 1)), ...); });
  } else if constexpr (wire::IsVariant<T>::value) {
    [&]<class... Held>(std::variant<Held...>& chosen) {
      chosen = std::array{T{draw<Held>(random, depth)}...}.at(random.below(sizeof...(Held)));
    }(value);
  } else if constexpr (wire::IsArray<T>::value) {
    value.back() = draw<typename T::value_type>(random, depth);
  } else if constexpr (requires { std::tuple_size<T>::value; }) {
    std::apply([&]<class... F>(F&... all) { ((all = draw<F>(random, depth)), ...); }, value);
  } else {
    for (auto count = depth < 4 ? random.below(4) : 0; count > 0; --count) {
      if constexpr (wire::IsOptional<T>::value) {
        value.emplace(draw<typename T::value_type>(random, depth));
      } else if constexpr (wire::MapLike<T>) {
        const auto key = draw<typename T::key_type>(random, depth);
        value[key] = draw<typename T::mapped_type>(random, depth);
      } else {
        value.insert(value.end(), draw<typename T::value_type>(random, depth));
      }
    }
  }
  return value;
}

/// Looks like a list of itself, as a document of JSON does, but has a codec.
struct Document : std::vector<Document> {
  std::string text;

  bool operator==(const Document& other) const { return text == other.text; }
  static Document draw(base::Random& random) { return {{}, places::draw<std::string>(random)}; }
};

}  // namespace troupe::places

template <>
struct troupe::base::WireCodec<troupe::places::AnyValue> {
  static std::string_view schema() { return "any"; }
  static void encode(WireWriter& out, const places::AnyValue& value) { value.encode(out); }
  static bool decode(WireReader& in, places::AnyValue& value) { return value.decode(in); }
};

template <>
struct troupe::base::WireCodec<troupe::places::Document> {
  static std::string_view schema() { return "string"; }
  static void encode(WireWriter& out, const places::Document& value) { out.text(value.text); }
  static bool decode(WireReader& in, places::Document& value) {
    return wire_decode(in, value.text);
  }
};
