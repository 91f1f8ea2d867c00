#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "gateway/api/route.hpp"

namespace troupe::node::gateway {

/// What a route does with the header Idempotency-Key. None may act twice for one key in silence.
enum class KeyUse : std::uint8_t {
  applies,   ///< the receiver recognises a repeat by it
  needless,  ///< the route only reads, or puts what it names into one state
  refuses,   ///< a repeat would act again, or on other jobs
};

/// One route, for the parser of URLs, for the gateway and for /openapi.json.
struct RouteForm {
  Route::What what;
  std::string_view method;
  std::string_view path;
  KeyUse key;
  std::string_view operation{};  ///< its id in OpenAPI. Empty: it is not listed there
  std::string_view summary{};
  // The names of schemas, without "troupe.".
  std::string_view body{};
  std::string_view answer{};
  std::string_view parameters{};  ///< of the query, besides `timeout`, with blanks between them
};

/// The body of a route that takes only {}.
inline constexpr std::string_view no_fields = "NoFields";

[[nodiscard]] std::span<const RouteForm> route_forms();
[[nodiscard]] const RouteForm& form_of(Route::What what);

}  // namespace troupe::node::gateway
