#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "actors/message/message_type.hpp"
#include "base/wire/whole_floats.hpp"
#include "clients/cpp/batch_options.hpp"
#include "clients/cpp/client_options.hpp"
#include "clients/cpp/patient_ask.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe {

namespace node::control {
struct ReadOutput;
}
using node::control::BatchStatus;

namespace clients {

class BatchKeepAlive;
class BatchParts;

/// See Client::logs().
[[nodiscard]] std::string read_job_output(const Session& session,
                                          const node::control::ReadOutput& request);

/// Logs why a batch gives its reader no result, after the session's timeout. Not thread-safe.
class StuckWarning {
 public:
  explicit StuckWarning(const Session& session);
  /// `has_news`: the last read has brought results, or the end.
  void note(const Session& session, const BatchStatus& status, bool has_news);

 private:
  base::TimePoint warns_from_;
  std::string last_warning_;
};

/// Steers a stored batch, and reads its encoded results.
///
/// One thread at a time may call next(). All else is thread-safe. All throw ClientError.
class BatchLink {
 public:
  BatchLink(Session session, const BatchStatus& status, std::uint64_t position,
            bool was_over = false);
  /// Blocks. Refuses a batch whose messages have another name than `message`.
  [[nodiscard]] static std::shared_ptr<BatchLink> find(const Session& session,
                                                       const std::string& id,
                                                       const actors::MessageType& message,
                                                       std::uint64_t position);

  /// Blocks. Empty if the batch is over, or after `timeout`.
  [[nodiscard]] std::optional<node::control::BatchResult> next(base::Duration timeout,
                                                               const std::stop_token& stop = {});
  /// Blocks until the batch is over. Then returns the results from this index on, up to a page.
  /// They are none only at the end of the batch.
  [[nodiscard]] std::vector<node::control::BatchResult> page_in_order(std::uint64_t index) const;
  /// Blocks until the job of this index has ended.
  [[nodiscard]] node::control::BatchResult result(std::uint64_t index) const;
  [[nodiscard]] BatchStatus progress() const;
  BatchStatus cancel() const;
  BatchStatus retry();
  BatchStatus accept() const;
  [[nodiscard]] std::string logs(std::uint64_t index) const;
  BatchStatus pause(bool resumes) const;
  [[nodiscard]] node::control::JobStatus job(std::uint64_t index) const;
  /// These two return whether they have changed the job.
  bool cancel_job(std::uint64_t index) const;
  bool retry_job(std::uint64_t index);
  /// Throws std::logic_error if no thread may read the results, as in a test kit.
  void check_follow() const;

  [[nodiscard]] const std::string& id() const { return id_; }
  [[nodiscard]] std::string job_id(std::uint64_t index) const;
  [[nodiscard]] std::uint64_t position() const { return position_; }
  /// Whether the last next() has found the end.
  [[nodiscard]] bool is_over() const { return is_over_; }
  /// Whether the submit has found the batch over.
  [[nodiscard]] bool was_over() const { return was_over_; }

 private:
  [[nodiscard]] node::control::BatchResults read_in_order(std::uint64_t index, std::uint32_t limit,
                                                          bool waits) const;

  const Session session_;
  const std::string id_;
  const std::string to_;
  const std::string message_;
  const base::WallTime created_;
  const bool was_over_;
  std::atomic<std::uint64_t> position_;
  std::atomic<std::uint64_t> retries_{0};
  std::atomic<bool> is_over_{false};
  std::unique_ptr<PatientAsk> reading_;
  std::uint64_t retries_before_page_ = 0;
  node::control::BatchResults page_;
  std::size_t taken_ = 0;
  StuckWarning warning_;
};

/// Stores encoded messages, in parts of which several are under way.
///
/// Not thread-safe. It holds those parts. Its functions block, and throw ClientError.
class BatchWriter {
 public:
  /// `first` names the pool and the message, and has the message's own priority.
  BatchWriter(Session session, node::control::SubmitBatch first, const BatchOptions& options);
  /// `terms` is a first part without messages. Its `job` is ignored, since the session has that.
  BatchWriter(Session session, std::string id, node::control::PlanBatch terms);
  ~BatchWriter();
  BatchWriter(const BatchWriter&) = delete;
  BatchWriter& operator=(const BatchWriter&) = delete;

  void add(base::CompactValue job);
  /// Encodes it as each release has, so that a stored batch can be submitted again.
  template <class M>
  void add_message(const M& message) {
    add(base::to_compact_by_name(message));
  }
  /// Stores all messages so far, so that their jobs begin. The batch stays open.
  void flush();
  /// Waits for the parts that are under way, and so does nothing after an error of its own.
  void settle();
  [[nodiscard]] std::shared_ptr<BatchLink> finish();
  /// For a catch block around the loop that makes and adds the messages. Throws the exception on,
  /// with its type. If the batch stays open, the log names it, and so does a standard exception.
  [[noreturn]] void rethrow_naming_batch();

  /// As of the last part that is known to be stored. Empty before the first one.
  [[nodiscard]] const std::optional<BatchStatus>& status() const { return status_; }
  /// Whether the first part has found the batch over.
  [[nodiscard]] bool was_over() const { return was_over_; }

 private:
  void send_part(bool is_last, bool waits);
  void await_part();
  void keep_alive();
  [[nodiscard]] std::optional<node::control::BatchSubmitted> reply_to_call();
  [[nodiscard]] node::control::BatchSubmitted store_first_open_part() const;
  [[nodiscard]] std::string failure() const;

  Session session_;
  std::string id_;
  node::control::BatchPlan plan_;
  std::unique_ptr<BatchParts> parts_;
  std::deque<SharedCall> calls_;  ///< of the open parts, as long as none of them has failed
  std::uint64_t count_added_ = 0;
  bool was_over_ = false;
  bool is_adding_ = false;  ///< so an exception is this class's own
  std::optional<BatchStatus> status_;
  std::unique_ptr<BatchKeepAlive> keep_alive_;
};

}  // namespace clients
}  // namespace troupe
