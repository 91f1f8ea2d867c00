#include "actors/cell/parts/sender_reader.hpp"

#include <memory>
#include <utility>

#include "actors/cell/cell_parts.hpp"

namespace troupe::actors {

namespace {

constexpr base::Duration failed_read_pause = std::chrono::milliseconds{200};

}  // namespace

bool SenderReader::require(const std::string& sender) {
  if (has_all_ || state_.once().has_sender(sender)) {
    return true;
  }
  if (is_awaited_ || sender == required_) {
    return !is_awaited_;
  }
  required_ = sender;
  is_awaited_ = true;
  const Query query{.name = std::string{state_.cell().label()},
                    .prefix = base::StateStore::sender_prefix + sender,
                    .count_max = 1};
  read(query, [this](const std::string&) {
    is_awaited_ = false;
    read_all();
  });
  return false;
}

void SenderReader::read_all() {
  if (!std::exchange(has_begun_, true)) {
    read_from("");
  }
}

void SenderReader::read_from(const std::string& key) {
  const Query query{std::string{state_.cell().label()}, base::StateStore::sender_prefix, key};
  read(query, [this](const std::string& next) {
    has_all_ = next.empty();
    has_all_ ? state_.plan_work() : read_from(next);
  });
}

void SenderReader::read(const Query& query, const Then& then) {
  ActorCell& cell = state_.cell();
  const auto page = std::make_shared<Page>(base::StateStore::EntryPage{});
  const auto take = cell.in_turn([this, &cell, query, then, page] {
    if (is_stopped_) {
      return;
    }
    if (const base::Result<void> loaded = load(*page); loaded.ok()) {
      then(page->value().next);
    } else if (page->ok() || loaded.error().code == base::Errc::malformed ||
               loaded.error().code == base::Errc::not_found) {
      state_.lose(loaded.error());
    } else {
      (void)cell.system().timers().add(cell.system().clock().now() + failed_read_pause,
                                       cell.in_turn([this, query, then] { read(query, then); }));
    }
  });
  state_.store()->read_entries(query, [page, take](Page found) {
    *page = std::move(found);
    take();
  });
}

base::Result<void> SenderReader::load(const Page& page) {
  if (!page.ok()) {
    return page.error();
  }
  if (has_all_) {
    return {};  // Sweeper may have forgotten them meanwhile
  }
  for (const auto& [key, entry] : page->state.entries) {
    if (auto loaded = state_.once().load(key, entry); !loaded.ok()) {
      return loaded;
    }
  }
  return {};
}

}  // namespace troupe::actors
