#include "actors/durable/answer_index.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/random.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

namespace {

constexpr std::string_view closed_prefix = "~ids/";

std::string page_key(std::size_t bucket, std::uint64_t run) {
  return std::string{closed_prefix} + std::to_string(bucket) + "/" + std::to_string(run);
}

base::Bytes page_bytes(const AnswerIndex::Page& page) {
  base::Bytes items;
  items.reserve(page.size() * sizeof(std::uint64_t));
  for (const std::uint64_t item : page) {
    base::put_fixed(items, item);
  }
  return base::to_wire(items);
}

/// Takes a number and the character behind it from the text.
std::uint64_t take_key_number(std::string_view& text) {
  std::uint64_t number = 0;
  const char* const end = std::from_chars(text.begin(), text.end(), number).ptr;
  text.remove_prefix(std::min(text.size(), static_cast<std::size_t>(end - text.begin()) + 1));
  return number;
}

/// The first item that is not below `item`. Hashes are spread evenly, so it is near where its size
/// puts it: each request looks into up to 126 pages, and a binary search would miss the cache.
std::size_t first_item_from(const AnswerIndex::Page& page, std::uint64_t item) {
  std::size_t at = ((item >> 32U) * page.size()) >> 32U;
  while (at > 0 && page[at - 1] >= item) {
    --at;
  }
  while (at < page.size() && page[at] < item) {
    ++at;
  }
  return at;
}

}  // namespace

std::uint64_t AnswerIndex::hash_of(std::string_view id) {
  return base::spread_bits(base::fnv1a_64(id));
}

base::Result<void> AnswerIndex::load(std::string_view key, const base::Bytes& entry) {
  base::WireReader in{entry};
  base::ByteView items;
  if (!in.binary(items) || items.size() % sizeof(std::uint64_t) != 0) {
    return base::Error{base::Errc::malformed,
                       "the entry '" + std::string{key} + "' is no index of answers"};
  }
  Page page(items.size() / sizeof(std::uint64_t));
  for (std::size_t i = 0; i < page.size(); ++i) {
    page[i] = base::get_fixed<std::uint64_t>(&items[i * sizeof(std::uint64_t)]);
  }
  const bool is_open = key.starts_with(open_prefix);
  key.remove_prefix(is_open ? open_prefix.size() : closed_prefix.size());
  const std::uint64_t first = take_key_number(key);
  (is_open ? open_[first] : closed_[first][take_key_number(key)]) = std::move(page);
  return {};
}

std::string AnswerIndex::bucket_prefix(std::uint64_t hash) {
  return std::string{closed_prefix} + std::to_string(bucket_of(hash)) + "/";
}

std::size_t AnswerIndex::note_bucket(std::uint64_t hash) {
  loaded_.set(bucket_of(hash));
  return closed_[bucket_of(hash)].size();
}

std::vector<AnswerIndex::SegmentId> AnswerIndex::find(std::uint64_t hash,
                                                      std::uint64_t open_run) const {
  std::vector<SegmentId> segment_ids;
  const auto search = [&, first = item_of(hash, 0)](std::uint64_t run, const Page& page) {
    for (std::size_t at = first_item_from(page, first);
         at < page.size() && item_of(page[at], 0) == first; ++at) {
      segment_ids.push_back({run, static_cast<std::uint16_t>(page[at] & segment_bits)});
    }
  };
  if (const auto bucket = closed_.find(bucket_of(hash)); bucket != closed_.end()) {
    for (const auto& [run, page] : bucket->second) {
      search(run, page);
    }
  }
  for (const auto& [number, page] : open_) {
    search(open_run, page);
  }
  std::reverse(segment_ids.begin(), segment_ids.end());
  return segment_ids;
}

void AnswerIndex::add_page(Page page, Entries& save) {
  std::ranges::sort(page);
  const std::size_t number = open_.size();
  save[std::string{open_prefix} + std::to_string(number)] = page_bytes(page);
  open_[number] = std::move(page);
}

void AnswerIndex::close_run(std::uint64_t run, Entries& save) {
  std::array<Page, buckets> pages;
  for (const auto& [number, page] : open_) {
    for (const std::uint64_t item : page) {
      pages[bucket_of(item)].push_back(item);
    }
  }
  drop_open_run(save);
  for (std::size_t bucket = 0; bucket < buckets; ++bucket) {
    Page& page = pages[bucket];
    std::ranges::sort(page);
    save[page_key(bucket, run)] = page_bytes(page);  // also an empty one, so that a loss shows
    if (loaded_[bucket]) {
      closed_[bucket][run] = Page{page.begin(), page.end()};  // without spare room
    }
  }
}

void AnswerIndex::drop_open_run(Entries& save) {
  for (const auto& [number, page] : std::exchange(open_, {})) {
    save[std::string{open_prefix} + std::to_string(number)] = {};
  }
}

void AnswerIndex::drop_closed_run(std::uint64_t run, Entries& save) {
  for (std::size_t bucket = 0; bucket < buckets; ++bucket) {
    save[page_key(bucket, run)] = {};
  }
  for (auto& [bucket, pages] : closed_) {
    pages.erase(run);
  }
}

}  // namespace troupe::actors
