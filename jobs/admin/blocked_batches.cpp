#include "jobs/admin/blocked_batches.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "jobs/admin/mark_walk.hpp"
#include "jobs/admin/work_selection.hpp"

namespace troupe::node {

namespace {

constexpr std::uint32_t blocked_batches_a_page = 200;
constexpr std::size_t stages_to_cause_max = 500;

struct BlockingCause {
  std::string id{};
  std::string why{};
};

/// The stage right before it that has failed, or is behind a failure. Empty if there is none.
std::string stage_in_the_way(const BatchFields& batch) {
  if (!batch.gate || !batch.is_behind_failure()) {
    return {};
  }
  for (std::size_t at = 0; at < batch.gate->states.size(); ++at) {
    if (const BatchStanding::State state = batch.gate->states[at];
        state != BatchStanding::State::working && state != BatchStanding::State::succeeded) {
      return batch.gate->plan.after.at(at);
    }
  }
  return *batch.status.stuck_stages.begin();
}

std::string fault_of_stage(const base::Result<BatchFields>& batch) {
  if (!batch.ok()) {
    return batch.error().code == base::Errc::not_found
               ? "it has expired with no known success"
               : "it cannot be read: " + batch.error().context;
  }
  if (batch->status.is_cancelled) {
    return "it was cancelled";
  }
  const std::string failure = batch->stored_status().failure;
  if (failure.empty() && !batch->status.is_closed) {
    return "its submitter has not sent its last part: repeat that submit, or cancel the batch";
  }
  return failure.empty() ? "not all of its jobs have succeeded" : failure;
}

bool is_store_fault(const base::Result<BatchFields>& batch) {
  return !batch.ok() && batch.error().code != base::Errc::not_found &&
         batch.error().code != base::Errc::malformed;
}

/// Follows the chain from this stage backwards. Many stages share a cause, so `known` keeps it.
actors::Task<base::Result<BlockingCause>> find_blocking_cause(
    const StoredValues& store, std::string id, std::map<std::string, BlockingCause>& known) {
  std::vector<std::string> chain;
  while (!known.contains(id)) {
    const auto batch = co_await store.batch(id);
    if (is_store_fault(batch)) {
      co_return batch.error();
    }
    std::string before = batch.ok() ? stage_in_the_way(*batch) : "";
    if (before.empty() || chain.size() >= stages_to_cause_max) {
      known[id] = {id, before.empty() ? fault_of_stage(batch) : "it is behind a failure itself"};
    } else {
      chain.push_back(std::exchange(id, std::move(before)));
    }
  }
  for (const std::string& stage : chain) {
    known[stage] = known.at(id);
  }
  co_return known.at(id);
}

actors::Task<base::Result<void>> fill_blocked_page(const StoredValues& store,
                                                   const control::ListBlockedBatches& request,
                                                   MarkWalk::Position& position,
                                                   control::BlockedBatches& page) {
  const MarkWalk walk{store, request.receiver, base::JobState::behind_failure};
  std::map<std::string, BlockingCause> causes;
  for (;;) {
    const auto marks = co_await walk.read(position, request.limit + 1);
    if (!marks.ok() || marks->empty()) {
      co_return marks.ok() ? base::Result<void>{} : marks.error();
    }
    for (const MarkWalk::Found& found : *marks) {
      if (page.batches.size() >= request.limit) {
        page.next = cursor_text(base::to_wire(position));
        co_return base::Result<void>{};
      }
      const auto batch = co_await store.batch(found.batch());
      if (is_store_fault(batch)) {
        co_return batch.error();
      }
      if (!batch.ok() && batch.error().code == base::Errc::malformed) {
        page.unknown.push_back("the batch '" + found.batch() + "': " + fault_of_stage(batch));
      } else if (batch.ok() && batch->is_behind_failure() &&
                 is_wanted_receiver(request.receiver, batch->status.to, true)) {
        const auto cause = co_await find_blocking_cause(store, stage_in_the_way(*batch), causes);
        TROUPE_CO_RETURN_IF_ERROR(cause);
        page.batches.push_back(
            {found.batch(), batch->status.to, found.mark.count, cause->id, cause->why});
      }
      position.pass(found);
    }
  }
}

}  // namespace

actors::Task<base::Result<control::BlockedBatches>> list_blocked_batches(
    const StoredValues& store, control::ListBlockedBatches request) {
  request.limit =
      request.limit == 0 ? blocked_batches_a_page : std::min(request.limit, blocked_batches_a_page);
  auto position = cursor_in<MarkWalk::Position>(request.after);
  const std::string first_sender = position.sender;
  control::BlockedBatches page;
  auto filling = fill_blocked_page(store, request, position, page);
  if (const auto filled = co_await std::move(filling); !filled.ok()) {
    // A page that has not advanced would be asked for again and again.
    if (page.batches.empty() && position.sender == first_sender) {
      co_return filled.error();
    }
    page.next = cursor_text(base::to_wire(position));
  }
  if (!store.has_all_marks()) {
    page.unknown.emplace_back("not all batches of the earlier release have been read yet");
  }
  co_return page;
}

}  // namespace troupe::node
