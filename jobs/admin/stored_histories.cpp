#include "jobs/admin/stored_histories.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "jobs/admin/work_selection.hpp"
#include "jobs/history/history_actor.hpp"

namespace troupe::node {

namespace {

/// A history is for a pool or for a pattern, and its name may be cut.
bool may_have_receiver(const std::string& history, const std::string& wanted) {
  const std::string_view pool = std::string_view{history}.substr(actors::history_prefix.size());
  return is_wanted_receiver(wanted, pool, true) || history == actors::history_name(wanted) ||
         (pool.ends_with('*') && wanted.starts_with(pool.substr(0, pool.size() - 1)));
}

/// Keeps the first notes. Behind `end`, those of some shelf are missing.
void cut_notes(HistoryPage& page, std::size_t count, const std::string& end) {
  std::ranges::sort(page.notes, {}, &HistoryNote::order);
  const std::size_t before = page.notes.size();
  std::erase_if(page.notes, [&](const auto& note) { return !end.empty() && note.order > end; });
  page.notes.resize(std::min(page.notes.size(), count));
  page.has_more = page.has_more || !end.empty() || page.notes.size() < before;
}

actors::Task<base::Result<std::vector<base::StateStore::Row>>> list_histories(
    const StoredValues& store) {
  std::vector<base::StateStore::Row> all;
  base::StateStore::PageQuery query{.prefix = std::string{actors::history_prefix},
                                    .with_fields = true};
  do {
    auto page = co_await store.page(query);
    TROUPE_CO_RETURN_IF_ERROR(page);
    std::ranges::move(page->rows, std::back_inserter(all));
    query.after = page->next;
  } while (!query.after.empty());
  co_return all;
}

}  // namespace

actors::Task<base::Result<HistoryPage>> read_histories(const StoredValues& store,
                                                       HistoryQuery query) {
  const auto histories = co_await list_histories(store);
  TROUPE_CO_RETURN_IF_ERROR(histories);
  HistoryPage page;
  std::string end;
  for (const base::StateStore::Row& history : *histories) {
    const auto fields = base::from_wire<HistoryActor::Fields>(history.fields).value_or({});
    for (const actors::FailureNote::Shelf shelf : query.shelves) {
      const auto number = static_cast<std::size_t>(shelf);
      if (!may_have_receiver(history.name, query.receiver) || number >= fields.shelves.size() ||
          fields.shelves[number].notes == 0) {
        continue;
      }
      page.dropped_ms = std::max(page.dropped_ms, fields.shelves[number].dropped_ms);
      if (shelf < actors::FailureNote::Shelf::failed_batches) {
        page.dropped_job_ms = std::max(page.dropped_job_ms, fields.shelves[number].dropped_ms);
      }
      const std::string folder = HistoryActor::folder_of(shelf);
      // The parts of a value follow its key with a slash, which sorts before "0".
      const BatchReading::Query wanted{
          folder, query.after.empty() ? "" : folder + '/' + query.after + '0', query.count};
      const auto found = co_await store.values(history.name, wanted);
      TROUPE_CO_RETURN_IF_ERROR(found);
      for (const actors::DeferredValues::Value& value : found->values) {
        page.notes.push_back({value.key.substr(folder.size() + 1),
                              base::from_wire<actors::FailureNote>(value.bytes).value_or({})});
      }
      if (found->has_more && !found->values.empty() &&
          (end.empty() || page.notes.back().order < end)) {
        end = page.notes.back().order;
      }
      cut_notes(page, query.count, end);
    }
  }
  co_return page;
}

actors::Task<base::Result<std::optional<actors::FailureNote>>> find_in_histories(
    const StoredValues& store, std::string id) {
  using Found = std::optional<actors::FailureNote>;
  const auto histories = co_await list_histories(store);
  TROUPE_CO_RETURN_IF_ERROR(histories);
  const std::string key = HistoryActor::entry_of_job(id);
  for (const base::StateStore::Row& history : *histories) {
    const base::StateStore::EntryQuery of_place{history.name, key, {}, 1};
    const auto entries = co_await store.entries(of_place);
    if (!entries.ok() && entries.error().code != base::Errc::not_found) {
      co_return entries.error();
    }
    if (!entries.ok() || !entries->state.entries.contains(key)) {
      continue;
    }
    const auto place = base::from_wire<HistoryActor::Place>(entries->state.entries.at(key));
    const BatchReading::Query of_note{place.value_or({}).key(), {}, 1};
    const auto found = co_await store.values(history.name, of_note);
    TROUPE_CO_RETURN_IF_ERROR(found);
    if (!found->values.empty()) {
      auto note = base::from_wire<actors::FailureNote>(found->values.front().bytes);
      TROUPE_CO_RETURN_IF_ERROR(note);
      co_return Found{std::move(note).value()};
    }
  }
  co_return Found{};
}

}  // namespace troupe::node
