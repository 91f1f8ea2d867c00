#include "actors/message/type_mark.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "actors/message/readable_types.hpp"

namespace troupe::actors {

namespace {

constexpr std::string_view type_mark_field = "$type";

}  // namespace

bool has_namesake(const MessageType& type) {
  return std::ranges::any_of(readable_namesakes(type), [&type](const ReadableType* one) {
    if (&one->type() == &type) [[likely]] {
      return false;
    }
    // A plugin has its own copy of a type, so addresses do not tell. Troupe's own `Status` is no
    // namesake of a program's.
    constexpr std::string_view in_troupe = "N6troupe";
    const std::string_view own = type.identity->name();
    const std::string_view other = one->type().identity->name();
    return other != own && other.starts_with(in_troupe) == own.starts_with(in_troupe);
  });
}

Envelope with_type_mark(const MessageBlock& message) {
  base::Bytes body;
  encode_body(message, body, true);
  base::WireReader in{body};
  if (std::uint32_t count = 0; in.enter_map(count)) {  // a codec may write anything
    base::WireWriter out;
    out.map(count + 1);
    out.text(type_mark_field);
    out.text(base::detail::qualified_name(*message.type->identity));
    out.raw(in.remaining());
    body = out.take();
  }
  return Envelope::encoded(BlockKind::message, message.type_id, 0, body);
}

std::string why_of_other_type(base::ByteView body, const MessageType& type) {
  base::WireReader in{body};
  std::uint32_t count = 0;
  std::string_view key;
  std::string_view mark;
  if (!in.enter_map(count) || count == 0 || !in.text(key) || key != type_mark_field ||
      !in.text(mark)) {
    return {};
  }
  const std::string own = base::detail::qualified_name(*type.identity);
  return mark == own ? std::string{}
                     : "it is a " + std::string{mark} + ", and no " + own +
                           ". Give them different topics, or different names in TROUPE_MESSAGE";
}

}  // namespace troupe::actors
