#include "gateway/api/problem.hpp"

#include "base/json/json.hpp"

namespace troupe::node::gateway {

namespace {

int status_of_control(base::Errc code) {
  switch (code) {
    case base::Errc::invalid_argument:
    case base::Errc::malformed: return 400;
    case base::Errc::not_found: return 404;
    case base::Errc::limit_exceeded: return 429;
    case base::Errc::unavailable: return 503;
    case base::Errc::timed_out: return 504;
    default: return 422;
  }
}

int status_of_not_run(base::Outcome outcome) {
  switch (outcome) {
    case base::Outcome::undecodable: return 400;
    case base::Outcome::no_such_actor: return 404;
    case base::Outcome::mailbox_full: return 429;
    default: return 503;
  }
}

const char* title_of(int status) {
  switch (status) {
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 413: return "Content Too Large";
    case 415: return "Unsupported Media Type";
    case 422: return "Unprocessable Content";
    case 429: return "Too Many Requests";
    case 431: return "Request Header Fields Too Large";
    case 500: return "Internal Server Error";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    default: return "Bad Request";
  }
}

}  // namespace

Problem problem_of(const actors::AskError& error, bool is_control) {
  using How = actors::AskError::Kind;
  if (error.kind == How::refusal) {
    const int status = is_control ? status_of_control(error.code) : 422;
    return {status, base::to_string(error.code), error.reason,
            status == 422   ? "refusal"
            : status == 504 ? "may_have_run"
                            : "not_run"};
  }
  const std::string_view code = error.is_exception() ? "internal" : base::to_string(error.outcome);
  if (error.kind == How::not_run) {
    const bool is_shed =
        error.outcome == base::Outcome::expired && error.code == base::Errc::limit_exceeded;
    return {is_shed ? 429 : status_of_not_run(error.outcome), code, error.reason};
  }
  return {error.is_exception() ? 500 : 504, code, error.reason, "may_have_run"};
}

HttpResponse response_of(const Problem& problem) {
  const base::json::Value::Object fields{{"title", title_of(problem.status)},
                                         {"status", problem.status},
                                         {"detail", problem.detail},
                                         {"outcome", std::string{problem.outcome}},
                                         {"code", std::string{problem.code}}};
  HttpResponse response{
      .status = problem.status,
      .body = base::json::to_json(fields) + "\n",
      .type = "application/problem+json",
      .headers = problem.headers,
      .closes = problem.status == 503};  // a balancer may then choose another node
  if (problem.status == 429 || problem.status == 503) {
    response.headers.emplace_back("Retry-After", "1");
  }
  return response;
}

}  // namespace troupe::node::gateway
