#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "transport/engine.hpp"
#include "transport/memory/memory_network.hpp"

namespace troupe::transport {

/// One process of a MemoryNetwork: the same engine and the same bytes as on ZeroMQ.
///
/// Used on the network's thread only. The network calls the sink in run_until(). start() fails with
/// address_in_use. After MemoryNetwork::crash() no call has an effect.
class MemoryTransport final : public Transport, private Carrier, private MemoryProcess {
 public:
  MemoryTransport(MemoryNetwork& network, std::string address, const base::Clock& clock,
                  base::Random random, EngineOptions options);
  ~MemoryTransport() override;

  base::Result<void> start(Identity identity, FrameSink& sink) override;
  [[nodiscard]] std::string address() const override { return address_; }
  void connect(const std::string& address) override;
  void disconnect(const base::NodeId& peer, const std::string& reason) override;
  void set_roster(Roster roster) override;
  void set_keys(Keys keys) override;
  void rejoin(std::uint64_t incarnation) override;
  [[nodiscard]] TransportCounters counters() const override { return engine_.counters(); }
  /// Does not wait: writes the queued records now, or reports them as undelivered.
  void stop(std::uint32_t linger_ms) override;

 private:
  void open(Channel channel, const std::string& address) override;
  void close(Channel channel) override;
  Write write(Channel channel, const Frame& frame) override;
  Write answer(const ConnectionId& connection, const Frame& frame) override;
  void dismiss(const ConnectionId&) override {}  // costs nothing here
  [[nodiscard]] std::string sender_key() const override { return sender_key_; }
  void set_own_key(const KeyPair& key) override { own_key_ = key.public_key; }

  // Reports of the network. Each one lets the engine finish its work.
  void opened(std::uint64_t connection, Channel channel) override;
  void broken(Channel channel, const std::string& reason) override;
  void writable(Channel channel) override;
  void channel_frame(Channel channel, const Frame& frame) override;
  void connection_frame(std::uint64_t connection, const std::string& key,
                        const Frame& frame) override;
  void attend() override;
  void tick() override;
  void settle();
  [[nodiscard]] bool has_channel(Channel channel) const override {
    return connections_.contains(channel);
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

}  // namespace troupe::transport
