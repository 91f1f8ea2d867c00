#pragma once

#include <cstdint>
#include <utility>

#include "actors/actor_ref.hpp"
#include "actors/message/block_function.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/state/delivery.hpp"

// Messages that the runtime makes, reads and stores for an actor.

namespace troupe::actors {

/// Gets a reply or a failure, on any thread, and outside of any actor.
using OnReply = BlockFunction<void(Envelope&& reply)>;

template <class M>
[[nodiscard]] Envelope request_of(M message, base::ActorId sender = {}) {
  Envelope envelope =
      Envelope::of(BlockKind::message, message_type<M>, std::move(message), Answerable::yes);
  envelope->sender = sender;
  return envelope;
}

/// The message or reply in a block, whether it is encoded or not.
template <class T>
[[nodiscard]] base::Result<T> value_in(MessageBlock& block, const void* context = nullptr) {
  static_cast<void>(&readable_type<T>);  // so that other nodes send it without field names
  if (block.type == &message_type<T>) {
    return block.as<T>();
  }
  base::Bytes encoded;
  if (block.type != nullptr) {
    encode_body(block, encoded, true);
  }
  return base::from_wire<T>(block.type != nullptr ? base::ByteView{encoded} : block.body(),
                            context);
}

/// The body of a reminder. Throws std::length_error if it takes more than 64 KiB, or is nested too
/// deeply to be read. `function` is for the error.
[[nodiscard]] base::Bytes body_to_store(const MessageBlock& message, const char* function);
/// Throws the same for a body with another limit.
void check_body(base::ByteView body, std::size_t bytes_max, const char* function);

/// Such a body as a message again. Its handler does not run if a field seems to be renamed.
[[nodiscard]] Envelope stored_message(std::uint32_t type_id, std::uint32_t shape,
                                      base::ByteView body);
/// The message of a job. Renamed fields are looked for only if its fields are those of a struct.
[[nodiscard]] Envelope message_of_job(const StoredDelivery& job, const DeliveryTerms& terms);

}  // namespace troupe::actors
