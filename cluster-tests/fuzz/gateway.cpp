#include "cluster-tests/fuzz/gateway.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "gateway/api/message_body.hpp"
#include "gateway/api/route.hpp"

namespace troupe::fuzz {

namespace {

namespace gateway = node::gateway;

struct Leaf {
  std::uint8_t small = 0;
  base::WallTime when{};
  base::Duration lasts{};
  TROUPE_MESSAGE(Leaf, small, when, lasts)
};
struct Order {
  std::uint64_t id = 0;
  std::optional<std::string> text;
  base::Bytes bytes;
  std::map<std::string, std::vector<float>> lists;
  std::variant<Leaf, base::FieldSchema> either;
  TROUPE_MESSAGE(Order, id, text, bytes, lists, either)
};

std::string_view take_until(char end, std::string_view& text) {
  const std::string_view part = text.substr(0, text.find(end));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

void check_refusal(const gateway::Problem& problem) {
  TROUPE_CHECK(problem.status / 100 == 4 && problem.detail.size() < 2000, "a short 4xx");
  TROUPE_CHECK(base::json::parse_json(response_of(problem).body).ok(), "a problem is JSON");
}

}  // namespace

void read_http_request(std::string_view input) {
  static const node::control::KindRow kind = [] {
    node::control::KindRow row{.kind = "shop/*"};
    row.messages.push_back({.name = base::schema_of<Order>(row.structs), .once = "id"});
    return row;
  }();
  const std::string_view method = take_until(' ', input);
  const auto route = gateway::parse_route(method, take_until('\n', input));
  if (!route.ok()) {
    check_refusal(route.error());
    return;
  }
  if (route->what == gateway::Route::What::file) {
    const std::string path = "/" + route->name;
    TROUPE_CHECK(path[1] != '/' && path.find("/..") == std::string::npos, "it stays in its folder");
    return;
  }
  const std::string_view key = take_until('\n', input);
  const auto body = gateway::encode_message(
      kind, {route->message, input, key.empty() ? std::nullopt : std::optional{key}});
  if (!body.ok()) {
    check_refusal(body.error());
    return;
  }
  const auto order = base::from_wire<Order>(body->bytes);
  TROUPE_CHECK(order.ok(), "the actor can read what the gateway lets in");
  TROUPE_CHECK(body->may_repeat == (order->id != 0), "only a request with an id is repeated");
  TROUPE_CHECK(key.empty() || body->may_repeat, "a key is no false promise");
  read_json(gateway::reply_json(body->bytes).value());
}

void read_json(std::string_view input) {
  if (const auto value = base::json::parse_json(input); value.ok()) {
    const std::string text = to_json(*value);
    TROUPE_CHECK(base::json::parse_json(text).value() == *value, "JSON keeps all");
    TROUPE_CHECK(text.find_first_of("\r\n") == std::string::npos, "it fits an event's line");
  }
}

}  // namespace troupe::fuzz
