#include "node/work/stored_batches.hpp"

#include <algorithm>
#include <optional>
#include <string_view>

#include "node/batch/pause_tally.hpp"
#include "node/work/store_answers.hpp"

namespace troupe::node {

namespace {

constexpr std::uint32_t batches_a_page = 1'000;

struct StoredLogBounds {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  TROUPE_MESSAGE(StoredLogBounds, begin, end)
};
struct StoredBatchTerms {
  int priority = 0;
  std::string key{};
  TROUPE_MESSAGE(StoredBatchTerms, priority, key)
};
struct StoredPauses {
  PauseTally tally{};
  TROUPE_MESSAGE(StoredPauses, tally)
};
/// Some stored fields of a BatchActor.
struct StoredBatchFields {
  control::BatchStatus status{};
  StoredBatchTerms terms{};
  StoredLogBounds inputs{};
  StoredLogBounds failures{};
  std::uint64_t retried_failures = 0;
  StoredPauses pauses{};
  TROUPE_MESSAGE(StoredBatchFields, status, terms, inputs, failures, retried_failures, pauses)
};

/// A batch that cannot be read is listed too, with the reason as its failure.
control::BatchStatus batch_status_in(const base::StateStore::Row& row) {
  auto fields = base::from_wire<StoredBatchFields>(row.fields);
  if (row.damage.empty() && fields.ok()) {
    return std::move(fields->status);
  }
  return {.id = row.name.substr(std::string_view{control::batch_prefix}.size()),
          .failure = "its state cannot be read: " +
                     (row.damage.empty() ? fields.error().context : row.damage)};
}

std::optional<StoredBatches::Selected> selected_batch(const StoredBatchFields& batch,
                                                      const WorkSelection& selection) {
  const control::BatchStatus& status = batch.status;
  StoredBatches::Selected selected{.name = control::batch_prefix + status.id,
                                   .open = status.size - status.ended()};
  selected.row = {.kind = "job",
                  .state = "waiting",
                  .sender = selected.name,
                  .receiver = status.to,
                  .message = status.message,
                  .key = batch.terms.key,
                  .priority = batch.terms.priority,
                  .age_ms = selection.age_ms(status.created),
                  .is_cancelled = status.is_cancelled};
  selected.is_whole =
      selection.wants_paged_jobs() && selection.test(selected.row) == WorkSelection::Match::yes;
  if (selected.is_whole) {
    selected.paged =
        (batch.inputs.end - batch.inputs.begin) + (batch.retried_failures - batch.failures.begin);
  }
  // The tally may lack the wanted text although some jobs have it. A change must reach those too.
  bool may_have_paused = false;
  for (const PauseTally::Kind& kind : batch.pauses.tally.kinds) {
    control::WorkRow row = selected.row;
    row.state = kind.is_failing ? "failing" : "waiting";
    const auto is_selected = [&](const std::string& failure) {
      row.failure = failure;
      return selection.wants_paused_jobs() && selection.test(row) == WorkSelection::Match::yes;
    };
    may_have_paused = is_selected(selection.request().filter.failure + ' ') || may_have_paused;
    if (is_selected(kind.text.empty() ? "other failures" : kind.text)) {
      selected.paused.emplace_back(row, kind.count);
    }
  }
  if (selected.open == 0 || (!selected.is_whole && !may_have_paused)) {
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
    const auto fields = base::from_wire<StoredBatchFields>(state->value().fields);
    if (!fields.ok()) {
      co_return fields.error();
    }
    if (auto selected = selected_batch(*fields, selection)) {
      all.push_back(std::move(*selected));
    }
  }
}

}  // namespace troupe::node
