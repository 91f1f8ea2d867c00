#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/clock.hpp"
#include "base/wire/record.hpp"
#include "cli/cluster/cluster.hpp"

namespace troupe::cli {

/// Exchanges records with one node. Not thread-safe.
class RecordChannel {
 public:
  virtual ~RecordChannel() = default;
  /// Sends whole records; see base/wire/record.hpp. Fails if the connection is broken or they are
  /// too large. Nothing was sent then.
  virtual base::Result<void> send(base::ByteView records) = 0;
  /// Returns the next record. Fails with timed_out, or with another error if the connection is
  /// broken.
  virtual base::Result<base::Bytes> receive(base::TimePoint deadline) = 0;
};

/// A client of docs/wire-protocol.md. Drops late answers. Connects
/// with the first request, and again after a break. Asks the next server if a node has not joined
/// the cluster yet or is leaving. Not thread-safe. `clock` outlives it.
class RecordCluster final : public Cluster {
 public:
  /// Opens a channel within the given time. Each call tries the next server first.
  using Open = std::function<base::Result<std::unique_ptr<RecordChannel>>(base::Duration)>;

  /// A request goes to at most `servers` nodes.
  RecordCluster(Open open, std::size_t servers, const base::Clock& clock)
      : open_(std::move(open)), servers_(servers), clock_(clock) {}

  base::Result<Answer> request(const Request& request) override;
  base::Result<std::vector<Answer>> request_all(std::span<const Request> requests) override;
  void pause(base::Duration duration) override;

 private:
  base::Result<Answer> request_once(const Request& request);
  base::Result<void> ensure_open(base::Duration timeout);
  base::Result<std::vector<Answer>> exchange(std::span<const Request> requests);
  /// For the last `count` requests.
  std::vector<Answer> wait_for_answers(std::size_t count, base::Duration timeout);

  Open open_;
  std::size_t servers_;
  const base::Clock& clock_;
  std::unique_ptr<RecordChannel> channel_;
  std::uint64_t last_request_ = 0;
};

}  // namespace troupe::cli
