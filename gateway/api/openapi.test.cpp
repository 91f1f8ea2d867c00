#include "gateway/api/openapi.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <ranges>
#include <string_view>
#include <variant>

#include "base/json/json.hpp"

namespace troupe::node::gateway {
namespace {

using base::json::Value;

/// The value at a path of fields as JSON, or empty.
std::string at(const std::vector<control::KindRow>& kinds, const std::vector<std::string>& path) {
  const Value document = base::json::parse_json(openapi_document("c", kinds, false)).value();
  const Value* value = &document;
  for (const std::string& name : path) {
    value = value != nullptr ? value->find(name) : nullptr;
  }
  return value != nullptr ? base::json::to_json(*value) : "";
}

TEST(OpenApi, RenamesOnlyTheOperationsThatCollide) {
  const std::vector<control::KindRow> kinds{{.kind = "till/*", .messages = {{"Get"}, {"Add"}}},
                                            {.kind = "till", .messages = {{"Get"}}},
                                            {.kind = "a-b", .messages = {{"Get"}}},
                                            {.kind = "a_b", .messages = {{"Get"}, {"Get2"}}}};
  const auto id_of = [&](const std::string& path) {
    return at(kinds, {"paths", "/v1/ask/" + path, "post", "operationId"});
  };
  EXPECT_EQ(id_of("till/Get"), R"("ask_till_Get")");
  EXPECT_EQ(id_of("till/{key}/Get"), R"("ask_till_by_key_Get")");
  EXPECT_EQ(id_of("till/{key}/Add"), R"("ask_till_Add")");
  EXPECT_EQ(id_of("a-b/Get"), R"("ask_a-b_Get")");
  EXPECT_EQ(id_of("a_b/Get2"), R"("ask_a_b_Get2")");
  EXPECT_EQ(id_of("a_b/Get"), R"("ask_a_b_Get_3")");
}

TEST(OpenApi, DescribesATupleAsAListAndADocumentAsAnything) {
  const std::vector<control::KindRow> kinds{
      {.kind = "shop",
       .messages = {{"Put"}},
       .structs = {{"Put", {{"item", "std::tuple"}}},
                   {"std::tuple", {{"0", "bool"}, {"1", "any"}}}}}};
  EXPECT_EQ(at(kinds, {"components", "schemas", "Tuple"}),
            R"({"type":"array","minItems":2,"maxItems":2,"prefixItems":[{"type":"boolean"},{}]})");
}

TEST(OpenApi, ClosesRequestsAndRequiresTheFieldsOfReplies) {
  const std::vector<control::KindRow> kinds{{.kind = "shop",
                                             .messages = {{"Put", "Receipt"}},
                                             .structs = {{"Put", {{"item", "Item"}}},
                                                         {"Receipt", {{"items", "list<Item>"}}},
                                                         {"Item", {{"name", "string"}}}}}};
  const auto of = [&](const char* name, const char* key) {
    return at(kinds, {"components", "schemas", name, key});
  };
  EXPECT_EQ(of("Item", "additionalProperties"), "false");
  EXPECT_EQ(of("Item", "required"), "");
  EXPECT_EQ(of("ItemOutput", "additionalProperties"), "");
  EXPECT_EQ(of("ItemOutput", "required"), R"(["name"])");
  EXPECT_EQ(of("Receipt", "required"), R"(["items"])");
  EXPECT_NE(of("Receipt", "properties").find("schemas/ItemOutput"), std::string::npos);
}

void check_schemas_in(const Value& part, const Value& document) {
  if (const Value* type = part.find("type"); type != nullptr && *type == Value{"integer"}) {
    const Value* max = part.find("maximum");
    EXPECT_TRUE(part.find("format") != nullptr ||
                (max != nullptr && std::get<std::int64_t>(max->data) < std::int64_t{1} << 31))
        << base::json::to_json(part);
  }
  if (const Value* reference = part.find("$ref")) {
    const Value* target = &document;
    for (const auto name : std::views::split(std::string_view{*reference->text()}.substr(2), '/')) {
      target = target != nullptr ? target->find(std::string_view{name}) : nullptr;
    }
    EXPECT_NE(target, nullptr) << *reference->text();
  }
  for (const Value& element : part.list() != nullptr ? *part.list() : Value::List{}) {
    check_schemas_in(element, document);
  }
  for (const Value::Field& field : part.object() != nullptr ? *part.object() : Value::Object{}) {
    check_schemas_in(field.value, document);
  }
}

TEST(OpenApi, GivesEachWideIntegerAFormatAndEachReferenceATarget) {
  const std::vector<control::KindRow> kinds{
      {.kind = "shop", .messages = {{"Put", "Put"}}, .structs = {{"Put", {{"n", "uint32"}}}}}};
  const Value document = base::json::parse_json(openapi_document("c", kinds, false)).value();
  check_schemas_in(document, document);
}

TEST(OpenApi, AllowsOtherNamesAndEachFormOfAValue) {
  const std::vector<control::KindRow> kinds{
      {.kind = "shop",
       .messages = {{.name = "Put", .reply = "Put", .is_idempotent = true}},
       .structs = {{"Put", {{"id", "int"}, {"day", "time"}}}}}};
  const auto has = [&](const char* name, const char* part) {
    return at(kinds, {"components", "schemas", name}).find(part) != std::string::npos;
  };
  EXPECT_TRUE(has("troupe.BatchJobs", R"("pool":{"type":"string","not":{"enum":["shop"]}})"));
  EXPECT_TRUE(has("Put", "^-?[0-9]+$") && has("Put", "troupe.Time"));
  EXPECT_FALSE(has("PutOutput", "anyOf"));
  EXPECT_NE(at(kinds, {"paths", "/v1/ask/{name}/{message}"}), "");
  EXPECT_NE(at(kinds, {"paths", "/v1/send/{name}/{message}"}), "");
}

}  // namespace
}  // namespace troupe::node::gateway
