#include "gateway/api/access.hpp"

#include <algorithm>

#include "base/text/classic_locale.hpp"

namespace troupe::node::gateway {

namespace {

bool is_same_word(std::string_view one, std::string_view other) {
  return std::ranges::equal(one, other, {}, base::ascii_lower, base::ascii_lower);
}

Problem unauthorized(const std::string& why) {
  return {.status = 401,
          .code = "refused",
          .detail = why + "; 'troupe keys token NAME' prints a token",
          .headers = {{"WWW-Authenticate", "Bearer"}}};
}

std::string_view without_port(std::string_view host) {
  return host.ends_with(']') ? host : host.substr(0, host.rfind(':'));
}

bool is_own_origin(std::string_view origin, const HttpExchange& request) {
  const std::size_t scheme = origin.find("://");
  if (scheme == std::string_view::npos) {
    return false;
  }
  origin.remove_prefix(scheme + 3);
  const std::string_view host = request.header("Host");
  if (is_same_word(origin, host)) {
    return true;
  }
  // nginx's shipped settings pass the Host on without its port, so only the names can be compared.
  // A page at another port gains nothing: with TLS its browser says so, and without TLS the browser
  // still asks by OPTIONS before it sends JSON or a token, which the gateway never allows.
  const std::string_view site = request.header("Sec-Fetch-Site");
  return request.has_header("X-Forwarded-For") && is_same_word(without_port(origin), host) &&
         (site.empty() || site == "same-origin");
}

}  // namespace

Checked<const transport::PeerInfo*> Access::find(std::string_view authorization) {
  if (auto list = allowed_(); list != list_) {
    list_ = std::move(list);
    clients_.clear();
  }
  if (list_ == nullptr) {
    return &anybody_;
  }
  constexpr std::string_view scheme = "Bearer ";
  if (!is_same_word(authorization.substr(0, scheme.size()), scheme)) {
    return unauthorized("this node needs the header Authorization: Bearer TOKEN");
  }
  const std::string token{authorization.substr(authorization.rfind(' ') + 1)};
  if (const auto known = clients_.find(token); known != clients_.end()) {
    return &known->second;
  }
  const auto pair = transport::pair_of_token(token);
  const transport::AllowedKey* key = pair.ok() ? list_->find(pair->public_key) : nullptr;
  if (key == nullptr) {
    return unauthorized(pair.ok() ? "this key is not allowed here" : pair.error().context);
  }
  return &(clients_[token] = {.id = {std::string{http_client}},
                              .is_client = true,
                              .role = key->role,
                              .patterns = key->patterns,
                              .key_name = key->name});
}

Checked<const transport::PeerInfo*> Access::identify(std::string_view authorization) {
  auto client = find(authorization);
  if (client.ok() && (*client)->role == transport::Role::member) {
    return Problem{403, "refused", "the gateway refuses the keys of nodes; make one for a client"};
  }
  return client;
}

std::string Access::key_name(std::string_view authorization) {
  const auto client = find(authorization);
  return client.ok() ? (*client)->key_name : "";
}

Checked<void> check_browser_rules(const HttpExchange& request) {
  const std::string_view origin = request.header("Origin");
  if (!origin.empty() && !is_own_origin(origin, request)) {
    return Problem{403, "refused", "the Origin of this request is not its Host"};
  }
  const std::string_view type = request.header("Content-Type");
  if (request.method() == "POST" &&
      !is_same_word(type.substr(0, type.find_first_of("; ")), "application/json")) {
    return Problem{415, "invalid_argument",
                   "send the header Content-Type: application/json, as 'curl --json' does"};
  }
  return {};
}

}  // namespace troupe::node::gateway
