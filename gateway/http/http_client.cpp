#include "gateway/http/http_client.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <iomanip>
#include <locale>
#include <sstream>
#include <utility>

// Boost 1.74 needs <utility> first.
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>

#include "base/text/classic_locale.hpp"
#include "gateway/http/http_socket.hpp"

namespace troupe::node {

namespace {

namespace http = boost::beast::http;
using namespace http_socket;

std::optional<base::Duration> parse_retry_after(const std::string& text) {
  constexpr std::int64_t seconds_max = 86'400;
  auto seconds = base::parse_number<std::int64_t>(text);
  if (!seconds) {
    std::tm date{};
    std::istringstream in{text};
    in.imbue(std::locale::classic());
    if (text.empty() || !(in >> std::get_time(&date, "%a, %d %b %Y %H:%M:%S GMT"))) {
      return std::nullopt;
    }
    seconds = ::timegm(&date) - static_cast<std::int64_t>(base::wall_clock_ms() / 1000);
  }
  return std::chrono::seconds{std::clamp<std::int64_t>(*seconds, 0, seconds_max)};
}

}  // namespace

/// Tries each address of the host in turn, writes the request, and reads the answer.
class HttpPost::Transfer {
 public:
  /// Throws boost::system::system_error.
  Transfer(const HostPort& to, http::request<http::string_body> request)
      : request_(std::move(request)),
        addresses_(tcp::resolver{io}.resolve(to.host, std::to_string(to.port),
                                             tcp::resolver::numeric_service)) {
    connect(addresses_.begin());
  }

  net::io_context io{1};
  http::response_parser<http::string_body> answer;
  ErrorCode error;

 private:
  void connect(tcp::resolver::results_type::const_iterator address) {
    for (; address != addresses_.end(); ++address) {
      socket_ = Socket{io};  // closes that of the address before
      error = open_socket(socket_, address->endpoint().protocol());
      if (!error) {
        socket_.async_connect(address->endpoint(), [this, address](ErrorCode result) {
          error = result;
          if (result) {
            connect(std::next(address));
          } else {
            write();
          }
        });
        return;
      }
    }
  }

  void write() {
    // It reads also after a failed write: a server may refuse a body before it has taken all.
    http::async_write(socket_, request_, [this](ErrorCode, std::size_t) {
      http::async_read(socket_, input_, answer,
                       [this](ErrorCode result, std::size_t) { error = result; });
    });
  }

  http::request<http::string_body> request_;
  tcp::resolver::results_type addresses_;
  Socket socket_{io};
  boost::beast::flat_buffer input_;
};

HttpPost::HttpPost(const std::string& url, const HttpHeaders& headers, std::string body) {
  constexpr std::string_view scheme = "http://";
  const std::size_t slash = std::min(url.find('/', scheme.size()), url.size());
  host_ = url.starts_with(scheme) ? url.substr(scheme.size(), slash - scheme.size()) : "";
  const bool has_port = host_.find(':') != std::string::npos && !host_.ends_with(']');
  const auto to = parse_host_port(has_port ? host_ : host_ + ":80");
  if (!to || url.find_first_of(" \r\n") != std::string::npos) {
    failure_ = {base::Errc::invalid_argument, "the URL is not http://HOST:PORT/PATH"};
    return;
  }
  http::request<http::string_body> request{
      http::verb::post, slash == url.size() ? "/" : url.substr(slash), 11, std::move(body)};
  request.set(http::field::host, host_);
  for (const auto& [name, value] : headers) {
    request.set(name, value);
  }
  request.keep_alive(false);
  request.prepare_payload();
  try {
    transfer_ = std::make_unique<Transfer>(*to, std::move(request));
  } catch (const boost::system::system_error& error) {
    failure_ = {base::Errc::unavailable, host_ + ": " + error.code().message()};
  }
}

HttpPost::~HttpPost() = default;

bool HttpPost::wait_for(base::Duration time) {
  if (failure_) {
    return true;
  }
  transfer_->io.run_for(time);
  return transfer_->io.stopped();
}

base::Result<HttpAnswer> HttpPost::answer() const {
  if (failure_) {
    return *failure_;
  }
  if (transfer_->answer.is_header_done()) {
    const auto& message = transfer_->answer.get();
    return HttpAnswer{static_cast<int>(message.result_int()), message.body(),
                      parse_retry_after(std::string{view_of(message[http::field::retry_after])})};
  }
  return transfer_->error
             ? base::Error{base::Errc::unavailable, host_ + ": " + transfer_->error.message()}
             : base::Error{base::Errc::timed_out, host_ + " does not answer"};
}

}  // namespace troupe::node
