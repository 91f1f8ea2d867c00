#include "gateway/api/json_fields.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "base/json/json.hpp"

namespace troupe::node::gateway {
namespace {

struct ShelfItem {
  std::optional<double> price{};
  TROUPE_MESSAGE(ShelfItem, price)
};
struct Shelf {
  std::string to{};
  base::Bytes secret{};
  std::uint32_t count = 0;
  std::vector<ShelfItem> items{};
  TROUPE_MESSAGE(Shelf, to, secret, count, items)
};

void list_fields(JsonFields& out, const Shelf& shelf) {
  out.add_all(shelf, {{"to", "pool"}, {"secret", ""}});
  out.add_if(shelf.count > 0, "extra", RawJson{"[]"});
  out.explain({{"extra", "More", R"({"type": "array"})"}});
}

TEST(JsonFields, WritesTheFieldsThatADescriptionLists) {
  std::string text;
  JsonFields::write(text, std::vector<Shelf>{{.to = "{["}, {"\"", {}, 2, {{1.5}, {}}}});
  EXPECT_EQ(text, R"([{"pool":"{[","count":0,"items":[]},)"
                  R"({"pool":"\"","count":2,"items":[{"price":1.5},{"price":null}],"extra":[]}])");
}

TEST(JsonFields, MakesTheSchemaFromTheSameDescription) {
  const auto schemas = JsonFields::schemas_of<Shelf, ShelfItem>(JsonSchemas::Way::reply);
  ASSERT_EQ(schemas.size(), 2U);
  EXPECT_EQ(schemas[1].name, "troupe.Shelf");
  EXPECT_EQ(base::json::to_json(schemas[1].value),
            R"({"type":"object","required":["pool","count","items"],"properties":{)"
            R"("pool":{"type":"string"},)"
            R"("count":{"type":"integer","minimum":0,"maximum":4294967295,"format":"int64"},)"
            R"("items":{"type":"array","items":{"$ref":"#/components/schemas/troupe.ShelfItem"}},)"
            R"("extra":{"type":"array","description":"More"}}})");
}

}  // namespace
}  // namespace troupe::node::gateway
