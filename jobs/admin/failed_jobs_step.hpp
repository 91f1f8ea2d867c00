#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jobs/admin/mark_walk.hpp"
#include "jobs/admin/stored_batches.hpp"
#include "jobs/admin/work_desk.hpp"

namespace troupe::node {

/// Answers one control::SteerFailedJobs. All that the next step needs is in the cursor, so any node
/// can take it.
///
/// A batch that is over, and of which all failed jobs match, gets one command. In any other one, a
/// few jobs are retried one by one, and many by SiftFailures. Belongs to one coroutine.
class FailedJobsStep {
 public:
  /// Throws Refusal if the request is not valid.
  FailedJobsStep(actors::ActorSystem& system, const WorkDesk::View& view,
                 control::SteerFailedJobs request);

  /// Throws Refusal if the store lets it make no progress.
  [[nodiscard]] actors::Task<control::FailedJobsSteered> run();

 private:
  /// A batch that may take several steps.
  struct BegunBatch {
    std::string id{};
    std::uint64_t unseen = 0;
    std::optional<std::uint64_t> from{};  ///< see JobListing::next()
    std::uint64_t sifts_until = 0;        ///< 0: it is being listed
    TROUPE_MESSAGE(BegunBatch, id, unseen, from, sifts_until)
  };
  struct Cursor {
    base::WallTime began{};
    MarkWalk::Position position{};
    BegunBatch batch{};
    control::FailedJobsSteered counts{};
    std::uint64_t missed = 0;  ///< commands
    std::string miss{};        ///< why the first of them has failed
    TROUPE_MESSAGE(FailedJobsCursor, began, position, batch, counts, missed, miss)
  };
  struct SentCommand {
    std::string id;
    std::uint64_t jobs;
    actors::Ask<control::BatchStatus> answer;
  };
  using Step = actors::Task<base::Result<void>>;

  [[nodiscard]] bool has_time() const;
  [[nodiscard]] bool matches_whole(const BatchFields& batch) const;
  template <class Message>
  [[nodiscard]] auto ask(const std::string& id, const Message& message) const;
  void note_miss(const std::string& id, const std::string& why);
  void note_miss(const std::string& id, const actors::AskError& error);
  void note_seen(std::uint64_t jobs, bool ends_batch);

  actors::Task<> count_total();
  [[nodiscard]] Step take_marks();
  void take_batch(const BatchFields& batch);
  [[nodiscard]] Step go_on_with_batch();
  [[nodiscard]] Step retry_listed_jobs();
  actors::Task<> sift();
  actors::Task<> await_commands();

  actors::ActorSystem& system_;
  const actors::AnyRef control_;
  const control::SteerFailedJobs request_;
  const base::TimePoint began_;
  const StoredValues values_;
  Cursor cursor_;
  control::WorkFilter filter_;
  std::vector<SentCommand> commands_;
  std::uint64_t seen_before_ = 0;
  bool is_done_ = false;
};

}  // namespace troupe::node
