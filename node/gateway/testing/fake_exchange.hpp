#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "node/process/http_exchange.hpp"

namespace troupe::node::gateway {

/// A request without a client. It drops all answers.
class FakeExchange final : public HttpExchange {
 public:
  FakeExchange(std::string method, std::string target, HttpHeaders headers)
      : method_(std::move(method)), target_(std::move(target)), headers_(std::move(headers)) {}

  std::string_view method() const override { return method_; }
  std::string_view target() const override { return target_; }
  std::string_view header(std::string_view name) const override {
    const auto found = std::ranges::find(headers_, name, &HttpHeaders::value_type::first);
    return found == headers_.end() ? std::string_view{} : found->second;
  }
  bool has_header(std::string_view name) const override { return !header(name).empty(); }
  std::string_view body() const override { return {}; }

  void respond(const HttpResponse& /*response*/) override {}
  void call_when_dropped(std::function<void()> /*give_up*/) override {}
  void begin_events(std::string /*first*/) override {}
  void write_events(std::shared_ptr<const std::string> /*text*/) override {}
  void end_events() override {}
  std::size_t unsent_bytes() const override { return 0; }
  bool is_open() const override { return true; }

 private:
  std::string method_;
  std::string target_;
  HttpHeaders headers_;
};

}  // namespace troupe::node::gateway
