#include "gateway/http/http_responder.hpp"

#include <boost/beast/http/status.hpp>
#include <chrono>
#include <format>
#include <utility>

#include "gateway/http/http_socket.hpp"

namespace troupe::node {

namespace {

namespace http = boost::beast::http;
using namespace http_socket;
using base::Errc;
using boost::beast::iequals;

constexpr std::size_t usual_answer_bytes = 768;

bool is_loopback_host(std::string host) {
  const std::size_t colon = host.rfind(':');
  if (colon != std::string::npos && (host.front() == '[' ? host[colon - 1] == ']' : true)) {
    host.resize(colon);
  }
  ErrorCode not_numeric;
  const auto ip = net::ip::make_address_v4(host, not_numeric);
  return iequals(host, "localhost") || host == "[::1]" || (!not_numeric && ip.is_loopback());
}

}  // namespace

HttpResponder::HttpResponder(HttpServer::Callbacks callbacks, bool is_loopback)
    : callbacks_(std::move(callbacks)), is_loopback_(is_loopback) {}

void HttpResponder::add_header(std::string& head, std::string_view name, std::string_view value) {
  head.append(name).append(": ").append(value).append("\r\n");
}

std::string HttpResponder::head_of(const HttpResponse& response, bool closes) {
  const auto now = static_cast<std::time_t>(base::wall_clock_ms() / 1000);
  if (std::exchange(date_seconds_, now) != now) {
    date_ =
        std::format("{:%a, %d %b %Y %T} GMT", std::chrono::sys_seconds{std::chrono::seconds{now}});
  }
  const auto reason = http::obsolete_reason(static_cast<http::status>(response.status));
  std::string head;
  head.reserve(usual_answer_bytes);
  head.append("HTTP/1.1 ").append(std::to_string(response.status)).append(" ");
  head.append(view_of(reason)).append("\r\n");
  add_header(head, "Date", date_);
  add_header(head, "Content-Type", response.type);
  add_header(head, "Cache-Control", "no-store");
  add_header(head, "X-Content-Type-Options", "nosniff");
  for (const auto& [name, value] : response.headers) {
    add_header(head, name, value);
  }
  if (closes) {
    add_header(head, "Connection", "close");
  }
  return head;
}

HttpResponse HttpResponder::refusal(const HttpExchange& request, int status,
                                    const base::Error& why) const {
  HttpResponse response = passes_requests_on() ? callbacks_.refusal(request, status, why)
                                               : HttpResponse{status, why.context + "\n"};
  response.closes = true;
  return response;
}

std::optional<HttpResponse> HttpResponder::own_answer(const HttpExchange& request) const {
  const std::string_view path = request.target().substr(0, request.target().find('?'));
  const bool is_own = path == "/livez" || path == "/readyz" || path == "/metrics";
  // A page whose name resolves to 127.0.0.1 can send any header but Host. So nothing in a request
  // proves that it has come through a proxy, and what needs no key stays closed.
  if (is_loopback_ && (is_own || !callbacks_.is_public) &&
      !is_loopback_host(std::string{request.header("Host")})) {
    return refusal(
        request, 403,
        {Errc::refused,
         std::string{"the Host of this request is not this machine"} +
             (is_own ? "" : "; behind a proxy, add --gateway, and --keys or --insecure")});
  }
  if (!is_own && passes_requests_on()) {
    return std::nullopt;
  }
  if (!is_own) {
    return refusal(request, 404,
                   {Errc::not_found,
                    "there is /livez, /readyz and /metrics; away from loopback, all else needs "
                    "--gateway"});
  }
  if (request.method() != "GET" && request.method() != "HEAD") {
    HttpResponse response =
        refusal(request, 405, {Errc::invalid_argument, "only GET is served here"});
    response.headers.emplace_back("Allow", "GET, HEAD");
    return response;
  }
  if (path == "/metrics") {
    return HttpResponse{.body = callbacks_.metrics(),
                        .type = "text/plain; version=0.0.4; charset=utf-8",
                        .closes = true};
  }
  const control::HealthReply health = callbacks_.health();
  const bool is_good = path == "/livez" ? health.live : health.ready;
  return HttpResponse{.status = is_good ? 200 : 503,
                      .body = (is_good ? "ok" : health.reason) + "\n",
                      .closes = true};
}

}  // namespace troupe::node
