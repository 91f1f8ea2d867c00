#include "transport/zmq/zmq_gate.hpp"

#include <array>
#include <vector>

#include "base/log.hpp"
#include "transport/zmq/zmq_calls.hpp"
#include "transport/zmq/zmq_dealer.hpp"

namespace troupe::transport {

namespace {

constexpr std::size_t key_bytes = 32;
/// version, request id, domain, address, identity, mechanism, credentials
constexpr std::size_t question_parts = 7;

std::string key_text(const zmq::message_t& key) {
  std::array<char, 41> text{};
  return key.size() == key_bytes &&
                 zmq_z85_encode(text.data(), key.data<std::uint8_t>(), key_bytes) != nullptr
             ? text.data()
             : "";
}

}  // namespace

ZmqGate::ZmqGate(zmq::context_t& context) : socket_(context, zmq::socket_type::rep) {
  socket_.set(zmq::sockopt::linger, 0);
  uninterrupted([&] { socket_.bind("inproc://zeromq.zap.01"); });
}

void ZmqGate::answer(const std::function<bool(std::string_view key)>& allows, base::TimePoint now) {
  if (const std::uint64_t unlogged = lines_.renew(now)) {
    base::log(base::LogLevel::warn, "transport",
              "refused {} more connections whose keys are not allowed", unlogged);
  }
  if (lines_.is_unused()) {
    told_keys_.clear();
  }
  while ((events_of(socket_) & ZMQ_POLLIN) != 0) {
    std::vector<zmq::message_t> question;
    do {
      if (!receive_part(socket_, question.emplace_back())) {
        return;
      }
    } while (question.back().more());
    const bool is_asked_by_key =
        question.size() == question_parts && question[5].to_string_view() == "CURVE";
    const std::string key = is_asked_by_key ? key_text(question[6]) : "";
    const bool is_allowed = !key.empty() && allows(key);
    // It tries again and again. And a stranger can make any number of keys.
    if (!is_allowed && !told_keys_.contains(key) && lines_.take()) {
      told_keys_.insert(key);
      base::log(base::LogLevel::warn, "transport",
                "refused a connection from {}: its key {} is not allowed",
                question.size() > 3 ? question[3].to_string_view() : "?", key);
    }
    const std::string id = question.size() > 1 ? question[1].to_string() : "";
    const std::array<std::string_view, 6> reply{
        "1.0", id, is_allowed ? "200" : "400", is_allowed ? "" : "this key is not allowed",
        key,   ""};
    for (std::size_t i = 0; i < reply.size(); ++i) {
      const auto flags = i + 1 < reply.size() ? zmq::send_flags::sndmore : zmq::send_flags::none;
      (void)uninterrupted([&] { return socket_.send(zmq::buffer(reply[i]), flags); });
    }
  }
}

std::string key_of_sender(const zmq::message_t& message) {
  const char* key = zmq_msg_gets(message.handle(), "User-Id");
  return key == nullptr ? "" : key;
}

}  // namespace troupe::transport
