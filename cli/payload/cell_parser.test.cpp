#include "cli/payload/cell_parser.hpp"

#include <gtest/gtest.h>

#include <array>

namespace troupe::cli {
namespace {

std::string parsed_cell(CellParser& parser, const std::string& cell, const char* type) {
  const auto value = parser.parse(cell, parse_type(type).value());
  return value.ok() ? to_json(*value) : "refused";
}

TEST(CellParser, ReadsEachTypeAndRefusesWhatIsAmbiguous) {
  for (const auto& [cell, type, expected] :
       std::vector<std::array<const char*, 3>>{{"007", "string", "\"007\""},
                                               {" +7 ", "optional<int>", "7"},
                                               {"640.0", "int", "640"},
                                               {"1.000", "int", "refused"},
                                               {"1.5", "int", "refused"},
                                               {"1.500E+03", "int", "1500"},
                                               {"1.23E+11", "int", "refused"},
                                               {"0,125", "float", "0.125"},
                                               {"1,234", "float", "refused"},
                                               {"1.234", "float", "1.234"},
                                               {"1.234,5", "float", "refused"},
                                               {"TRUE", "bool", "true"},
                                               {"-1", "bool", "refused"},
                                               {"[1]", "list<int>", "[1]"}}) {
    CellParser parser{','};
    EXPECT_EQ(parsed_cell(parser, cell, type), expected) << cell;
  }
}

TEST(CellParser, HoldsAnInputToOneDecimalMark) {
  CellParser parser{';'};
  EXPECT_EQ(parsed_cell(parser, "1,234", "float"), "1.234");
  EXPECT_FALSE(parser.is_in_doubt());
  EXPECT_EQ(parsed_cell(parser, "1.5", "float"), "refused");
  EXPECT_TRUE(parser.is_in_doubt());
  CellParser other{';'};
  EXPECT_EQ(parsed_cell(other, "1.234", "float"), "refused");
  EXPECT_EQ(parsed_cell(other, "0.5", "float"), "0.5");
  EXPECT_EQ(parsed_cell(other, "1.234", "float"), "1.234");
}

TEST(CellParser, ReadsADateThatHasOnlyOneReading) {
  for (const char* date : {"2027-03-25", "25/03/2027", "3/25/2027", "25.3.2027", "2027/03/25",
                           "25 Mar 2027", "25-MAR-2027", "March 25, 2027"}) {
    CellParser parser{','};
    EXPECT_EQ(parsed_cell(parser, date, "time"), R"("2027-03-25")") << date;
  }
  CellParser parser{','};
  EXPECT_EQ(parsed_cell(parser, "3/3/2027 10:00:00Z", "time"), R"("2027-03-03 10:00:00Z")");
  EXPECT_EQ(parsed_cell(parser, "25/03/27", "time"), R"("25/03/27")");
  EXPECT_EQ(parsed_cell(parser, "02/01/2027", "time"), "refused");
  EXPECT_TRUE(parser.is_in_doubt());
}

TEST(CellParser, HoldsAnInputToOneOrderOfDayAndMonth) {
  CellParser parser{','};
  EXPECT_EQ(parsed_cell(parser, "3/25/2027", "time"), R"("2027-03-25")");
  EXPECT_EQ(parsed_cell(parser, "2/1/2027", "time"), R"("2027-02-01")");
  EXPECT_EQ(parsed_cell(parser, "25/3/2027", "time"), "refused");
}

}  // namespace
}  // namespace troupe::cli
