// A node of the auction, which calls the payment provider with libcurl. README.md shows its use.
#include <curl/curl.h>

#include <cstddef>
#include <functional>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <troupe/troupe.hpp>

#include "auction.hpp"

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

void post_charge(const std::string& url, const std::string& key, const std::string& card,
                 Cents cents, const std::stop_token& stop) {
  const std::unique_ptr<char, void (*)(void*)> escaped{curl_easy_escape(nullptr, card.c_str(), 0),
                                                       &curl_free};
  const std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers{
      curl_slist_append(nullptr, ("Idempotency-Key: " + key).c_str()), &curl_slist_free_all};
  const std::unique_ptr<CURL, void (*)(CURL*)> curl{curl_easy_init(), &curl_easy_cleanup};
  if (!escaped || !headers || !curl) {
    throw std::runtime_error{"libcurl cannot start"};
  }
  const std::string body = "cents=" + std::to_string(cents) + "&card=" + escaped.get();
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
}

}  // namespace

int main(int argc, char** argv) {
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  if (config.arguments.size() != 1) {
    std::cerr << "usage: auction [FLAG]... PROVIDER, which is a URL or the word play-money\n";
    return 64;
  }
  const std::string& url = config.arguments[0];
  const Provider accept_all = [](const auto&...) {};
  curl_global_init(CURL_GLOBAL_DEFAULT);

  troupe::Node node{config};
  host_auction(node, url == "play-money" ? accept_all : std::bind_front(&post_charge, url));
  return node.run();
}
