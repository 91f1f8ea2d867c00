#include "base/wire/same_value.hpp"

#include <gtest/gtest.h>

#include <map>
#include <tuple>

namespace troupe::base {
namespace {

using namespace std::string_view_literals;

TEST(SameValue, IgnoresOnlyTheFormsOfNumbers) {
  const std::vector<std::vector<std::string_view>> groups{
      {"\x02"sv, "\xD1\0\x02"sv, "\xCA\x40\0\0\0"sv, "\xCB\x40\0\0\0\0\0\0\0"sv},
      {"\xFE"sv, "\xCB\xC0\0\0\0\0\0\0\0"sv},
      {"\xCC\xFE"sv},
      {"\0"sv, "\xCB\0\0\0\0\0\0\0\0"sv, "\xCB\x80\0\0\0\0\0\0\0"sv},
      {"\xCB\0\0\0\0\0\0\0\x01"sv},
      {"\xCF\0\x20\0\0\0\0\0\0"sv, "\xCB\x43\x40\0\0\0\0\0\0"sv},  // 2^53
      {"\xCF\0\x20\0\0\0\0\0\x01"sv},
      {"\xCF\x80\0\0\0\0\0\0\0"sv, "\xCB\x43\xE0\0\0\0\0\0\0"sv},  // 2^63
      {"\x81\xA1x\x91\x02"sv, "\x81\xA1x\x91\xCB\x40\0\0\0\0\0\0\0"sv},
      {"\xA1\x02"sv},
      {"\xA9\xCB\x40\0\0\0\0\0\0\0"sv},
      {"\xCB\x40"sv},
      {"\x92\x02"sv},
      {"\xC1"sv},
      {""sv}};
  for (const auto& group : groups) {
    for (const auto& other : groups) {
      for (const std::string_view form : other) {
        const ByteView first = as_bytes(group.front());
        SCOPED_TRACE(::testing::PrintToString(std::pair{group.front(), form}));
        EXPECT_EQ(are_same_values(first, as_bytes(form)), &group == &other);
        EXPECT_EQ(comparable_form(first) == comparable_form(as_bytes(form)), &group == &other);
      }
    }
  }
}

template <class Char>
auto chars_among_numbers() {
  const auto high = static_cast<Char>(0xE4);
  return std::tuple{std::vector<Char>{'a', high, 'b', static_cast<Char>(0x80)}, 228, -28, 2.0,
                    std::map<Char, int>{{high, 200}}};
}

TEST(SameValue, ChangesTheSignOfCharsButOfNoOtherNumber) {
  using Other = std::conditional_t<std::is_signed_v<char>, std::uint8_t, std::int8_t>;
  EXPECT_EQ(with_other_char_sign(to_compact_by_name(chars_among_numbers<char>())).full(),
            to_wire_by_name(chars_among_numbers<Other>()));
}

TEST(SameValue, ACharReadsBothSigns) {
  const auto own = chars_among_numbers<char>();
  using Own = std::remove_const_t<decltype(own)>;
  EXPECT_EQ(from_wire<Own>(to_wire(chars_among_numbers<std::int8_t>())).value(), own);
  EXPECT_EQ(from_wire<Own>(to_wire(chars_among_numbers<std::uint8_t>())).value(), own);
  EXPECT_EQ(from_wire<wchar_t>(to_wire(-1)).value(), from_wire<wchar_t>(to_wire(~0U)).value());
  for (const int misfit : {-129, 256}) {
    EXPECT_FALSE(from_wire<char>(to_wire(misfit)).ok());
    EXPECT_FALSE((from_wire<std::map<char, int>>(to_wire(std::map<int, int>{{misfit, 1}})).ok()));
  }
  EXPECT_FALSE(from_wire<std::int8_t>(to_wire(128)).ok());
}

}  // namespace
}  // namespace troupe::base
