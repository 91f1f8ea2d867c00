// Pays an order through an HTTP service, with libcurl. The handler is in payment.hpp.
//   ./payment http://127.0.0.1:8080/charges order-7
#include "payment.hpp"

#include <curl/curl.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <troupe/troupe.hpp>

namespace {

std::size_t append(char* bytes, std::size_t /*one*/, std::size_t count, void* text) {
  static_cast<std::string*>(text)->append(bytes, count);
  return count;
}

/// libcurl calls it about once a second, and gives up unless it returns 0.
int is_stopped(void* stop, curl_off_t /*unused*/, curl_off_t /*unused*/, curl_off_t /*unused*/,
               curl_off_t /*unused*/) {
  return static_cast<const std::stop_token*>(stop)->stop_requested() ? 1 : 0;
}

std::string post_charge(const std::string& url, const std::string& key, std::int64_t cents,
                        const std::stop_token& stop) {
  if (key.find_first_of("\r\n") != std::string::npos) {
    throw troupe::Refusal{"an id has no line end"};
  }
  const std::string body = "cents=" + std::to_string(cents);
  const std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers{
      curl_slist_append(nullptr, ("Idempotency-Key: " + key).c_str()), &curl_slist_free_all};
  const std::unique_ptr<CURL, void (*)(CURL*)> curl{curl_easy_init(), &curl_easy_cleanup};
  if (!curl || !headers) {
    throw std::runtime_error{"libcurl cannot start"};
  }
  std::string answer;
  curl_easy_setopt(curl.get(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl.get(), CURLOPT_POSTFIELDS, body.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, &append);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEDATA, &answer);
  curl_easy_setopt(curl.get(), CURLOPT_XFERINFOFUNCTION, &is_stopped);
  curl_easy_setopt(curl.get(), CURLOPT_XFERINFODATA, &stop);
  curl_easy_setopt(curl.get(), CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);
  if (const CURLcode code = curl_easy_perform(curl.get()); code != CURLE_OK) {
    throw std::runtime_error{curl_easy_strerror(code)};
  }
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status == 402) {
    throw troupe::Refusal{answer};
  }
  if (status != 200) {
    throw std::runtime_error{"status " + std::to_string(status)};
  }
  return answer;
}

}  // namespace

int main(int argc, char** argv) {
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  if (config.arguments.size() != 2) {
    std::cerr << "usage: payment URL ORDER\n";
    return 2;
  }
  curl_global_init(CURL_GLOBAL_DEFAULT);
  troupe::Node node{config};
  node.host<Customer>("customer/*", {}, Charge{std::bind_front(&post_charge, config.arguments[0])});
  if (const auto started = node.start(); !started.ok()) {
    std::cerr << started.error().text() << '\n';
    return 1;
  }

  // An error leaves open whether the service has charged. A repeat with the same id finds out.
  const auto ada = node.find<Customer>("customer", "ada");
  for (int attempt = 1; attempt <= 3; ++attempt) {
    const auto receipt = ada.ask(Pay{config.arguments[1], 500}, std::chrono::seconds{30}).get();
    if (receipt.ok()) {
      std::cout << receipt.value() << '\n';
      return 0;
    }
    std::cout << receipt.error().text() << '\n';
    if (receipt.error().kind == troupe::AskError::Kind::refusal) {
      break;
    }
  }
  return 1;
}
