#include "store/format/entry_merger.hpp"

#include <utility>

#include "base/packed_entries.hpp"

namespace troupe::store {

EntryMerger::EntryMerger(base::ByteView packed, std::string_view from, Visit visit)
    : visit_(std::move(visit)) {
  base::visit_packed(packed, [&](std::string_view key, base::ByteView value) {
    if (key >= from) {
      packed_[std::string{key}].assign(value.begin(), value.end());
    }
  });
}

void EntryMerger::visit_first_packed() {
  auto first = packed_.extract(packed_.begin());
  goes_on_ = visit_(std::move(first.key()), std::move(first.mapped()));
}

bool EntryMerger::add_row(std::string key, base::Bytes value) {
  const bool is_hidden = packed_.contains(key);
  while (goes_on_ && !packed_.empty() && packed_.begin()->first <= key) {
    visit_first_packed();
  }
  goes_on_ = goes_on_ && (is_hidden || visit_(std::move(key), std::move(value)));
  return goes_on_;
}

void EntryMerger::finish() {
  while (goes_on_ && !packed_.empty()) {
    visit_first_packed();
  }
}

EntryMerger::Visit page_filler(base::StateStore::EntryPage& page,
                               const base::StateStore::EntryQuery& query, LoadValue load) {
  return [&page, &query, load = std::move(load), bytes = std::size_t{0}](
             std::string key, base::Bytes value) mutable {
    if (!key.starts_with(query.prefix)) {
      return false;
    }
    if (page.state.entries.size() >= query.count_max || bytes >= query.bytes_max) {
      page.next = std::move(key);
      return false;
    }
    if (load) {
      value = load(key, std::move(value));
    }
    bytes += key.size() + value.size();
    page.state.entries.emplace(std::move(key), std::move(value));
    return true;
  };
}

}  // namespace troupe::store
