#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "transport/address.hpp"
#include "transport/client_session.hpp"
#include "transport/hello_rules.hpp"
#include "transport/resolve.hpp"
#include "transport/zmq/zmq_dealer.hpp"

namespace troupe::transport {

namespace {

constexpr base::Duration attempt_timeout = std::chrono::seconds{3};
constexpr base::Duration give_up_interval = std::chrono::milliseconds{100};
constexpr int goodbye_linger_ms = 200;

class ZmqClient final : public ClientSession {
 public:
  ZmqClient(const ClientOptions& options, const base::Clock& clock)
      : ClientSession(options, clock), gives_up_(options.gives_up), keys_(options.keys) {}
  ~ZmqClient() override;

  /// Tries one numeric endpoint.
  base::Result<void> open(const std::string& endpoint, base::TimePoint deadline);
  /// Whether the node ended the last attempt before it said anything.
  [[nodiscard]] bool was_cut_short() const { return was_cut_short_; }
  /// The next attempt expects the other key of the cluster, if it has two.
  void try_other_key() {
    if (keys_ && !keys_->other_cluster.empty()) {
      std::swap(keys_->cluster, keys_->other_cluster);
    }
  }

  base::Result<void> send(base::ByteView records, base::TimePoint deadline) override;
  base::Result<base::Bytes> receive(base::TimePoint deadline) override;
  void wait(base::TimePoint deadline, int descriptor) override;
  /// If the socket is full, the node's acknowledgements are its signs of life.
  void probe() override {
    guarded([this] { (void)say_hello(); });
  }

 private:
  /// An error of ZeroMQ in `work` ends the connection.
  template <class Work>
  void guarded(Work work) {
    try {
      work();
    } catch (const zmq::error_t& error) {
      fail(base::Errc::unavailable, error.what());
    }
  }
  void poll(base::TimePoint until, bool for_room, int descriptor = -1);
  void look();
  [[nodiscard]] bool write(const Frame& frame) override;

  std::function<bool()> gives_up_;
  std::optional<ConnectionKeys> keys_;
  zmq::context_t context_{1};
  std::optional<ZmqDealer> dealer_;
  std::uint64_t attempts_ = 0;
  bool is_opened_ = false;
  bool was_cut_short_ = false;
};

ZmqClient::~ZmqClient() {
  if (!dealer_) {
    return;
  }
  try {
    if (is_open()) {
      dealer_->set_linger(goodbye_linger_ms);
      (void)write(goodbye_frame("done"));
    }
  } catch (const zmq::error_t&) {
    // The node will notice the silence instead.
  }
}

base::Result<void> ZmqClient::open(const std::string& endpoint, base::TimePoint deadline) {
  is_opened_ = was_cut_short_ = false;
  begin_attempt();
  dealer_.reset();
  dealer_.emplace(context_, endpoint, ++attempts_, keys_, /*keeps_unread=*/true);
  bool is_greeted = false;
  while (!failure() && !is_welcomed()) {
    look();
    if (is_opened_ && !is_greeted) {
      is_greeted = say_hello();
    }
    if (failure() || is_welcomed()) {
      break;
    }
    if (clock().now() >= deadline || (gives_up_ && gives_up_())) {
      fail(base::Errc::unavailable,
           is_opened_ ? "connected, but no welcome came" : "no connection within the time limit");
      break;
    }
    poll(std::min(deadline, clock().now() + give_up_interval), is_opened_ && !is_greeted);
  }
  return failure() ? *failure() : base::Result<void>{};
}

base::Result<void> ZmqClient::send(base::ByteView records, base::TimePoint deadline) {
  if (auto checked = check_size(records); !checked.ok()) {
    return checked;
  }
  guarded([&] {
    for (look(); !failure() && !has_room() && clock().now() < deadline; look()) {
      poll(deadline, true);
    }
  });
  if (failure() || !has_room()) {
    return failure().value_or(
        base::Error{base::Errc::timed_out, node().address + " takes no more records"});
  }
  guarded([&] { queue(records); });
  return {};
}

void ZmqClient::wait(base::TimePoint deadline, int descriptor) {
  guarded([&] {
    if (!has_news() && deadline > clock().now()) {
      poll(deadline, !has_room(), descriptor);
    }
    look();
  });
}

base::Result<base::Bytes> ZmqClient::receive(base::TimePoint deadline) {
  try {
    for (;;) {
      if (!has_record() || is_heartbeat_due()) {
        look();
      }
      if (has_news() || clock().now() >= deadline) {
        return take_news();
      }
      poll(deadline, !has_room());
    }
  } catch (const zmq::error_t& error) {
    fail(base::Errc::unavailable, error.what());
    return *failure();
  }
}

void ZmqClient::poll(base::TimePoint until, bool for_room, int descriptor) {
  until = std::min(until, next_duty());
  const base::Duration time =
      std::clamp<base::Duration>(until - clock().now(), base::Duration{0}, heartbeat_interval);
  const auto events = static_cast<short>(for_room ? ZMQ_POLLIN | ZMQ_POLLOUT : ZMQ_POLLIN);
  std::array<zmq::pollitem_t, 3> items{{{dealer_->socket().handle(), 0, events, 0},
                                        {dealer_->monitor().handle(), 0, ZMQ_POLLIN, 0},
                                        {nullptr, descriptor, ZMQ_POLLIN, 0}}};
  try {
    zmq::poll(items.data(), descriptor < 0 ? 2 : 3,
              std::chrono::ceil<std::chrono::milliseconds>(time));
  } catch (const zmq::error_t& error) {
    if (error.num() != EINTR) {
      throw;
    }
  }
}

void ZmqClient::look() {
  zmq::message_t frame;
  const auto read_frames = [&] {
    std::optional<base::ByteView> bytes;
    while (!failure() && (bytes = receive_frame(dealer_->socket(), frame))) {
      on_frame(*bytes);
    }
  };
  read_frames();
  while (const auto event = dealer_->next_event()) {
    if (event->change == ZmqDealer::Change::opened) {
      is_opened_ = true;
    } else if (!failure()) {
      read_frames();  // the last answers may have come just before the break
      was_cut_short_ = event->was_cut_short;
      fail(event->code, event->reason);
    }
  }
  do_duties();
}

bool ZmqClient::write(const Frame& frame) {
  return send_frame(dealer_->socket(), frame);
}

/// If one side has keys and the other has none, both hang up. Often the node is first, and nothing
/// tells why. So try again. A node that always hangs up does not want this client.
base::Result<void> open_surely(ZmqClient& client, const std::string& endpoint,
                               base::TimePoint deadline) {
  constexpr int attempts_max = 4;
  auto opened = client.open(endpoint, deadline);
  for (int i = 1; i < attempts_max && !opened.ok() && client.was_cut_short(); ++i) {
    client.try_other_key();
    opened = client.open(endpoint, deadline);
  }
  if (!opened.ok() && client.was_cut_short()) {
    return base::Error{base::Errc::refused, opened.error().context};
  }
  return opened;
}

}  // namespace

base::Result<std::unique_ptr<Client>> Client::connect(const ClientOptions& options,
                                                      const base::Clock& clock,
                                                      base::TimePoint deadline) {
  if (!is_valid_name(options.name)) {
    return base::Error{
        base::Errc::invalid_argument,
        "client name '" + options.name + "' is not 1 to 64 letters, digits, '.', '_' or '-'"};
  }
  if (options.addresses.empty()) {
    return base::Error{base::Errc::invalid_argument, "no address of a node is given"};
  }
  std::string tried;
  const auto note = [&tried](const std::string& address, const std::string& why) {
    tried += (tried.empty() ? "" : "; ") + address + ": " + why;
  };
  try {
    auto client = std::make_unique<ZmqClient>(options, clock);
    for (const std::string& text : options.addresses) {
      const auto address = parse_address(text);
      if (!address) {
        return address.error();
      }
      const auto hosts = resolve(address->host);
      if (!hosts) {
        note(text, hosts.error().context);
        continue;
      }
      for (const std::string& host : *hosts) {
        const base::TimePoint until = std::min(deadline, clock.now() + attempt_timeout);
        const auto opened = open_surely(*client, Address{host, address->port}.text(), until);
        if (opened) {
          return std::unique_ptr<Client>{std::move(client)};
        }
        const base::Error& error = opened.error();
        if (error.code != base::Errc::unavailable && error.code != base::Errc::limit_exceeded &&
            error.code != base::Errc::malformed) {
          return base::Error{error.code, text + ": " + error.context};
        }
        note(text, error.context);
      }
    }
  } catch (const zmq::error_t& error) {
    return base::Error{base::Errc::internal, std::string{"ZeroMQ: "} + error.what()};
  }
  return base::Error{base::Errc::unavailable, tried};
}

}  // namespace troupe::transport
