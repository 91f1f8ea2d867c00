#pragma once

// Makes each protobuf message a field of messages, replies and states. Installed as
// <troupe/protobuf.hpp>. The program links protobuf itself, the full or the lite library.

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>

#include <concepts>
#include <cstddef>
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
