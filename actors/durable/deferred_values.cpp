#include "actors/durable/deferred_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/durable/sender_wait.hpp"

namespace troupe::actors {

namespace {

constexpr std::string_view value_prefix = base::StateStore::value_prefix;
/// As "/01-03" for the second part of three.
constexpr std::size_t part_suffix_bytes = 6;

std::size_t parts_of(std::size_t bytes) {
  return (bytes + DeferredValues::part_bytes - 1) / DeferredValues::part_bytes;
}

std::string part_key(std::string_view key, std::size_t part, std::size_t parts) {
  return fmt::format("{}{}/{:02}-{:02}", value_prefix, key, part, parts);
}

/// At most.
std::size_t bytes_to_read(const DeferredValues::Query& query) {
  constexpr std::size_t page_bytes = base::StateStore::page_bytes_max;
  const std::size_t largest = query.largest == 0 ? page_bytes : query.largest;
  const std::size_t part = std::min(largest, DeferredValues::part_bytes);
  return std::max(std::min(query.parts * part, page_bytes + part), largest);
}

}  // namespace

void DeferredValues::Assembly::add(std::string_view entry_key, const base::Bytes& entry) {
  if (entry_key.size() <= value_prefix.size() + part_suffix_bytes) {
    return;
  }
  const std::string_view key = entry_key.substr(
      value_prefix.size(), entry_key.size() - value_prefix.size() - part_suffix_bytes);
  if (key != open_.key) {
    open_ = {std::string{key}, {}};
    parts_ = 0;
  }
  base::append(open_.bytes, entry);
  ++parts_;
  if (entry_key == part_key(key, parts_ - 1, parts_)) {
    whole.push_back(std::exchange(open_, {}));
  }
}

base::StateStore::EntryQuery DeferredValues::entry_query(std::string name, const Query& query) {
  return {std::move(name), fmt::format("{}{}/", value_prefix, query.folder),
          std::string{value_prefix} + query.from, query.parts};
}

void DeferredValues::put(Entries& save, std::string_view key, base::ByteView value) {
  const std::size_t parts = parts_of(value.size());
  for (std::size_t part = 0; part < parts; ++part) {
    const base::ByteView rest = value.subspan(part * part_bytes);
    const base::ByteView bytes = rest.first(std::min(rest.size(), part_bytes));
    save[part_key(key, part, parts)].assign(bytes.begin(), bytes.end());
  }
}

void DeferredValues::remove(Entries& save, std::string_view key, std::size_t bytes) {
  const std::size_t parts = parts_of(bytes);
  for (std::size_t part = 0; part < parts; ++part) {
    save[part_key(key, part, parts)] = base::Bytes{};
  }
}

void DeferredValues::read(EntryReader& reader, const TurnPort& port, const Query& query,
                          Take take) {
  const auto parts = std::make_shared<Assembly>();
  base::StateStore::EntryQuery entries = entry_query({}, query);
  reader.read({.prefix = std::move(entries.prefix),
               .take =
                   [parts](const std::string& key, const base::Bytes& entry) {
                     parts->add(key, entry);
                     return base::Result<void>{};
                   },
               .then =
                   [parts, port, take = std::move(take)] {
                     port.post(InTurn::while_running,
                               [parts, take] { take(std::move(parts->whole)); });
                     return base::Result<void>{};
                   },
               .from = std::move(entries.from),
               .page_size = query.parts,
               .is_enough = [parts] { return !parts->whole.empty(); }});
}

void DeferredValues::read(Query query, Take take) {
  const std::size_t bytes = bytes_to_read(query);
  const int priority = query.priority;
  auto read_now = [this, query = std::move(query), take = std::move(take),
                   reading = reading_](const BookingQueue::Booked& booked) {
    read(reader_, context_.owner.port(), query,
         [this, take, reading, booked](std::vector<Value> found) {
           // The booking lasts until the next save, because the handler's changes take memory too.
           context_.committer.call_when_stored([booked] {});
           take(std::move(found));
         });
  };
  context_.committer.call_when_stored([this, bytes, priority, read_now = std::move(read_now)] {
    bookings_.push({.bytes = bytes, .priority = priority, .then = read_now});
  });
}

bool DeferredValues::describe_wait(SenderWait& wait) const {
  if (is_unstarted_) {
    wait.set_unstarted();
  }
  return reading_.use_count() == 1;
}

void DeferredValues::commit(base::StateStore::State& save) {
  save.entries.merge(changes_);
  changes_.clear();
  had_work_ = has_work_;
}

bool DeferredValues::roll_back(const std::string& /*reason*/) {
  changes_.clear();
  has_work_ = had_work_;
  return false;
}

}  // namespace troupe::actors
