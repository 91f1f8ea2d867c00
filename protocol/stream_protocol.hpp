#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.hpp"
#include "base/wire/message.hpp"

namespace troupe::node::control {

struct StreamItems {
  std::uint64_t reader = 0;          ///< for the next request
  std::vector<base::Bytes> items{};  ///< MessagePack, with structs as maps by field name
  bool is_over = false;              ///< the stream is complete
  TROUPE_MESSAGE(StreamItems, reader, items, is_over)
};
/// For "system/control": the next items of a troupe::Stream, or none after a second. Fails as the
/// stream does. The stream ends with the client's connection, or 30 s after the last request.
struct ReadStream {
  using Reply = StreamItems;
  base::Bytes stream{};      ///< in the first request: the body of the actor's reply
  std::uint64_t reader = 0;  ///< in later ones, to the same node
  bool close = false;        ///< ends the stream
  TROUPE_MESSAGE(ReadStream, stream, reader, close)
};

}  // namespace troupe::node::control
