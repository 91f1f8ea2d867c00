#include "actors/durable/runtime_messages.hpp"

#include <stdexcept>
#include <string>

namespace troupe::actors {

base::Bytes body_to_store(const MessageBlock& message, const char* function) {
  constexpr std::size_t bytes_max = std::size_t{64} << 10U;
  base::Bytes body;
  encode_body(message, body, true);
  if (body.size() > bytes_max) {
    throw std::length_error{std::string{"a message of "} + function + " may take " +
                            std::to_string(bytes_max) + " bytes"};
  }
  if (base::WireReader in{body}; !in.skip()) {
    throw std::length_error{std::string{"a message of "} + function +
                            " could not be read back: " + in.error().context};
  }
  return body;
}

Envelope stored_message(std::uint32_t type_id, std::uint32_t shape, base::ByteView body) {
  Envelope message = Envelope::encoded(BlockKind::message, type_id, shape, body);
  message->control = MessageBlock::stored_mark;
  return message;
}

}  // namespace troupe::actors
