#pragma once

// Makes nlohmann::json and ordered_json fields of messages, replies and states. Installed as
// <troupe/json.hpp>.

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/state/stored_value.hpp"
#include "base/wire/message.hpp"

namespace troupe::base::detail {

// NOLINTBEGIN(misc-no-recursion): limited by depth_max, and by the reader

/// Writes a document as MessagePack of the same shape. So the command line, HTTP and Python see the
/// document itself.
template <class Json>
class JsonCodec {
 public:
  static std::string_view schema() { return "any"; }

  /// Throws std::invalid_argument for a document that would not arrive equal.
  static void encode(WireWriter& out, const Json& json, std::uint32_t depth = 0) {
    if (depth > depth_max) {
      throw std::invalid_argument{"a JSON document has over " + std::to_string(depth_max) +
                                  " nested levels"};
    }
    if (json.is_object()) {
      out.map(json.size());
      for (auto member = json.begin(); member != json.end(); ++member) {
        out.text(member.key());
        encode(out, *member, depth + 1);
      }
    } else if (json.is_array()) {
      out.array(json.size());
      for (const Json& element : json) {
        encode(out, element, depth + 1);
      }
    } else {
      write_scalar(out, json);
    }
  }

  static bool decode(WireReader& in, Json& json) {
    using Kind = WireReader::Kind;
    switch (in.peek()) {
      case Kind::nil: json = nullptr; return in.nil();
      case Kind::boolean: return read<bool>(in, json);
      case Kind::integer: return read_integer(in, json);
      case Kind::floating: return read<double>(in, json);
      case Kind::text: return read<std::string>(in, json);
      case Kind::binary: return read_binary(in, json);
      case Kind::array: return read<std::vector<Json>>(in, json);
      case Kind::map: return read_object(in, json);
      case Kind::extension:
      case Kind::end: break;
    }
    return in.fail("a value of JSON");
  }

  static std::size_t held_bytes(const Json& json, std::uint32_t depth = 0) {
    if (!json.is_structured()) {
      return json.is_string()   ? text_of(json).size()
             : json.is_binary() ? json.get_binary().size()
                                : 0;
    }
    std::size_t bytes = json.size() * sizeof(Json);
    for (auto member = json.begin(); depth < depth_max && member != json.end(); ++member) {
      bytes += json.is_object() ? sizeof(std::string) + member.key().size() : 0;
      bytes += held_bytes(*member, depth + 1);
    }
    return bytes;
  }

 private:
  /// No reader takes more. A parsed text may be deep enough to overflow the stack.
  static constexpr std::uint32_t depth_max = actors::detail::stored_limits.depth_max;

  static const std::string& text_of(const Json& json) {
    return json.template get_ref<const std::string&>();
  }

  static void write_scalar(WireWriter& out, const Json& json) {
    if (json.is_null()) {
      out.nil();
    } else if (json.is_boolean()) {
      out.boolean(json.template get<bool>());
    } else if (json.is_number_unsigned()) {
      out.unsigned_integer(json.template get<std::uint64_t>());
    } else if (json.is_number_integer()) {
      out.signed_integer(json.template get<std::int64_t>());
    } else if (json.is_number_float()) {
      write_float64(out, json.template get<double>());
    } else if (json.is_string()) {
      out.text(text_of(json));
    } else if (json.is_binary() && !json.get_binary().has_subtype()) {
      out.binary(std::as_bytes(std::span{json.get_binary().data(), json.get_binary().size()}));
    } else {
      throw std::invalid_argument{
          json.is_binary()
              ? "a JSON document has bytes with a subtype; call clear_subtype()"
              : "a JSON document is the result of a failed parse; check is_discarded()"};
    }
  }

  template <class T>
  static bool read(WireReader& in, Json& json) {
    T value{};
    const bool ok = base::wire_decode(in, value);
    json = std::move(value);
    return ok;
  }

  /// As in Json::parse(), only a negative number is signed.
  static bool read_integer(WireReader& in, Json& json) {
    WireReader ahead = in;
    std::int64_t number = 0;
    return base::wire_decode(ahead, number) && number < 0 ? read<std::int64_t>(in, json)
                                                          : read<std::uint64_t>(in, json);
  }

  static bool read_binary(WireReader& in, Json& json) {
    ByteView bytes;
    if (!in.binary(bytes)) {
      return false;
    }
    json = Json::binary({});
    json.get_binary().assign(as_text(bytes).begin(), as_text(bytes).end());
    return true;
  }

  static bool read_object(WireReader& in, Json& json) {
    std::uint32_t count = 0;
    if (!in.enter_map(count)) {
      return false;
    }
    // An ordered_json would search all its members for each new one, and copy them when it grows.
    std::vector<std::pair<std::string, Json>> members;
    std::map<std::string_view, std::size_t> places;
    for (std::uint32_t i = 0; i < count; ++i) {
      std::string_view key;
      if (!in.text(key)) {
        return false;
      }
      const auto [place, is_new] = places.try_emplace(key, members.size());
      if (is_new) {
        members.emplace_back(key, nullptr);
      }
      if (!decode(in, members[place->second].second)) {
        return in.fail_inside(key);
      }
    }
    json = typename Json::object_t(std::make_move_iterator(members.begin()),
                                   std::make_move_iterator(members.end()));
    in.leave();
    return true;
  }
};

// NOLINTEND(misc-no-recursion)

template <>
struct DefaultCodec<nlohmann::json> : JsonCodec<nlohmann::json> {};
template <>
struct DefaultCodec<nlohmann::ordered_json> : JsonCodec<nlohmann::ordered_json> {};

}  // namespace troupe::base::detail
