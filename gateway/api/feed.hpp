#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "gateway/api/event_source.hpp"

namespace troupe::node::gateway {

/// Writes the events of one source to all its readers, until the last of them has gone.
///
/// Owned by one HTTP thread, and shared among its own callbacks. A reader with more than
/// `unsent_bytes_max` gets no events, and later the event `missed` with their number.
class Feed : public std::enable_shared_from_this<Feed> {
 public:
  static constexpr std::size_t unsent_bytes_max = 65'536;

  struct Reader {
    std::shared_ptr<HttpExchange> http;
    /// Whether it may still read. Called several times a second.
    std::function<Checked<void>()> check;
    /// Called with the status of the answer.
    std::function<void(int)> answered;
    std::int64_t missed = 0;
    bool awaits_batch = false;
  };
  /// What happens if a reader is slow. A feed that waits has one reader.
  enum class Pace { skip, wait };

  Feed(RunAfter run_after, AnswerRoom& room, std::unique_ptr<EventSource> source, Pace pace);

  /// Answers the reader's request as soon as the source has. Precondition: not is_over().
  void add(Reader reader);
  [[nodiscard]] bool is_open() const { return state_ == State::open; }
  [[nodiscard]] bool is_over() const { return state_ == State::over; }

 private:
  enum class State { fresh, opening, open, over };

  void pull();
  void take(Checked<EventBatch> batch);
  void write_slice();
  void check_readers();
  void plan(base::Duration delay, void (Feed::*step)());

  const RunAfter run_after_;
  AnswerRoom& room_;
  std::unique_ptr<EventSource> source_;
  Pace pace_;
  State state_ = State::fresh;
  std::vector<Reader> readers_;
  EventBatch batch_;
  std::shared_ptr<const std::string> text_;  ///< of `batch_`
};

}  // namespace troupe::node::gateway
