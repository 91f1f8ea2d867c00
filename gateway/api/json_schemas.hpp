#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/type_text.hpp"
#include "base/json/value.hpp"
#include "gateway/api/identifiers.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node::gateway {

/// The messages and replies of some kinds as JSON Schema. The kinds outlive it.
///
/// A request may leave fields out, and has no unknown ones. A reply has all fields, and a later
/// version may add some. So a struct that travels both ways has a second schema, NAMEOutput.
/// Different structs of one name get their kind before it.
class JsonSchemas {
 public:
  enum class Way : std::uint8_t { request, reply };

  explicit JsonSchemas(const std::vector<control::KindRow>& kinds);

  /// Precondition: `type` is a message or a reply of one of the kinds, and travels this way.
  [[nodiscard]] base::json::Value of(const control::KindRow& kind, const std::string& type,
                                     Way way) const;
  /// What of() refers to, for #/components/schemas.
  [[nodiscard]] base::json::Value::Object components() const;

 private:
  struct Struct {
    const control::KindRow* kind;
    const base::StructSchema* schema;
    std::string name;
    bool is_in_requests = false;
    bool is_in_replies = false;
    std::string reply_name{};
  };

  void collect(const control::KindRow& kind, std::string_view type, Way way);
  [[nodiscard]] base::json::Value of(const control::KindRow& kind, const base::FieldSchema& field,
                                     Way way) const;
  /// `type` is a part of the field's type, inside so many maps.
  [[nodiscard]] base::json::Value of(const control::KindRow& kind, const base::FieldSchema& field,
                                     const base::json::TypeText& type, std::uint32_t maps,
                                     Way way) const;
  [[nodiscard]] base::json::Value define(const Struct& one, Way way) const;

  std::vector<Struct> structs_;
  std::map<std::string, std::size_t> indexes_;  ///< in `structs_`, by the shape
  Identifiers names_;
};

}  // namespace troupe::node::gateway
