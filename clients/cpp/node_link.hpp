#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "clients/cpp/call.hpp"

namespace troupe::transport {
class Client;
}  // namespace troupe::transport

namespace troupe::clients {

/// A client's connection to one node, with the requests that await their answers on it.
///
/// Not thread-safe. It never blocks.
class NodeLink {
 public:
  /// What has arrived. `call` is null if no open request has the number.
  struct Arrival {
    std::uint64_t number = 0;
    SharedCall call;
    Answer answer;
  };
  using Filter = std::function<bool(const Call&)>;

  /// `number` is that of Request::connection.
  NodeLink(std::unique_ptr<transport::Client> transport, std::uint64_t number);
  ~NodeLink();
  NodeLink(const NodeLink&) = delete;
  NodeLink& operator=(const NodeLink&) = delete;

  [[nodiscard]] transport::Client& transport() const { return *transport_; }
  [[nodiscard]] std::uint64_t number() const { return number_; }
  /// Why the connection has ended. Empty while it lasts.
  [[nodiscard]] const std::string& problem() const { return problem_; }

  [[nodiscard]] bool fits_frame(const Call& call) const;
  /// `number` follows that of the call before it in this frame.
  void add_to_frame(SharedCall call, std::uint64_t number, base::TimePoint now);
  /// If the link is lost, it returns the frame's calls. None of them has left.
  [[nodiscard]] std::vector<SharedCall> write_frame(base::TimePoint now);
  [[nodiscard]] std::optional<Arrival> receive(base::TimePoint now);

  [[nodiscard]] bool is_idle() const { return sent_.empty(); }
  [[nodiscard]] bool are_all(const Filter& fits) const;
  /// Removes the open calls that fit.
  [[nodiscard]] std::vector<SharedCall> take(const Filter& fits);
  /// Whether a request to this name is open.
  [[nodiscard]] bool has_request_to(const std::string& target);
  /// Whether a stream may still need it, also between two of its requests.
  [[nodiscard]] bool has_had_stream() const { return has_had_stream_; }

  /// Asks for a sign of life, unless that is under way.
  void probe(base::TimePoint now);
  /// For how long that sign has been missing. Call it more often than each `away_min`.
  [[nodiscard]] base::Duration silence(base::TimePoint now, base::Duration away_min);

 private:
  void forget(const Call& call);

  const std::unique_ptr<transport::Client> transport_;
  const std::uint64_t number_;
  std::string problem_;
  std::unordered_map<std::uint64_t, SharedCall> sent_;  ///< by the number of their last attempt
  /// Counts `sent_` by name, from the first has_request_to() on.
  std::optional<std::unordered_map<std::string, std::size_t>> targets_;
  base::Bytes frame_;
  const Request* last_in_frame_ = nullptr;
  std::uint64_t first_number_in_frame_ = 0;
  bool has_had_stream_ = false;
  base::TimePoint polled_at_{};
  std::optional<base::TimePoint> probed_at_;
};

}  // namespace troupe::clients
