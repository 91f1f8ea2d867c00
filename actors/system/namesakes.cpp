#include "actors/system/namesakes.hpp"

#include <cstdint>
#include <initializer_list>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/state/delivery.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

namespace {

using FieldNames = std::initializer_list<std::string_view>;

bool has_all_fields(base::ByteView body, FieldNames names) {
  base::WireReader in{body};
  std::vector<std::string_view> missing{names};
  std::uint32_t count = 0;
  if (!in.enter_map(count)) {
    return false;
  }
  for (std::string_view name; count > 0 && !missing.empty() && in.text(name) && in.skip();
       --count) {
    std::erase(missing, name);
  }
  return missing.empty();
}

/// The runtime never sends such values. A foreign message within a field decodes to them.
bool is_blank(const StoredDelivery& delivery) {
  return delivery.type_id == 0 && delivery.key == RequestKey{};
}

bool is_blank(const UrgentDelivery& urgent) {
  return is_blank(urgent.delivery);
}

bool is_blank(const JobOffer& offer) {
  return offer.job.type_id == 0 && !offer.withdraws;
}

bool is_blank(const RunStep& step) {
  return step.verb == RunStep::Verb::begin && step.job == DeliverySerial{};
}

/// `fields` are those that each release writes.
template <class M>
bool is_namesake_of(const MessageBlock& message, const void* context, FieldNames fields) {
  const MessageType& own = message_type<M>;
  if (message.type_id != own.id || message.type == &own) {
    return false;
  }
  if (message.type != nullptr || message.shape() != 0) {
    return message.shape() != own.shape();
  }
  // It has the names of its fields: from a client, or from a node whose release has other fields.
  // To decode it is not enough, because missing fields get their default values.
  if (!has_all_fields(message.body(), fields)) {
    return true;
  }
  const base::Result<M> decoded = base::from_wire<M>(message.body(), context);
  return !decoded.ok() || is_blank(decoded.value());
}

}  // namespace

bool is_namesake(const MessageBlock& message, const void* context) {
  return is_namesake_of<JobOffer>(message, context, {"job", "sender"}) ||
         is_namesake_of<RunStep>(message, context, {"verb", "run", "job", "runner", "report"}) ||
         is_namesake_of<StoredDelivery>(message, context, {"key", "type_id", "shape", "body"}) ||
         is_namesake_of<UrgentDelivery>(message, context, {"delivery", "outbox"});
}

std::string advice_for_namesake(const MessageBlock& message) {
  return "Troupe uses the name '" + std::string{work_message_name(message.type_id)} +
         "' itself: give your message another name";
}

bool refuse_namesake(Activation actor, Envelope& message) {
  if (!is_namesake(*message, actor.decode_context())) {
    return false;
  }
  // Else it would pass for work that nobody has sent, and vanish without a trace.
  AskError error{AskError::Kind::not_run, base::Outcome::undecodable,
                 advice_for_namesake(*message)};
  actor.system().count_sent();
  actor.system().dead_letter(std::move(message), std::move(error));
  return true;
}

}  // namespace troupe::actors
