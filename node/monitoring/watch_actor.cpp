#include "node/monitoring/watch_actor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <ranges>
#include <tuple>
#include <utility>

#include "node/monitoring/pool_health.hpp"
#include "node/monitoring/queues.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration node_answer_time = std::chrono::milliseconds{800};
constexpr base::Duration fresh_sum_wait_max = std::chrono::milliseconds{500};
constexpr base::Duration fresh_sum_poll_interval = std::chrono::milliseconds{1};
constexpr int work_load_rounds_max = 2;
constexpr base::Duration walk_interval = std::chrono::seconds{1};
constexpr base::Duration events_interval = std::chrono::milliseconds{500};
constexpr std::uint32_t top_actors_default = 20;
constexpr std::uint32_t running_jobs_default = 100;

[[noreturn]] void refuse_argument(const std::string& text) {
  throw actors::Refusal{"invalid_argument: " + text, base::Errc::invalid_argument};
}

/// A cursor has this, a number and a comma for each node.
std::string cursor_key(const base::NodeId& node) {
  return fmt::format("{:08x}:", base::fnv1a(node.text()));
}

std::string place_in(const std::string& cursor, const base::NodeId& node) {
  const std::string key = cursor_key(node);
  const std::size_t at = cursor.find(key);
  return at == std::string::npos
             ? "0"
             : cursor.substr(at + key.size(), cursor.find(',', at) - at - key.size());
}

// How the replies of several nodes become one.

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

bool is_top_order(const std::string& by) {
  return by.empty() || by == "busy" || by == "mailbox" || by == "waiting" || by == "failures";
}

/// Adds up the rows of each kind and of each actor, and keeps those that `wanted` asks for.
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

/// Leaves out the newest point until all nodes have it.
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

}  // namespace

template <class Request>
actors::Task<std::vector<typename Request::Reply>> WatchActor::ask_nodes(
    Request request, std::vector<std::string>& unanswered) {
  request.here = true;
  const std::vector<NodeWatch::Peer> peers = watch_.peers();
  std::vector<actors::Ask<typename Request::Reply>> asks;
  asks.reserve(peers.size());
  for (const NodeWatch::Peer& peer : peers) {
    asks.push_back(actors::ActorRef<Protocol>{peer.control}.ask(request, node_answer_time));
  }
  std::vector<typename Request::Reply> replies;
  for (std::size_t i = 0; i < peers.size(); ++i) {
    auto told = co_await std::move(asks[i]);
    if (told.ok()) {
      replies.push_back(std::move(told).value());
    } else {
      unanswered.push_back(peers[i].node.name);
    }
  }
  co_return replies;
}

actors::Task<control::TopReply> WatchActor::on(control::Top request) {
  if (!is_top_order(request.by)) {
    refuse_argument("cannot order by '" + request.by + "': use busy, mailbox, waiting or failures");
  }
  request.limit = request.limit == 0 ? top_actors_default
                                     : std::min<std::uint32_t>(request.limit, top_actors_max);
  std::vector<control::TopReply> parts;
  std::vector<std::string> unanswered;
  if (request.here) {
    if (now() >= next_walk_) {
      next_walk_ = now() + walk_interval;
      queues_ = co_await walk_queues(system());
    }
    parts.push_back(watch_.load(queues_));
  } else {
    parts = co_await ask_nodes(request, unanswered);
  }
  control::TopReply reply = merge_top(parts, request);
  reply.unanswered = std::move(unanswered);
  co_return reply;
}

actors::Task<control::EventsReply> WatchActor::collect_events(control::Events request) {
  const std::vector<NodeWatch::Peer> peers = watch_.peers();
  std::vector<actors::Ask<control::EventsReply>> asks;
  for (const NodeWatch::Peer& peer : peers) {
    const control::Events part{place_in(request.after, peer.node), request.actor, 0, true};
    asks.push_back(actors::ActorRef<Protocol>{peer.control}.ask(part, node_answer_time));
  }
  control::EventsReply reply;
  for (std::size_t i = 0; i < peers.size(); ++i) {
    const base::NodeId& node = peers[i].node;
    auto told = co_await std::move(asks[i]);
    reply.next += cursor_key(node) + (told.ok() ? told->next : place_in(request.after, node)) + ",";
    if (told.ok()) {
      std::ranges::move(told.value().events, std::back_inserter(reply.events));
    } else {
      reply.unanswered.push_back(node.name);
    }
  }
  sort_events(reply.events, unix_ms(wall_now()));
  co_return reply;
}

actors::Task<control::EventsReply> WatchActor::on(control::Events request) {
  if (request.here) {
    co_return watch_.events(request);
  }
  const base::TimePoint until =
      now() + std::chrono::milliseconds{std::min(request.wait_ms, control::wait_ms_max)};
  for (;;) {
    control::EventsReply reply = co_await collect_events(request);
    if (!reply.events.empty() || now() >= until) {
      co_return reply;
    }
    request.after = reply.next;
    co_await delay(std::min(events_interval, until - now()));
  }
}

actors::Task<control::HistoryReply> WatchActor::on(control::History request) {
  if (request.here) {
    co_return watch_.history();
  }
  std::vector<std::string> unanswered;
  control::HistoryReply reply = merge_history(co_await ask_nodes(request, unanswered));
  reply.unanswered = std::move(unanswered);
  co_return reply;
}

actors::Task<control::SpansReply> WatchActor::on(control::Spans request) {
  const auto trace = base::trace_of_caller("00-" + request.trace + "-0000000000000001-01");
  if (!trace) {
    refuse_argument("the id of a trace has 32 hexadecimal digits in lower case");
  }
  if (request.here) {
    co_return watch_.spans(*trace);
  }
  control::SpansReply reply;
  auto parts = co_await ask_nodes(request, reply.unanswered);
  for (control::SpansReply& part : parts) {
    std::ranges::move(part.spans, std::back_inserter(reply.spans));
    reply.has_more = reply.has_more || part.has_more;
  }
  std::ranges::stable_sort(reply.spans, {}, &control::SpanRow::arrived_unix_ns);
  co_return reply;
}

actors::Task<control::WorkLoadReply> WatchActor::on(SumMarks /*unused*/) {
  QueueCounts& counts = watch_.queue_counts();
  const base::TimePoint until = now() + fresh_sum_wait_max;
  for (const std::uint64_t sum = counts.next_sum(); counts.pursue(sum) && now() < until;) {
    co_await delay(fresh_sum_poll_interval);
  }
  co_return counts.read().load(wall_now());
}

actors::Task<control::WorkLoadReply> WatchActor::count_awake_work(std::string receiver) {
  std::vector<std::string> unanswered;
  auto asking = ask_nodes(control::WorkLoad{.receiver = std::move(receiver)}, unanswered);
  const auto parts = co_await std::move(asking);
  control::WorkLoadReply reply = merge_work_loads(parts);
  for (const control::WorkLoadReply& part : parts) {
    reply.partial.insert(reply.partial.end(), part.partial.begin(), part.partial.end());
  }
  for (const std::string& node : unanswered) {
    reply.partial.push_back({"node", node + " did not answer"});
  }
  reply.unanswered = std::move(unanswered);
  co_return reply;
}

/// One answer counts, so no mark counts twice while the members disagree about who is in charge.
actors::Task<control::WorkLoadReply> WatchActor::count_marked_jobs(
    std::vector<std::string> unanswered) {
  const std::optional<NodeWatch::Peer> counter = watch_.counter();
  if (counter && counter->node != system().node() &&
      std::ranges::count(unanswered, counter->node.name) == 0) {
    auto asking = actors::ActorRef<Protocol>{counter->control}.ask(SumMarks{}, node_answer_time);
    auto told = co_await std::move(asking);
    if (told.ok()) {
      co_return std::move(told).value();
    }
  }
  auto summing = on(SumMarks{});
  co_return co_await std::move(summing);
}

actors::Task<control::WorkLoadReply> WatchActor::on(control::WorkLoad request) {
  if (request.here) {
    const auto workers = co_await watch_.count_workers();
    control::WorkLoadReply own = own_work_load(system(), workers, request.receiver);
    // A sender that another node has handed over is in no count until it starts here.
    if (watch_.is_paused()) {
      own.partial.push_back(
          {"takeover", system().node().name + " pauses, so it starts no senders"});
    }
    co_return own;
  }
  control::WorkLoadReply awake = co_await count_awake_work(request.receiver);
  control::WorkLoadReply marked;
  const base::TimePoint until = now() + fresh_sum_wait_max / 2;
  // A sender that falls asleep between the two counts is in both, and one that wakes is in neither.
  for (int round = 0; round < work_load_rounds_max && watch_.counter(); ++round) {
    marked = co_await count_marked_jobs(awake.unanswered);
    if (!awake.unanswered.empty() || now() >= until) {
      break;
    }
    control::WorkLoadReply again = co_await count_awake_work(request.receiver);
    std::swap(awake, again);
    if (open_jobs(awake) == open_jobs(again)) {
      break;
    }
  }
  control::WorkLoadReply whole = whole_work_load(system(), awake, marked, request.receiver);
  if (request.with_health) {
    const control::RunningJobs question{request.receiver, running_jobs_judged};
    judge_health(whole, co_await on(question));
  }
  co_return whole;
}

actors::Task<control::RunningJobsReply> WatchActor::on(control::RunningJobs request) {
  request.limit =
      request.limit == 0 ? running_jobs_default : std::min(request.limit, control::work_rows_max);
  std::vector<control::RunningJobsReply> parts;
  std::vector<std::string> unanswered;
  if (request.here) {
    parts.push_back(own_running_jobs(system(), request.receiver));
  } else {
    parts = co_await ask_nodes(request, unanswered);
  }
  control::RunningJobsReply reply = merge_running_jobs(std::move(parts), request.limit);
  reply.unanswered = std::move(unanswered);
  co_return reply;
}

actors::Task<std::string> WatchActor::on(NameMessage request) {
  std::string name = watch_.topic_clients().name_of(request.type);
  if (name.empty() && !request.here) {
    std::vector<std::string> unanswered;
    const auto names = co_await ask_nodes(request, unanswered);
    name = names.empty() ? "" : std::ranges::max(names);
  }
  co_return name;
}

}  // namespace troupe::node
