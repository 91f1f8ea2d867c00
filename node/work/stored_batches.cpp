#include "node/work/stored_batches.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>

#include "base/waiting_list.hpp"
#include "node/batch/batch_fields.hpp"
#include "node/work/store_answers.hpp"
#include "node/work/stored_histories.hpp"

namespace troupe::node {

namespace {

constexpr std::uint32_t batches_a_page = 1'000;
constexpr std::uint32_t overview_batches_max = 200;
constexpr std::size_t overview_failed_max = 50;
constexpr std::size_t overview_open_max = 1'000;

control::BatchStatus listed_status(const BatchFields& batch) {
  control::BatchStatus status = batch.stored_status();
  status.failures = batch.failure_groups();
  return status;
}

/// A batch that cannot be read is listed too, with the reason as its failure.
control::BatchStatus batch_status_in(const base::StateStore::Row& row) {
  auto fields = base::from_wire<BatchFields>(row.fields);
  if (row.damage.empty() && fields.ok()) {
    return listed_status(*fields);
  }
  return {.id = row.name.substr(std::string_view{control::batch_prefix}.size()),
          .failure = "its state cannot be read: " +
                     (row.damage.empty() ? fields.error().context : row.damage)};
}

std::optional<StoredBatches::Selected> selected_batch(const BatchFields& batch,
                                                      const WorkSelection& selection) {
  const BatchFields::Status& status = batch.status;
  StoredBatches::Selected selected{.name = control::batch_prefix + status.id,
                                   .open = status.open()};
  selected.row = {.kind = "job",
                  .state = batch.gate && batch.is_held() ? batch.gate->state() : "waiting",
                  .sender = selected.name,
                  .receiver = status.to,
                  .message = status.message,
                  .key = batch.terms.key,
                  .priority = batch.terms.priority,
                  .age_ms = batch.is_held() ? 0 : selection.age_ms(batch.waits_since()),
                  .is_cancelled = status.is_cancelled,
                  .is_batch_paused = batch.is_paused()};
  selected.is_whole =
      selection.wants_paged_jobs() && selection.test(selected.row) == WorkSelection::Match::yes;
  if (selected.is_whole) {
    selected.paged = batch.paged_jobs();
  }
  // The tally may lack the wanted text although some jobs have it. A change must reach those too.
  bool may_have_paused = false;
  for (const PauseTally::Kind& kind : batch.pauses.tally.kinds) {
    control::WorkRow row = selected.row;
    row.state = kind.is_failing ? "failing" : "waiting";
    const auto is_selected = [&](const std::string& failure) {
      row.failure = failure;
      return selection.wants_backoff_jobs() && selection.test(row) == WorkSelection::Match::yes;
    };
    may_have_paused = is_selected(selection.request().filter.failure + ' ') || may_have_paused;
    if (is_selected(kind.text.empty() ? "other failures" : kind.text)) {
      selected.paused.emplace_back(row, kind.count);
    }
  }
  if ((selected.open == 0 && !batch.awaits_start()) || (!selected.is_whole && !may_have_paused)) {
    return std::nullopt;
  }
  return selected;
}

}  // namespace

actors::Task<base::Result<control::BatchList>> StoredBatches::list(
    control::ListBatches request) const {
  const StoreAnswers<base::Result<base::StateStore::Page>> answers{system_, deadline_};
  if (const auto store = store_.lock()) {
    store->list_page(
        {control::batch_prefix + request.prefix, request.after,
         request.limit == 0 ? batches_a_page : std::min(request.limit, batches_a_page), true},
        [to = answers.channel](auto page) { (void)to.try_send(std::move(page)); });
  } else {
    co_return closed_store();
  }
  auto page = co_await answers.channel.receive();
  if (!page || !page->ok()) {
    co_return page ? page->error() : late_store();
  }
  control::BatchList list{.next = page->value().next};
  for (const base::StateStore::Row& row : page->value().rows) {
    if (control::BatchStatus status = batch_status_in(row); !status.id.empty()) {
      list.batches.push_back(std::move(status));
    }
  }
  co_return list;
}

actors::Task<base::Result<std::vector<std::string>>> StoredBatches::busy_ids(
    std::string prefix, bool with_unstarted) const {
  const StoredSenders senders{system_, store_, deadline_};
  auto listing =
      senders.list(busy_batches_due(system_.clock().wall_now()), control::batch_prefix + prefix);
  auto listed = co_await std::move(listing);
  if (!listed.ok()) {
    co_return listed.error();
  }
  const auto has_started = [](const StoredSenders::Sender& sender) {
    return !base::WaitingList::holds(sender.due) ||
           base::WaitingList::at(sender.due).number != base::WaitingList::unstarted;
  };
  // A hundred thousand batches that wait for their time must not hide those that work. One that
  // waits for other batches has no time, and may need a person.
  const auto urgency = [](const StoredSenders::Sender& sender) {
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
  for (const StoredSenders::Sender& sender : *listed) {
    ids.push_back(sender.name.substr(std::string_view{control::batch_prefix}.size()));
  }
  co_return ids;
}

actors::Task<base::Result<control::BatchList>> StoredBatches::overview(std::string prefix) const {
  const control::ListBatches first_page{.prefix = prefix, .limit = overview_batches_max};
  auto listing = list(first_page);
  auto first = co_await std::move(listing);
  if (!first.ok() || first->next.empty()) {
    co_return first;
  }
  const StoredValues values{system_, store_, deadline_};
  const StoredHistories histories{values};
  const StoredHistories::Query latest{.shelves = {actors::FailureNote::Shelf::failed_batches},
                                      .count = overview_failed_max};
  auto reading = histories.read(latest);
  const auto failed = co_await std::move(reading);
  auto finding = busy_ids(prefix, true);
  auto ids = co_await std::move(finding);
  if (!failed.ok() || !ids.ok()) {
    co_return failed.ok() ? ids.error() : failed.error();
  }
  control::BatchList shown{.omitted = {"batches that have ended without a failure are left out"}};
  if (ids->size() > overview_open_max) {
    shown.omitted.push_back(
        fmt::format("so are {} further batches with open jobs", ids->size() - overview_open_max));
    ids->resize(overview_open_max);
  }
  if (failed->has_more) {
    shown.omitted.push_back(
        fmt::format("so are those with failures before the last {}", failed->notes.size()));
  }
  for (const StoredHistories::Note& note : failed->notes) {
    if (note.content.id.starts_with(prefix)) {
      ids->push_back(note.content.id);
    }
  }
  auto adding = add_by_ids(std::move(ids).value(), shown);
  if (const auto added = co_await std::move(adding); !added.ok()) {
    co_return added.error();
  }
  co_return shown;
}

/// Those with open or failed jobs. The list outlives the coroutine.
actors::Task<base::Result<void>> StoredBatches::add_by_ids(std::vector<std::string> ids,
                                                           control::BatchList& list) const {
  std::ranges::sort(ids);
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  const StoreAnswers<base::Result<base::StateStore::State>> answers{system_, deadline_};
  auto next = ids.begin();
  for (std::size_t open = 0;; --open) {
    for (; next != ids.end() && open < open_store_reads_max; ++next, ++open) {
      const auto store = store_.lock();
      if (!store) {
        co_return closed_store();
      }
      store->read(control::batch_prefix + *next,
                  [to = answers.channel](auto state) { (void)to.try_send(std::move(state)); });
    }
    if (open == 0) {
      std::ranges::sort(list.batches, {}, &control::BatchStatus::id);
      co_return base::Result<void>{};
    }
    const auto state = co_await answers.channel.receive();
    if (!state || (!state->ok() && state->error().code != base::Errc::not_found)) {
      co_return state ? state->error() : late_store();
    }
    const BatchFields batch = state->ok()
                                  ? base::from_wire<BatchFields>(state->value().fields).value_or({})
                                  : BatchFields{};
    if (batch.status.open() > 0 || batch.status.failed > 0 || batch.awaits_start()) {
      list.batches.push_back(listed_status(batch));
    }
  }
}

actors::Task<base::Result<std::vector<StoredBatches::Selected>>> StoredBatches::select(
    const std::vector<StoredSenders::Sender>& senders, const WorkSelection& selection) const {
  const StoreAnswers<base::Result<base::StateStore::State>> answers{system_, deadline_};
  std::vector<Selected> all;
  auto next = std::ranges::lower_bound(senders, std::string{control::batch_prefix}, {},
                                       &StoredSenders::Sender::name);
  for (std::size_t open = 0;; --open) {
    for (; next != senders.end() && is_batch_name(next->name) && open < open_store_reads_max;
         ++next) {
      if (next->due > selection.busy_batches_due() || !selection.wants_sender(next->name)) {
        continue;
      }
      const auto store = store_.lock();
      if (!store) {
        co_return closed_store();
      }
      store->read(next->name,
                  [to = answers.channel](auto state) { (void)to.try_send(std::move(state)); });
      ++open;
    }
    if (open == 0) {
      std::ranges::sort(all, {}, &Selected::name);
      co_return all;
    }
    auto state = co_await answers.channel.receive();
    if (!state || (!state->ok() && state->error().code != base::Errc::not_found)) {
      co_return state ? state->error() : late_store();
    }
    if (!state->ok()) {
      continue;  // it has expired meanwhile
    }
    const auto fields = base::from_wire<BatchFields>(state->value().fields);
    if (!fields.ok()) {
      co_return fields.error();
    }
    if (auto selected = selected_batch(*fields, selection)) {
      all.push_back(std::move(*selected));
    }
  }
}

}  // namespace troupe::node
