// A program's own codecs win over Troupe's, so its stored bytes and its shape numbers stay.

#include <google/protobuf/empty.pb.h>
#include <gtest/gtest.h>

#include "actors/codec/codec.hpp"
#include "actors/codec/json.hpp"
#include "actors/codec/protobuf.hpp"

namespace troupe::base {

struct WrittenAsOwn {
  static std::string_view schema() { return "string"; }
  static void encode(WireWriter& out, const auto& /*value*/) { out.text("own"); }
  static bool decode(WireReader& in, auto& /*value*/) { return in.skip(); }
};

template <class A, class B>
struct WireCodec<std::pair<A, B>> : WrittenAsOwn {};
template <Serialisable... T>
struct WireCodec<std::tuple<T...>> : WrittenAsOwn {};
template <>
struct WireCodec<std::variant<int, double>> : WrittenAsOwn {};
template <>
struct WireCodec<nlohmann::json> : WrittenAsOwn {};
template <std::derived_from<google::protobuf::MessageLite> T>
struct WireCodec<T> : WrittenAsOwn {};

namespace {

template <class T>
struct Owned {
  T value{};
  TROUPE_MESSAGE(Owned, value)
};

template <class T>
void expect_own_codec() {
  SCOPED_TRACE(typeid(T).name());
  static_assert(std::is_empty_v<actors::Protocol<Owned<T>>>);
  const Bytes stored = to_wire(Owned<std::string>{"own"});
  EXPECT_EQ(to_wire(Owned<T>{}), stored);
  EXPECT_TRUE(from_wire<Owned<T>>(stored).ok());
  EXPECT_EQ(fingerprint_of<Owned<T>>(), fingerprint_of<Owned<std::string>>());
}

TEST(OwnCodecs, WinAsFullAndAsPartialSpecialisations) {
  expect_own_codec<std::pair<int, int>>();
  expect_own_codec<std::pair<int, void*>>();
  expect_own_codec<std::tuple<int, std::string>>();
  expect_own_codec<std::variant<int, double>>();
  expect_own_codec<nlohmann::json>();
  expect_own_codec<google::protobuf::Empty>();
}

}  // namespace
}  // namespace troupe::base
