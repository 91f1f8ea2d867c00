#include "node/control/named_values.hpp"

#include <algorithm>
#include <optional>

#include "actors/state/state_fields.hpp"
#include "base/wire/enum_names.hpp"

namespace troupe::node {

base::Result<base::Bytes> state_with_numbers(const Kinds& kinds, const control::SetState& request) {
  const auto kind = kinds.host_of(request.name);
  if (kind == nullptr || kind->type->state == nullptr) {
    return request.fields;
  }
  return base::with_enum_numbers(base::structs_of(kind->type->state->describe), "state",
                                 request.fields);
}

base::Result<base::Bytes> published_body(const Kinds& kinds, const control::Publish& request) {
  std::optional<base::Result<base::Bytes>> body;
  bool is_ambiguous = false;
  for (const auto& kind : kinds.all()) {
    const control::KindRow& row = kind->description;
    if (std::ranges::count(row.messages, request.message, &control::MessageRow::name) == 0) {
      continue;
    }
    auto own = base::with_enum_numbers(row.structs, request.message, request.body);
    if (own.ok() && *own == request.body) {
      return own;  // it has no names, or this class takes them as texts
    }
    if (!body || !body->ok()) {
      body = std::move(own);
    } else {
      is_ambiguous = is_ambiguous || (own.ok() && *own != **body);
    }
  }
  if (is_ambiguous) {
    return base::Error{base::Errc::invalid_argument,
                       "several messages are named " + request.message +
                           ", and their enumerators have different numbers: give the number"};
  }
  return body.value_or(request.body);
}

}  // namespace troupe::node
