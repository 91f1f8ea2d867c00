#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/wire/message.hpp"

// The messages of a batch, which is the stored actor "system/batch/ID".
//
// Those that begin with `to` and `message` need the rights of an ask to that pool with that
// message. A key without patterns may leave both empty, except in SubmitBatch. Each is refused with
// not_found if there is no such batch, and with already_exists if the two do not fit it.

namespace troupe::node::control {

inline constexpr const char* batch_prefix = "system/batch/";
inline constexpr const char* batch_pattern = "system/batch/*";
inline constexpr std::size_t batch_id_bytes_max = 242;
/// For one message, and for one reply.
inline constexpr std::size_t batch_value_bytes_max = (std::size_t{16} << 20U) - 4'096;
/// A client ends a part before it has more messages or bytes, unless it has only one message.
inline constexpr std::size_t batch_part_messages = 10'000;
inline constexpr std::size_t batch_part_bytes = std::size_t{1} << 20U;
inline constexpr base::Duration batch_retention_default = std::chrono::hours{24};

struct BatchStatus {
  std::string id{};
  std::string to{};
  std::string message{};   ///< its type
  std::uint64_t size = 0;  ///< the jobs that are stored
  std::uint64_t replied = 0;
  std::uint64_t failed = 0;   ///< also the cancelled ones, but not those that were retried
  std::uint64_t running = 0;  ///< always 0 in a BatchList
  bool is_closed = false;     ///< no further job is submitted
  bool is_cancelled = false;
  std::string failure{};  ///< for a person: what holds up jobs now, or else the last one
  base::WallTime created{};
  std::optional<base::WallTime> expires{};  ///< empty while it has work

  [[nodiscard]] std::uint64_t ended() const { return replied + failed; }
  [[nodiscard]] bool is_over() const { return is_closed && ended() == size; }
  TROUPE_MESSAGE(BatchStatus, id, to, message, size, replied, failed, running, is_closed,
                 is_cancelled, failure, created, expires)
};

struct BatchSubmitted {
  std::string next{};  ///< `after` for the next part
  BatchStatus status{};
  bool knows_labels = false;  ///< see SubmitBatch::label
  TROUPE_MESSAGE(BatchSubmitted, next, status, knows_labels)
};
/// One part of a batch's jobs, which are stored when the reply comes, and begin at once. The parts
/// may be sent again from the first one on, and may then be cut differently. If the messages differ
/// from the stored ones, a part is refused with already_exists before any job is added. So is a
/// first part with other options. Refused with invalid_argument or limit_exceeded for bad input.
struct SubmitBatch {
  using Reply = BatchSubmitted;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  std::vector<base::Bytes> messages{};  ///< each a MessagePack map by field name
  std::string after{};                  ///< empty for the first part
  bool is_last = true;
  // As in DeliveryOptions.
  std::uint32_t attempts = 0;
  base::Duration backoff = std::chrono::seconds{1};
  base::Duration timeout{};
  int priority = 0;
  std::string key{};  ///< empty: the batch's id
  /// How long it stays after its last job has ended. From 1 s to 10 years.
  base::Duration retention = batch_retention_default;
  /// A compiler has checked the messages. So they wait for workers that cannot read them yet,
  /// and are not refused.
  bool is_typed = false;
  /// A unique text of up to 64 bytes. The next part need not wait for this one's reply: its `after`
  /// may be "@" and this text. If that part fails in any way, send it again with `next`.
  std::string label{};
  TROUPE_MESSAGE(SubmitBatch, to, message, messages, after, is_last, attempts, backoff, timeout,
                 priority, key, retention, is_typed, label)
};

/// Needs the role operate, whatever the patterns of the key.
struct ShowBatch {
  using Reply = BatchStatus;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(ShowBatch)
};

/// How one job has ended.
struct BatchResult {
  std::uint64_t position = 0;  ///< among the results, which come as their jobs end
  std::uint64_t index = 0;     ///< of its message
  base::Bytes reply{};         ///< MessagePack, with structs as maps by field name
  /// Empty if it has a reply. Else a name of Undelivered::Reason, such as "attempts_used".
  std::string reason{};
  std::string why{};
  base::Errc code = base::Errc::refused;  ///< of a refusal
  TROUPE_MESSAGE(BatchResult, position, index, reply, reason, why, code)
};
struct BatchResults {
  std::vector<BatchResult> results{};  ///< may be few, or none, although more follow
  std::uint64_t next = 0;              ///< `from` for the next request
  bool is_over = false;                ///< every job has ended, and these are the last results
  BatchStatus status{};
  TROUPE_MESSAGE(BatchResults, results, next, is_over, status)
};
/// The results from a position on, without the failures that were retried. A reply has about 2 MiB
/// at most, or one result. Refused with invalid_argument for a position that does not exist yet.
struct ReadBatch {
  using Reply = BatchResults;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  std::uint64_t from = 0;
  std::uint32_t limit = 0;  ///< 0, or more than 10,000: 10,000
  bool waits = false;       ///< for a result, for at most a second
  TROUPE_MESSAGE(ReadBatch, to, message, from, limit, waits)
};

/// Closes the batch, and cancels its jobs as Actor::cancel() does. Their results follow.
struct CancelBatch {
  using Reply = BatchStatus;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  TROUPE_MESSAGE(CancelBatch, to, message)
};
/// Gives the jobs that have failed or were cancelled so far new attempts. Their next results get
/// new positions.
struct RetryBatch {
  using Reply = BatchStatus;
  std::string to{};
  std::string message{};
  TROUPE_MESSAGE(RetryBatch, to, message)
};

struct BatchList {
  std::vector<BatchStatus> batches{};  ///< by id; may be few, or none, although more follow
  std::string next{};                  ///< `after` for the next page; empty: this is the last one
  TROUPE_MESSAGE(BatchList, batches, next)
};
/// For "system/control": the batches as they are stored. None wakes.
struct ListBatches {
  using Reply = BatchList;
  std::string prefix{};  ///< of their ids
  std::string after{};
  std::uint32_t limit = 0;  ///< 0, or more than 1,000: 1,000
  TROUPE_MESSAGE(ListBatches, prefix, after, limit)
};

}  // namespace troupe::node::control
