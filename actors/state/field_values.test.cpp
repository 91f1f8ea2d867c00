// The bytes of whole floats in a state, beside those that 0.5.0 has given them.

#include "actors/state/field_values.hpp"

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <tuple>
#include <variant>
#include <vector>

#include "actors/testing/test_system.hpp"
#include "base/random.hpp"
#include "base/wire/whole_floats.hpp"

namespace troupe::actors::float_bytes {

using FarTime = std::chrono::duration<double>;
/// Has the bytes that a FarTime has in a state, with any writer.
struct StoredTime {
  FarTime time{};
};
/// Its codec writes a float, and one in a list, in a map, in a row, and in a struct by position.
struct Coded {
  double x = 0;
};
struct Row {
  double x = 0;
  std::vector<float> more;
  TROUPE_MESSAGE(Row, x, more)
};

}  // namespace troupe::actors::float_bytes

template <>
struct troupe::base::WireCodec<troupe::actors::float_bytes::StoredTime> {
  static std::string_view schema() { return "duration"; }
  static void encode(WireWriter& out, const actors::float_bytes::StoredTime& value) {
    const bool was_state = std::exchange(out.is_state, true);
    wire_encode(out, value.time);
    out.is_state = was_state;
  }
  static bool decode(WireReader& in, actors::float_bytes::StoredTime& value) {
    return wire_decode(in, value.time);
  }
};

template <>
struct troupe::base::WireCodec<troupe::actors::float_bytes::Coded> {
  static std::string_view schema() { return "map"; }
  static void encode(WireWriter& out, const actors::float_bytes::Coded& value) {
    out.map(3);
    out.text("plain");
    out.floating(value.x);
    out.text("list");
    out.array(2);
    out.floating(value.x);
    out.map(1);
    out.text("row");
    out.floating(value.x);
    out.text("by position");
    out.by_name = false;
    wire_encode(out, std::vector{actors::float_bytes::Row{value.x, {}}});
    out.by_name = true;
  }
  static bool decode(WireReader& in, actors::float_bytes::Coded& /*value*/) { return in.skip(); }
};

namespace troupe::actors::float_bytes {
namespace {

struct Price {
  double x = 0;
  TROUPE_MESSAGE(Price, x)
};
struct Tree {
  double x = 0;
  std::vector<Tree> children;
  TROUPE_MESSAGE(Tree, x, children)
};

/// The writer knows where all its floats lie.
template <class Time>
struct Plain {
  int count = 0;
  Row row;
  std::optional<double> maybe;
  std::variant<Row, Price> either;
  std::vector<std::vector<double>> matrix;
  std::vector<Row> rows;
  std::array<Row, 2> two_rows;
  std::vector<std::optional<Row>> maybe_rows;
  std::vector<std::variant<Row, Price>> either_rows;
  std::vector<std::map<std::string, double>> maps;
  std::map<int, std::vector<Row>> rows_by_key;
  std::map<int, Row> by_key;
  std::vector<std::pair<Time, double>> series;
  Time time{};
  TROUPE_MESSAGE(Plain, count, row, maybe, either, matrix, rows, two_rows, maybe_rows, either_rows,
                 maps, rows_by_key, by_key, series, time)
};
struct Opaque {
  Coded coded;
  std::vector<Coded> list;
  std::vector<Row> rows;
  double x = 0;
  TROUPE_MESSAGE(Opaque, coded, list, rows, x)
};
using RowInPair = std::pair<double, Row>;

static_assert(!detail::is_opaque<Plain<FarTime>>() && !detail::is_opaque<AnyRef>());
static_assert(detail::is_opaque<Opaque>() && detail::is_opaque<Tree>() &&
              detail::is_opaque<RowInPair>());

double any_float(base::Random& random) {
  constexpr std::array all{0.0,     -0.0,   1.0,    -1.0,   0.5,     200.0, -200.0,
                           70000.0, 0x1p40, 0x1p63, 0x1p64, -0x1p63, 1e30};
  return all.at(random.below(all.size()));
}

// NOLINTBEGIN(misc-no-recursion,readability-function-cognitive-complexity): a case for each type
template <class T>
void fill(T& value, base::Random& random, int depth = 0) {
  namespace wire = base::detail;
  if constexpr (std::is_floating_point_v<T>) {
    value = static_cast<T>(any_float(random));
  } else if constexpr (std::is_integral_v<T>) {
    value = static_cast<T>(random.below(300));
  } else if constexpr (std::is_same_v<T, std::string>) {
    value = std::to_string(random.below(300));
  } else if constexpr (std::is_same_v<T, FarTime> || std::is_same_v<T, StoredTime>) {
    value = T{FarTime{any_float(random)}};
  } else if constexpr (std::is_same_v<T, Coded>) {
    value.x = any_float(random);
  } else if constexpr (base::Message<T>) {
    value.troupe_fields()([&](auto&... fields) { (fill(fields, random, depth + 1), ...); });
  } else if constexpr (wire::IsVariant<T>::value) {
    value = random.chance(0.5) ? T{Row{}} : T{Price{}};
    std::visit([&](auto& held) { fill(held, random, depth); }, value);
  } else if constexpr (requires { std::tuple_size<T>::value; }) {
    std::apply([&](auto&... parts) { (fill(parts, random, depth), ...); }, value);
  } else {
    value = T{};
    for (auto count = depth < 4 ? random.below(3) : 0; count > 0; --count) {
      if constexpr (wire::IsOptional<T>::value) {
        fill(value.emplace(), random, depth);
      } else if constexpr (wire::MapLike<T>) {
        typename T::key_type key{};
        fill(key, random);
        fill(value[key], random, depth);
      } else {
        fill(value.emplace_back(), random, depth);
      }
    }
  }
}
// NOLINTEND(misc-no-recursion,readability-function-cognitive-complexity)

template <class First, class Second>
struct Fields {
  double front = 0;
  First first{};
  double middle = 0;
  Second second{};
  double back = 0;
  TROUPE_MESSAGE(Fields, front, first, middle, second, back)
};

/// 0.5.0 has noted each whole float, and has then read all fields again.
template <class T>
base::Bytes bytes_of_the_release(const T& fields) {
  const base::CompactValue compact = base::to_compact_by_name(fields);
  return compact.full_bytes() > detail::stored_bytes_max / 2
             ? compact.bytes
             : base::with_floats_outside_of_rows(compact.bytes, compact.whole_floats);
}

template <class First, class Second>
struct Holder : Actor {
  using Protocol = actors::Protocol<>;
  Holder(const Fields<First, Second>* all, base::Bytes* bytes)
      : front(all->front),
        first(all->first),
        middle(all->middle),
        second(all->second),
        back(all->back) {
    FieldValues values{*detail::StateOf::fields<Holder>(), nullptr};
    EXPECT_TRUE(values.note_changes(*this, /*is_waiting=*/false));
    EXPECT_FALSE(values.note_changes(*this, /*is_waiting=*/false));
    *bytes = values.bytes();
  }

  double front;
  First first;
  double middle;
  Second second;
  double back;
  TROUPE_STATE(front, first, middle, second, back)
};

class WholeFloatsInAState : public ::testing::Test {
 protected:
  template <class First, class Second>
  base::Bytes stored(const Fields<First, Second>& fields) {
    base::Bytes bytes;
    const AnyRef holder = system.spawn<Holder<First, Second>>({}, &fields, &bytes);
    system.run_until_idle();
    system.stop(holder);
    return bytes;
  }
  template <class Ours, class Theirs = Ours>
  void expect_released_bytes_of_random_values() {
    troupe::testing::for_each_seed(200, [this](std::uint64_t seed) {
      base::Random random{seed};
      base::Random same{seed};
      Ours ours;
      Theirs theirs;
      fill(ours, random);
      fill(theirs, same);
      ASSERT_EQ(stored(ours), bytes_of_the_release(theirs));
    });
  }

  troupe::testing::TestSystem system;
};

TEST_F(WholeFloatsInAState, KeepTheirBytesInPlainFields) {
  expect_released_bytes_of_random_values<Fields<Plain<FarTime>, std::vector<Row>>,
                                         Fields<Plain<StoredTime>, std::vector<Row>>>();
}

TEST_F(WholeFloatsInAState, KeepTheirBytesInAndBesideCodecs) {
  expect_released_bytes_of_random_values<Fields<Opaque, RowInPair>>();
}

TEST_F(WholeFloatsInAState, KeepTheirBytesBesideATreeOfAnyDepth) {
  Fields<Tree, std::vector<Tree>> fields;
  Tree tree;
  for (int level = 0; level < 130; ++level) {
    // The two fields differ by one level, so each depth comes once.
    fields.first = tree;
    fields.second = {};
    ASSERT_EQ(stored(fields), bytes_of_the_release(fields)) << level;
    fields.second = {std::exchange(fields.first, {})};
    ASSERT_EQ(stored(fields), bytes_of_the_release(fields)) << level;
    tree = Tree{0, fields.second};
  }
}

TEST_F(WholeFloatsInAState, CountAlsoInRowsWhenTheStateNearsItsLimit) {
  Fields<std::string, std::vector<Price>> fields{.second = std::vector<Price>(100)};
  fields.first.resize(100'000);
  fields.first.resize(100'000 + detail::stored_bytes_max / 2 -
                      base::to_compact_by_name(fields).full_bytes());
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(stored(fields) == bytes_of_the_release(fields)) << i;
    fields.first += 'x';
  }
}

TEST(WholeFloatsInARow, AreNotNotedInAState) {
  std::vector<std::uint32_t> offsets;
  base::WireWriter out;
  detail::write_as_stored(out);
  out.whole_floats = &offsets;
  base::wire_encode(out, std::vector<Price>(3));
  EXPECT_EQ(offsets.size(), 0U);
  EXPECT_EQ(out.floats_in_rows,
            base::to_compact_by_name(std::vector<Price>(3)).whole_floats.size());
}

}  // namespace
}  // namespace troupe::actors::float_bytes
