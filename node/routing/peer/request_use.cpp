#include "node/routing/peer/request_use.hpp"

#include <unordered_map>

#include "protocol/batch_protocol.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/permissions.hpp"
#include "protocol/stream_protocol.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::node {

namespace {

using RequestUses = std::unordered_map<std::uint32_t, RequestUse>;

template <class... Messages>
void set_use(RequestUses& uses, RequestUse use) {
  ((uses[base::fnv1a(Messages::troupe_message_name())] = use), ...);
}

RequestUses uses_at_services() {
  using namespace control;
  RequestUses uses;
  for (const Permission& permission : control_permissions()) {
    if (permission.role == transport::Role::observe) {
      uses[base::fnv1a(permission.message)] = RequestUse::read;
    }
  }
  set_use<Publish>(uses, RequestUse::message);
  set_use<Listen, Events, ReadBatch, ReadBatchInOrder>(uses, RequestUse::wait);
  set_use<Work>(uses, RequestUse::work);
  set_use<ReadStream>(uses, RequestUse::stream);
  set_use<Drain>(uses, RequestUse::drain);
  return uses;
}

}  // namespace

RequestUse use_of_request(std::string_view name, std::uint32_t type) {
  if (!name.starts_with("system/")) {
    return RequestUse::message;
  }
  // Never destroyed: a node may outlive the program's other statics.
  static const RequestUses& uses = *new RequestUses{uses_at_services()};
  const auto found = uses.find(type);
  return found == uses.end() ? RequestUse::command : found->second;
}

}  // namespace troupe::node
