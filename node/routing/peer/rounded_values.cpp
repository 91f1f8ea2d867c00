#include "node/routing/peer/rounded_values.hpp"

#include <algorithm>

#include "base/wire/message.hpp"

namespace troupe::node {

namespace {

/// Copies one body, and rounds its values.
class ValueRounder {
 public:
  /// `inner_bodies` is how many levels of bodies in bytes it follows.
  static base::Bytes rounded(base::ByteView body, int inner_bodies) {
    ValueRounder rounder{body, inner_bodies};
    return rounder.copy() && rounder.in_.at_end() ? rounder.out_.take()
                                                  : base::Bytes{body.begin(), body.end()};
  }

 private:
  using Encoded = base::WireReader::Kind;

  ValueRounder(base::ByteView body, int inner_bodies)
      : in_(body, nullptr, {.depth_max = 256, .elements_max = ~0U}), inner_bodies_(inner_bodies) {}

  /// `key` is that of the value, if it lies in a map.
  bool copy(std::string_view key = {}) {
    if (const auto far = base::read_far_time(in_)) {
      const long double ns = std::clamp(far->time.ns(), -0x1p63L, 0x1p63L - 1);
      const base::Duration length{__builtin_isnan(ns) ? 0 : static_cast<base::Duration::rep>(ns)};
      out_.text(far->is_point ? base::exact_text(base::WallTime{length})
                              : base::exact_text(length));
      return true;
    }
    const Encoded kind = in_.peek();
    if (kind == Encoded::array || kind == Encoded::map) {
      return copy_items(kind == Encoded::map);
    }
    const base::ByteView rest = in_.remaining();
    std::string_view text;
    base::ByteView bytes;
    const bool ok = kind == Encoded::text     ? in_.text(text)
                    : kind == Encoded::binary ? in_.binary(bytes)
                                              : in_.skip();
    if (text.starts_with(base::detail::inner_empty_prefix)) {
      out_.nil();
    } else if (inner_bodies_ > 0 && key != "fields" && may_have_exact_values(bytes)) {
      // A state has always been exact, and a client may write it back.
      out_.binary(rounded(bytes, inner_bodies_ - 1));
    } else {
      out_.raw(rest.first(rest.size() - in_.remaining_bytes()));
    }
    return ok;
  }

  bool copy_items(bool is_map) {
    const base::ByteView rest = in_.remaining();
    std::uint32_t count = 0;
    bool ok = is_map ? in_.enter_map(count) : in_.enter_array(count);
    out_.raw(rest.first(rest.size() - in_.remaining_bytes()));
    for (; ok && count > 0; --count) {
      std::string_view key;
      if (is_map && in_.peek() == Encoded::text) {
        (void)base::WireReader{in_}.text(key);
      }
      ok = (!is_map || copy()) && copy(key);
    }
    in_.leave();
    return ok;
  }

  base::WireReader in_;
  base::WireWriter out_;
  int inner_bodies_;
};

}  // namespace

bool may_have_exact_values(base::ByteView bytes) {
  return base::may_have_far_time(bytes) ||
         base::as_text(bytes).find(base::detail::inner_empty_prefix) != std::string_view::npos;
}

base::Bytes with_rounded_values(base::ByteView body) {
  return ValueRounder::rounded(body, 1);
}

}  // namespace troupe::node
