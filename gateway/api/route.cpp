#include "gateway/api/route.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <optional>
#include <span>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/classic_locale.hpp"
#include "base/text/percent_encoding.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/record.hpp"
#include "protocol/batch_protocol.hpp"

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

constexpr std::string_view batches_path = "/v1/batches";
constexpr std::string_view schedules_path = "/v1/schedules";
struct BatchRouteForm {
  std::string_view method;
  std::string_view path;  ///< behind `batches_path` or `schedules_path`
  Route::What what;
  std::string_view parameters;  ///< each is followed by a blank
};
constexpr std::array<BatchRouteForm, 16> batch_route_forms{
    {{"POST", "", Route::What::submit_batch, "timeout= "},
     {"GET", "", Route::What::list_batches, "prefix= after= limit= timeout= "},
     {"GET", "/ID", Route::What::show_batch, "timeout= "},
     {"GET", "/ID/results", Route::What::read_batch, "from= limit= wait= job= timeout= "},
     {"GET", "/ID/replies", Route::What::read_replies, "from= limit= wait= job= timeout= "},
     {"GET", "/ID/events", Route::What::follow_batch, "from= timeout= "},
     {"POST", "/ID/cancel", Route::What::cancel_batch, "timeout= "},
     {"POST", "/cancel", Route::What::cancel_batches, "timeout= "},
     {"POST", "/ID/retry", Route::What::retry_batch, "timeout= "},
     {"POST", "/ID/pause", Route::What::pause_batch, "timeout= "},
     {"POST", "/ID/resume", Route::What::resume_batch, "timeout= "},
     {"POST", "/ID/accept", Route::What::accept_batch, "timeout= "},
     {"GET", "/ID/jobs/INDEX", Route::What::show_job, "timeout= "},
     {"GET", "/ID/jobs/INDEX/output", Route::What::read_output, "after= timeout= "},
     {"POST", "/ID/jobs/INDEX/retry", Route::What::retry_job, "timeout= "},
     {"POST", "/ID/jobs/INDEX/cancel", Route::What::cancel_job, "timeout= "}}};

constexpr std::array<BatchRouteForm, 7> schedule_route_forms{
    {{"POST", "", Route::What::set_schedule, "timeout= "},
     {"GET", "", Route::What::list_schedules, "prefix= after= limit= timeout= "},
     {"GET", "/ID", Route::What::show_schedule, "timeout= "},
     {"POST", "/ID/run", Route::What::run_schedule, "timeout= "},
     {"POST", "/ID/pause", Route::What::pause_schedule, "timeout= "},
     {"POST", "/ID/resume", Route::What::resume_schedule, "timeout= "},
     {"POST", "/ID/remove", Route::What::remove_schedule, "timeout= "}}};

constexpr std::string_view pools_path = "/v1/pools/";
constexpr std::array<std::pair<std::string_view, Route::What>, 5> pool_route_forms{
    {{"/pause", Route::What::pause_pool},
     {"/resume", Route::What::resume_pool},
     {"/limit", Route::What::limit_pool},
     {"/retry", Route::What::retry_pool},
     {"/accept", Route::What::accept_pool}}};
/// These have their whole paths.
constexpr std::array<BatchRouteForm, 2> pool_list_forms{
    {{"GET", "/v1/pools", Route::What::list_pools, "timeout= "},
     {"GET", "/v1/failed-jobs", Route::What::list_failed_jobs,
      "pool= failure= since= until= after= limit= timeout= "}}};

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

std::optional<base::Duration> timeout_in(std::string_view text) {
  const auto timeout = base::parse_duration(text);
  return timeout && *timeout >= std::chrono::milliseconds{1} && *timeout <= std::chrono::hours{1}
             ? timeout
             : std::nullopt;
}

/// Browsers, `fetch` and proxies resolve such a part, also if its dots are encoded. So the same URL
/// would lead one client to `counter/.`, and another to `counter`.
bool has_dot_segment(std::string_view encoded_path) {
  while (!encoded_path.empty()) {
    const std::string_view segment = encoded_path.substr(0, encoded_path.find('/'));
    encoded_path.remove_prefix(std::min(segment.size() + 1, encoded_path.size()));
    if (const auto decoded = base::percent_decoded(segment); decoded == "." || decoded == "..") {
      return true;
    }
  }
  return false;
}

Checked<Route> with_query(Route route, std::string_view query) {
  constexpr std::string_view key = "timeout=";
  if (query.empty()) {
    return route;
  }
  const auto timeout = query.starts_with(key) ? timeout_in(query.substr(key.size())) : std::nullopt;
  if (!timeout) {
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

/// Returns what the value should be, or nothing if it is set.
std::string_view set_parameter(Route& route, std::string_view name, const std::string& value) {
  if (name == "timeout") {
    const auto timeout = timeout_in(value);
    route.timeout = timeout.value_or(route.timeout);
    return timeout ? "" : "from 1ms to 1h, such as 2s";
  }
  if (name == "wait") {
    route.waits = value == "true";
    return route.waits || value == "false" ? "" : "true or false";
  }
  if (name == "prefix" || name == "after") {
    (name == "prefix" ? route.prefix : route.after) = value;
    return "";
  }
  if (name == "pool" || name == "failure") {
    (name == "pool" ? route.name : route.failure) = value;
    return "";
  }
  if (name == "since" || name == "until") {
    const auto time = base::parse_time(value);
    (name == "since" ? route.since : route.until) = time;
    return time ? "" : "a time such as 2026-12-28T22:00:00Z";
  }
  if (name == "job") {
    route.job = value;
    return "";
  }
  const auto count = parse_count(value);
  if (count && name == "from") {
    route.from = *count;
  } else if (count) {
    route.limit = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(*count, std::numeric_limits<std::uint32_t>::max()));
  }
  return count ? "" : "a whole number from 0 on";
}

Checked<Route> with_parameters(Route route, const BatchRouteForm& form, std::string_view query) {
  while (!query.empty()) {
    std::string pair{query.substr(0, query.find('&'))};
    query.remove_prefix(std::min(pair.size() + 1, query.size()));
    std::ranges::replace(pair, '+', ' ');
    const std::string name = pair.substr(0, pair.find('='));
    const auto value = base::percent_decoded(pair.substr(std::min(name.size() + 1, pair.size())));
    if (!value ||
        (" " + std::string{form.parameters}).find(" " + name + "= ") == std::string::npos) {
      return Problem{
          400, "invalid_argument",
          fmt::format("this route takes {}and no '{}'", form.parameters, base::abridged(pair))};
    }
    if (const std::string_view wanted = set_parameter(route, name, *value); !wanted.empty()) {
      return Problem{400, "invalid_argument",
                     fmt::format("{} is {}; got '{}'", name, wanted, base::abridged(*value))};
    }
  }
  return route;
}

/// `rest` follows the path of the forms. It is still encoded, because an id may have slashes.
Checked<Route> route_among(std::span<const BatchRouteForm> forms, std::string_view method,
                           std::string_view rest, std::string_view query) {
  const std::size_t id_end = std::min(rest.find('/', 1), rest.size());
  std::string path = rest.empty() ? "" : "/ID" + std::string{rest.substr(id_end)};
  std::optional<std::uint64_t> index = 0;
  if (constexpr std::string_view jobs = "/ID/jobs/"; path.starts_with(jobs)) {
    const std::size_t digits = std::min(path.find('/', jobs.size()), path.size()) - jobs.size();
    index = parse_count(std::string_view{path}.substr(jobs.size(), digits));
    path.replace(jobs.size(), digits, "INDEX");
  }
  if (!index) {
    return Problem{400, "invalid_argument",
                   "the index of a job is a whole number from 0 on: the job night/7 is "
                   "/v1/batches/night/jobs/7"};
  }
  std::string allowed;
  for (const BatchRouteForm& form : forms) {
    // "/cancel" is a route for a POST, and the id of a batch for a GET.
    const bool has_id = form.path.starts_with("/ID");
    const bool has_path = form.path == (has_id ? std::string_view{path} : rest);
    if (has_path && form.method == method) {
      Route route{.what = form.what, .index = *index};
      if (has_id) {
        route.name = base::percent_decoded(rest.substr(1, id_end - 1)).value_or("");
        const auto checked =
            route.is_for_schedules() ? check_schedule_name(route.name) : check_batch_id(route.name);
        if (!checked.ok()) {
          return checked.error();
        }
      }
      return with_parameters(std::move(route), form, query);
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
  for (const auto& [end, what] : pool_route_forms) {
    if (!rest.ends_with(end)) {
      continue;
    }
    if (method != "POST") {
      return missing_route("POST");
    }
    rest.remove_suffix(end.size());
    return with_query({.what = what, .name = std::string{rest}}, query);
  }
  if (method == "GET" && !rest.empty()) {
    return with_query({.what = Route::What::show_pool, .name = std::string{rest}}, query);
  }
  return missing_route("");
}

std::string path_below(std::string_view parent, std::string_view id) {
  std::string path = std::string{parent} + "/";
  for (const char c : url_encoded(id)) {
    path += c == '/' ? "%2F" : std::string_view{&c, 1};
  }
  return path;
}

}  // namespace

Checked<Route> parse_route(std::string_view method, std::string_view target) {
  const std::size_t mark = std::min(target.find('?'), target.size());
  const auto decoded = base::percent_decoded(target.substr(0, mark));
  if (!decoded || !decoded->starts_with('/')) {
    return Problem{400, "malformed", "a path begins with /, and has two hex digits after each %"};
  }
  if (decoded->starts_with("/v1/") && has_dot_segment(target.substr(0, mark))) {
    return Problem{
        400, "invalid_argument",
        "no part of a path may be . or .., because clients resolve them; in a name, write "
        "the slash before it as %2F"};
  }
  if (method == "HEAD") {
    method = "GET";  // the server leaves out the body (RFC 9110, 9.3.2)
  }
  const std::string_view query = target.substr(std::min(mark + 1, target.size()));
  const std::string_view encoded = target.substr(0, mark);
  if (encoded.substr(0, encoded.find('/', batches_path.size())) == batches_path) {
    return route_among(batch_route_forms, method, encoded.substr(batches_path.size()), query);
  }
  if (encoded.substr(0, encoded.find('/', schedules_path.size())) == schedules_path) {
    return route_among(schedule_route_forms, method, encoded.substr(schedules_path.size()), query);
  }
  const std::string_view path = *decoded;
  if (const auto* form = std::ranges::find(pool_list_forms, path, &BatchRouteForm::path);
      form != pool_list_forms.end()) {
    return method == "GET" ? with_parameters({.what = form->what}, *form, query)
                           : missing_route("GET, HEAD");
  }
  // So a pool whose name ends in "/pause" can be shown too, with that slash as %2F.
  if (method == "GET" && encoded.starts_with(pools_path) && encoded.size() > pools_path.size() &&
      encoded.find('/', pools_path.size()) == std::string_view::npos) {
    return with_query({.what = Route::What::show_pool, .name = decoded->substr(pools_path.size())},
                      query);
  }
  if (path.starts_with(pools_path)) {
    return pool_route(method, path.substr(pools_path.size()), query);
  }
  std::string allowed;
  for (const RouteForm& form : route_forms) {
    if (form.path.ends_with('/') ? !path.starts_with(form.path) : path != form.path) {
      continue;
    }
    if (form.method == method) {
      return route_of(form, path.substr(form.path.size()), query);
    }
    add_allowed(allowed, form.method);
  }
  const auto has = [path](auto part) { return path.find(part) != std::string_view::npos; };
  if (!allowed.empty() || method != "GET" || path.starts_with("/v1") || has("/.") || has("//") ||
      has('\0')) {
    return missing_route(allowed);
  }
  return Route{.name = decoded->substr(1) + (path.ends_with('/') ? "index.html" : "")};
}

std::string url_encoded(std::string_view name) {
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain = base::is_ascii_letter_or_digit(byte) ||
                          std::string_view{"/-._"}.find(c) != std::string_view::npos;
    out += is_plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return out;
}

std::string batch_path(std::string_view id) {
  return path_below(batches_path, id);
}

std::string schedule_path(std::string_view name) {
  return path_below(schedules_path, name);
}

Checked<void> check_schedule_name(std::string_view name) {
  if (name.empty() || name.size() > control::schedule_name_bytes_max || name.ends_with('/') ||
      name == "." || name == "..") {
    return Problem{400, "invalid_argument",
                   fmt::format("the name of a schedule has 1 to {} bytes, does not end in a slash, "
                               "and is neither . nor ..",
                               control::schedule_name_bytes_max)};
  }
  return {};
}

Checked<void> check_batch_id(std::string_view id) {
  if (id.empty() || id.size() > control::batch_id_bytes_max || id.ends_with('/')) {
    return Problem{400, "invalid_argument",
                   fmt::format("the id of a batch has 1 to {} bytes, and does not end in a slash",
                               control::batch_id_bytes_max)};
  }
  if (id == "." || id == "..") {
    return Problem{400, "invalid_argument", "no URL can name a batch with the id . or .."};
  }
  return {};
}

std::optional<std::uint64_t> parse_count(std::string_view text) {
  std::uint64_t count = 0;
  const auto [stop, failure] = std::from_chars(text.begin(), text.end(), count);
  return failure == std::errc{} && stop == text.end() ? std::optional{count} : std::nullopt;
}

}  // namespace troupe::node::gateway
