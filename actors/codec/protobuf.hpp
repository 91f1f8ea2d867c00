#pragma once

// Makes each protobuf message a field of messages, replies and states. Installed as
// <troupe/protobuf.hpp>. The program links protobuf itself, the full or the lite library.

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>

#include <concepts>
#include <cstddef>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "base/wire/message.hpp"

namespace troupe::base::detail {

/// Writes protobuf's own bytes. It does not check the required fields of proto2, because a state
/// begins without them, and a local message arrives without them too.
struct ProtobufCodec {
  static std::string_view schema() { return "bytes"; }

  /// Throws std::invalid_argument for a message that protobuf writes, but does not read.
  static void encode(WireWriter& out, const google::protobuf::MessageLite& message) {
    std::string bytes;
    {
      google::protobuf::io::StringOutputStream text{&bytes};
      google::protobuf::io::CodedOutputStream stream{&text};
      // A state is saved when its bytes change, so equal maps must be written in one order.
      stream.SetSerializationDeterministic(true);
      if (!message.SerializePartialToCodedStream(&stream)) {
        throw std::length_error{std::string{message.GetTypeName()} + " is too large for protobuf"};
      }
    }
    // Otherwise a tell would be accepted and lost, and a delivery would wait for ever. A state is
    // written after each handler, and the runtime reads it back only if it has changed.
    if (!out.is_state && !std::unique_ptr<google::protobuf::MessageLite>(message.New())
                              ->ParsePartialFromString(bytes)) {
      throw std::invalid_argument{
          "protobuf cannot read this " + std::string{message.GetTypeName()} +
          ": it has over 100 nested levels, or a string that is no UTF-8. Use `bytes` for that"};
    }
    out.binary(base::as_bytes(bytes));
  }

  static bool decode(WireReader& in, google::protobuf::MessageLite& message) {
    ByteView bytes;
    if (!in.binary(bytes)) {
      return false;
    }
    return (std::in_range<int>(bytes.size()) &&
            message.ParsePartialFromArray(bytes.data(), static_cast<int>(bytes.size()))) ||
           in.fail("the bytes of the protobuf message " + std::string{message.GetTypeName()});
  }

  static std::size_t held_bytes(const google::protobuf::MessageLite& message) {
    return message.ByteSizeLong();
  }
};

template <std::derived_from<google::protobuf::MessageLite> T>
struct DefaultCodec<T> : ProtobufCodec {};

}  // namespace troupe::base::detail
