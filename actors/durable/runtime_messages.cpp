#include "actors/durable/runtime_messages.hpp"

#include <string>

#include "actors/state/large_body.hpp"
#include "base/wire/whole_floats.hpp"

namespace troupe::actors {

base::Bytes body_to_store(const MessageBlock& message, const char* function) {
  base::Bytes body;
  encode_body(message, body, true);
  base::compact_beyond(body, LargeBody::inline_bytes_max);
  check_body(body, LargeBody::inline_bytes_max, function);
  return body;
}

void check_body(base::ByteView body, std::size_t bytes_max, const char* function) {
  if (body.size() > bytes_max) {
    throw base::LimitExceeded{
        std::string{"a message of "} + function + " may take " + std::to_string(bytes_max) +
        " bytes, and this one takes " + std::to_string(body.size()) +
        ": keep the data in a file or an object store, and pass its path or URL"};
  }
  if (base::WireReader in{body}; !in.skip()) {
    throw base::LimitExceeded{std::string{"a message of "} + function +
                              " could not be read back: " + in.error().context};
  }
}

Envelope stored_message(std::uint32_t type_id, std::uint32_t shape, base::ByteView body) {
  Envelope message = Envelope::encoded(BlockKind::message, type_id, shape, body);
  message->control = MessageBlock::stored_mark;
  return message;
}

Envelope message_of_job(const StoredDelivery& job, const DeliveryTerms& terms) {
  // A client may have written any keys into the job of a batch, so it fails instead of waiting.
  if (terms.tag != 0 && !job.is_expected) {
    return Envelope::encoded(BlockKind::message, job.type_id, job.shape, job.body);
  }
  return stored_message(job.type_id, job.shape, job.body);
}

}  // namespace troupe::actors
