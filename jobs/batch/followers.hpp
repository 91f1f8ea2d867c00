#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "jobs/batch/batch_standing.hpp"
#include "jobs/batch/paged_log.hpp"

namespace troupe::node {

/// Tells the batches and schedules that follow one batch how it stands, until each has answered.
/// Their names lie in a PagedLog, so there may be any number of them.
///
/// Belongs to the actor's turn. Nobody leaves the log: one that has ended or expired just answers.
class Followers {
 public:
  /// A field of the batch's state.
  struct Stored {
    PagedLog names{};
    std::uint64_t told = 0;  ///< those before this position know `standing`
    BatchStanding standing{};
    TROUPE_MESSAGE(Followers, names, told, standing)
  };
  /// Gets nothing if the follower has not answered. Runs like a handler.
  using OnAnswer = std::function<void(std::optional<BatchNewsTaken>)>;
  struct Links {
    /// The news leaves when the running handler's changes are stored.
    std::function<void(const std::string& follower, const BatchStanding&, OnAnswer)> tell;
    /// Called after each answer that ends a page. It has to call go_on().
    std::function<void()> on_change;
  };

  static constexpr base::Duration pause_min = std::chrono::seconds{2};
  static constexpr base::Duration pause_max = std::chrono::minutes{1};
  /// A follower that keeps the batch says when it is over. This is for a word that is lost.
  static constexpr base::Duration keeping_time = std::chrono::hours{1};

  /// `stored` outlives it.
  Followers(std::optional<Stored>& stored, Links links)
      : stored_(stored), links_(std::move(links)) {}

  /// Returns what the follower has to know now. `incarnation` and `created` are those of the batch.
  BatchStanding add(actors::DeferredValues& values, const std::string& follower,
                    const BatchStanding& present, const std::string& incarnation,
                    base::WallTime created);
  /// After each change of the batch. Of `present`, the rounds are ignored.
  void go_on(actors::DeferredValues& values, const BatchStanding& present, base::WallTime now);
  /// Ends the pause before the next attempt.
  void hurry();

  /// Whether all know how it stands, and none needs it beyond its retention.
  [[nodiscard]] bool are_told() const { return !stored_ || stored_->told == stored_->names.end; }
  /// Whether one has not heard how it stands. The question whether it may expire does not count.
  [[nodiscard]] bool has_news() const {
    return stored_ && !are_told() && !stored_->standing.is_expiring;
  }
  /// When go_on() has to be called again, also after the death of this node.
  [[nodiscard]] base::WallTime next_time() const;

 private:
  /// The answers to one page of names.
  struct Answers {
    std::uint64_t round = 0;
    std::uint64_t end = 0;
    std::size_t open = 0;
    bool has_silent = false;
    bool is_needed = false;
  };

  void note(Stored& stored, const BatchStanding& present);
  void tell_page(const PagedLog::Page& page);
  void end_page(Stored& stored, const Answers& answers);

  std::optional<Stored>& stored_;
  const Links links_;
  std::optional<std::uint64_t> next_;  ///< the position at which the present pass goes on
  bool is_busy_ = false;               ///< with a page
  bool has_ended_pass_ = false;        ///< with gaps, and its pause has not begun
  bool is_hurried_ = false;
  bool is_needed_ = false;
  std::uint32_t passes_ = 0;  ///< that have left a follower untold
  base::WallTime rest_until_{};
  base::WallTime next_poll_{};
  const std::shared_ptr<void> life_ = std::make_shared<int>();
};

}  // namespace troupe::node
