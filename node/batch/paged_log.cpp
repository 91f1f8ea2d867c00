#include "node/batch/paged_log.hpp"

#include <fmt/format.h>

#include <algorithm>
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

void PagedLog::read(actors::DeferredValues& values, std::uint64_t from, std::size_t count,
                    Take take, int priority) const {
  // The budget is spared the pages that do not exist. A large one has several parts.
  const bool has_parts = largest == 0 || largest > actors::DeferredValues::part_bytes;
  const std::size_t parts = has_parts ? count : std::min<std::uint64_t>(count, paged - from);
  values.read({name, key_of(from + 1), parts, largest, priority},
              [take = std::move(take)](std::vector<actors::DeferredValues::Value> found) {
                std::vector<Page> pages;
                pages.reserve(found.size());
                for (auto& [key, bytes] : found) {
                  pages.push_back({std::stoull(key.substr(key.rfind('/') + 1)), std::move(bytes)});
                }
                take(std::move(pages));
              });
}

void PagedLog::pop(actors::DeferredValues& values, const Page& page) {
  values.remove(key_of(page.end), page.bytes.size());
  begin = page.end;
}

}  // namespace troupe::node
