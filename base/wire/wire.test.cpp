#include "base/wire/message.hpp"

#include <gtest/gtest.h>

#include <array>
#include <bit>
#include <cmath>
#include <functional>
#include <limits>
#include <msgpack/pack.hpp>
#include <msgpack/sbuffer.hpp>
#include <numeric>

#include "base/random.hpp"

namespace troupe::base {
namespace {

template <class Write>
Bytes written(Write write) {
  WireWriter writer;
  write(writer);
  return writer.take();
}

struct Form {
  std::function<void(WireWriter&)> write;
  std::uint8_t first;
  std::size_t bytes;
};

TEST(WireWriter, UsesTheShortestForm) {
  const auto integer = [](std::int64_t value) {
    return [value](WireWriter& out) { out.signed_integer(value); };
  };
  const auto text = [](std::size_t size) {
    return [size](WireWriter& out) { out.text(std::string(size, 'x')); };
  };
  const auto binary = [](std::size_t size) {
    return [size](WireWriter& out) { out.binary(Bytes(size)); };
  };
  const std::vector<Form> forms{
      {[](WireWriter& out) { out.nil(); }, 0xC0, 1},
      {[](WireWriter& out) { out.boolean(false); }, 0xC2, 1},
      {[](WireWriter& out) { out.boolean(true); }, 0xC3, 1},
      {integer(127), 0x7F, 1},
      {integer(128), 0xCC, 2},
      {integer(256), 0xCD, 3},
      {integer(65'536), 0xCE, 5},
      {integer(4'294'967'296), 0xCF, 9},
      {integer(-32), 0xE0, 1},
      {integer(-33), 0xD0, 2},
      {integer(-129), 0xD1, 3},
      {integer(-32'769), 0xD2, 5},
      {integer(-2'147'483'649), 0xD3, 9},
      {[](WireWriter& out) { out.floating(0.5); }, 0xCB, 9},
      {text(31), 0xBF, 32},
      {text(32), 0xD9, 34},
      {text(256), 0xDA, 259},
      {text(65'536), 0xDB, 65'541},
      {binary(0), 0xC4, 2},
      {binary(256), 0xC5, 259},
      {binary(65'536), 0xC6, 65'541},
      {[](WireWriter& out) { out.array(15); }, 0x9F, 1},
      {[](WireWriter& out) { out.array(16); }, 0xDC, 3},
      {[](WireWriter& out) { out.array(65'536); }, 0xDD, 5},
      {[](WireWriter& out) { out.map(15); }, 0x8F, 1},
      {[](WireWriter& out) { out.map(16); }, 0xDE, 3},
      {[](WireWriter& out) { out.map(65'536); }, 0xDF, 5},
  };
  for (const Form& form : forms) {
    const Bytes out = written(form.write);
    EXPECT_EQ(out.front(), std::byte{form.first});
    EXPECT_EQ(out.size(), form.bytes) << int{form.first};
  }
}

TEST(WireWriter, WritesNumbersWithoutLoss) {
  using Limits = std::numeric_limits<std::int64_t>;
  for (const std::int64_t value : {Limits::min(), Limits::min() + 1, std::int64_t{-2'147'483'648},
                                   std::int64_t{-1}, std::int64_t{0xFFFF}, Limits::max()}) {
    const Bytes out = written([&](WireWriter& writer) { writer.signed_integer(value); });
    std::int64_t back = 0;
    EXPECT_TRUE(WireReader{out}.signed_integer(back, Limits::min(), Limits::max()));
    EXPECT_EQ(back, value);
  }
  for (const double value : {0.0, -0.0, 3.0, -7.0, 0.1, 1e300, 0x1.0p63, -0x1.0p63,
                             std::numeric_limits<double>::infinity(), std::nan("")}) {
    const Bytes out = written([&](WireWriter& writer) { writer.floating(value); });
    double back = 1;
    EXPECT_TRUE(WireReader{out}.floating(back));
    EXPECT_EQ(std::bit_cast<std::uint64_t>(back), std::bit_cast<std::uint64_t>(value)) << value;
  }
}

TEST(WireWriter, UsesTheCallersMemoryWhileThereIsRoom) {
  std::array<std::byte, 32> room{};
  WireWriter writer{room.data(), room.size()};
  writer.text("short");
  EXPECT_TRUE(writer.is_in_room());
  EXPECT_EQ(writer.written().data(), room.data());
  EXPECT_EQ(writer.written().size(), 6U);
}

TEST(WireWriter, KeepsEverythingWhenTheRoomEnds) {
  std::string text(100, ' ');
  std::iota(text.begin(), text.end(), '!');
  for (std::size_t room_bytes = 0; room_bytes < 120; ++room_bytes) {
    std::array<std::byte, 120> room{};
    WireWriter writer{room.data(), room_bytes};
    writer.unsigned_integer(70'000);
    writer.text(text);
    EXPECT_TRUE(writer.is_in_room() || room_bytes < 116) << room_bytes;
    std::uint64_t number = 0;
    std::string_view back;
    WireReader in{writer.written()};
    EXPECT_TRUE(in.unsigned_integer(number, 70'000) && in.text(back) && in.at_end()) << room_bytes;
    EXPECT_EQ(back, text);
  }
}

TEST(WireWriter, UsesTheMemoryOfEarlierWritersWithoutSharingIt) {
  const std::string large(50'000, 'x');
  { WireWriter().text(large); }
  WireWriter one;
  WireWriter other;
  one.text("one");
  other.text("other");
  const Bytes taken = one.take();
  EXPECT_LT(taken.capacity(), 1'000U);  // the rest is for the next writer
  WireWriter next;
  next.text(large);
  EXPECT_EQ(as_text(taken), "\xA3one");
  EXPECT_EQ(as_text(other.written()), "\xA5other");
}

TEST(WireWriter, AppendsToBytes) {
  WireWriter writer{Bytes(3, std::byte{7})};
  writer.binary(Bytes(1000));
  const Bytes all = writer.take();
  EXPECT_EQ(all.size(), 3U + 3U + 1000U);
  EXPECT_EQ(all[2], std::byte{7});
  EXPECT_EQ(all[3], std::byte{0xC5});
}

using Library = msgpack::packer<msgpack::sbuffer>;

/// Writes the same random value twice.
void write_random(Random& random, int depth, WireWriter& ours, Library& library) {
  const std::uint64_t bits = random.next() >> random.below(64);
  const auto size = static_cast<std::uint32_t>(random.below(20) == 0 ? random.below(70'000)
                                                                    : random.below(40));
  switch (random.below(depth > 0 ? 9 : 7)) {
    case 0: ours.nil(); library.pack_nil(); return;
    case 1: ours.boolean(true); library.pack_true(); return;
    case 2: ours.unsigned_integer(bits); library.pack_uint64(bits); return;
    case 3: {
      const auto number = -static_cast<std::int64_t>(bits >> 1U);
      ours.signed_integer(number);
      library.pack_int64(number);
      return;
    }
    case 4: {
      const double real = static_cast<double>(bits) / 4;
      ours.floating(real);
      library.pack_double(real);
      return;
    }
    case 5: {
      const std::string text(size, 'x');
      ours.text(text);
      library.pack_str(size).pack_str_body(text.data(), size);
      return;
    }
    case 6: {
      const Bytes bytes(size);
      ours.binary(bytes);
      library.pack_bin(size).pack_bin_body(reinterpret_cast<const char*>(bytes.data()), size);
      return;
    }
    default: break;
  }
  const std::uint32_t count = size % 20;
  const bool is_map = random.chance(0.5);
  if (is_map) {
    ours.map(count);
  } else {
    ours.array(count);
  }
  if (is_map) {
    library.pack_map(count);
  } else {
    library.pack_array(count);
  }
  for (std::uint32_t i = 0; i < (is_map ? 2 * count : count); ++i) {
    write_random(random, depth - 1, ours, library);
  }
}

TEST(Wire, WritesTheBytesOfTheLibraryAndReadsThem) {
  const char* given = std::getenv("TROUPE_SEED");
  const std::uint64_t seed = given != nullptr ? std::strtoull(given, nullptr, 10) : 20240613;
  SCOPED_TRACE("TROUPE_SEED=" + std::to_string(seed));
  Random random{seed};
  for (int round = 0; round < 3000; ++round) {
    WireWriter ours;
    msgpack::sbuffer buffer;
    Library library{buffer};
    write_random(random, 3, ours, library);
    ASSERT_EQ(as_text(ours.written()), (std::string_view{buffer.data(), buffer.size()})) << round;
    WireReader in{ours.written()};
    ASSERT_TRUE(in.skip() && in.at_end()) << round << ": " << in.error().text();
  }
}

TEST(Wire, StoresWholeFloatsAsTheLibraryWritesThem) {
  for (const double count : {1.0, -7.0, 0.5, 1e15}) {
    WireWriter ours;
    ours.by_name = ours.is_state = true;
    ours.floating(count);
    wire_encode(ours, std::chrono::duration<double, std::ratio<1, 30>>{count});
    msgpack::sbuffer buffer;
    Library{buffer}.pack_double(count).pack_array(3).pack_double(count).pack_int(1).pack_int(30);
    EXPECT_EQ(as_text(ours.written()), (std::string_view{buffer.data(), buffer.size()})) << count;
  }
}

TEST(WireReader, AcceptsLongerFormsThanNeeded) {
  msgpack::sbuffer buffer;
  Library library{buffer};
  library.pack_fix_uint8(5).pack_fix_uint16(5).pack_fix_uint32(5).pack_fix_uint64(5);
  library.pack_fix_int8(5).pack_fix_int16(5).pack_fix_int32(5).pack_fix_int64(5);
  library.pack_fix_int8(-5).pack_fix_int16(-5).pack_fix_int32(-5).pack_fix_int64(-5);
  library.pack_float(0.25F);
  WireReader in{as_bytes({buffer.data(), buffer.size()})};
  for (int i = 0; i < 8; ++i) {
    std::uint64_t number = 0;
    ASSERT_TRUE(in.unsigned_integer(number, 5)) << i;
    EXPECT_EQ(number, 5U);
  }
  for (int i = 0; i < 4; ++i) {
    std::int64_t number = 0;
    ASSERT_TRUE(in.signed_integer(number, -5, 0)) << i;
    EXPECT_EQ(number, -5);
  }
  double real = 0;
  ASSERT_TRUE(in.floating(real) && in.at_end());
  EXPECT_EQ(real, 0.25);
}

TEST(WireReader, KeepsItsFirstFailure) {
  const Bytes bytes = to_wire(std::vector<int>{1, 2});
  WireReader in{bytes};
  std::string_view text;
  EXPECT_FALSE(in.text(text));
  EXPECT_TRUE(in.failed());
  EXPECT_FALSE(in.skip());
  bool flag = false;
  EXPECT_FALSE(in.boolean(flag));
  EXPECT_EQ(in.error().context, "expected string, got list");
}

}  // namespace
}  // namespace troupe::base
