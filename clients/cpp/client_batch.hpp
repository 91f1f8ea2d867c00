#pragma once

#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/message/protocol.hpp"
#include "actors/state/delivery.hpp"
#include "clients/cpp/batch_link.hpp"
#include "clients/cpp/client_subscription.hpp"
#include "clients/cpp/pulling_iterator.hpp"
#include "clients/cpp/signal_mask.hpp"

namespace troupe {

/// How one job of a batch has ended.
template <class Reply>
struct BatchResult {
  std::uint64_t index = 0;     ///< of its message
  std::uint64_t position = 0;  ///< among the results, which come as their jobs end
  actors::AskResult<Reply> reply;
  std::optional<actors::Undelivered::Reason> reason{};  ///< empty if it has a reply
  std::string id{};  ///< of the job: "BATCH/INDEX", as in logs and for `troupe work show`
};

namespace clients {

template <class Reply>
[[nodiscard]] BatchResult<Reply> failure_of_job(const node::control::BatchResult& stored) {
  using Reason = actors::Undelivered::Reason;
  using Kind = actors::AskError::Kind;
  const auto failed = [&](Reason reason, Kind kind, base::Outcome outcome) {
    return BatchResult<Reply>{stored.index, stored.position,
                              actors::AskError{kind, outcome, stored.why, stored.code}, reason};
  };
  for (const auto& [reason, outcome] : {std::pair{Reason::attempts_used, base::Outcome::stopped},
                                        {Reason::timed_out, base::Outcome::expired},
                                        {Reason::cancelled, base::Outcome::cancelled},
                                        {Reason::too_large, base::Outcome::undecodable},
                                        {Reason::no_receiver, base::Outcome::no_such_actor},
                                        {Reason::reply_dropped, base::Outcome::undecodable}}) {
    if (stored.reason == to_string(reason)) {
      return failed(reason, Kind::may_have_run, outcome);
    }
  }
  if (stored.reason == to_string(Reason::not_started)) {
    return failed(Reason::not_started, Kind::not_run, base::Outcome::expired);
  }
  return failed(Reason::refused, Kind::refusal, base::Outcome::accepted);
}

template <class Reply>
[[nodiscard]] BatchResult<Reply> result_of_job(const node::control::BatchResult& stored) {
  if (!stored.reason.empty()) {
    return failure_of_job<Reply>(stored);
  }
  if constexpr (std::is_void_v<Reply>) {
    return {stored.index, stored.position, {}};
  } else {
    BatchResult<Reply> result{stored.index, stored.position, read_value<Reply>(stored.reply)};
    if (!result.reply.ok()) {
      result.reason = actors::Undelivered::Reason::reply_dropped;
    }
    return result;
  }
}

/// Throws ClientError if the job has failed, or if its reply cannot be read.
template <class Reply>
[[nodiscard]] Reply reply_of_job(const BatchLink& link, const node::control::BatchResult& stored) {
  BatchResult<Reply> result = result_of_job<Reply>(stored);
  if (!result.reply.ok()) {
    throw ClientError{"the job '" + link.job_id(stored.index) + "' has no reply",
                      result.reply.error()};
  }
  if constexpr (!std::is_void_v<Reply>) {
    return std::move(*result.reply);
  }
}

/// The replies of a batch in the order of its messages, as an input range. See
/// ClientBatch::replies().
///
/// Not thread-safe. It holds one page of results, and may outlive its ClientBatch.
template <class Reply>
class BatchReplies {
 public:
  using Iterator = PullingIterator<BatchReplies, Reply>;

  BatchReplies(std::shared_ptr<const BatchLink> link, std::uint64_t index)
      : link_(std::move(link)), index_(index) {}

  [[nodiscard]] Iterator begin() { return Iterator{*this}; }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

 private:
  friend Iterator;
  std::optional<Reply> pull() {
    if (taken_ == page_.size()) {
      page_.clear();  // so that two pages are not held together
      taken_ = 0;
      page_ = link_->page_in_order(index_);
    }
    if (page_.empty()) {
      return std::nullopt;
    }
    ++index_;
    return std::optional<Reply>{std::in_place, reply_of_job<Reply>(*link_, page_[taken_++])};
  }

  std::shared_ptr<const BatchLink> link_;
  std::uint64_t index_;
  std::vector<node::control::BatchResult> page_;
  std::size_t taken_ = 0;
};

}  // namespace clients

/// A stored batch of jobs with the message M, and a position in its results.
///
/// It is an input range that gives each result once, and ends when the batch is over. A second loop
/// goes on where the first one has stopped. Destroying it leaves the batch alone.
///
/// Move-only. One thread at a time may read results; all else is thread-safe. Functions that ask
/// the cluster block, wait through breaks for ClientOptions::patience, and throw ClientError.
template <class M>
class ClientBatch {
 public:
  using Result = BatchResult<actors::ReplyOf<M>>;
  using Iterator = clients::PullingIterator<ClientBatch, Result>;
  /// One job, in any state.
  struct Job {
    /// Its id, state, attempts, next time and progress.
    node::control::JobStatus status{};
    /// Empty once the job has succeeded, and if the message is too large to be shown whole.
    std::optional<M> message{};
    /// As in its Result. Empty until the job has ended.
    std::optional<actors::AskResult<actors::ReplyOf<M>>> reply{};
  };

  explicit ClientBatch(std::shared_ptr<clients::BatchLink> link) : link_(std::move(link)) {}
  ClientBatch(ClientBatch&&) noexcept = default;
  ClientBatch& operator=(ClientBatch&&) noexcept = default;

  [[nodiscard]] Iterator begin() { return Iterator{*this}; }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

  /// The next result. Empty if none comes within `timeout`, or if is_over().
  [[nodiscard]] std::optional<Result> poll(base::WaitTime timeout) {
    const auto stored = link_->next(timeout);
    if (!stored) {
      return std::nullopt;
    }
    return result_of(*link_, *stored);
  }

  /// Reads the remaining results on a thread of its own, and calls back for each. If the reading
  /// fails, as after the batch has expired, `on_failure` is the last callback, and the
  /// subscription's wait() throws. Exceptions of the callbacks are logged.
  ClientSubscription follow(std::function<void(Result)> callback,
                            std::function<void(const ClientError&)> on_failure = {}) {
    link_->check_follow();
    return ClientSubscription{[link = link_, mask = clients::SignalMask::of_this_thread(),
                               callback = std::move(callback),
                               on_failure = std::move(on_failure)](const std::stop_token& stop) {
      try {
        while (!stop.stop_requested()) {
          const auto stored = link->next(base::Duration::max(), stop);
          if (!stored) {
            return;
          }
          mask.apply_during(
              [&] { clients::call_back([&] { callback(result_of(*link, *stored)); }); });
        }
      } catch (const ClientError& error) {
        if (on_failure && !stop.stop_requested()) {
          mask.apply_during([&] { clients::call_back([&] { on_failure(error); }); });
        }
        throw;
      }
    }};
  }

  /// The replies in the order of the messages, from the index `from` on. A loop over them waits
  /// until the batch is over, reads page by page, and throws ClientError at a job that has failed.
  /// It does not move position().
  [[nodiscard]] auto replies(std::uint64_t from = 0) const {
    static_assert(!std::is_void_v<actors::ReplyOf<M>>,
                  "This message has no Reply. To wait for its jobs, loop over the batch itself.");
    return clients::BatchReplies<actors::ReplyOf<M>>{link_, from};
  }
  /// Waits for the job of the message with this index. Throws ClientError if it has failed.
  actors::ReplyOf<M> reply(std::uint64_t index = 0) const {
    return clients::reply_of_job<actors::ReplyOf<M>>(*link_, link_->result(index));
  }

  /// Asks the cluster how many jobs have ended, and what holds up the others.
  [[nodiscard]] BatchStatus progress() const { return link_->progress(); }
  /// Cancels the jobs that have not ended. Their results follow.
  BatchStatus cancel() const { return link_->cancel(); }
  /// Gives the jobs that have failed or were cancelled new attempts, and so new results.
  BatchStatus retry() const { return link_->retry(); }
  /// Lets the batches behind this one begin, although jobs have failed. Refused until it is over.
  BatchStatus accept() const { return link_->accept(); }
  /// No further job begins until resume(). Running jobs go on.
  BatchStatus pause() const { return link_->pause(false); }
  BatchStatus resume() const { return link_->pause(true); }

  /// Asks the cluster for the job of the message with this index. It does not move position().
  /// Throws ClientError with not_found if the batch has no such job.
  [[nodiscard]] Job job(std::uint64_t index) const {
    Job found{link_->job(index)};
    const node::control::JobStatus& status = found.status;
    if (!status.input.empty() && !status.is_input_cut) {
      if (auto message = base::from_any_version<M>(status.input); message.ok()) {
        found.message.emplace(std::move(*message));
      }
    }
    if (status.has_ended()) {
      found.reply.emplace(
          result_of(*link_, {index, index, status.reply, status.reason, status.why, status.code})
              .reply);
    }
    return found;
  }
  /// What the job has printed so far; see Client::logs().
  [[nodiscard]] std::string logs(std::uint64_t index = 0) const { return link_->logs(index); }
  /// Gives a job that has failed or was cancelled new attempts, and so a new result. Ends the
  /// backoff of one that is failing. False if the job is in another state.
  bool retry_job(std::uint64_t index) const { return link_->retry_job(index); }
  /// False if the job has ended, or was cancelled before. Otherwise its result follows.
  bool cancel_job(std::uint64_t index) const { return link_->cancel_job(index); }

  [[nodiscard]] const std::string& id() const { return link_->id(); }
  /// Behind the last result that was read. Client::batch() goes on from there.
  [[nodiscard]] std::uint64_t position() const { return link_->position(); }
  /// Whether reading has come to the end: all jobs have ended, and no result is left.
  [[nodiscard]] bool is_over() const { return link_->is_over(); }
  /// Whether submit() has found a finished batch of this id. Then no job runs for that submit, and
  /// the results are the old ones.
  [[nodiscard]] bool was_over() const { return link_->was_over(); }

 private:
  friend Iterator;
  std::optional<Result> pull() { return poll(base::Duration::max()); }
  static Result result_of(const clients::BatchLink& link,
                          const node::control::BatchResult& stored) {
    Result result = clients::result_of_job<actors::ReplyOf<M>>(stored);
    result.id = link.job_id(stored.index);
    return result;
  }

  std::shared_ptr<clients::BatchLink> link_;  ///< shared with the thread of follow()
};

}  // namespace troupe
