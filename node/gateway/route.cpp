#include "node/gateway/route.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <optional>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/record.hpp"

namespace troupe::node::gateway {

namespace {

struct RouteForm {
  std::string_view method;
  std::string_view path;  ///< a name follows if it ends in a slash
  Route::What what;
};
constexpr std::array<RouteForm, 6> route_forms{{{"POST", "/v1/ask/", Route::What::ask},
                                                {"POST", "/v1/send/", Route::What::send},
                                                {"POST", "/v1/topics/", Route::What::publish},
                                                {"GET", "/v1/topics/", Route::What::listen},
                                                {"GET", "/v1/events", Route::What::events},
                                                {"GET", "/openapi.json", Route::What::openapi}}};

std::optional<std::string> url_decoded(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<unsigned char>(text[i]);
    if (byte == '%') {
      const std::string_view digits = text.substr(i + 1, 2);
      if (digits.size() != 2 ||
          std::from_chars(digits.begin(), digits.end(), byte, 16).ptr != digits.end()) {
        return std::nullopt;
      }
      i += 2;
    }
    out += static_cast<char>(byte);
  }
  return out;
}

Checked<Route> with_query(Route route, std::string_view query) {
  constexpr std::string_view key = "timeout=";
  if (query.empty()) {
    return route;
  }
  const auto timeout =
      query.starts_with(key) ? base::parse_duration(query.substr(key.size())) : std::nullopt;
  if (!timeout || *timeout < std::chrono::milliseconds{1} || *timeout > std::chrono::hours{1}) {
    return Problem{400, "invalid_argument",
                   "the only parameter is a timeout from 1ms to 1h, such as ?timeout=2s; got '" +
                       base::abridged(query) + "'"};
  }
  route.timeout = *timeout;
  return route;
}

Checked<Route> route_of(const RouteForm& form, std::string_view rest, std::string_view query) {
  Route route{.what = form.what, .name = std::string{rest}};
  const bool has_message = form.method == "POST";
  if (const std::size_t slash = rest.rfind('/'); has_message && slash != std::string_view::npos) {
    route.name.resize(slash);
    route.message = rest.substr(slash + 1);
  }
  if ((form.path.ends_with('/') && route.name.empty()) || (has_message && route.message.empty())) {
    return Problem{404, "not_found",
                   fmt::format("write it as {} {}NAME{}", form.method, form.path,
                               has_message ? "/MESSAGE" : "")};
  }
  if (std::max(route.name.size(), route.message.size()) > base::record_name_bytes_max) {
    return Problem{400, "limit_exceeded",
                   fmt::format("a name has at most {} bytes", base::record_name_bytes_max)};
  }
  return with_query(std::move(route), query);
}

}  // namespace

Checked<Route> parse_route(std::string_view method, std::string_view target) {
  const std::size_t mark = std::min(target.find('?'), target.size());
  const auto decoded = url_decoded(target.substr(0, mark));
  if (!decoded || !decoded->starts_with('/')) {
    return Problem{400, "malformed", "a path begins with /, and has two hex digits after each %"};
  }
  const std::string_view path = *decoded;
  std::string allowed;
  for (const RouteForm& form : route_forms) {
    if (form.path.ends_with('/') ? !path.starts_with(form.path) : path != form.path) {
      continue;
    }
    if (form.method == method) {
      return route_of(form, path.substr(form.path.size()),
                      target.substr(std::min(mark + 1, target.size())));
    }
    allowed.append(allowed.empty() ? "" : ", ").append(form.method);
  }
  if (!allowed.empty()) {
    return Problem{.status = 405,
                   .code = "invalid_argument",
                   .detail = "this path takes " + allowed,
                   .headers = "Allow: " + allowed + "\r\n"};
  }
  const auto has = [path](auto part) { return path.find(part) != std::string_view::npos; };
  if ((method != "GET" && method != "HEAD") || path.starts_with("/v1") || has("/.") || has("//") ||
      has('\0')) {
    return Problem{404, "not_found", "there is no such route; /openapi.json lists them"};
  }
  return Route{.name = decoded->substr(1) + (path.ends_with('/') ? "index.html" : "")};
}

std::string url_encoded(std::string_view name) {
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain = (byte < 0x80 && std::isalnum(byte) != 0) ||
                          std::string_view{"/-._"}.find(c) != std::string_view::npos;
    out += is_plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return out;
}

}  // namespace troupe::node::gateway
