#include <cstdint>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "transport/address.hpp"
#include "transport/engine.hpp"
#include "transport/memory/memory_network.hpp"

namespace troupe::transport {

/// One process of a MemoryNetwork: the same engine and the same bytes as on ZeroMQ.
///
/// Used on the network's thread only. The network calls the sink in run_until(). start() fails with
/// address_in_use. After MemoryNetwork::crash() no call has an effect.
class MemoryTransport final : public Transport, private Carrier, private MemoryProcess {
 public:
  MemoryTransport(MemoryNetwork& network, std::string address, const base::Clock& clock)
      : network_(network),
        address_(std::move(address)),
        clock_(clock),
        doorbell_(std::make_shared<Doorbell>([this](bool is_first) {
          if (process_ && is_first) {
            network_.ring(*process_, clock_.now());
          }
        })),
        engine_(*this, doorbell_, network.random_.split(), network.options_.engine) {}
  ~MemoryTransport() override { stop(0); }

  base::Result<void> start(Identity identity, FrameSink& sink) override {
    if (auto parsed = parse_address(address_); !parsed) {
      return parsed.error();
    }
    const auto process = network_.add_process(address_, this);
    if (!process) {
      return process.error();
    }
    process_ = *process;
    identity.address = address_;
    engine_.start(std::move(identity), sink);
    network_.ring(*process_, clock_.now());
    return {};
  }
  [[nodiscard]] std::string address() const override { return address_; }
  void connect(const std::string& address) override { doorbell_->post(ConnectCommand{address}); }
  void disconnect(const base::NodeId& peer, const std::string& reason) override {
    doorbell_->post(DisconnectCommand{peer, reason});
  }
  void set_roster(Roster roster) override { doorbell_->post(RosterCommand{std::move(roster)}); }
  void set_keys(Keys keys) override { doorbell_->post(KeysCommand{std::move(keys)}); }
  void rejoin(std::uint64_t incarnation) override { doorbell_->post(RejoinCommand{incarnation}); }
  [[nodiscard]] TransportCounters counters() const override { return engine_.counters(); }

  /// Does not wait: writes the queued records now, or reports them as undelivered.
  void stop(std::uint32_t /*linger_ms*/) override {
    if (!process_) {
      return;
    }
    if (network_.is_alive(*process_)) {
      const base::TimePoint now = clock_.now();
      do {
        engine_.attend(now);
      } while (engine_.has_more());
      engine_.say_goodbye("stopped");
      engine_.end("this node stopped");
    }
    doorbell_->close();
    network_.remove_process(*process_);
    process_.reset();
  }

 private:
  void open(Channel channel, const std::string& address) override {
    if (network_.is_alive(*process_)) {
      connections_[channel] = network_.open(*process_, channel, address, own_key_, clock_.now());
    }
  }
  void close(Channel channel) override {
    if (const auto closed = connections_.extract(channel)) {
      network_.close(closed.mapped());
    }
  }
  Write write(Channel channel, const Frame& frame) override {
    const auto found = connections_.find(channel);
    return found == connections_.end() ? Write::written
                                       : network_.write(found->second, frame, clock_.now());
  }
  Write answer(const ConnectionId& connection, const Frame& frame) override {
    std::uint64_t number = 0;
    std::memcpy(&number, connection.data(), sizeof number);
    return network_.answer(number, frame, clock_.now());
  }
  void dismiss(const ConnectionId& /*connection*/) override {}  // costs nothing here
  [[nodiscard]] std::string sender_key() const override { return sender_key_; }
  void use_keys(const Keys& keys) override { own_key_ = keys.own.public_key; }

  // Reports of the network. Each one lets the engine finish its work.
  void opened(Channel channel) override {
    if (connections_.contains(channel)) {
      engine_.channel_opened(channel, clock_.now());
      attend();
    }
  }
  void broken(Channel channel, const std::string& reason) override {
    if (connections_.contains(channel)) {
      close(channel);
      engine_.channel_broken(channel, reason, clock_.now());
      attend();
    }
  }
  void writable(Channel channel) override {
    engine_.channel_writable(channel, clock_.now());
    attend();
  }
  void channel_frame(Channel channel, const Frame& frame) override {
    engine_.channel_frame(channel, *frame, clock_.now());
    attend();
  }
  void connection_frame(std::uint64_t connection, const std::string& key,
                        const Frame& frame) override {
    sender_key_ = key;
    ConnectionId id(sizeof connection, '\0');
    std::memcpy(id.data(), &connection, sizeof connection);
    engine_.connection_frame(id, *frame, clock_.now());
    attend();
  }
  void tick() override {
    engine_.tick(clock_.now());
    attend();
  }
  void attend() override {
    do {
      engine_.attend(clock_.now());
    } while (engine_.has_more() || !doorbell_->arm());
    network_.schedule_tick(*process_, engine_.next_deadline());
  }

  MemoryNetwork& network_;
  const std::string address_;
  const base::Clock& clock_;
  const std::shared_ptr<Doorbell> doorbell_;
  Engine engine_;
  std::string own_key_;
  std::string sender_key_;  // of the frame that the engine handles
  std::optional<std::size_t> process_;
  std::map<Channel, std::uint64_t> connections_;  // opened and not closed
};

std::unique_ptr<Transport> MemoryNetwork::make_transport(std::string address,
                                                         const base::Clock& clock) {
  return std::make_unique<MemoryTransport>(*this, std::move(address), clock);
}

}  // namespace troupe::transport
