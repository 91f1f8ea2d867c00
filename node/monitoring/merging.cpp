#include "node/monitoring/merging.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <tuple>

namespace troupe::node {

namespace {

void add_kind_load(control::KindLoad& sum, const control::KindLoad& row) {
  sum.kind = row.kind;
  sum.actors += row.actors;
  sum.messages_per_second += row.messages_per_second;
  sum.busy += row.busy;
  sum.p99_ms = std::max(sum.p99_ms, row.p99_ms);
  sum.failures_per_second += row.failures_per_second;
  sum.lost_per_second += row.lost_per_second;
}

void add_actor_load(control::ActorLoad& sum, const control::ActorLoad& row) {
  sum.busy += row.busy;
  sum.mailbox = std::max(sum.mailbox, row.mailbox);
  sum.failures += row.failures;
  if (row.waiting_ms > sum.waiting_ms) {
    sum.waiting_ms = row.waiting_ms;
    sum.waits_for = row.waits_for;
  }
  if (sum.note.empty()) {
    sum.note = row.note;
  }
}

double figure_of(const control::ActorLoad& row, const std::string& by) {
  return by == "mailbox"    ? static_cast<double>(row.mailbox)
         : by == "waiting"  ? static_cast<double>(row.waiting_ms + 1)
         : by == "failures" ? static_cast<double>(row.failures)
                            : row.busy;
}

void note_waits(std::vector<control::ActorLoad>& rows) {
  std::map<std::string, std::string> waiters;
  for (const control::ActorLoad& row : rows) {
    waiters.emplace(row.waits_for, row.name);
  }
  for (control::ActorLoad& row : rows) {
    if (row.note.empty() && !row.waits_for.empty()) {
      row.note = "waits for " + row.waits_for;
    } else if (row.note.empty() && waiters.contains(row.name)) {
      row.note = waiters[row.name] + " waits for it";
    }
  }
}

}  // namespace

bool is_top_order(const std::string& by) {
  return by.empty() || by == "busy" || by == "mailbox" || by == "waiting" || by == "failures";
}

control::TopReply merge_top(const std::vector<control::TopReply>& parts,
                            const control::Top& wanted) {
  control::TopReply all;
  std::map<std::string, control::KindLoad> kinds;
  std::map<std::pair<std::string, std::string>, std::size_t> indexes;
  for (const control::TopReply& part : parts) {
    all.commit_ms = std::max(all.commit_ms, part.commit_ms);
    for (const control::KindLoad& row : part.kinds) {
      add_kind_load(kinds[row.kind], row);
    }
    for (const control::ActorLoad& row : part.actors) {
      const auto [found_at, is_new] = indexes.try_emplace({row.name, row.node}, all.actors.size());
      if (is_new) {
        all.actors.push_back(row);
      } else {
        add_actor_load(all.actors[found_at->second], row);
      }
    }
  }
  for (auto& [kind, row] : kinds) {
    if (wanted.kind.empty() || kind == wanted.kind) {
      all.kinds.push_back(std::move(row));
    }
  }
  std::ranges::stable_sort(all.kinds, std::greater{}, [](const control::KindLoad& row) {
    return std::tuple{row.busy, row.messages_per_second, row.actors};
  });
  note_waits(all.actors);
  const bool shows_all = wanted.by.empty() || wanted.by == "busy";
  std::erase_if(all.actors, [&](const control::ActorLoad& row) {
    return (!wanted.kind.empty() && row.kind != wanted.kind) ||
           (!shows_all && figure_of(row, wanted.by) == 0);
  });
  std::ranges::stable_sort(all.actors, std::greater{}, [&](const control::ActorLoad& row) {
    return std::tuple{figure_of(row, wanted.by), row.failures, row.mailbox, row.waiting_ms};
  });
  all.actors.resize(std::min<std::size_t>(all.actors.size(), wanted.limit));
  return all;
}

control::HistoryReply merge_history(const std::vector<control::HistoryReply>& parts) {
  std::map<std::int64_t, control::HistoryPoint> points;
  for (const control::HistoryReply& part : parts) {
    for (const control::HistoryPoint& point : part.points) {
      control::HistoryPoint& sum = points[point.unix_ms];
      sum.unix_ms = point.unix_ms;
      sum.messages_per_second += point.messages_per_second;
      sum.failures_per_second += point.failures_per_second;
      sum.lost_per_second += point.lost_per_second;
      sum.busy += point.busy;
      sum.commit_ms = std::max(sum.commit_ms, point.commit_ms);
      sum.actors += point.actors;
    }
  }
  control::HistoryReply all{std::ranges::to<std::vector>(std::views::values(points))};
  if (std::ranges::any_of(parts, [&](const control::HistoryReply& part) {
        return !part.points.empty() && part.points.back().unix_ms < all.points.back().unix_ms;
      })) {
    all.points.pop_back();
  }
  return all;
}

void sort_events(std::vector<control::EventRow>& events, std::int64_t now_unix_ms) {
  std::ranges::stable_sort(events, std::greater{}, [&](const control::EventRow& row) {
    const bool is_recent = now_unix_ms - row.last_unix_ms < recent_ms;
    return std::tuple{is_recent && row.what == "condition", is_recent ? row.count : 0,
                      row.last_unix_ms};
  });
}

}  // namespace troupe::node
