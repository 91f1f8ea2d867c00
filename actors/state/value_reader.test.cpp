#include "actors/state/value_reader.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <vector>

#include "actors/codec/codec.hpp"

namespace troupe::actors {
namespace {

struct CentsRow {
  int cents = 0;
  TROUPE_MESSAGE(CentsRow, cents)
};
struct AmountRow {
  int amount = 0;
  static constexpr std::array former_fields{base::FormerField{.name = "cents", .now = "amount"}};
  TROUPE_MESSAGE(AmountRow, amount)
};
using AnyRow = std::map<std::string, int>;

class ValueReaders : public ::testing::Test {
 protected:
  template <class T>
  static base::Bytes bytes_of(const T& value) {
    return detail::stored_bytes([&](base::WireWriter& out) { base::wire_encode(out, value); });
  }
  template <class New, class Old>
  ValueReader::Result read(const Old& old, New&& value = {}) {
    return reader_.read({.stored = bytes_of(old),
                         .field = "f",
                         .is_item = true,
                         .decode = [&](auto& in) { return base::wire_decode(in, value); },
                         .encode = [&] { return bytes_of(value); }});
  }
  bool has(const FieldChange& change) { return reader_.changes().all().contains(change); }

  ValueReader reader_{nullptr, {}, false};
};

TEST_F(ValueReaders, RefuseWhatTheNextSaveWouldDestroy) {
  using namespace std::chrono;
  EXPECT_NE(read<base::WallTime>(1'800'000'000).misfit, "");
  EXPECT_NE(read<duration<double>>(30).misfit, "");
  EXPECT_NE(read<std::vector<seconds>>(std::vector{1500ms}).misfit, "");
  EXPECT_NE(read<CentsRow>(std::pair{1, 2}).misfit, "");
  EXPECT_NE((read<std::map<int, int>>(AnyRow{{"07", 1}, {"7", 2}}).misfit), "");
  EXPECT_EQ(read<seconds>(2000ms).misfit, "");
}

TEST_F(ValueReaders, FindNoChangeInAnUnchangedType) {
  const auto read_again = [this]<class T>(const T& value) { EXPECT_EQ(read<T>(value).misfit, ""); };
  for (const double number : {0.1, 1.0 / 3, 7.0, 86'400.7, 1.8e9 + 0.1, 0x1p63, -1e30}) {
    const auto narrow = static_cast<float>(number);
    read_again(std::tuple{number, narrow, std::chrono::duration<double>{number},
                          std::chrono::duration<float, std::milli>{narrow},
                          std::chrono::duration<float>{narrow}, std::chrono::hours::max()});
  }
  EXPECT_TRUE(reader_.changes().all().empty());
}

TEST_F(ValueReaders, AcceptACodecThatStoresADurationAsANumber) {
  base::Duration value{};
  const auto result =
      reader_.read({.stored = bytes_of(30),
                    .field = "f",
                    .decode = [&](auto& in) { return base::wire_decode(in, value); },
                    .encode = [&] { return bytes_of(value.count()); }});
  EXPECT_EQ(result.misfit, "");
}

TEST_F(ValueReaders, NameARoundedNumberWithoutItsKey) {
  (void)read<std::map<int, double>>(std::map<int, std::int64_t>{{7, (1LL << 53) + 1}});
  EXPECT_TRUE(has({"/f/*/*", FieldChange::Kind::rounded}));
}

TEST_F(ValueReaders, FollowTheRenameOfANewerProgram) {
  FormerNames newer;
  newer.add(AmountRow::former_fields);
  FormerNames names;
  names.add_encoded(newer.encoded());
  reader_ = {nullptr, names, false};
  CentsRow row;
  EXPECT_TRUE(read(AmountRow{5}, row).partial.empty());
  EXPECT_EQ(row.cents, 5);
}

TEST_F(ValueReaders, ApplyTheirOwnRenameToNoOtherStruct) {
  FormerNames names;
  names.add(AmountRow::former_fields);
  names.add_encoded(names.encoded());
  reader_ = {nullptr, names, false};
  CentsRow fee;
  EXPECT_FALSE(read(AnyRow{{"amount", 12}}, fee).partial.empty());
  EXPECT_EQ(fee.cents, 0);
}

TEST_F(ValueReaders, DoubtAFormerFieldBesideThePresentOne) {
  AmountRow row;
  EXPECT_FALSE(read(AnyRow{{"amount", 501}, {"cents", 10}}, row).partial.empty());
  EXPECT_EQ(row.amount, 501);
  EXPECT_TRUE(has({"/f/*/cents", FieldChange::Kind::superseded, "amount", "AmountRow"}));
}

TEST_F(ValueReaders, LetUnknownFieldsFollowTheirPairKeys) {
  using Rows = std::map<std::pair<int, int>, AnyRow>;
  std::map<std::pair<int, int>, CentsRow> rows;
  const auto result = read(Rows{{{1, 2}, {{"x", 7}}}, {{2, 1}, {{"x", 8}}}}, rows);
  const base::Bytes before = bytes_of(rows);
  rows = {{{2, 1}, {0}}, {{3, 3}, {6}}};
  EXPECT_TRUE(keep_unknown_fields({result.partial, before, bytes_of(rows), &result.lists}) ==
              bytes_of(Rows{{{2, 1}, {{"cents", 0}, {"x", 8}}}, {{3, 3}, {{"cents", 6}}}}));
}

}  // namespace
}  // namespace troupe::actors
