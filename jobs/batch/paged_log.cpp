#include "jobs/batch/paged_log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "actors/state/stored_value.hpp"

namespace troupe::node {

std::vector<base::ByteView> PagedLog::Page::records() const {
  std::vector<base::ByteView> all;
  base::WireReader in{bytes, nullptr, actors::detail::stored_limits};
  for (base::ByteView rest = bytes; !in.at_end() && in.skip();
       rest = rest.last(in.remaining_bytes())) {
    all.push_back(rest.first(rest.size() - in.remaining_bytes()));
  }
  return all;
}

std::vector<base::ByteView> PagedLog::Page::records_from(std::uint64_t position) const {
  std::vector<base::ByteView> all = records();
  if (position >= end || end - position > all.size()) {
    throw_missing_page();
  }
  all.erase(all.begin(), all.end() - static_cast<std::ptrdiff_t>(end - position));
  return all;
}

void PagedLog::throw_missing_page() {
  throw std::runtime_error{
      "the store lacks a page of this batch: restore a backup, or remove it with `troupe state "
      "rm`"};
}

/// A page has the key of its end. So the first key above a position is that of its page.
std::string PagedLog::key_of(std::uint64_t page_end) const {
  return fmt::format("{}/{:012}", name, page_end);
}

void PagedLog::append(actors::DeferredValues& values, base::ByteView record) {
  if (record.size() >= page_bytes) {
    flush(values);  // so that reading the small ones does not read it too
  }
  base::append(tail, record);
  if (++end - paged >= page_records_max || tail.size() >= page_bytes) {
    flush(values);
  }
}

void PagedLog::flush(actors::DeferredValues& values) {
  if (paged < end) {
    largest = std::max(largest, tail.size());
    values.put(key_of(end), std::exchange(tail, {}));
    paged = end;
  }
}

actors::DeferredValues::Query PagedLog::query(std::uint64_t from, std::size_t count) const {
  // The budget is spared the pages that do not exist. A large one has several parts.
  const bool has_parts = largest == 0 || largest > actors::DeferredValues::part_bytes;
  const std::size_t parts = has_parts ? count : std::min<std::uint64_t>(count, paged - from);
  return {name, key_of(from + 1), parts, largest};
}

std::vector<PagedLog::Page> PagedLog::pages_in(std::vector<actors::DeferredValues::Value> found) {
  std::vector<Page> pages;
  pages.reserve(found.size());
  for (auto& [key, bytes] : found) {
    pages.push_back({std::stoull(key.substr(key.rfind('/') + 1)), std::move(bytes)});
  }
  return pages;
}

void PagedLog::read(actors::DeferredValues& values, std::uint64_t from, std::size_t count,
                    std::weak_ptr<void> lifetime, Take take, int priority) const {
  actors::DeferredValues::Query wanted = query(from, count);
  wanted.priority = priority;
  values.read(std::move(wanted),
              [lifetime = std::move(lifetime), take = std::move(take)](auto found) {
                if (lifetime.expired()) {
                  return;
                }
                if (found.empty()) {
                  throw_missing_page();
                }
                take(pages_in(std::move(found)));
              });
}

void PagedLog::pop(actors::DeferredValues& values, const Page& page) {
  values.remove(key_of(page.end), page.bytes.size());
  begin = page.end;
}

}  // namespace troupe::node
