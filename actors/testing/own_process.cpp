#include "actors/testing/own_process.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/rules/process_rule.hpp"
#include "actors/testing/failure.hpp"
#include "base/json/json_payload.hpp"

namespace troupe::testing::detail {

namespace {

/// `type` is as in base::FieldSchema. `seen` ends the search in a struct that contains itself.
bool has_reference(const base::json::Structs& structs, const std::string& type,
                   std::set<std::string>& seen) {
  const std::string inner = base::innermost_type(type);
  const auto found = std::ranges::find(structs, inner, &base::StructSchema::name);
  if (found == structs.end() || !seen.insert(inner).second) {
    return inner == "ref";
  }
  return std::ranges::any_of(found->fields, [&](const base::FieldSchema& field) {
    return has_reference(structs, field.type, seen);
  });
}

}  // namespace

void check_process_messages(const std::string& names, const actors::ActorType& type) {
  const actors::ProtocolInfo protocol = type.protocol();
  for (const actors::MessageInfo& message : protocol.messages) {
    const std::string where = message.name + " to '" + names + "': ";
    if (std::set<std::string> seen; has_reference(protocol.structs, message.name, seen)) {
      throw Failure{where + std::string{actors::process_rule::no_reference}};
    }
    if (base::json::is_stream(protocol.structs, message.reply)) {
      throw Failure{where + std::string{actors::process_rule::no_stream}};
    }
  }
}

actors::ActorFactory as_process_worker(actors::ActorFactory factory) {
  return [factory = std::move(factory)] {
    actors::ActorCell::current()->parts().lacks_own_process = true;
    return factory();
  };
}

}  // namespace troupe::testing::detail
