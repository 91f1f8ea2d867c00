#include "actors/message/peer_types.hpp"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/message/readable_types.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {
namespace {

namespace before {
struct Line {
  int pieces = 0;
  TROUPE_MESSAGE(Line, pieces)
};
struct Renamed {
  int cents = 0;
  std::string memo;
  std::vector<Line> lines;
  std::string extra;
  TROUPE_MESSAGE(Renamed, cents, memo, lines, extra)
};
}  // namespace before

namespace after {
struct Line {
  int count = 0;
  static constexpr std::array former_fields{base::FormerField{.name = "pieces", .now = "count"},
                                            base::FormerField{.name = "dropped"}};
  TROUPE_MESSAGE(Line, count)
};
struct Noted {
  std::string note;
  static constexpr std::array former_fields{base::FormerField{.name = "memo", .now = "note"}};
  TROUPE_MESSAGE(Noted, note)
};
struct Renamed : Noted {
  int amount = 0;
  std::vector<Line> lines;
  static constexpr std::array former_fields{base::FormerField{.name = "cents", .now = "amount"}};
  TROUPE_MESSAGE(Renamed, amount, lines)
};
/// As a script would send it.
struct Scripted {
  int amount = 0;
  std::string extra;
  std::string note{};
  TROUPE_MESSAGE(Scripted, amount, extra, note)
};
}  // namespace after

class PeerTypesTest : public ::testing::Test {
 protected:
  PeerTypesTest() {
    types_.set_own({entry_of(readable_type<after::Renamed>.type())});
    value_.note = "rent";
    value_.amount = 100;
    value_.lines = {{3}};
  }
  static std::uint64_t entry_of(const MessageType& type) {
    return std::uint64_t{type.id} << 32U | type.shape();
  }
  void add_old_peer() { types_.add({"old", 1}, {entry_of(message_type<before::Renamed>)}); }
  base::Bytes typed() {
    const Envelope message = Envelope::of(BlockKind::message, message_type<after::Renamed>, value_);
    return types_.with_former_names(*message, nullptr);
  }
  base::Bytes passed_on(const base::Bytes& body, std::uint32_t shape = 0) {
    const Envelope message =
        Envelope::encoded(BlockKind::message, message_type<after::Renamed>.id, shape, body);
    return types_.with_former_names(*message, nullptr);
  }

  PeerTypes types_;
  after::Renamed value_;
};

TEST_F(PeerTypesTest, AddsFormerNamesOnlyWhileAnOldPeerIsThere) {
  types_.add({"same", 1}, {entry_of(message_type<after::Renamed>)});
  types_.add({"other", 1}, {entry_of(message_type<after::Scripted>)});
  EXPECT_TRUE(typed().empty());
  add_old_peer();
  EXPECT_FALSE(typed().empty());
  types_.remove({"old", 1});
  EXPECT_TRUE(typed().empty());
}

TEST_F(PeerTypesTest, GivesBothVersionsEachValue) {
  add_old_peer();
  for (const base::Bytes& body :
       {typed(), passed_on(base::to_wire_by_name(value_)),
        passed_on(base::to_wire(value_), message_type<after::Renamed>.shape())}) {
    const auto old = base::from_wire<before::Renamed>(body).value();
    EXPECT_EQ(old.cents, 100);
    EXPECT_EQ(old.memo, "rent");
    EXPECT_EQ(old.lines.at(0).pieces, 3);
    EXPECT_EQ(base::to_wire(base::from_wire<after::Renamed>(body).value()), base::to_wire(value_));
  }
}

TEST_F(PeerTypesTest, KeepsWhatItDoesNotKnowOfAMessageThatItPassesOn) {
  add_old_peer();
  const base::Bytes body = passed_on(base::to_wire_by_name(after::Scripted{5, "kept"}));
  const auto old = base::from_wire<before::Renamed>(body).value();
  EXPECT_EQ(old.cents, 5);
  EXPECT_EQ(old.extra, "kept");
  EXPECT_TRUE(passed_on(base::to_wire_by_name(old)).empty()) << "it has the old names already";
}

TEST_F(PeerTypesTest, DoesNotFillInTheDefaultsOfADoubtfulMessage) {
  add_old_peer();
  EXPECT_TRUE(passed_on(base::to_wire_by_name(std::map<std::string, int>{{"sum", 5}})).empty());
}

}  // namespace
}  // namespace troupe::actors
