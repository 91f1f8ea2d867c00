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
  EXPECT_EQ(parser.doubtful_number(), "1,234");
  EXPECT_EQ(parsed_cell(parser, "1.5", "float"), "refused");
}

}  // namespace
}  // namespace troupe::cli
