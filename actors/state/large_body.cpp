#include "actors/state/large_body.hpp"

namespace troupe::actors {

namespace {

constexpr std::size_t head_field_bytes_max = 1'100;
constexpr std::size_t head_bytes_max = std::size_t{8} << 10U;

base::Bytes head_of(base::ByteView body) {
  base::WireReader in{body};
  base::Bytes fields;
  std::size_t kept = 0;
  std::uint32_t count = 0;
  for (bool is_open = in.enter_map(count); is_open && count > 0; --count) {
    const base::ByteView rest = body.last(in.remaining_bytes());
    is_open = in.skip() && in.skip();
    const base::ByteView field = rest.first(rest.size() - in.remaining_bytes());
    if (is_open && field.size() <= head_field_bytes_max &&
        fields.size() + field.size() <= head_bytes_max) {
      base::append(fields, field);
      ++kept;
    }
  }
  base::WireWriter out;
  out.map(kept);
  out.raw(fields);
  return out.take();
}

}  // namespace

LargeBody LargeBody::of(base::ByteView body, bool is_expected) {
  return {body.size(), is_expected, head_of(body)};
}

base::Bytes LargeBody::wrapped() const {
  return base::to_wire(base::to_wire(*this));
}

LargeBody LargeBody::in(base::ByteView body) {
  base::ByteView inner;
  base::WireReader reader{body};
  return is_wrapped_in(body) && reader.binary(inner)
             ? base::from_wire<LargeBody>(inner).value_or({})
             : LargeBody{};
}

base::Bytes LargeBody::readable_part(base::ByteView body) {
  return is_wrapped_in(body) ? in(body).head : base::Bytes{body.begin(), body.end()};
}

}  // namespace troupe::actors
