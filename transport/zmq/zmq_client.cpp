#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "transport/address.hpp"
#include "transport/client.hpp"
#include "transport/hello_rules.hpp"
#include "transport/lane/chunks.hpp"
#include "transport/lane/session.hpp"
#include "transport/resolve.hpp"
#include "transport/zmq/zmq_dealer.hpp"

namespace troupe::transport {

namespace {

constexpr base::Duration attempt_timeout = std::chrono::seconds{3};
constexpr base::Duration heartbeat_interval = std::chrono::seconds{5};
constexpr base::Duration give_up_interval = std::chrono::milliseconds{100};
constexpr int goodbye_linger_ms = 200;

class ZmqClient final : public Client {
 public:
  ZmqClient(const ClientOptions& options, const base::Clock& clock)
      : clock_(clock), gives_up_(options.gives_up) {
    base::Random random{options.seed};
    hello_ = {.cluster = options.cluster,
              .node = options.name,
              .incarnation = random.next() >> 1U,
              .role = "client",
              .lane = lane_both,
              .session = random.next() | 1U,
              .types = {exact_values_type}};
    keys_ = options.keys;
    id_ = {hello_.node, hello_.incarnation};
  }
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

  [[nodiscard]] const PeerInfo& node() const override { return node_; }
  [[nodiscard]] const base::NodeId& id() const override { return id_; }
  [[nodiscard]] const std::string& cluster() const override { return cluster_; }
  base::Result<void> send(base::ByteView records, base::TimePoint deadline) override;
  base::Result<base::Bytes> receive(base::TimePoint deadline) override;
  [[nodiscard]] bool has_room() const override { return data_lane().unwritten() == nullptr; }
  [[nodiscard]] bool has_news() const override { return !received_.empty() || failure_; }
  void wait(base::TimePoint deadline, int descriptor) override;
  void probe() override;
  [[nodiscard]] base::TimePoint heard_at() const override { return heard_at_; }

 private:
  [[nodiscard]] const Session& data_lane() const {
    return sessions_[static_cast<std::size_t>(Lane::data)];
  }
  void queue_frame(base::Bytes frame);
  void write_queued();
  void poll(base::TimePoint until, bool for_room, int descriptor = -1);
  void look();
  void on_frame(base::ByteView frame);
  void on_batch(base::ByteView frame);
  void keep_alive();
  [[nodiscard]] bool write(const Frame& frame);
  void fail(base::Errc code, std::string reason);

  const base::Clock& clock_;
  std::function<bool()> gives_up_;
  Hello hello_;
  std::optional<ConnectionKeys> keys_;
  base::NodeId id_;
  PeerInfo node_;
  std::string cluster_;
  zmq::context_t context_{1};
  std::optional<ZmqDealer> dealer_;
  std::uint64_t attempts_ = 0;
  bool is_opened_ = false;
  bool is_welcomed_ = false;
  bool was_cut_short_ = false;
  std::optional<base::Error> failure_;
  std::array<Session, lane_count> sessions_;
  std::array<Chunks, lane_count> chunks_;
  std::deque<base::Bytes> received_;
  base::TimePoint heartbeat_at_ = base::time_never;
  base::TimePoint heard_at_{};
};

ZmqClient::~ZmqClient() {
  if (!dealer_) {
    return;
  }
  try {
    if (is_welcomed_ && !failure_) {
      dealer_->set_linger(goodbye_linger_ms);
      (void)write(goodbye_frame("done"));
    }
  } catch (const zmq::error_t&) {
    // The node will notice the silence instead.
  }
}

base::Result<void> ZmqClient::open(const std::string& endpoint, base::TimePoint deadline) {
  is_opened_ = is_welcomed_ = was_cut_short_ = false;
  failure_.reset();
  dealer_.reset();
  dealer_.emplace(context_, endpoint, ++attempts_, keys_, /*keeps_unread=*/true);
  bool is_greeted = false;
  while (!failure_ && !is_welcomed_) {
    look();
    if (is_opened_ && !is_greeted) {
      is_greeted = write(hello_frame(FrameKind::hello, hello_));
    }
    if (failure_ || is_welcomed_) {
      break;
    }
    if (clock_.now() >= deadline || (gives_up_ && gives_up_())) {
      fail(base::Errc::unavailable,
           is_opened_ ? "connected, but no welcome came" : "no connection within the time limit");
      break;
    }
    poll(std::min(deadline, clock_.now() + give_up_interval), is_opened_ && !is_greeted);
  }
  if (failure_) {
    return *failure_;
  }
  heartbeat_at_ = clock_.now() + heartbeat_interval;
  return {};
}

base::Result<void> ZmqClient::send(base::ByteView records, base::TimePoint deadline) {
  if (records.size() > records_bytes_max) {
    return base::Error{base::Errc::limit_exceeded,
                       "a message has at most " + std::to_string(body_bytes_max) +
                           " bytes, this one " + std::to_string(records.size())};
  }
  try {
    for (look(); !failure_ && !has_room(); look()) {
      if (clock_.now() >= deadline) {
        return base::Error{base::Errc::timed_out, node_.address + " takes no more records"};
      }
      poll(deadline, true);
    }
  } catch (const zmq::error_t& error) {
    fail(base::Errc::unavailable, error.what());
  }
  if (failure_) {
    return *failure_;
  }
  if (records.size() > frame_bytes_max - batch_header_bytes) {
    split_records(records, [&](base::Bytes frame) { queue_frame(std::move(frame)); });
  } else {
    base::Bytes frame(batch_header_bytes);
    base::append(frame, records);
    queue_frame(std::move(frame));
  }
  write_queued();
  return {};
}

void ZmqClient::queue_frame(base::Bytes frame) {
  Session& session = sessions_[static_cast<std::size_t>(Lane::data)];
  write_batch_header(frame, {.lane = static_cast<std::uint8_t>(Lane::data),
                             .sequence = session.next_sequence(),
                             .acknowledgement = session.acknowledgement(),
                             .sent = clock_.now()});
  session.keep(std::make_shared<const base::Bytes>(std::move(frame)));
}

void ZmqClient::write_queued() {
  Session& session = sessions_[static_cast<std::size_t>(Lane::data)];
  try {
    while (session.unwritten() != nullptr && write(*session.unwritten())) {
      (void)session.mark_written(clock_.now());
    }
  } catch (const zmq::error_t& error) {
    fail(base::Errc::unavailable, error.what());
  }
}

void ZmqClient::wait(base::TimePoint deadline, int descriptor) {
  try {
    if (!has_news() && deadline > clock_.now()) {
      poll(deadline, !has_room(), descriptor);
    }
    look();
  } catch (const zmq::error_t& error) {
    fail(base::Errc::unavailable, error.what());
  }
}

void ZmqClient::probe() {
  try {
    // If the socket is full, the node's acknowledgements are its signs of life.
    (void)write(hello_frame(FrameKind::hello, hello_));
  } catch (const zmq::error_t& error) {
    fail(base::Errc::unavailable, error.what());
  }
}

base::Result<base::Bytes> ZmqClient::receive(base::TimePoint deadline) {
  try {
    for (;;) {
      if (received_.empty() || clock_.now() >= heartbeat_at_) {
        look();
      }
      if (!received_.empty()) {
        base::Bytes record = std::move(received_.front());
        received_.pop_front();
        return record;
      }
      if (failure_) {
        return *failure_;
      }
      if (clock_.now() >= deadline) {
        return base::Error{base::Errc::timed_out, "no record from " + node_.address};
      }
      poll(deadline, !has_room());
    }
  } catch (const zmq::error_t& error) {
    fail(base::Errc::unavailable, error.what());
    return *failure_;
  }
}

void ZmqClient::poll(base::TimePoint until, bool for_room, int descriptor) {
  until = std::min(until, heartbeat_at_);
  for (const Session& session : sessions_) {
    until = std::min(until, session.acknowledgement_due());
  }
  const base::Duration time =
      std::clamp<base::Duration>(until - clock_.now(), base::Duration{0}, heartbeat_interval);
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
  bool is_single = false;
  const auto read_frames = [&] {
    while (!failure_ && receive_frame(dealer_->socket(), frame, is_single)) {
      on_frame({static_cast<const std::byte*>(frame.data()), frame.size()});
    }
  };
  read_frames();
  while (const auto event = dealer_->next_event()) {
    if (event->change == ZmqDealer::Change::opened) {
      is_opened_ = true;
    } else if (!failure_) {
      read_frames();  // the last answers may have come just before the break
      was_cut_short_ = event->was_cut_short;
      fail(event->code, event->reason);
    }
  }
  if (is_welcomed_ && !failure_) {
    write_queued();
    keep_alive();
  }
}

void ZmqClient::on_frame(base::ByteView frame) {
  heard_at_ = clock_.now();
  const auto kind = parse_kind(frame);
  if (kind && *kind == FrameKind::welcome && is_welcomed_) {
    return;  // the answer to probe()
  }
  if (kind && *kind == FrameKind::batch && is_welcomed_) {
    on_batch(frame);
    return;
  }
  if (kind && *kind == FrameKind::welcome) {
    const auto welcome = parse_hello(frame);
    if (!welcome) {
      fail(base::Errc::malformed, "welcome: " + welcome.error().context);
      return;
    }
    is_welcomed_ = true;
    node_ = to_peer_info(*welcome);
    cluster_ = welcome->cluster;
    return;
  }
  if (kind && *kind == FrameKind::refuse) {
    const auto refuse = parse_refuse(frame);
    const base::Error error = refuse ? to_error(*refuse) : refuse.error();
    fail(error.code, error.context);
    return;
  }
  if (kind && *kind == FrameKind::goodbye) {
    fail(base::Errc::unavailable, "the node " + node_.id.name + " has left");
    return;
  }
  fail(base::Errc::malformed, kind ? "an unexpected frame" : kind.error().context);
}

void ZmqClient::on_batch(base::ByteView frame) {
  const auto batch = parse_batch(frame);
  if (!batch) {
    fail(base::Errc::malformed, batch.error().context);
    return;
  }
  Session& session = sessions_[batch->header.lane];
  const auto received = session.receive(batch->header, frame.size(), clock_.now());
  if (received.arrival == Session::Arrival::gap) {
    fail(base::Errc::unavailable, "a frame was lost on the way");
  } else if (received.arrival == Session::Arrival::deliver) {
    const auto records = chunks_[batch->header.lane].take(batch->records);
    if (!records) {
      fail(base::Errc::malformed, records.error().context);
      return;
    }
    const base::Bytes behind_records = chunks_[batch->header.lane].release();
    base::RecordReader reader{*records};
    for (base::Record record; reader.next(record);) {
      base::append_record(received_.emplace_back(), record.kind, record.content);
    }
  }
}

void ZmqClient::keep_alive() {
  const base::TimePoint now = clock_.now();
  for (std::size_t lane = 0; lane < lane_count; ++lane) {
    Session& session = sessions_[lane];
    if (session.acknowledgement_due() > now && (lane != 0 || heartbeat_at_ > now)) {
      continue;
    }
    if (write(acknowledgement_frame({.lane = static_cast<std::uint8_t>(lane),
                                     .acknowledgement = session.acknowledgement(),
                                     .sent = now}))) {
      session.mark_acknowledged();
    }
    heartbeat_at_ = std::max(heartbeat_at_, now + heartbeat_interval);
  }
}

bool ZmqClient::write(const Frame& frame) {
  return send_frame(dealer_->socket(), frame);
}

void ZmqClient::fail(base::Errc code, std::string reason) {
  if (!failure_) {
    failure_ = base::Error{code, std::move(reason)};
  }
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
