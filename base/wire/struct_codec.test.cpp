#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/wire/message.hpp"
#include "base/wire/read_notes.hpp"

namespace troupe::base {
namespace {

/// A struct of integers whose table is made at run time.
struct NumberTable {
  explicit NumberTable(const std::vector<std::string>& listed)
      : names(listed.begin(), listed.end()), values(listed.size()) {
    for (int& value : values) {
      addresses.push_back(&value);
    }
  }

  void write(WireWriter& out) const {
    const std::vector writers(names.size(), &detail::BuiltinCodec<int>::write);
    detail::StructCodec::write(out, {names.size(), names.data(), writers.data()}, addresses.data());
  }
  bool read(WireReader& in) const {
    const std::vector readers(names.size(), &detail::BuiltinCodec<int>::read);
    const std::vector kinds(names.size(), &detail::KindOfField<int>::kind);
    return detail::StructCodec::read(
        in, {names.size(), names.data(), readers.data(), kinds.data(), "Numbers", nullptr},
        addresses.data());
  }

  std::vector<std::string_view> names;
  std::vector<int> values;
  std::vector<void*> addresses;
};

/// "a", "ab", "abc", and so on.
std::vector<std::string> names_of_each_length(std::size_t count) {
  std::vector<std::string> names;
  for (std::string name; names.size() < count; names.push_back(name)) {
    name += static_cast<char>('a' + names.size() % 26);
  }
  return names;
}

/// The value of each key is its length.
Bytes map_of_lengths(const std::vector<std::string>& keys) {
  WireWriter out;
  out.map(keys.size());
  for (const std::string& key : keys) {
    out.text(key);
    out.unsigned_integer(key.size());
  }
  return out.take();
}

TEST(StructCodec, ReadsFieldsInAnyOrderAndWritesThemIntoAnyRoom) {
  for (const std::size_t count : {0U, 1U, 15U, 16U, 63U, 64U, 70U}) {
    const auto names = names_of_each_length(count);
    const Bytes reversed = map_of_lengths({names.rbegin(), names.rend()});
    const NumberTable table{names};
    WireReader in{reversed};
    ASSERT_TRUE(table.read(in) && in.at_end());
    for (Bytes room; room.size() < 30; room = Bytes(room.size() + 1)) {
      WireWriter out{room.data(), room.size()};
      out.by_name = true;
      table.write(out);
      EXPECT_EQ(out.take(), map_of_lengths(names));
    }
  }
}

TEST(StructCodec, ComparesEachLetterOfAName) {
  const auto names = names_of_each_length(20);
  const NumberTable table{names};
  for (const std::string& name : names) {
    for (std::size_t i = 0; i < name.size(); ++i) {
      std::string other = name;
      other[i] = '_';
      const Bytes bytes = map_of_lengths({other});
      WireReader in{bytes};
      EXPECT_TRUE(table.read(in) && in.has_unknown_fields) << other;
    }
  }
}

TEST(StructCodec, NotesOnlyTheMissingField) {
  for (const std::size_t count : {3U, 63U, 64U, 70U}) {
    const auto names = names_of_each_length(count);
    const Bytes bytes = map_of_lengths({names.begin(), names.end() - 1});
    ReadNotes notes;
    WireReader in{bytes};
    in.notes = &notes;
    ASSERT_TRUE(NumberTable{names}.read(in));
    ASSERT_EQ(notes.all.size(), 1U);
    EXPECT_EQ(notes.all[0].name, names.back());
  }
}

TEST(StructCodec, KeepsTheLimitsAndTheEndAsTheReaderDoes) {
  const auto names = names_of_each_length(3);
  for (const Bytes& whole : {map_of_lengths(names), to_wire(std::vector{1, 2, 300})}) {
    for (const WireLimits limits : {WireLimits{0, 3}, {1, 2}, {1, 2, true}, {1, 3, true}}) {
      for (std::size_t size = 0; size <= whole.size(); ++size) {
        WireReader in{ByteView{whole}.first(size), nullptr, limits};
        WireReader skipping = in;
        EXPECT_EQ(NumberTable{names}.read(in), skipping.skip());
        EXPECT_EQ(in.is_over_limits, skipping.is_over_limits);
      }
    }
  }
}

struct FieldsElsewhere {
  int& referenced;
  static inline int shared = 0;
  volatile int changing = 0;
  TROUPE_MESSAGE(FieldsElsewhere, referenced, shared, changing)
};

TEST(StructCodec, ReachesFieldsThatHaveNoOffset) {
  int outside = 0;
  FieldsElsewhere value{outside};
  const Bytes bytes = to_wire(std::vector{1, 2, 3});
  WireReader in{bytes};
  ASSERT_TRUE(wire_decode(in, value));
  EXPECT_EQ(outside, 1);
  EXPECT_EQ(FieldsElsewhere::shared, 2);
  EXPECT_EQ(to_wire(value), bytes);
}

}  // namespace
}  // namespace troupe::base
