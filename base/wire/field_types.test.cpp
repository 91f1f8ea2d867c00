#include "base/wire/field_types.hpp"

#include <gtest/gtest.h>

#include "base/wire/message.hpp"

// The names of two versions of nlohmann-json.
namespace fake::nlohmann {
namespace json_abi_v3_11_2 {
template <class Object>
struct basic_json {};
}  // namespace json_abi_v3_11_2
namespace json_abi_diag_v3_12_0 {
template <class Object, class Base = void>
struct basic_json {};
}  // namespace json_abi_diag_v3_12_0
}  // namespace fake::nlohmann

namespace troupe::base {
namespace {

namespace door {
struct Opened {
  int id = 0;
  TROUPE_MESSAGE(Opened, id)
};
}  // namespace door
namespace valve {
struct Opened {
  int id = 0;
  TROUPE_MESSAGE(Opened, id)
};
}  // namespace valve
template <class T>
struct Stamped {
  T value{};
  TROUPE_MESSAGE(Stamped, value)
};
using Event = std::variant<door::Opened, valve::Opened>;
using Stamps = std::variant<Stamped<int>, door::Opened, Stamped<std::string>>;

TEST(VariantTags, QualifyOnlyNamesakes) {
  EXPECT_EQ(detail::tags_of(std::type_identity<Event>{}).text(), "door::Opened|valve::Opened");
  EXPECT_EQ(detail::tags_of(std::type_identity<Stamps>{}).text(),
            "Stamped<int>|Opened|Stamped<std::string>");
}

TEST(VariantTags, OutliveAnotherOrderAndFewerAlternatives) {
  const Bytes bytes = to_wire_by_name(Event{valve::Opened{7}});
  EXPECT_EQ((from_wire<std::variant<valve::Opened, door::Opened>>(bytes).value().index()), 0U);
  EXPECT_EQ(std::get<0>(from_wire<std::variant<valve::Opened>>(bytes).value()).id, 7);
  EXPECT_FALSE(from_wire<std::variant<door::Opened>>(bytes).ok());
}

TEST(VariantTags, TakeABareNameOnlyIfItsFieldsLeaveNoDoubt) {
  const Bytes text = to_wire_by_name(std::variant<Stamped<std::string>>{});
  EXPECT_EQ(from_wire<Stamps>(text).value().index(), 2U);
  EXPECT_EQ(from_wire<Event>(to_wire_by_name(std::variant<valve::Opened>{})).error().context,
            "expected one of door::Opened|valve::Opened");
}

TEST(VariantTags, OutliveAnotherVersionOfNlohmannJson) {
  namespace older = fake::nlohmann::json_abi_v3_11_2;
  namespace newer = fake::nlohmann::json_abi_diag_v3_12_0;
  const detail::VariantTags one{{"Stamped", &typeid(Stamped<older::basic_json<int>>)},
                                {"Stamped", &typeid(Stamped<older::basic_json<long>>)},
                                {"any", &typeid(older::basic_json<int>)},
                                {"any", &typeid(older::basic_json<long>)}};
  const detail::VariantTags other{{"Stamped", &typeid(Stamped<newer::basic_json<int>>)},
                                  {"Stamped", &typeid(Stamped<newer::basic_json<long>>)},
                                  {"any", &typeid(newer::basic_json<int>)},
                                  {"any", &typeid(newer::basic_json<long>)}};
  for (std::size_t i = 0; i < 4; ++i) {
    EXPECT_EQ(one.find(other[i]), std::vector{i});
    EXPECT_EQ(other.find(one[i]), std::vector{i});
  }
  EXPECT_TRUE(one.find("basic_json<nlohmann::json_abi").empty());
}

}  // namespace
}  // namespace troupe::base
