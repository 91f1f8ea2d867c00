#include "jobs/admin/stored_values.hpp"

#include <functional>

#include "actors/system/observer.hpp"

namespace troupe::node {

template <class T, class Call, class Query>
actors::Task<base::Result<T>> StoredValues::ask(Call call, Query query) const {
  if (system_.clock().now() >= deadline_) {
    co_return late_store();
  }
  const StoreAnswers<base::Result<T>> answers{system_, deadline_};
  if (const auto store = store_.lock()) {
    std::invoke(call, *store, query,
                [to = answers.channel](base::Result<T> got) { (void)to.try_send(std::move(got)); });
  } else {
    co_return closed_store();
  }
  auto answer = co_await answers.channel.receive();
  co_return std::move(answer).value_or(late_store());
}

actors::Task<base::Result<StoredValues::Store::Page>> StoredValues::page(
    Store::PageQuery query) const {
  return ask<Store::Page>(&Store::list_page, std::move(query));
}

actors::Task<base::Result<StoredValues::Store::EntryPage>> StoredValues::entries(
    Store::EntryQuery query) const {
  return ask<Store::EntryPage>(&Store::read_entries, std::move(query));
}

actors::Task<base::Result<base::MarkPage>> StoredValues::marks(base::MarkQuery query) const {
  return ask<base::MarkPage>(&Store::list_marks, std::move(query));
}

actors::Task<base::Result<std::vector<StoredValues::Store::Due>>> StoredValues::due(
    Store::DueQuery query) const {
  return ask<std::vector<Store::Due>>(&Store::list_due, std::move(query));
}

bool StoredValues::has_all_marks() const {
  const auto store = store_.lock();
  return store && store->reads_marks() && !system_.core().observer().work().are_marks_partial();
}

actors::Task<base::Result<StoredValues::Values>> StoredValues::values(
    std::string name, BatchReading::Query query) const {
  Store::EntryQuery next = actors::DeferredValues::entry_query(std::move(name), query);
  actors::DeferredValues::Assembly parts;
  do {
    const auto found = co_await entries(next);
    if (!found.ok() && found.error().code == base::Errc::not_found) {
      co_return Values{};
    }
    TROUPE_CO_RETURN_IF_ERROR(found);
    for (const auto& [key, entry] : found->state.entries) {
      parts.add(key, entry);
    }
    next.from = found->next;
  } while (parts.whole.empty() && !next.from.empty());
  Values all{std::move(parts.whole), !next.from.empty()};
  co_return all;
}

actors::Task<base::Result<BatchFields>> StoredValues::batch(std::string id) const {
  const auto state = co_await ask<Store::State>(&Store::read, control::batch_prefix + id);
  const base::Error absent{base::Errc::not_found, "there is no batch '" + id +
                                                      "': it was never submitted, or has expired"};
  if (!state.ok()) {
    co_return state.error().code == base::Errc::not_found ? absent : state.error();
  }
  auto fields = base::from_wire<BatchFields>(state->fields);
  if (state->fields.empty() || (fields.ok() && fields->status.id.empty())) {
    co_return absent;
  }
  co_return fields;
}

actors::Task<base::Result<void>> StoredValues::serve(std::string id, BatchReading& search) const {
  for (auto query = search.wanted(); query; query = search.wanted()) {
    auto found = co_await values(control::batch_prefix + id, *query);
    TROUPE_CO_RETURN_IF_ERROR(found);
    try {
      search.take(std::move(found->values));
    } catch (const std::exception& damage) {
      co_return base::Error{base::Errc::malformed, damage.what()};
    }
  }
  co_return base::Result<void>{};
}

}  // namespace troupe::node
