#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "base/mutex.hpp"
#include "node/batch/batch_fences.hpp"
#include "node/work/awake_senders.hpp"
#include "node/work/stored_batches.hpp"
#include "node/work/stored_senders.hpp"
#include "node/work/work_scan.hpp"

namespace troupe::node {

/// What the WorkActor needs of the cluster thread, which renews it with each request. Thread-safe.
class WorkDesk {
 public:
  struct Peer {
    std::string node;
    actors::AnyRef control;
  };
  struct View {
    std::vector<Peer> peers{};  ///< the living members, with this one
    actors::AnyRef own_control{};
    bool has_store = false;
    std::weak_ptr<base::StateStore> store{};
    std::string store_failure{};  ///< why it cannot be opened
  };

  void set(View view) {
    const base::MutexLock lock{mutex_};
    view_ = std::move(view);
  }
  [[nodiscard]] View view() const {
    const base::MutexLock lock{mutex_};
    return view_;
  }

 private:
  mutable base::Mutex mutex_;
  View view_ TROUPE_GUARDED_BY(mutex_);
};

/// Lists and changes the work of the whole cluster. The control service forwards these requests.
///
/// It has a thread of its own: sorting 100,000 rows must not delay heartbeats, and it has to answer
/// while jobs block all workers.
class WorkActor final : public actors::Actor {
 public:
  using Protocol =
      actors::Protocol<control::ListWork, control::ShowWork, control::RetryWork,
                       control::CancelWork, control::ListBatches, ScanWork, control::ListEndedJobs,
                       control::OutlineWork, control::ListSchedules>;
  static constexpr bool reentrant = true;

  explicit WorkActor(std::shared_ptr<const WorkDesk> desk) : desk_(std::move(desk)) {}

  actors::Task<control::WorkPage> on(control::ListWork request);
  actors::Task<control::WorkDetails> on(control::ShowWork request);
  actors::Task<control::WorkDetails> on(control::OutlineWork request);
  actors::Task<control::EndedJobs> on(control::ListEndedJobs request);
  actors::Task<control::WorkChanged> on(control::RetryWork request);
  actors::Task<control::WorkChanged> on(control::CancelWork request);
  actors::Task<control::BatchList> on(control::ListBatches request);
  actors::Task<control::ScheduleList> on(control::ListSchedules request);
  actors::Task<ScanResult> on(ScanWork request);

 private:
  struct Survey;
  using Senders = std::vector<StoredSenders::Sender>;

  [[nodiscard]] StoredValues stored_values(std::uint32_t wait_ms) const;
  actors::Task<control::WorkDetails> show(std::string id);
  actors::Task<std::optional<control::WorkDetails>> show_open(std::string id,
                                                              std::vector<std::string>& unknown);
  /// survey(), and the jobs that the filter names as "BATCH/INDEX".
  actors::Task<ScanResult> survey_with_named_jobs(ScanWork request);
  void add_pauses(control::WorkPage& page, const control::WorkFilter& filter) const;
  actors::Task<control::WorkChanged> change(ScanWork request, bool allows_all);
  actors::Task<control::WorkChanged> change_batches(ScanWork& request);
  actors::Task<> set_fence(FenceBatches fence);
  actors::Task<> cancel_late_batches(ScanWork request, base::TimePoint deadline,
                                     control::WorkChanged& changed);
  actors::Task<ScanResult> survey(ScanWork request);
  actors::Task<> ask_nodes(Survey& survey, ScanWork request);
  actors::Task<Senders> list_other_senders(Survey& survey, const StoredSenders& store);
  actors::Task<> read_other_senders(Survey& survey);
  actors::Task<> count_paged_jobs(Survey& survey);
  actors::Task<> change_other_senders(Survey& survey);

  const std::shared_ptr<const WorkDesk> desk_;
  AwakeSenders awake_;
  /// The senders in the store, kept for the later pages of a list.
  struct Listed {
    control::WorkFilter filter;
    std::uint32_t sleeping_max = 0;
    std::weak_ptr<const Senders> senders;
    std::uint64_t timer = 0;  ///< owns them, so that they do not stay for ever
  } listed_;
};

}  // namespace troupe::node
