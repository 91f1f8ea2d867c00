#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/random.hpp"
#include "transport/client.hpp"
#include "transport/memory/memory_network.hpp"

namespace troupe::transport {

/// A process of a MemoryNetwork that is no node. It connects to nodes with the same bytes as on
/// ZeroMQ.
///
/// Used on the network's thread only. It outlives its links. These never block: whatever would wait
/// fails with timed_out, and `step` runs when that may have changed.
class MemoryClient final : private MemoryProcess {
 public:
  /// The network calls it after each event of a link, after wake(), and at the time that it
  /// returns.
  using Step = std::function<base::TimePoint()>;

  /// No other client of the network has this `name`.
  MemoryClient(MemoryNetwork& network, std::string name, const base::Clock& clock,
               base::Random random, Step step);
  ~MemoryClient() override;
  MemoryClient(const MemoryClient&) = delete;
  MemoryClient& operator=(const MemoryClient&) = delete;

  /// Begins an attempt to connect, in place of the last one.
  void connect(const std::string& address);
  /// Ends the attempt if the node has answered, or after `deadline`. Empty while it goes on.
  [[nodiscard]] std::optional<base::Result<std::unique_ptr<Client>>> take_link(
      base::TimePoint deadline);
  [[nodiscard]] bool is_connecting() const { return attempt_ != nullptr; }
  void wake();

 private:
  class NodeChannel;

  void opened(Channel channel) override;
  void broken(Channel channel, const std::string& reason) override;
  void writable(Channel /*channel*/) override { wake(); }
  void channel_frame(Channel channel, const Frame& frame) override;
  void connection_frame(std::uint64_t /*connection*/, const std::string& /*key*/,
                        const Frame& /*frame*/) override {}  // nobody knows its address
  void attend() override;
  void tick() override { attend(); }
  [[nodiscard]] NodeChannel* find(Channel channel) const;

  MemoryNetwork& network_;
  const std::string name_;
  const base::Clock& clock_;
  base::Random random_;
  const Step step_;
  const MemoryNetwork::ProcessId process_;
  bool is_woken_ = false;
  Channel last_channel_ = 0;
  std::map<Channel, NodeChannel*> channels_;
  std::unique_ptr<NodeChannel> attempt_;
};

}  // namespace troupe::transport
