#pragma once

#include <memory>
#include <string>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/coroutine/task.hpp"
#include "base/queue_mark.hpp"
#include "jobs/batch/batch_reading.hpp"

namespace troupe::node {

inline constexpr std::size_t open_store_reads_max = 32;

[[nodiscard]] inline base::Error closed_store() {
  return {base::Errc::closed, "it is closed"};
}
[[nodiscard]] inline base::Error late_store() {
  return {base::Errc::timed_out, "it did not answer in time"};
}

/// Brings the answers of the store to a coroutine, until the deadline.
template <class Answer>
class StoreAnswers {
 public:
  StoreAnswers(actors::ActorSystem& system, base::TimePoint deadline)
      : timers_(system.timers()),
        timer_(timers_.add(deadline, [open = channel] { open.close(); })) {}
  ~StoreAnswers() { (void)timers_.cancel(timer_); }
  StoreAnswers(const StoreAnswers&) = delete;
  StoreAnswers& operator=(const StoreAnswers&) = delete;

  const actors::Channel<Answer> channel{open_store_reads_max};

 private:
  actors::Timers& timers_;
  const std::uint64_t timer_;
};

/// Reads the fields and the values of any actor from the store, and wakes none. Each function ends
/// at the deadline, also if the store hangs.
///
/// Belongs to one coroutine. It does not keep the store alive. All other readers of the store have
/// theirs, and their deadline, from one of these.
class StoredValues {
 public:
  using Store = base::StateStore;
  struct Values {
    BatchReading::Values values{};
    bool has_more = false;
  };

  StoredValues(actors::ActorSystem& system, std::weak_ptr<Store> store, base::TimePoint deadline)
      : system_(system), store_(std::move(store)), deadline_(deadline) {}

  [[nodiscard]] actors::ActorSystem& system() const { return system_; }
  [[nodiscard]] base::TimePoint deadline() const { return deadline_; }
  /// Null once the store is closed.
  [[nodiscard]] std::shared_ptr<Store> lock() const { return store_.lock(); }

  [[nodiscard]] actors::Task<base::Result<Store::Page>> page(Store::PageQuery query) const;
  [[nodiscard]] actors::Task<base::Result<Store::EntryPage>> entries(Store::EntryQuery query) const;
  [[nodiscard]] actors::Task<base::Result<base::MarkPage>> marks(base::MarkQuery query) const;
  [[nodiscard]] actors::Task<base::Result<std::vector<Store::Due>>> due(
      Store::DueQuery query) const;
  /// Whether each job that should have a mark has one.
  [[nodiscard]] bool has_all_marks() const;
  /// As DeferredValues::read() does. A state that is gone has none.
  [[nodiscard]] actors::Task<base::Result<Values>> values(std::string name,
                                                          BatchReading::Query query) const;
  /// Fails with not_found if there is no such batch.
  [[nodiscard]] actors::Task<base::Result<BatchFields>> batch(std::string id) const;
  /// Makes all reads that a search through this batch wants. The search outlives the coroutine.
  [[nodiscard]] actors::Task<base::Result<void>> serve(std::string id, BatchReading& search) const;

 private:
  /// `call` is a function of the store that takes the query and a callback.
  template <class T, class Call, class Query>
  [[nodiscard]] actors::Task<base::Result<T>> ask(Call call, Query query) const;

  actors::ActorSystem& system_;
  const std::weak_ptr<Store> store_;
  const base::TimePoint deadline_;
};

}  // namespace troupe::node
