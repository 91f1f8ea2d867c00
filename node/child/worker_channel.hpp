#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/request/ask_error.hpp"
#include "base/bytes.hpp"
#include "base/descriptor.hpp"
#include "base/wire/message.hpp"

// What a node and the process of a worker say to each other. Both are the same program, so none of
// this has a version.

namespace troupe::node {

/// A message for the worker's actor. The next one follows only after its answer.
struct WorkerRequest {
  std::uint32_t type_id = 0;
  std::uint32_t shape = 0;
  bool is_stored = false;  ///< see MessageBlock::stored_mark
  base::Bytes body{};
  std::uint32_t attempt = 0;  ///< 0: it is no job
  std::string key{};
  std::string traceparent{};
  std::string job{};         ///< its id
  base::Bytes checkpoint{};  ///< that of its earlier attempts
  // See ClusterAccess.
  std::string server{};
  std::string cluster{};
  std::string keys{};
  std::optional<base::Duration> time_left{};  ///< see ProcessHost
  std::uint64_t trace_depth = 0;              ///< which `traceparent` lacks
  TROUPE_MESSAGE(WorkerRequest, type_id, shape, is_stored, body, attempt, key, traceparent, job,
                 checkpoint, server, cluster, keys, time_left, trace_depth)
};

/// What count_metric() has added since the last answer.
struct CountedMetric {
  std::string name{};
  std::map<std::string, std::string> labels{};
  double amount = 0;
  TROUPE_MESSAGE(CountedMetric, name, labels, amount)
};

struct WorkerNews {
  /// A `failure` before `ready` says why the actor cannot start.
  enum class What : std::uint8_t {
    ready,
    progress,
    reply,
    failure,
    checkpoint,
    output,
    grace_begins,
    grace_ends
  };

  What what = What::ready;
  base::Bytes reply{};  ///< or the checkpoint
  actors::AskError error{};
  std::uint64_t done = 0;
  std::uint64_t total = 0;
  std::vector<CountedMetric> metrics{};
  std::string output{};    ///< of the programs that a job runs, or a failed one has run
  std::string shortage{};  ///< see RunTracker::shortage()
  TROUPE_MESSAGE(WorkerNews, what, reply, error, done, total, metrics, output, shortage)
};

/// One end of the socket pair between a node and a worker. It carries whole values.
///
/// One thread may send while another one receives. Owns the socket. No function raises SIGPIPE.
class WorkerChannel {
 public:
  enum class State : std::uint8_t {
    open,
    closed,   ///< by the other side
    unread,   ///< the same, before it had read all that was sent
    garbled,  ///< something else has written to the socket
  };

  explicit WorkerChannel(base::Descriptor socket) : socket_(std::move(socket)) {}

  template <class T>
  void queue(const T& value) {
    queue_bytes(base::to_wire(value));
  }
  /// Sends what is queued: all of it, or what fits at once. False if the other side has gone.
  [[nodiscard]] bool flush(bool waits);
  /// The other side reads the end.
  void end_sending();

  /// Reads what has arrived, without waiting.
  void fill();
  /// The next value that has arrived whole.
  template <class T>
  [[nodiscard]] std::optional<T> take() {
    const std::optional<base::ByteView> bytes = next_bytes();
    if (!bytes) {
      return std::nullopt;
    }
    auto value = base::from_wire<T>(*bytes);
    drop_bytes(bytes->size());
    if (!value.ok()) {
      state_ = State::garbled;
      return std::nullopt;
    }
    return std::move(value).value();
  }

  [[nodiscard]] int socket() const { return socket_.number(); }
  [[nodiscard]] bool has_unsent() const { return !unsent_.empty(); }
  /// As far as fill() and take() have found.
  [[nodiscard]] State state() const { return state_; }

 private:
  void queue_bytes(base::ByteView bytes);
  [[nodiscard]] std::optional<base::ByteView> next_bytes();
  void drop_bytes(std::size_t size);

  base::Descriptor socket_;
  base::Bytes unsent_;
  std::size_t sent_bytes_ = 0;
  base::Bytes arrived_;
  State state_ = State::open;
};

}  // namespace troupe::node
