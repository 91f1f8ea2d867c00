// The rows of protobuf in the table of values.

#include "actors/codec/protobuf.hpp"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/empty.pb.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/message_differencer.h>
#include <gtest/gtest.h>

#include "cluster-tests/places/value_ways.hpp"

namespace troupe::places {
namespace {

namespace proto = google::protobuf;

struct Protos {
  std::vector<proto::Struct> maps;
  proto::UninterpretedOption::NamePart with_required_fields;

  bool operator==(const Protos& other) const {
    const auto equal = &proto::util::MessageDifferencer::Equals;
    return std::ranges::equal(maps, other.maps, equal) &&
           equal(with_required_fields, other.with_required_fields);
  }
  TROUPE_MESSAGE(Protos, maps, with_required_fields)
};

/// Each odd step gives the same entries, in another order.
proto::Struct map_by_steps_of(int step) {
  proto::Struct map;
  for (int i = 0; i < 64; ++i) {
    (*map.mutable_fields())[std::to_string(i * step % 64)].set_number_value(i * step % 64);
  }
  return map;
}

TEST(ValuesByWays, OfProtobufArriveEqual) {
  Protos filled{{map_by_steps_of(1), {}}, {}};
  filled.with_required_fields.set_name_part("tea");
  SimulatedWays ways{1};
  for (const AnyValue& sent : {AnyValue::of(Protos{}), AnyValue::of(filled)}) {
    ways.send(sent, [&](const std::string& way, const Arrival& arrival) {
      EXPECT_TRUE(arrival.value == sent) << way << ": " << arrival.error;
    });
    EXPECT_TRUE(sent.through_json().value() == sent);
  }
}

TEST(ValuesByWays, ThatProtobufCannotReadFailAtTheirSender) {
  Protos unreadable;
  (*unreadable.maps.emplace_back().mutable_fields())["a"].set_string_value("\xFF");
  SimulatedWays ways{1};
  ways.send(AnyValue::of(unreadable), [](const std::string& way, const Arrival& arrival) {
    EXPECT_EQ(arrival.error.empty(), way == "local") << way;
  });
}

TEST(ProtobufCodec, WritesEqualMapsAsEqualBytes) {
  EXPECT_EQ(base::to_wire(map_by_steps_of(1)), base::to_wire(map_by_steps_of(37)));
}

TEST(ProtobufCodec, KeepsTheFieldsOfANewerVersion) {
  const base::Bytes newer = base::to_wire(map_by_steps_of(1));
  EXPECT_EQ(base::to_wire(base::from_wire<proto::Empty>(newer).value()), newer);
}

TEST(ProtobufCodec, ReplacesWhatAFailedHandlerHasAdded) {
  const base::Bytes before = base::to_wire(proto::Struct{});
  proto::Struct changed = map_by_steps_of(1);
  base::WireReader in{before};
  EXPECT_TRUE(base::wire_decode(in, changed));
  EXPECT_TRUE(changed.fields().empty());
}

TEST(ProtobufCodec, NamesTheTypeThatBytesDoNotFit) {
  const auto read = base::from_wire<proto::Struct>(base::to_wire(base::Bytes{std::byte{0xFF}}));
  EXPECT_EQ(read.error().context,
            "expected the bytes of the protobuf message google.protobuf.Struct");
}

}  // namespace
}  // namespace troupe::places
