#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/jobs/job_limits.hpp"
#include "actors/reply_right.hpp"
#include "node/control_protocol.hpp"

namespace troupe::node {

/// An open control::Work.
struct WorkRequest {
  using Answer = std::shared_ptr<actors::ReplyTo<control::Job>>;

  actors::AnyRef worker;  ///< empty if the asker is no actor, and cannot be watched
  std::uint32_t place = 0;
  Answer answer{};

  void send(control::Job job = {}) const {
    job.place = place;
    answer->send(std::move(job));
  }
};

/// The workers of one name: which messages each handles, and which of its places are free.
///
/// Not thread-safe. Owns the requests of the free places.
class WorkerRoster {
 public:
  using Limits = actors::JobLimits::Values;

  /// Returns whether the worker is new. Answers an earlier request of the same place.
  bool note(const actors::AnyRef& worker, const control::Work& work);
  /// For a worker that does not name its messages, and has refused this one.
  void note_lack(const actors::AnyRef& worker, std::uint32_t type);
  void remove(const actors::AnyRef& worker);
  /// Requires that its worker was noted.
  void let_wait(WorkRequest request, base::TimePoint now);
  /// Tells each worker for which there is work to ask again, in one of its places. A message is not
  /// given to a request that waits, because its worker may have been killed since.
  void wake(const std::function<bool(const actors::AnyRef&)>& has_work, base::TimePoint now);

  [[nodiscard]] bool handles(const actors::AnyRef& worker, std::uint32_t type) const;
  /// Whether there are workers, and none of them handles the message.
  [[nodiscard]] bool all_lack(std::uint32_t type) const;
  /// The lowest that any worker has asked for.
  [[nodiscard]] Limits limits() const;
  /// Those that can be watched.
  [[nodiscard]] std::size_t size() const;

 private:
  struct Worker {
    actors::AnyRef ref;
    std::vector<std::uint32_t> types{};  ///< empty: all but those in `lacks`
    std::set<std::uint32_t> lacks{};
    Limits limits{};
    std::vector<WorkRequest> free{};

    [[nodiscard]] bool handles(std::uint32_t type) const;
  };

  std::vector<Worker> workers_;
};

}  // namespace troupe::node
