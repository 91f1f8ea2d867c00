#include "jobs/admin/stored_batches.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "base/expiry_list.hpp"
#include "base/waiting_list.hpp"
#include "jobs/admin/mark_walk.hpp"
#include "jobs/admin/stored_histories.hpp"
#include "jobs/schedule/schedule_checker.hpp"
#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {

namespace {

using TakeRow = std::function<void(const base::StateStore::Row&)>;

constexpr std::uint32_t batches_a_page = 1'000;
constexpr std::uint32_t schedules_a_page = 200;
constexpr std::uint32_t blocked_batches_a_page = 200;
constexpr std::size_t stages_to_cause_max = 500;
constexpr std::size_t listed_runs = 5;
constexpr std::uint32_t overview_batches_max = 200;
constexpr std::size_t overview_failed_max = 50;
constexpr std::size_t overview_open_max = 1'000;

/// An erased batch may keep a row without fields for a while. Its id is empty then.
base::Result<BatchFields> batch_in(const base::StateStore::Row& row) {
  if (!row.damage.empty()) {
    return base::Error{base::Errc::malformed, row.damage};
  }
  return row.fields.empty() ? BatchFields{} : base::from_wire<BatchFields>(row.fields);
}

/// A batch that cannot be read is listed too, with the reason as its failure.
control::BatchStatus listed_status(const std::string& id, const base::Result<BatchFields>& batch) {
  if (!batch.ok()) {
    return {.id = id, .failure = "its state cannot be read: " + batch.error().context};
  }
  control::BatchStatus status = batch->stored_status();
  status.failures = batch->failure_groups();
  return status;
}

/// In any order. It passes over a batch that has expired meanwhile.
actors::Task<base::Result<void>> read_each_batch(const StoredValues& store,
                                                 std::vector<std::string> ids,
                                                 const TakeRow& take) {
  using Answer = std::pair<std::string, base::Result<base::StateStore::State>>;
  const StoreAnswers<Answer> answers{store.system(), store.deadline()};
  auto next = ids.begin();
  for (std::size_t open = 0;; --open) {
    for (; next != ids.end() && open < open_store_reads_max; ++next, ++open) {
      const auto locked = store.lock();
      if (!locked) {
        co_return closed_store();
      }
      std::string name = control::batch_prefix + *next;
      locked->read(name, [name, to = answers.channel](auto state) {
        (void)to.try_send(Answer{name, std::move(state)});
      });
    }
    if (open == 0) {
      co_return base::Result<void>{};
    }
    auto answer = co_await answers.channel.receive();
    if (!answer) {
      co_return late_store();
    }
    base::Result<base::StateStore::State>& state = answer->second;
    if (state.ok()) {
      take({.name = answer->first, .fields = std::move(state->fields)});
    } else if (state.error().code == base::Errc::malformed) {
      take({.name = answer->first, .damage = state.error().context});
    } else if (state.error().code != base::Errc::not_found) {
      co_return state.error();
    }
  }
}

/// Returns false if the store has failed or is late.
actors::Task<bool> serve_checker(const StoredValues& values, ScheduleChecker& checker) {
  for (auto query = checker.wanted(); query; query = checker.wanted()) {
    const auto page = co_await values.page(*query);
    if (!page.ok()) {
      co_return false;
    }
    checker.take(*page);
  }
  co_return true;
}

// Batches that are blocked behind a failure.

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

actors::Task<base::Result<control::BatchList>> list_stored_batches(const StoredValues& store,
                                                                   control::ListBatches request) {
  const base::StateStore::PageQuery query{
      control::batch_prefix + request.prefix, request.after,
      request.limit == 0 ? batches_a_page : std::min(request.limit, batches_a_page), true};
  const auto page = co_await store.page(query);
  TROUPE_CO_RETURN_IF_ERROR(page);
  control::BatchList list{.next = page->next};
  for (const base::StateStore::Row& row : page->rows) {
    if (control::BatchStatus status = listed_status(batch_id_of(row.name), batch_in(row));
        !status.id.empty()) {
      list.batches.push_back(std::move(status));
    }
  }
  co_return list;
}

actors::Task<base::Result<std::vector<std::string>>> busy_batch_ids(const StoredValues& store,
                                                                    std::string prefix,
                                                                    bool with_unstarted,
                                                                    std::size_t count_max) {
  const base::WallTime until = busy_batches_due(store.system().clock().wall_now());
  auto listed =
      co_await list_stored_senders(store, until, control::batch_prefix + prefix, count_max);
  TROUPE_CO_RETURN_IF_ERROR(listed);
  const auto has_started = [](const StoredSender& sender) {
    return !base::WaitingList::holds(sender.due) ||
           base::WaitingList::at(sender.due).number != base::WaitingList::unstarted;
  };
  // A hundred thousand batches that wait for their time must not hide those that work. One that
  // waits for other batches has no time, and may need a person.
  const auto urgency = [](const StoredSender& sender) {
    const base::WallTime time = base::WaitingList::at(sender.due).time;
    return time == base::WallTime::max() ? base::WallTime{} : time;
  };
  const auto unstarted = std::stable_partition(listed->begin(), listed->end(), has_started);
  if (with_unstarted) {
    std::ranges::stable_sort(unstarted, listed->end(), {}, urgency);
  } else {
    listed->erase(unstarted, listed->end());
  }
  std::vector<std::string> ids;
  for (const StoredSender& sender : *listed) {
    ids.push_back(batch_id_of(sender.name));
  }
  co_return ids;
}

actors::Task<base::Result<control::BatchList>> overview_of_batches(const StoredValues& store,
                                                                   std::string prefix) {
  const control::ListBatches first_page{.prefix = prefix, .limit = overview_batches_max};
  auto first = co_await list_stored_batches(store, first_page);
  if (!first.ok() || first->next.empty()) {
    co_return first;
  }
  const HistoryQuery latest{.shelves = {actors::FailureNote::Shelf::failed_batches},
                            .count = overview_failed_max};
  const auto failed = co_await read_histories(store, latest);
  auto ids = co_await busy_batch_ids(store, prefix, true, overview_open_max + 1);
  if (!failed.ok() || !ids.ok()) {
    co_return failed.ok() ? ids.error() : failed.error();
  }
  control::BatchList shown{.omitted = {"batches that have ended without a failure are left out"}};
  if (ids->size() > overview_open_max) {
    shown.omitted.emplace_back("so are further batches with open jobs");
    ids->resize(overview_open_max);
    // A backlog must not hide the batches that need a person.
    const MarkWalk walk{store, {}, base::JobState::behind_failure};
    auto sampling = walk.sample({overview_failed_max, overview_batches_max});
    const auto stuck = co_await std::move(sampling);
    TROUPE_CO_RETURN_IF_ERROR(stuck);
    for (const MarkWalk::Found& found : *stuck) {
      if (found.batch().starts_with(prefix)) {
        ids->push_back(found.batch());
      }
    }
  }
  if (failed->has_more) {
    shown.omitted.push_back(
        fmt::format("so are those with failures before the last {}", failed->notes.size()));
  }
  for (const HistoryNote& note : failed->notes) {
    if (note.content.id.starts_with(prefix)) {
      ids->push_back(note.content.id);
    }
  }
  const auto batches = co_await read_batches(store, std::move(ids).value());
  TROUPE_CO_RETURN_IF_ERROR(batches);
  for (const auto& [id, batch] : *batches) {
    if (!batch.ok() || batch->status.open() > 0 || batch->status.failed > 0 ||
        batch->awaits_start()) {
      shown.batches.push_back(listed_status(id, batch));
    }
  }
  co_return shown;
}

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

actors::Task<base::Result<BatchesById>> read_batches(const StoredValues& store,
                                                     std::vector<std::string> ids) {
  BatchesById all;
  const TakeRow add = [&all](const base::StateStore::Row& row) {
    if (auto batch = batch_in(row); !batch.ok() || !batch->status.id.empty()) {
      all.emplace(batch_id_of(row.name), std::move(batch));
    }
  };
  const auto read = co_await read_each_batch(store, std::move(ids), add);
  TROUPE_CO_RETURN_IF_ERROR(read);
  co_return all;
}

void SelectedBatches::add(const base::StateStore::Row& row, const WorkSelection& selection) {
  if (!selection.wants_sender(row.name)) {
    return;
  }
  // One damaged batch must not keep a command from all others.
  if (const auto batch = batch_in(row); !batch.ok()) {
    ++unreadable;
    damage = std::max(damage, "'" + row.name + "': " + batch.error().context);
  } else if (auto selected = BatchMatch::of(*batch, selection);
             selected && (selected->count() + selected->vague > 0 || selected->lacks_backoff_jobs ||
                          selection.request().ends_batches)) {
    batches.push_back(std::move(*selected));
  }
}

void SelectedBatches::add_gaps(std::vector<std::string>& unknown) const {
  const auto add_new = [&unknown](std::string gap) {
    if (std::ranges::count(unknown, gap) == 0) {
      unknown.push_back(std::move(gap));
    }
  };
  if (unreadable > 0) {
    add_new(fmt::format("batches that cannot be read: {}, such as {}", unreadable, damage));
  }
  if (failure) {
    add_new("the store has not told the batches: " + failure->context);
  }
  std::uint64_t vague = 0;
  for (const BatchMatch& batch : batches) {
    vague += batch.vague;
  }
  if (vague > 0) {
    add_new(
        fmt::format("stored jobs that were left out, because their age is only roughly known and "
                    "may not fit the filter: {}",
                    vague));
  }
}

actors::Task<SelectedBatches> select_batches(const StoredValues& store,
                                             const StoredSenders& senders,
                                             const WorkSelection& selection) {
  std::vector<std::string> ids;
  for (const StoredSender& sender : senders) {
    if (is_batch_name(sender.name) && sender.due <= selection.busy_batches_due() &&
        selection.wants_sender(sender.name)) {
      ids.push_back(batch_id_of(sender.name));
    }
  }
  SelectedBatches found;
  const TakeRow add = [&](const base::StateStore::Row& row) { found.add(row, selection); };
  if (const auto read = co_await read_each_batch(store, std::move(ids), add); !read.ok()) {
    found.failure = read.error();
  }
  std::ranges::sort(found.batches, {},
                    [](const BatchMatch& of) -> auto& { return of.shared.sender; });
  for (BatchMatch& match : found.batches) {
    if (!match.lacks_backoff_jobs || found.failure) {
      continue;
    }
    const auto read = co_await add_backoff_jobs(store, selection, match);
    if (!read.ok() && read.error().code == base::Errc::malformed) {
      ++found.unreadable;
      found.damage = "'" + match.shared.sender + "': " + read.error().context;
    } else if (!read.ok() && read.error().code != base::Errc::not_found) {
      found.failure = read.error();
    }
  }
  co_return found;
}

actors::Task<SelectedBatches> select_batches_by_name(const StoredValues& store,
                                                     const WorkSelection& selection) {
  const control::WorkFilter& filter = selection.request().filter;
  // By name, because 0.3.0 has stored an idle open batch among those that only expire.
  base::StateStore::PageQuery query{.prefix = filter.sender_prefix(), .with_fields = true};
  SelectedBatches found;
  // An id comes before all that begin with it.
  for (bool has_more = true; has_more; has_more = !query.after.empty() && filter.batch.empty()) {
    const auto page = co_await store.page(query);
    if (!page.ok()) {
      found.failure = page.error();
      break;
    }
    for (const base::StateStore::Row& row : page->rows) {
      found.add(row, selection);
    }
    query.after = page->next;
  }
  co_return found;
}

actors::Task<base::Result<control::ScheduleList>> list_stored_schedules(
    StoredValues store, control::ListSchedules request) {
  const base::StateStore::PageQuery query{
      control::schedule_prefix + request.prefix, request.after,
      request.limit == 0 ? schedules_a_page : std::min(request.limit, schedules_a_page), true};
  const auto page = co_await store.page(query);
  TROUPE_CO_RETURN_IF_ERROR(page);
  control::ScheduleList list{.next = page->next};
  for (const base::StateStore::Row& row : page->rows) {
    // One that was removed has no fields, while its last batch is on its way.
    if (row.damage.empty() && row.fields.empty()) {
      continue;
    }
    const auto fields = base::from_wire<ScheduleFields>(row.fields);
    if (!row.damage.empty() || !fields.ok()) {
      list.unknown.push_back(fmt::format("the state of '{}' cannot be read: {}", row.name,
                                         row.damage.empty() ? fields.error().context : row.damage));
    } else if (!fields->course.name.empty()) {
      if (request.checked_runs > 0) {
        ScheduleChecker checker{*fields, request.checked_runs};
        const bool is_read = co_await serve_checker(store, checker);
        // The page ends early, so that this schedule gets the whole time of the next request.
        if (!is_read && !list.schedules.empty()) {
          list.next = control::schedule_prefix + list.schedules.back().name;
          break;
        }
        list.checks.push_back(checker.result(store.system().clock().wall_now()));
      }
      list.schedules.push_back(fields->status(listed_runs));
    }
  }
  co_return list;
}

}  // namespace troupe::node
