#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_set>
#include <vector>

#include "jobs/admin/stored_senders.hpp"
#include "jobs/admin/work_desk.hpp"
#include "jobs/admin/work_findings.hpp"

namespace troupe::node {

/// One request on its way through the nodes and the store. It counts each sender once, whether
/// that is awake or not.
///
/// Belongs to one coroutine. What does not answer in time is named in the result.
class ScatterGather {
 public:
  /// The senders in the store, kept for the later pages of a list.
  struct Listed {
    control::WorkFilter filter;
    std::uint32_t sleeping_max = 0;
    std::weak_ptr<const StoredSenders> senders;
    std::uint64_t timer = 0;  ///< owns them, so that they do not stay for ever
  };

  /// Requires a request that check_selection() takes. The references outlive the coroutine.
  [[nodiscard]] static actors::Task<ScanResult> run(actors::ActorSystem& system,
                                                    WorkDesk::View view, Listed& listed,
                                                    ScanWork request);

 private:
  ScatterGather(actors::ActorSystem& system, WorkDesk::View view, Listed& listed, ScanWork request);

  [[nodiscard]] base::TimePoint now() const { return system_.clock().now(); }
  [[nodiscard]] bool is_list() const { return selection_.request().verb == WorkVerb::list; }
  [[nodiscard]] bool has_visited(const std::string& name) const {
    return visited_.contains(sender_hash(name));
  }
  void add(ScanResult part);
  void add_counts(control::WorkPage& page, const control::WorkLoadReply& load) const;
  void add_pauses(control::WorkPage& page) const;
  actors::Task<ScanResult> visit_all();
  actors::Task<> ask_nodes(ScanWork request);
  actors::Task<StoredSenders> list_other_senders(const StoredValues& store);
  actors::Task<StoredSenders> sample_batches(const StoredValues& store, StoredSenders all);
  actors::Task<> read_other_senders();
  actors::Task<> count_paged_jobs();
  actors::Task<> change_other_senders();

  actors::ActorSystem& system_;
  WorkDesk::View view_;  ///< its peers are those that have answered so far
  Listed& listed_;
  const WorkSelection selection_;
  WorkFindings findings_{selection_};
  base::TimePoint deadline_;
  std::shared_ptr<const StoredSenders> stored_;  ///< null if the store has not told them
  std::unordered_set<std::uint64_t> visited_;
  std::vector<std::string> to_wake_;
  std::vector<std::string> unanswered_;
  std::vector<std::string> unknown_;
  bool is_partial_ = false;
  bool is_late_ = false;
};

}  // namespace troupe::node
