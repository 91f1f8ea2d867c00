#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "gateway/http/http_exchange.hpp"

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
  std::size_t unsent_bytes() const override { return unsent; }
  bool is_open() const override { return is_open_; }
  void keep_until_sent(std::shared_ptr<void> booking) override {
    kept.push_back(std::move(booking));
  }
  void hang_up() override {
    is_open_ = false;
    kept.clear();
  }

  std::size_t unsent = 0;
  std::vector<std::shared_ptr<void>> kept;

 private:
  std::string method_;
  std::string target_;
  HttpHeaders headers_;
  bool is_open_ = true;
};

}  // namespace troupe::node::gateway
