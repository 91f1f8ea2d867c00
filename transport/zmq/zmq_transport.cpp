#include "transport/zmq/zmq_transport.hpp"

#include <pthread.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/log.hpp"
#include "base/thread_name.hpp"
#include "transport/zmq/epoll.hpp"
#include "transport/zmq/spinner.hpp"
#include "transport/zmq/zmq_calls.hpp"
#include "transport/zmq/zmq_duty.hpp"
#include "transport/zmq/zmq_listener.hpp"
#include "transport/zmq/zmq_outbounds.hpp"

namespace troupe::transport {

namespace {

/// How much is read before the receivers get their turn, while it is in the cache.
constexpr std::size_t bytes_a_turn = std::size_t{64} << 10U;
/// How often new commands are carried out before other work gets its turn.
constexpr int rounds_max = 4;
constexpr int stop_linger_ms = 100;
/// How long a busy worker leaves the router unread when it only has something to send.
constexpr base::Duration unread_max = std::chrono::microseconds{50};
constexpr std::uint64_t bell_number = 0;
constexpr std::uint64_t router_number = 1;
constexpr std::uint64_t gate_number = 2;
constexpr std::uint64_t strangers_number = 3;
constexpr std::uint64_t first_channel_number = 4;

class ZmqTransport final : public Transport, public base::Driver, private Carrier {
 public:
  ZmqTransport(ZmqTransportOptions options, const base::Clock& clock)
      : options_(std::move(options)),
        clock_(clock),
        doorbell_(std::make_shared<Doorbell>(
            [duty = duty_](bool) { duty->ring(); },
            [duty = duty_](const FlushCommand& full) { duty->write(full); })),
        engine_(*this, doorbell_, base::Random{options_.seed}, options_.engine) {}
  ~ZmqTransport() override { stop(0); }

  base::Result<void> start(Identity identity, FrameSink& sink) override;
  [[nodiscard]] std::string address() const override { return own_address().text(); }
  [[nodiscard]] std::string next_address() const override {
    return own_address().followed().text();
  }
  [[nodiscard]] bool is_address_wrong() const override { return own_address().is_wrong(); }
  [[nodiscard]] std::vector<std::string> callbacks() const override {
    const bool is_answered = clock_.now() < welcomed_at_.load() + 2 * options_.engine.connect_timeout;
    return is_answered ? std::vector<std::string>{} : own_address().candidates(interface_addresses());
  }
  void connect(const std::string& address) override { doorbell_->post(ConnectCommand{address}); }
  void disconnect(const base::NodeId& peer, const std::string& reason) override {
    doorbell_->post(DisconnectCommand{peer, reason});
  }
  void set_roster(Roster roster) override { doorbell_->post(RosterCommand{std::move(roster)}); }
  void set_keys(Keys keys) override { doorbell_->post(KeysCommand{std::move(keys)}); }
  void rejoin(std::uint64_t incarnation) override {
    set_address(own_address().followed());
    doorbell_->post(RejoinCommand{incarnation, address()});
  }
  [[nodiscard]] TransportCounters counters() const override {
    TransportCounters all = engine_.counters();
    spinner_.add_to(all);
    return all;
  }
  void stop(std::uint32_t linger_ms) override;

  base::Driver* driver() override { return this; }
  Waited wait(base::Duration longest) override;
  void wake() override { duty_->wake(); }
  void poll() override;
  void set_watchdog(base::Duration delay, std::function<void()> on_alarm) override {
    duty_->set_watchdog(delay, std::move(on_alarm));
  }
  bool set_alarm() override { return duty_->set_alarm(); }
  void cancel_alarm() override { duty_->cancel_alarm(); }

 private:
  void open(Channel channel, const std::string& address) override {
    outbounds_.open(channel, address);
  }
  void close(Channel channel) override {
    outbounds_.close(channel, stopping_ ? stop_linger_ms : 0);
  }
  Write write(Channel channel, const Frame& frame) override {
    return outbounds_.write(channel, frame);
  }
  Write answer(const ConnectionId& connection, const Frame& frame) override;
  void gather_answers(const ConnectionId& connection) override {
    strangers_->cork(connection);
    strangers_at_ = {};
  }
  void dismiss(const ConnectionId& connection) override {
    strangers_->dismiss(connection, clock_.now());
    strangers_at_ = {};
  }
  [[nodiscard]] std::string sender_key() const override { return key_of_sender(frame_); }
  void use_keys(const Keys& keys) override {
    if (options_.cluster_key) {
      outbounds_.set_keys({options_.cluster_key->public_key, keys.own, keys.other_cluster});
    }
  }
  void note_welcome(Channel channel) override {
    welcomed_at_ = clock_.now();
    outbounds_.note_welcome(channel);
  }
  void note_no_way_back() override {
    const std::set<std::string> sources = outbounds_.sources();
    const base::MutexLock lock{address_mutex_};
    address_.doubt(sources, clock_.now());
  }

  [[nodiscard]] OwnAddress own_address() const TROUPE_EXCLUDES(address_mutex_) {
    const base::MutexLock lock{address_mutex_};
    return address_;
  }
  void set_address(OwnAddress address) TROUPE_EXCLUDES(address_mutex_) {
    const base::MutexLock lock{address_mutex_};
    address_ = std::move(address);
  }

  base::Result<void> open_sockets();
  void run();
  bool attend(base::Duration longest, bool may_spin = false) TROUPE_EXCLUDES(mutex_);
  void note(std::uint64_t number);
  void look_after(base::TimePoint now);
  [[nodiscard]] bool has_more() const {
    return is_router_touched_ || outbounds_.has_news() || engine_.has_more();
  }
  void serve(base::TimePoint now);
  void serve_router(base::TimePoint now);
  void wake_if_late();
  [[nodiscard]] int patience(base::TimePoint now, base::Duration longest);
  [[nodiscard]] bool is_finished();
  void shut_down();

  const ZmqTransportOptions options_;
  const base::Clock& clock_;
  const std::shared_ptr<ZmqDuty> duty_ = std::make_shared<ZmqDuty>();
  const std::shared_ptr<Doorbell> doorbell_;
  Engine engine_;
  Spinner spinner_{clock_};
  mutable base::Mutex address_mutex_;
  OwnAddress address_ TROUPE_GUARDED_BY(address_mutex_);
  std::atomic<base::TimePoint> welcomed_at_{};
  std::thread thread_;
  std::atomic<bool> stopping_ = false;
  std::atomic<std::uint32_t> linger_ms_ = 0;

  // Only for the thread that holds this mutex, once the transport runs.
  base::Mutex& mutex_ = duty_->sockets;
  bool is_running_ = false;
  base::TimePoint waits_until_ = base::time_never;  // the thread that waits for events
  // Its threads copy and encrypt. It gives each new connection to the one that has the fewest.
  zmq::context_t context_{static_cast<int>(std::clamp(options_.cores / 4, 1U, 8U))};
  Epoll epoll_;
  ZmqOutbounds outbounds_{context_, epoll_, first_channel_number, [duty = duty_] { duty->wake(); }};
  zmq::socket_t router_;
  zmq::message_t frame_;  // the last one from the router
  std::unique_ptr<ZmqStrangers> strangers_;
  base::TimePoint strangers_at_{};  // when to look at them again
  std::optional<ZmqGate> gate_;
  std::vector<ConnectionId> ended_;  // to report when the router is empty
  bool is_router_touched_ = true;
  base::TimePoint read_at_{};  // the router
  base::TimePoint linger_until_ = base::time_never;
  base::TimePoint dismissed_at_ = base::time_never;  // the clients
};

base::Result<void> ZmqTransport::open_sockets() {
  try {
    auto listener = listen(context_, options_);
    if (!listener) {
      return listener.error();
    }
    router_ = std::move(listener->router);
    strangers_ = std::move(listener->strangers);
    gate_ = std::move(listener->gate);
    set_address(std::move(listener->address));
    epoll_.add(duty_->bell(), bell_number);
    epoll_.add(router_.get(zmq::sockopt::fd), router_number);
    epoll_.add(strangers_->events().get(zmq::sockopt::fd), strangers_number);
    if (gate_) {
      epoll_.add(gate_->socket().get(zmq::sockopt::fd), gate_number);
    }
  } catch (const zmq::error_t& error) {
    return base::Error{base::Errc::internal, std::string{"ZeroMQ: "} + error.what()};
  }
  return {};
}

base::Result<void> ZmqTransport::start(Identity identity, FrameSink& sink) {
  TROUPE_CHECK(!thread_.joinable(), "a transport starts once");
  if (auto opened = open_sockets(); !opened) {
    // Nobody will carry out the waiting commands, such as the keys. Workers would poll for ever.
    doorbell_->close();
    return opened;
  }
  identity.address = address();
  engine_.start(std::move(identity), sink);
  {
    const base::MutexLock lock{mutex_};
    engine_.attend(clock_.now());  // so that the keys are known before somebody shows one
    is_running_ = true;
    duty_->set_writer([this](const FlushCommand& full) {
      engine_.write(full, clock_.now());
      outbounds_.look_for_news();  // the sink must not be called here
      wake_if_late();
    });
  }
  thread_ = std::thread{[this] { run(); }};
  return {};
}

void ZmqTransport::stop(std::uint32_t linger_ms) {
  if (!thread_.joinable()) {
    return;
  }
  TROUPE_CHECK(thread_.get_id() != std::this_thread::get_id(), "stop() from the sink");
  linger_ms_ = linger_ms;
  stopping_ = true;
  duty_->take_for_good();
  duty_->wake();
  thread_.join();
}

void ZmqTransport::run() {
  sigset_t all{};
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
  base::name_this_thread("transport");
  constexpr base::Duration longest = std::chrono::seconds{60};
  while (!stopping_) {
    (void)attend(longest);
    if (duty_->give_up()) {
      duty_->patrol();
    }
  }
  while (!is_finished()) {
    (void)attend(longest);
  }
  shut_down();
}

base::Driver::Waited ZmqTransport::wait(base::Duration longest) {
  if (stopping_ || !duty_->begin()) {
    return Waited::refused;
  }
  const bool has_handled = attend(longest, options_.may_spin);
  duty_->end();
  if (doorbell_->has_commands()) {
    poll();  // they came while this thread still held the mutex
  }
  return has_handled ? Waited::handled : Waited::timed_out;
}

void ZmqTransport::poll() {
  if (duty_->is_attended() && !doorbell_->has_commands()) {
    return;
  }
  // The thread that holds the mutex sees the commands that come until it has released it.
  for (int i = 0; i < rounds_max; ++i) {
    if (!mutex_.try_lock()) {
      return;
    }
    if (is_running_) {
      const bool is_attended = duty_->is_attended();
      const base::TimePoint now = clock_.now();
      is_router_touched_ |= !is_attended && now >= read_at_ + unread_max;
      look_after(now);
      wake_if_late();
    }
    mutex_.unlock();
    if (!doorbell_->has_commands()) {
      return;
    }
  }
  duty_->ring();
}

/// Wakes the thread that waits if it has missed an event, or would miss a deadline.
void ZmqTransport::wake_if_late() {
  if (duty_->is_attended() && (has_more() || engine_.next_deadline() < waits_until_)) {
    duty_->wake();
  }
}

/// Waits for events and handles them. Returns false if there were none.
bool ZmqTransport::attend(base::Duration longest, bool may_spin) {
  int timeout_ms = 0;
  {
    const base::MutexLock lock{mutex_};
    timeout_ms = patience(clock_.now(), longest);
  }
  // A worker whose poll() has found the mutex locked leaves its commands to this thread.
  if (doorbell_->has_commands()) {
    timeout_ms = 0;
  }
  Epoll::Events room;
  std::span<const epoll_event> events;
  const bool asks_spinner = may_spin && timeout_ms != 0;
  if (asks_spinner) {
    const auto yield_and_look = [&] {
      std::this_thread::yield();  // ZeroMQ's threads may need this core to bring the event
      events = epoll_.wait(room, 0);
      return !events.empty();
    };
    spinner_.spin(std::cref(yield_and_look));
  }
  if (events.empty()) {
    events = epoll_.wait(room, timeout_ms);
  }
  const base::MutexLock lock{mutex_};
  for (const epoll_event& event : events) {
    note(event.data.u64);
  }
  const base::TimePoint now = clock_.now();
  look_after(now);
  if (asks_spinner) {
    spinner_.note_wait(now, engine_.counters());
  }
  return !events.empty() || timeout_ms == 0;
}

void ZmqTransport::look_after(base::TimePoint now) {
  engine_.attend(now);
  engine_.tick(now);
  serve(now);
  // Receivers have answered, or have given new places.
  for (int i = 0; !doorbell_->arm() && i < rounds_max; ++i) {
    engine_.attend(now);
  }
  outbounds_.free_closed();
  duty_->note_round();
}

bool ZmqTransport::is_finished() {
  const base::MutexLock lock{mutex_};
  const base::TimePoint now = clock_.now();
  if (linger_until_ == base::time_never) {
    linger_until_ = now + std::chrono::milliseconds{linger_ms_.load()};
  }
  if (dismissed_at_ == base::time_never) {
    engine_.close_to_clients();
    if (!engine_.is_drained() && now < linger_until_) {
      return false;
    }
    dismissed_at_ = now;
    engine_.dismiss_clients();
  }
  // An idle client may never hang up. A request that crosses the goodbye has come by this time.
  constexpr std::chrono::milliseconds crossing_time{50};
  const std::chrono::milliseconds linger{linger_ms_.load()};
  linger_until_ =
      dismissed_at_ + (engine_.has_parting_client(true) ? linger : std::min(linger, crossing_time));
  return !engine_.has_parting_client(false) || now >= linger_until_;
}

void ZmqTransport::shut_down() {
  const base::MutexLock lock{mutex_};
  is_running_ = false;
  duty_->set_writer(nullptr);
  // 1. Say goodbye. Closing the sockets gives it a moment to be written.
  engine_.say_goodbye("stopped");
  router_.set(zmq::sockopt::linger, stop_linger_ms);
  // 2. Report the remaining records to the sink. It is not called afterwards.
  doorbell_->close();
  engine_.end("this node stopped");
  // 3. Close the sockets on the thread that used them.
  outbounds_.clear();
  strangers_.reset();
  router_.close();
  gate_.reset();
  context_.close();
}

/// How long to wait for events, in milliseconds.
int ZmqTransport::patience(base::TimePoint now, base::Duration longest) {
  if (!is_running_ || has_more() || !doorbell_->arm()) {
    return 0;
  }
  const base::TimePoint deadline =
      std::min({engine_.next_deadline(), strangers_at_, linger_until_});
  const base::Duration wait = std::clamp(deadline - now, base::Duration{0}, longest);
  waits_until_ = now + wait;
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(wait).count());
}

void ZmqTransport::note(std::uint64_t number) {
  if (number == bell_number) {
    duty_->silence();
    outbounds_.take_answers();
  } else if (number == router_number) {
    is_router_touched_ = true;
  } else if (number == strangers_number) {
    strangers_at_ = {};
  } else if (number == gate_number) {
    gate_->answer([this](std::string_view key) { return engine_.allows(key); }, clock_.now());
  } else {
    outbounds_.note(number);
  }
}

void ZmqTransport::serve(base::TimePoint now) {
  outbounds_.serve(engine_, now);
  if (is_router_touched_) {
    serve_router(now);
  }
  if (strangers_at_ <= now) {
    strangers_at_ = strangers_->look(now);
  }
  for (ConnectionId& ended : strangers_->take_ended()) {
    ended_.push_back(std::move(ended));
    is_router_touched_ = true;
  }
}

void ZmqTransport::serve_router(base::TimePoint now) {
  read_at_ = now;
  zmq::message_t sender;
  std::size_t bytes_read = 0;
  for (int i = 0; i < frames_a_turn && bytes_read < bytes_a_turn; ++i) {
    if (!receive_part(router_, sender)) {
      is_router_touched_ = false;  // the next message makes its descriptor readable
      for (const ConnectionId& ended : std::exchange(ended_, {})) {
        engine_.connection_ended(ended);
      }
      return;
    }
    const auto frame = sender.more() ? receive_frame(router_, frame_) : std::nullopt;
    const ConnectionId connection{static_cast<const char*>(sender.data()), sender.size()};
    const base::ByteView bytes = frame.value_or(base::ByteView{});
    bytes_read += bytes.size();
    engine_.connection_frame(connection, bytes, now);
    const auto kind = parse_kind(bytes);
    if (kind && *kind == FrameKind::hello && engine_.has_welcomed(connection)) {
      strangers_->welcome(connection, frame_, now);
      strangers_at_ = {};
    }
  }
}

Carrier::Write ZmqTransport::answer(const ConnectionId& connection, const Frame& frame) {
  is_router_touched_ = true;
  try {
    zmq::message_t receiver{connection.data(), connection.size()};
    const auto flags = zmq::send_flags::dontwait | zmq::send_flags::sndmore;
    if (!uninterrupted([&] { return router_.send(receiver, flags); })) {
      return Write::full;
    }
    return send_frame(router_, frame) ? Write::written : Write::gone;
  } catch (const zmq::error_t& error) {
    if (error.num() != EHOSTUNREACH) {
      base::log(base::LogLevel::warn, "transport", "answering failed: {}", error.what());
    }
    return Write::gone;
  }
}

}  // namespace

std::unique_ptr<Transport> make_zmq_transport(ZmqTransportOptions options,
                                              const base::Clock& clock) {
  return std::make_unique<ZmqTransport>(std::move(options), clock);
}

}  // namespace troupe::transport
