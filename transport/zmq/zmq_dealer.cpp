#include "transport/zmq/zmq_dealer.hpp"

#include <cerrno>
#include <cstring>

#include "transport/zmq/zmq_calls.hpp"

#if defined(__SANITIZE_THREAD__)
#include <sanitizer/tsan_interface.h>
// Debian's libzmq and the libsodium that it encrypts with are not built with ThreadSanitizer, which
// therefore does not see how libzmq's threads hand memory to ours.
extern "C" const char* __tsan_default_suppressions();
extern "C" const char* __tsan_default_suppressions() {
  return "race:libzmq.so\ncalled_from_lib:libzmq.so\n"
         "race:libsodium.so\ncalled_from_lib:libsodium.so\n";
}
#else
#define __tsan_acquire(address) static_cast<void>(address)
#define __tsan_release(address) static_cast<void>(address)
#endif

namespace troupe::transport {

namespace {

// Below this a copy is cheaper than a second allocation.
constexpr std::size_t copied_bytes_max = 1024;

zmq::message_t to_message(const Frame& frame) {
  if (frame->size() <= copied_bytes_max) {
    return zmq::message_t{frame->data(), frame->size()};
  }
  // libzmq only reads it, although its interface takes a pointer to mutable data.
  auto* owner = new Frame{frame};
  __tsan_release(owner);
  return zmq::message_t{const_cast<std::byte*>(frame->data()), frame->size(),
                        [](void*, void* shared) {
                          __tsan_acquire(shared);
                          delete static_cast<Frame*>(shared);
                        },
                        owner};
}

}  // namespace

bool send_frame(zmq::socket_t& socket, const Frame& frame) {
  zmq::message_t message = to_message(frame);
  return uninterrupted([&] { return socket.send(message, zmq::send_flags::dontwait); }).has_value();
}

bool receive_part(zmq::socket_t& socket, zmq::message_t& part) {
  return uninterrupted([&] { return socket.recv(part, zmq::recv_flags::dontwait); }).has_value();
}

std::optional<base::ByteView> receive_frame(zmq::socket_t& socket, zmq::message_t& frame) {
  if (!receive_part(socket, frame)) {
    return std::nullopt;
  }
  zmq::message_t further;
  for (bool more = frame.more(); more;) {
    more = receive_part(socket, further) && further.more();
  }
  return frame.more() ? base::ByteView{} : base::ByteView{frame.data<std::byte>(), frame.size()};
}

std::optional<MonitorEvent> receive_event(zmq::socket_t& monitor) {
  zmq::message_t first;  // the second part has the address
  MonitorEvent event;
  if (!receive_frame(monitor, first) || first.size() < sizeof event.kind + sizeof event.value) {
    return std::nullopt;
  }
  std::memcpy(&event.kind, first.data(), sizeof event.kind);
  std::memcpy(&event.value, first.data<std::byte>() + sizeof event.kind, sizeof event.value);
  return event;
}

ZmqDealer::ZmqDealer(zmq::context_t& context, const std::string& endpoint, std::uint64_t number,
                     const std::optional<ConnectionKeys>& keys, bool keeps_unread)
    : socket_(context, zmq::socket_type::dealer),
      monitor_(context, zmq::socket_type::pair),
      has_keys_(keys.has_value()) {
  if (keys) {
    socket_.set(zmq::sockopt::curve_serverkey, keys->cluster);
    socket_.set(zmq::sockopt::curve_publickey, keys->own.public_key);
    socket_.set(zmq::sockopt::curve_secretkey, keys->own.secret_key);
  }
  socket_.set(zmq::sockopt::linger, 0);
  socket_.set(zmq::sockopt::ipv6, endpoint.find('[') != std::string::npos);
  monitor_.set(zmq::sockopt::linger, 0);
  // libzmq keeps unread frames only for a connection that it means to make again.
  constexpr int eleven_days_ms = 1'000'000'000;
  socket_.set(zmq::sockopt::immediate, !keeps_unread);
  socket_.set(zmq::sockopt::reconnect_ivl, keeps_unread ? eleven_days_ms : -1);
  socket_.set(zmq::sockopt::handshake_ivl, 3000);
  socket_.set(zmq::sockopt::connect_timeout, 4000);  // the engine gives up earlier
  socket_.set(zmq::sockopt::tcp_maxrt, 10000);
  socket_.set(zmq::sockopt::sndhwm, 64);
  socket_.set(zmq::sockopt::rcvhwm, 64);
  socket_.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(encrypted_bytes_max));
  const std::string place = "inproc://monitor-" + std::to_string(number);
  const int events = ZMQ_EVENT_CLOSED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
                     ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                     ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
  monitor_socket(socket_, events, place.c_str(), monitor_);
  uninterrupted([&] { socket_.connect(endpoint); });
}

// Close the monitor before its reader. Otherwise libzmq's I/O thread may wait for ever to deliver
// an event, and all connections of the context stop.
ZmqDealer::~ZmqDealer() {
  zmq_socket_monitor(socket_.handle(), nullptr, 0);
}

std::optional<ZmqDealer::Event> ZmqDealer::next_event() {
  const auto event = receive_event(monitor_);
  if (!event) {
    return std::nullopt;
  }
  switch (event->kind) {
    case ZMQ_EVENT_HANDSHAKE_SUCCEEDED: opened_ = true; return Event{Change::opened, ""};
    case ZMQ_EVENT_DISCONNECTED:
      return Event{Change::broken, opened_ ? "the connection was lost"
                                           : "the other side closed the connection at once"};
    case ZMQ_EVENT_CLOSED: return Event{Change::broken, "the connection was refused"};
    default: return failed_handshake(event->kind, event->value);
  }
}

ZmqDealer::Event ZmqDealer::failed_handshake(std::uint16_t kind, std::uint32_t value) const {
  if (kind == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) {
    return {Change::broken,
            "the node does not allow the key of this program; 'troupe keys add' allows a key",
            base::Errc::refused};
  }
  if (kind == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL &&
      value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH) {
    return {Change::broken,
            has_keys_ ? "the node runs without keys, and this program with keys"
                      : "the node wants a key; name the folder of your keys with --keys",
            base::Errc::refused};
  }
  if (kind == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL) {
    const bool was_closed = value == EPIPE || value == ECONNRESET;
    return {.change = Change::broken,
            .reason =
                !was_closed ? "connected, but no answer came; the node may be frozen or overloaded"
                : has_keys_ ? "the node ended the handshake; it has another cluster.key, or no keys"
                            : "the node ended the handshake; it may want a key (--keys)",
            .was_cut_short = was_closed};
  }
  return {Change::broken, "the program at this address does not speak the protocol of Troupe"};
}

}  // namespace troupe::transport
