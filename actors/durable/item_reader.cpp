#include "actors/durable/item_reader.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/log.hpp"

namespace troupe::actors {

namespace {

constexpr base::Duration failed_page_pause = std::chrono::milliseconds{200};
/// The store reports its failed commits, but not its failed reads.
constexpr std::uint32_t failed_pages_logged = 25;
/// A page has so many times what came before it. So a map that is hardly larger than an open's
/// share needs little memory, and many of them load together.
constexpr std::uint64_t page_growth = 4;

/// The bytes lie in memory encoded and decoded, and for a while in a page or a save. Each entry
/// also has a node in a tree, and a place in an index.
std::uint64_t memory_of_entries(std::uint64_t count, std::uint64_t bytes) {
  return (3 * bytes) + (128 * count);
}

}  // namespace

std::uint64_t memory_of_state(const base::StateStore::State& state) {
  constexpr std::uint64_t cell_and_mailbox = 8'192;
  std::uint64_t bytes = state.fields.size() + state.packed.size();
  for (const auto& [key, value] : state.entries) {
    bytes += key.size() + value.size();
  }
  return cell_and_mailbox + memory_of_entries(state.entries.size(), bytes);
}

ItemReader::ItemReader(WorkOwner& owner, base::StateStore& store, const Gate& gate, Calls calls)
    : owner_(owner),
      store_(store),
      gate_(gate),
      actor_(owner.id()),
      calls_(std::move(calls)),
      query_{.name = std::string{owner.label()},
             .prefix = base::StateStore::item_prefix,
             .epoch = owner.epoch()} {}

ItemReader::~ItemReader() {
  tell_gate(PageRequest::Step::leave);
}

std::uint64_t ItemReader::memory() const {
  return memory_of_entries(items_, bytes_);
}

void ItemReader::begin(State&& opened) {
  opened_ = std::move(opened);
  const auto first = opened_.entries.lower_bound(base::StateStore::item_prefix);
  const auto end = opened_.entries.lower_bound(base::StateStore::behind_items);
  if (first != end) {
    query_.from = std::prev(end)->first + '\0';
  }
  take(first, end);
  opened_.entries.erase(first, end);
  ask_for_page();
}

/// Also sets the size of the next page.
void ItemReader::take(Items::const_iterator first, Items::const_iterator end) {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  for (; first != end; ++first, ++count) {
    calls_.take(first->first, first->second);
    bytes += first->first.size() + first->second.size();
  }
  items_ += count;
  bytes_ += bytes;
  query_.bytes_max = std::min<std::uint64_t>(
      page_growth * std::max<std::uint64_t>(bytes_, base::StateStore::item_bytes_opened_max),
      page_bytes_max);
  // A database looks at `count_max` rows, also if the bytes end the page long before.
  const std::uint64_t fitting = count == 0 ? page_items_max : query_.bytes_max * count / bytes;
  query_.count_max = std::min<std::uint64_t>(
      {page_growth * std::max<std::uint64_t>(items_, base::StateStore::items_opened_max),
       (2 * fitting) + 1, page_items_max});
}

void ItemReader::ask_for_page() {
  if (!gate_) {
    read_page();
    return;
  }
  // Each page brings the fields along.
  const std::uint64_t page =
      memory_of_entries(query_.count_max, query_.bytes_max + opened_.fields.size());
  gate_(
      {.actor = actor_,
       .step = PageRequest::Step::read,
       .bytes = memory() + page,
       .go = [this, port = owner_.port()] { port.post(InTurn::always, [this] { read_page(); }); }});
}

void ItemReader::read_page() {
  store_.read_entries(query_, [this, port = owner_.port()](Page read) {
    port.post(InTurn::always, [this, page = std::move(read)] { on_page(page); });
  });
}

void ItemReader::on_page(const Page& page) {
  const base::Errc code = page.ok() ? base::Errc{} : page.error().code;
  // With the same holder, the same version is the same state. Anything else was saved, set or
  // erased since the open, or the database went back. Its items must not meet the others (G15).
  if (page.ok() ? page->state.version != opened_.version
                : code == base::Errc::refused || code == base::Errc::not_found) {
    after_pause([this] {
      finish(base::Error{base::Errc::refused, "its state has changed while it was loaded"});
    });
  } else if (page.ok()) {
    failures_ = 0;
    take(page->state.entries.begin(), page->state.entries.end());
    query_.from = page->next;
    if (query_.from.empty()) {
      tell_gate(PageRequest::Step::decode, memory());
      finish(std::move(opened_));
    } else {
      ask_for_page();
    }
  } else if (code == base::Errc::malformed) {
    finish(page.error());
  } else {
    if (++failures_ == failed_pages_logged) {
      base::log(base::LogLevel::warn, "actors", "'{}' waits for a page of its maps: {}",
                query_.name, page.error().context);
    }
    after_pause([this] { ask_for_page(); });
  }
}

/// Other actors pass meanwhile, because the failure may concern only this state.
void ItemReader::after_pause(std::function<void()> function) {
  tell_gate(PageRequest::Step::leave);
  owner_.set_timer(failed_page_pause, InTurn::always, std::move(function));
}

void ItemReader::finish(base::Result<State> result) const {
  const auto end = calls_.end;  // it may destroy this object
  end(result);
}

void ItemReader::tell_gate(PageRequest::Step step, std::uint64_t bytes) const {
  if (gate_) {
    gate_({.actor = actor_, .step = step, .bytes = bytes, .go = {}});
  }
}

}  // namespace troupe::actors
