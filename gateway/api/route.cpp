#include "gateway/api/route.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/classic_locale.hpp"
#include "base/text/percent_encoding.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/record.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node::gateway {

namespace {

constexpr std::string_view batches_path = "/v1/batches";
constexpr std::string_view schedules_path = "/v1/schedules";
constexpr std::string_view pools_path = "/v1/pools/";

/// `allowed` has the methods that the path takes.
Problem missing_route(const std::string& allowed) {
  if (allowed.empty()) {
    return {404, "not_found", "there is no such route; /openapi.json lists them"};
  }
  return {.status = 405,
          .code = "invalid_argument",
          .detail = "this path takes " + allowed,
          .headers = {{"Allow", allowed}}};
}

void add_allowed(std::string& allowed, std::string_view method) {
  allowed.append(allowed.empty() ? "" : ", ").append(method == "GET" ? "GET, HEAD" : method);
}

/// Browsers, `fetch` and proxies resolve such a part, also if its dots are encoded. So the same URL
/// would lead one client to `counter/.`, and another to `counter`.
bool has_dot_segment(std::string_view encoded_path) {
  while (encoded_path.contains('.') || encoded_path.contains('%')) {
    const std::string_view segment = encoded_path.substr(0, encoded_path.find('/'));
    encoded_path.remove_prefix(std::min(segment.size() + 1, encoded_path.size()));
    if (const auto decoded = base::percent_decoded(segment); decoded == "." || decoded == "..") {
      return true;
    }
  }
  return false;
}

/// Returns what the value should be, or nothing if it is set.
std::string_view set_parameter(Route& route, std::string_view name, const std::string& value) {
  if (name == "timeout") {
    route.timeout = base::parse_duration(value).value_or(base::Duration{});
    const bool fits =
        route.timeout >= std::chrono::milliseconds{1} && route.timeout <= std::chrono::hours{1};
    return fits ? "" : "from 1ms to 1h, such as 2s";
  }
  if (name == "wait") {
    route.waits = value == "true";
    return route.waits || value == "false" ? "" : "true or false";
  }
  constexpr std::pair<std::string_view, std::string Route::*> texts[] = {
      {"prefix", &Route::prefix},
      {"after", &Route::after},
      {"pool", &Route::name},
      {"failure", &Route::failure},
      {"job", &Route::job}};
  for (const auto& [parameter, field] : texts) {
    if (name == parameter) {
      route.*field = value;
      return "";
    }
  }
  if (name == "since" || name == "until") {
    const auto time = base::parse_time(value);
    (name == "since" ? route.since : route.until) = time;
    return time ? "" : "a time such as 2026-12-28T22:00:00Z";
  }
  const auto count = base::parse_number<std::uint64_t>(value);
  if (count && name == "from") {
    route.from = *count;
  } else if (count) {
    route.limit = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(*count, std::numeric_limits<std::uint32_t>::max()));
  }
  return count ? "" : "a whole number from 0 on";
}

/// A parameter that would be ignored is refused, and so is the second one of a name.
Checked<Route> with_parameters(Route route, std::string_view query) {
  const std::string_view own = form_of(route.what).parameters;
  const auto is_known = [own](const std::string& name) {
    return name == "timeout" || (!name.empty() && !name.contains(' ') &&
                                 fmt::format(" {} ", own).contains(" " + name + " "));
  };
  std::set<std::string> given;
  while (!query.empty()) {
    std::string pair{query.substr(0, query.find('&'))};
    query.remove_prefix(std::min(pair.size() + 1, query.size()));
    std::ranges::replace(pair, '+', ' ');
    const std::string name = pair.substr(0, pair.find('='));
    const auto value = base::percent_decoded(pair.substr(std::min(name.size() + 1, pair.size())));
    if (!value || !is_known(name)) {
      return bad_request(
          fmt::format("this route takes no '{}', but only: {}{}timeout, as in ?timeout=2s",
                      base::abridged(pair), own, own.empty() ? "" : " "));
    }
    if (!given.insert(name).second) {
      return bad_request("give the parameter " + name + " only once");
    }
    if (const std::string_view wanted = set_parameter(route, name, *value); !wanted.empty()) {
      return bad_request(fmt::format("{} is {}; got '{}'", name, wanted, base::abridged(*value)));
    }
  }
  return route;
}

/// `stem` is the path of the form up to its name, and `rest` follows it.
Checked<Route> route_of(const RouteForm& form, std::string_view stem, std::string_view rest,
                        std::string_view query) {
  Route route{.what = form.what, .name = std::string{rest}};
  const bool has_message = form.method == "POST";
  if (const std::size_t slash = rest.rfind('/'); has_message && slash != std::string_view::npos) {
    route.name.resize(slash);
    route.message = rest.substr(slash + 1);
  }
  if ((stem != form.path && route.name.empty()) || (has_message && route.message.empty())) {
    return Problem{
        404, "not_found",
        fmt::format("write it as {} {}NAME{}", form.method, stem, has_message ? "/MESSAGE" : "")};
  }
  if (std::max(route.name.size(), route.message.size()) > base::record_name_bytes_max) {
    return Problem{400, "limit_exceeded",
                   fmt::format("a name has at most {} bytes", base::record_name_bytes_max)};
  }
  return with_parameters(std::move(route), query);
}

/// `rest` follows `batches_path` or `schedules_path`, which is `root`. It is still encoded, because
/// an id may have slashes.
Checked<Route> route_below(std::string_view root, std::string_view method, std::string_view rest,
                           std::string_view query) {
  const std::string id = root == batches_path ? "/{id}" : "/{name}";
  const std::size_t id_end = std::min(rest.find('/', 1), rest.size());
  std::string path = rest.empty() ? "" : id + std::string{rest.substr(id_end)};
  std::optional<std::uint64_t> index = 0;
  if (constexpr std::string_view jobs = "/{id}/jobs/"; path.starts_with(jobs)) {
    const std::size_t digits = std::min(path.find('/', jobs.size()), path.size()) - jobs.size();
    index = base::parse_number<std::uint64_t>(std::string_view{path}.substr(jobs.size(), digits));
    path.replace(jobs.size(), digits, "{index}");
  }
  if (!index) {
    return bad_request(
        "the index of a job is a whole number from 0 on: the job night/7 is "
        "/v1/batches/night/jobs/7");
  }
  std::string allowed;
  for (const RouteForm& form : route_forms()) {
    if (!form.path.starts_with(root)) {
      continue;
    }
    const std::string_view end = form.path.substr(root.size());
    // "/cancel" is a route for a POST, and the id of a batch for a GET.
    const bool has_id = end.starts_with(id);
    const bool has_path = end == (has_id ? std::string_view{path} : rest);
    if (has_path && form.method == method) {
      Route route{.what = form.what, .index = *index};
      if (has_id) {
        route.name = base::percent_decoded(rest.substr(1, id_end - 1)).value_or("");
        TROUPE_RETURN_IF_ERROR(route.is_for_schedules() ? check_schedule_name(route.name)
                                                        : check_batch_id(route.name));
      }
      return with_parameters(std::move(route), query);
    }
    if (has_path) {
      add_allowed(allowed, form.method);
    }
  }
  Problem problem = missing_route(allowed);
  if (allowed.empty() && id_end < rest.size()) {
    problem.detail += ". In an id or a name, write each slash as %2F";
  }
  return problem;
}

/// `rest` follows `pools_path`, and is decoded. The name may have slashes, as that of an actor.
Checked<Route> pool_route(std::string_view method, std::string_view rest, std::string_view query) {
  for (const RouteForm& form : route_forms()) {
    const std::string_view end = form.path.substr(form.path.rfind('/'));
    if (!form.path.starts_with("/v1/pools/{pool}/") || !rest.ends_with(end)) {
      continue;
    }
    if (method != "POST") {
      return missing_route("POST");
    }
    rest.remove_suffix(end.size());
    return with_parameters({.what = form.what, .name = std::string{rest}}, query);
  }
  if (method == "GET" && !rest.empty()) {
    return with_parameters({.what = Route::What::show_pool, .name = std::string{rest}}, query);
  }
  return missing_route("");
}

}  // namespace

Checked<Route> parse_route(std::string_view method, std::string_view target) {
  const std::size_t mark = std::min(target.find('?'), target.size());
  const auto decoded = base::percent_decoded(target.substr(0, mark));
  if (!decoded || !decoded->starts_with('/')) {
    return Problem{400, "malformed", "a path begins with /, and has two hex digits after each %"};
  }
  if (decoded->starts_with("/v1/") && has_dot_segment(target.substr(0, mark))) {
    return bad_request(
        "no part of a path may be . or .., because clients resolve them; in a name, write "
        "the slash before it as %2F");
  }
  if (method == "HEAD") {
    method = "GET";  // the server leaves out the body (RFC 9110, 9.3.2)
  }
  const std::string_view query = target.substr(std::min(mark + 1, target.size()));
  const std::string_view encoded = target.substr(0, mark);
  for (const std::string_view root : {batches_path, schedules_path}) {
    if (encoded.substr(0, encoded.find('/', root.size())) == root) {
      return route_below(root, method, encoded.substr(root.size()), query);
    }
  }
  const std::string_view path = *decoded;
  // So a pool whose name ends in "/pause" can be shown too, with that slash as %2F.
  if (method == "GET" && encoded.starts_with(pools_path) && encoded.size() > pools_path.size() &&
      encoded.find('/', pools_path.size()) == std::string_view::npos) {
    return with_parameters(
        {.what = Route::What::show_pool, .name = decoded->substr(pools_path.size())}, query);
  }
  if (path.starts_with(pools_path)) {
    return pool_route(method, path.substr(pools_path.size()), query);
  }
  std::string allowed;
  for (const RouteForm& form : route_forms()) {
    const std::string_view stem = form.path.substr(0, form.path.find('{'));
    if (form.what == Route::What::file || stem.starts_with(batches_path) ||
        stem.starts_with(schedules_path) ||
        (stem == form.path ? path != stem : !path.starts_with(stem))) {
      continue;
    }
    if (form.method == method) {
      return route_of(form, stem, path.substr(stem.size()), query);
    }
    add_allowed(allowed, form.method);
  }
  if (!allowed.empty() || method != "GET" || path.starts_with("/v1") || path.contains("/.") ||
      path.contains("//") || path.contains('\0')) {
    return missing_route(allowed);
  }
  return Route{.name = decoded->substr(1) + (path.ends_with('/') ? "index.html" : "")};
}

std::string url_encoded(std::string_view name) {
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain =
        base::is_ascii_letter_or_digit(byte) || std::string_view{"/-._"}.contains(c);
    out += is_plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return out;
}

std::string location_of(Route::What shows, std::string_view id) {
  const std::string_view form = form_of(shows).path;
  std::string path{form.substr(0, form.find('{'))};
  for (const char c : url_encoded(id)) {
    path += c == '/' ? "%2F" : std::string_view{&c, 1};
  }
  return path;
}

Checked<void> check_schedule_name(std::string_view name) {
  if (name.empty() || name.size() > control::schedule_name_bytes_max || name.ends_with('/') ||
      name == "." || name == "..") {
    return bad_request(
        fmt::format("the name of a schedule has 1 to {} bytes, does not end in a slash, "
                    "and is neither . nor ..",
                    control::schedule_name_bytes_max));
  }
  return {};
}

Checked<void> check_batch_id(std::string_view id) {
  if (id.empty() || id.size() > control::batch_id_bytes_max || id.ends_with('/')) {
    return bad_request(
        fmt::format("the id of a batch has 1 to {} bytes, and does not end in a slash",
                    control::batch_id_bytes_max));
  }
  if (id == "." || id == "..") {
    return bad_request("no URL can name a batch with the id . or ..");
  }
  return {};
}

}  // namespace troupe::node::gateway
