#include "node/sleep/sleeper_queues.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "actors/durable/queue_marks.hpp"

namespace troupe::node {

using base::JobState;
using base::MarkRow;
using base::QueueMark;

namespace {

constexpr base::Duration sleepers_tick = std::chrono::seconds{1};
constexpr base::Duration sleepers_pause = std::chrono::milliseconds{10};
constexpr base::Duration slow_marks_query = std::chrono::milliseconds{100};
constexpr std::size_t probed_pools_max = 4;
constexpr std::size_t searched_rows = 16;
constexpr std::uint32_t sleeper_turns_max = 1'024;
/// A search takes about three queries for each pool. So searches take 1 % of the time at most.
constexpr std::int64_t search_rest_factor = 300;

QueueMark mark_at(const MarkRow& row) {
  return QueueMark::parse(row.key).value_or(
      QueueMark{.priority = actors::QueueMarks::no_queue_position});
}

}  // namespace

SleeperQueues::Queue& SleeperQueues::queue_of(const std::string& pool) {
  if (!std::exchange(is_ticking_, true)) {
    host_.set_has_sleepers(true);
    host_.call_after(sleepers_tick, [this] { tick(); });
  }
  return queues_[pool];
}

/// Without new slots, it only finds what an earlier holder has committed late.
void SleeperQueues::discover(bool has_new_slots) {
  const base::Duration rest = query_time_ * search_rest_factor * (1 + std::ssize(queues_));
  if (has_new_slots || clock_.now() >= searched_at_ + rest) {
    searched_at_ = clock_.now();
    wants_search_ = true;
    go_on();
  }
}

void SleeperQueues::on_asleep(MarkRow row) {
  const std::string pool = mark_at(row).pool;
  Queue& queue = queue_of(pool);
  queue.is_crowded = queue.is_crowded || row <= queue.last_woken;
  if (pool == read_pool_ && fallen_.size() < slow_page_rows) {
    fallen_.insert(row);
  }
  if (!queue.read_until || row <= *queue.read_until) {
    queue.first.insert(std::move(row));
    trim(queue);
  }
}

void SleeperQueues::trim(Queue& queue) const {
  while (queue.first.size() > 2 * rows_) {
    queue.first.erase(std::prev(queue.first.end()));
    queue.read_until = *queue.first.rbegin();
  }
}

void SleeperQueues::on_awake(const MarkRow& row) {
  fallen_.erase(row);
  if (const auto known = queues_.find(mark_at(row).pool); known != queues_.end()) {
    known->second.first.erase(row);
  }
}

void SleeperQueues::on_served(const actors::QueueNews::Served& served) {
  const bool has_slept = served.list != 0;
  const auto pass_to_list = [&] {
    if (has_slept) {
      host_.wake_from_list(served.list, served.count);
    }
  };
  const auto known = queues_.find(served.position.pool);
  if (known == queues_.end() || (known->second.first.empty() && !known->second.read_until)) {
    pass_to_list();
    return;
  }
  Queue& queue = known->second;
  const QueueMark next =
      mark_at(queue.first.empty() ? queue.read_until.value_or(MarkRow{}) : *queue.first.begin());
  std::uint32_t count = served.count;
  if (served.position.rank() > actors::QueuePosition{{}, next.priority, next.turn_us}.rank()) {
    // The first senders may wait for a busy key, or for a worker with their handler. They must
    // neither wake for each job that passes them, nor hold up those that sleep behind them (G19).
    count = 2;
    if (queue.credit < (has_slept ? count : credit_max / 2)) {
      pass_to_list();
      return;
    }
    queue.credit -= count;
  } else if (!has_slept && served.position.priority > next.priority) {
    return;  // an urgent job has not moved the queue
  } else {
    queue.credit = std::min(queue.credit + 2, credit_max);
    // Memory has no room for a longer front, so each further sender would only sleep again.
    count = queue.is_crowded ? 1 : count;
  }
  queue.turns = std::min(queue.turns + count, sleeper_turns_max);
  go_on();
}

/// The oldest senders of the cluster may sleep on a node on which no job begins.
void SleeperQueues::tick() {
  std::erase_if(queues_, [this](const auto& entry) {
    const Queue& queue = entry.second;
    return queue.first.empty() && !queue.read_until && !queue.is_outdated &&
           entry.first != read_pool_;
  });
  is_ticking_ = !queues_.empty();
  if (!is_ticking_) {
    host_.set_has_sleepers(false);
    rows_ = page_rows;
    return;
  }
  host_.call_after(sleepers_tick, [this] { tick(); });
  for (auto& [pool, queue] : queues_) {
    queue.rests = queue.is_crowded = false;
  }
  for (std::size_t left = probed_pools_max; left > 0; --left) {
    auto next = queues_.upper_bound(last_probed_);
    next = next == queues_.end() ? queues_.begin() : next;
    last_probed_ = next->first;
    next->second.turns = std::max(next->second.turns, 1U);
  }
  go_on();
}

void SleeperQueues::go_on() {
  for (auto& [pool, queue] : queues_) {
    wake(queue);
    const bool runs_short = queue.read_until && queue.first.size() < rows_ / 2;
    if (!is_asking_ && !queue.rests && (queue.is_outdated || runs_short)) {
      read(pool, queue);
    }
  }
  if (!is_asking_ && (search_ || std::exchange(wants_search_, false))) {
    search(search_.value_or(MarkRow{}));
  }
}

void SleeperQueues::wake(Queue& queue) {
  while (queue.turns > 0 && !queue.first.empty() && !is_pausing_) {
    if (host_.is_backed_up()) {
      is_pausing_ = true;
      host_.call_after(sleepers_pause, [this] {
        is_pausing_ = false;
        go_on();
      });
      return;
    }
    queue.last_woken = std::move(queue.first.extract(queue.first.begin()).value());
    const std::string& sender = queue.last_woken.sender;
    if (mark_at(queue.last_woken).count == 1 ? host_.wake_for_one_job(sender)
                                             : host_.wake(sender)) {
      --queue.turns;
    } else {
      // A sender tells of its sleep a moment before it has ended.
      host_.call_after(sleepers_pause, [this, name = sender] { host_.wake(name); });
    }
  }
  if (queue.first.empty() && !queue.read_until) {
    queue.turns = 0;
  }
}

void SleeperQueues::ask(base::MarkQuery query, std::function<void(const base::MarkPage&)> use) {
  is_asking_ = true;
  const auto end = [this] {
    is_asking_ = false;
    read_pool_.clear();
    fallen_.clear();
    go_on();
  };
  host_.list_marks(std::move(query),
                   [this, end, asked_at = clock_.now(), use = std::move(use)](const Page& page) {
                     if (!page.ok()) {
                       host_.call_after(sleepers_tick, end);
                       return;
                     }
                     // One slow answer does not prove that the store is slow.
                     const base::Duration time = clock_.now() - asked_at;
                     if (std::min(std::exchange(query_time_, time), time) >= slow_marks_query) {
                       rows_ = std::min(2 * rows_, slow_page_rows);
                     }
                     use(page.value());
                     end();
                   });
}

/// Reads only the first marks of each pool.
void SleeperQueues::search(const MarkRow& after) {
  search_ = after;
  ask({.after = after, .count_max = searched_rows}, [this](const base::MarkPage& page) {
    search_ = page.next;
    for (const MarkRow& row : page.rows) {
      const QueueMark mark = mark_at(row);
      if (actors::QueueMarks::has_place(mark)) {
        queue_of(mark.pool).is_outdated = true;
      }
      if (search_) {
        const std::string waiting = QueueMark::prefix_of(mark.pool, JobState::waiting);
        const MarkRow next{row.key < waiting ? waiting : QueueMark::prefix_of(mark.pool) + '~'};
        search_ = std::max(*search_, next);
      }
    }
  });
}

void SleeperQueues::read(const std::string& pool, Queue& queue) {
  read_pool_ = pool;
  ask({.prefix = QueueMark::prefix_of(pool, JobState::waiting),
       .after = queue.is_outdated ? MarkRow{} : queue.read_until.value_or(MarkRow{}),
       .count_max = rows_},
      [this, &queue, until = queue.read_until](const base::MarkPage& page) {
        if (std::exchange(queue.is_outdated, false)) {
          queue.first.clear();
        } else if (queue.read_until != until) {
          return;  // it was trimmed meanwhile, so this page would leave a gap
        }
        take(queue, page);
      });
}

void SleeperQueues::take(Queue& queue, const base::MarkPage& page) {
  const std::size_t before = queue.first.size();
  queue.read_until = page.next;
  for (const MarkRow& row : page.rows) {
    if (!actors::QueueMarks::has_place(mark_at(row))) {
      queue.read_until.reset();
      break;
    }
    if (host_.adopts(row.sender)) {
      queue.first.insert(queue.first.end(), row);
    }
  }
  // The senders may all belong to other nodes.
  queue.rests = queue.first.size() == before;
  queue.first.insert(fallen_.begin(),
                     queue.read_until ? fallen_.upper_bound(*queue.read_until) : fallen_.end());
  trim(queue);
}

}  // namespace troupe::node
