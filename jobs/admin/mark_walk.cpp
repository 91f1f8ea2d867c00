#include "jobs/admin/mark_walk.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/json/base64.hpp"
#include "jobs/admin/work_selection.hpp"

namespace troupe::node {

namespace {

/// Sorts behind the letter of each state.
constexpr char behind_mark_states = '~';

}  // namespace

std::string cursor_text(base::ByteView bytes) {
  std::string text = base::json::to_base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '.');
  std::ranges::replace(text, '/', '_');
  return text;
}

base::Bytes cursor_bytes(std::string text) {
  std::ranges::replace(text, '.', '+');
  std::ranges::replace(text, '_', '/');
  text.append((4 - text.size() % 4) % 4, '=');
  return base::json::from_base64(text).value_or(base::Bytes{});
}

void refuse_cursor() {
  throw actors::Refusal{"`after` is empty for the first page, and else `next` of the page before",
                        base::Errc::invalid_argument};
}

bool may_have_failed_within(const base::QueueMark& mark, const control::WorkFilter& filter) {
  return (!filter.since ||
          filter.since->time_since_epoch() / std::chrono::microseconds{1} <= mark.turn_us) &&
         (!filter.until ||
          filter.until->time_since_epoch() / std::chrono::milliseconds{1} >= mark.oldest_ms);
}

std::string MarkWalk::Found::batch() const {
  return is_batch_name(row.sender) ? batch_id_of(row.sender) : "";
}

void MarkWalk::Position::pass(const Found& found, bool may_move) {
  key = found.row.key;
  sender = found.row.sender;
  if (may_move) {
    moving.push_back(sender_hash(sender));
  }
  if (moving.size() > moving_max) {
    moving.erase(moving.begin());
  }
}

void MarkWalk::Position::pass_pool(const std::string& pool) {
  *this = {base::QueueMark::prefix_of(pool) + behind_mark_states};
}

bool MarkWalk::wants_pool(const std::string& pool) const {
  return is_wanted_receiver(receiver_, pool, true) ||
         (pool.ends_with('*') && is_wanted_receiver(pool, receiver_, true));
}

actors::Task<base::Result<std::vector<MarkWalk::Found>>> MarkWalk::read(
    Position& position, std::size_t count_max) const {
  // The name of each wanted pool or pattern begins so.
  std::string stem = base::QueueMark::prefix_of(receiver_.substr(0, receiver_.find_first_of("/*")));
  stem.pop_back();
  std::vector<Found> found;
  while (found.empty() && std::max(position.key, stem).starts_with(stem)) {
    const bool seeks_pool = position.key <= stem || position.key.ends_with(behind_mark_states);
    const base::MarkQuery query{.after = {std::max(position.key, stem), position.sender},
                                .count_max = seeks_pool ? 1 : count_max};
    auto page = co_await store_.marks(query);
    TROUPE_CO_RETURN_IF_ERROR(page);
    base::MarkRow next =
        page->next.value_or(base::MarkRow{std::string{base::QueueMark::behind_keys}});
    for (base::MarkRow& row : page->rows) {
      std::optional<base::QueueMark> mark = base::QueueMark::parse(row.key);
      if (!mark) {
        continue;
      }
      const std::string wanted = base::QueueMark::prefix_of(mark->pool, state_);
      if (!wants_pool(mark->pool) || mark->state > state_) {
        next = {base::QueueMark::prefix_of(mark->pool) + behind_mark_states};
        break;
      }
      if (!position.key.starts_with(wanted)) {
        next = {wanted};
        break;
      }
      if (mark->count > 0 && std::ranges::count(position.moving, sender_hash(row.sender)) == 0) {
        found.push_back({std::move(row), std::move(*mark)});
      }
    }
    if (found.empty()) {
      position.key = std::move(next.key);
      position.sender = std::move(next.sender);
    } else {
      found.back().is_last =
          !next.key.starts_with(base::QueueMark::prefix_of(found.back().mark.pool, state_));
    }
  }
  co_return found;
}

actors::Task<base::Result<std::vector<MarkWalk::Found>>> MarkWalk::sample(Sample bounds) const {
  std::vector<Found> all;
  for (Position position; all.size() < bounds.count_max;) {
    auto found = co_await read(position, bounds.of_each_pool);
    TROUPE_CO_RETURN_IF_ERROR(found);
    if (found->empty()) {
      break;
    }
    position.pass_pool(found->front().mark.pool);
    std::ranges::move(*found, std::back_inserter(all));
  }
  co_return all;
}

}  // namespace troupe::node
