#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/wire/record.hpp"
#include "clients/cpp/call.hpp"
#include "clients/cpp/enum_check.hpp"

namespace troupe::transport {
class Client;
}  // namespace troupe::transport

namespace troupe::clients {

class NodeCheck;
class NodeLink;

struct ExchangeOptions {
  std::size_t servers = 1;
  /// The node reports at a request's deadline whether it has begun. That report may take this long.
  base::Duration grace = std::chrono::milliseconds{100};
  bool checks_nodes = false;  ///< see NodeCheck
};

/// The rules of a client of docs/wire-protocol.md: which request leaves when, which one is
/// repeated, and when a node is given up.
///
/// Not thread-safe. It never blocks: its owner connects, waits for the link, and tells the time.
/// Each call that it is given ends exactly once.
class Exchange {
 public:
  using Ended = std::vector<std::pair<SharedCall, Answer>>;

  /// A quiet node is asked for a sign of life after this time.
  static constexpr base::Duration probe_after = std::chrono::milliseconds{500};
  /// After this time, new requests wait for that sign, so that they can still go to another node.
  static constexpr base::Duration fresh_max = std::chrono::seconds{1};
  /// The sign may take this long.
  static constexpr base::Duration silence_max = std::chrono::milliseconds{1'500};
  /// Of each question for a node's health. No call gets this number.
  static constexpr std::uint64_t check_number = std::uint64_t{1} << 62U;
  /// The same for the record of enums.
  static constexpr std::uint64_t enums_number = check_number + 1;

  explicit Exchange(ExchangeOptions options);
  ~Exchange();
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  void add(SharedCall call);
  /// Writes the requests that may leave, as few frames as possible.
  void send(base::TimePoint now);
  /// Takes what the link has received, and judges the node and the deadlines.
  void receive(base::TimePoint now);
  /// Its part for the links to nodes that leave. Also call it while you connect.
  void receive_from_leavers(base::TimePoint now);
  /// Ends the calls whose time is over.
  void expire(base::TimePoint now);
  /// The result of an attempt to connect.
  void take_link(base::Result<std::unique_ptr<transport::Client>> link, base::TimePoint now);
  /// Ends all calls, and the link.
  void close();
  [[nodiscard]] Ended take_ended() { return std::exchange(ended_, {}); }

  /// Null while there is none.
  [[nodiscard]] transport::Client* link() const;
  /// If a link is wanted now: until when it is of use.
  [[nodiscard]] std::optional<base::TimePoint> dial_deadline(base::TimePoint now) const;
  /// When send() and receive() have work, unless the link has news before.
  [[nodiscard]] base::TimePoint next_time(base::TimePoint now) const;

 private:
  bool send_behind_earlier(NodeLink& old, base::TimePoint now);
  void put_in_frame(NodeLink& link, SharedCall call, base::TimePoint now);
  void fill_frame(base::TimePoint now);
  bool write_frame(NodeLink& link, base::TimePoint now);
  void check_node(base::TimePoint now);
  [[nodiscard]] bool has_next(base::TimePoint now) const;
  void prepare_move(base::TimePoint now);
  void take_answers(NodeLink& from, base::TimePoint now);
  void take_answer(NodeLink& from, SharedCall call, Answer&& answer, base::TimePoint now);
  void part(base::TimePoint now);
  void watch(std::unique_ptr<NodeLink>& link, base::TimePoint now);
  void leave(std::unique_ptr<NodeLink>& link, const std::string& why, base::TimePoint now);
  void requeue(SharedCall call);
  void end(SharedCall call, Answer&& answer);
  void end_sent(const std::function<bool(const Call&)>& fits, base::Outcome outcome,
                std::string_view why);

  ExchangeOptions options_;
  const std::unique_ptr<NodeCheck> check_;
  EnumCheck enums_;
  std::unique_ptr<NodeLink> link_;
  std::vector<std::unique_ptr<NodeLink>> parting_;  ///< to nodes that leave, the oldest first
  std::uint64_t connections_ = 0;
  std::uint64_t last_order_ = 0;
  std::uint64_t last_number_ = 0;
  std::deque<SharedCall> waiting_;
  bool is_waiting_sorted_ = true;
  std::vector<SharedCall> paused_;
  Ended ended_;
  base::TimePoint expire_at_ = base::time_never;
  base::TimePoint dial_at_{};
  std::optional<base::Error> dial_error_;
  base::TimePoint parted_at_{};
  std::optional<base::TimePoint> move_until_;  ///< a request wants another node
};

}  // namespace troupe::clients
