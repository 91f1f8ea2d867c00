#include "node/monitoring/metrics.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cmath>
#include <ctime>
#include <fstream>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/message/readable_types.hpp"
#include "actors/state/attempt_log.hpp"
#include "base/outcome.hpp"
#include "base/text/characters.hpp"
#include "base/text/classic_locale.hpp"

namespace troupe::node {

namespace {

using Label = std::pair<std::string, std::string>;  ///< its name and its value

/// Writes families of metrics in the text format 0.0.4 of Prometheus.
class Families {
 public:
  // Each begins a family. One without labels may get its value at once.
  void gauge(std::string name, std::string_view help, const auto&... only) {
    begin(std::move(name), help, "gauge");
    (value(only), ...);
  }
  void counter(std::string name, std::string_view help, const auto&... only) {
    begin(std::move(name), help, "counter");
    (value(only), ...);
  }
  void histogram(std::string name, std::string_view help) {
    begin(std::move(name), help, "histogram");
  }

  /// Adds a value to the last family. A bool is 0 or 1, and a time counts seconds.
  template <class Number>
    requires std::is_arithmetic_v<Number>
  void value(Number number, const std::vector<Label>& labels = {}) {
    sample("", labels, text_of(static_cast<double>(number)));
  }
  void value(std::chrono::duration<double> time, const std::vector<Label>& labels = {}) {
    value(time.count(), labels);
  }
  /// Adds each value of a map, with its key as a further label.
  void values_by(const std::string& label, const auto& map, std::vector<Label> labels = {}) {
    labels.emplace_back(label, "");
    for (const auto& [key, number] : map) {
      labels.back().second = fmt::to_string(key);
      value(number, labels);
    }
  }
  void value(const base::Histogram& times, std::vector<Label> labels = {}) {
    sample("_count", labels, std::to_string(times.count()));
    sample("_sum", labels, text_of(times.sum_seconds));
    const auto& bounds = base::Histogram::bounds_seconds;
    labels.emplace_back("le", "");
    std::uint64_t within = 0;
    for (std::size_t i = 0; i < times.counts.size(); ++i) {
      within += times.counts[i];
      labels.back().second = i < bounds.size() ? text_of(bounds[i]) : "+Inf";
      sample("_bucket", labels, std::to_string(within));
    }
  }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  static std::string text_of(double number) {
    if (__builtin_isinf(number)) {
      return number < 0 ? "-Inf" : "+Inf";
    }
    return __builtin_isnan(number) ? "Nan" : fmt::format("{:.16g}", number);
  }
  void begin(std::string name, std::string_view help, std::string_view type) {
    family_ = std::move(name);
    text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", family_, help, type);
  }
  void sample(std::string_view suffix, const std::vector<Label>& labels, std::string_view number) {
    text_.append(family_).append(suffix);
    for (const Label& label : labels) {
      text_.append(&label == &labels.front() ? "{" : ",").append(label.first).append("=\"");
      for (const char letter : label.second) {
        if (letter == '\\' || letter == '"' || letter == '\n') {
          text_ += '\\';
        }
        text_ += letter == '\n' ? 'n' : letter;
      }
      text_ += '"';
    }
    text_.append(labels.empty() ? " " : "} ").append(number).append("\n");
  }

  std::string family_;
  std::string text_;
};

void add_node(Families& to, const MetricsSnapshot& from) {
  to.gauge("troupe_info", "Always 1; the labels say what runs.");
  to.value(1.0, {{"cluster", from.cluster}, {"node", from.node}, {"version", from.version}});
  to.gauge("troupe_uptime_seconds", "Time since the node started.", from.uptime);
  to.gauge("troupe_ready", "1 if the node is part of a cluster and takes work.", from.is_ready);
  to.gauge("troupe_condition", "1 while the node has this condition.");
  to.values_by("code", from.conditions);
  to.gauge("troupe_members", "Members of the cluster as this node sees them.");
  to.values_by("state", from.members);
  to.gauge("troupe_names_held", "Names whose actor runs on this node.", from.names_held);
}

void add_actors(Families& to, const MetricsSnapshot& from) {
  to.gauge("troupe_actors", "Actors alive on this node.", from.actors);
  to.gauge("troupe_asks_open", "Requests from this node that wait for their reply.",
           from.open_asks);
  to.gauge("troupe_blocking_calls",
           "Calls of blocking(). An abandoned one keeps its thread, although nobody waits for it.");
  to.value(from.blocking.running, {{"state", "running"}});
  to.value(from.blocking.queued, {{"state", "queued"}});
  to.value(from.blocking.abandoned, {{"state", "abandoned"}});
  to.counter("troupe_messages_sent_total", "Messages that were sent on this node.",
             from.ledger.sent);
  to.counter("troupe_messages_delivered_total",
             "Messages handed to a handler, or to the link towards another node.");
  to.value(from.ledger.delivered);
  to.gauge("troupe_messages_in_flight", "Messages that wait in mailboxes.", from.ledger.in_flight);
  to.counter("troupe_dead_letters_total", "Messages that nobody handled, by reason.");
  for (std::uint8_t i = 0; i < base::outcome_count; ++i) {
    const auto reason = static_cast<base::Outcome>(i);
    if (reason != base::Outcome::accepted) {
      to.value(from.ledger.dead[i], {{"reason", std::string{base::to_string(reason)}}});
    }
  }
}

void add_capacity(Families& to, const CapacityFigures& from) {
  to.gauge("troupe_overloaded", "1 while the node is overloaded by this cause.");
  to.values_by("cause", from.overloads);
  to.counter("troupe_asks_shed_total", "Asks that were not run because of an overload, by cause.");
  to.values_by("cause", from.shed);
  to.gauge("troupe_load", "Actors that run or wait for a worker, for each worker; at most 8.",
           from.load);
  to.gauge("troupe_memory_bound_bytes", "The bound of the node's memory; 0 without one.",
           from.memory_bound);
  to.gauge("troupe_memory_used_bytes", "The memory that counts for the bound; 0 without one.",
           from.memory_used);
  to.counter("troupe_evictions_total", "Actors that slept early, because memory was short.",
             from.evictions);
  to.gauge("troupe_waiting_lists", "Groups of senders that sleep while their work waits.",
           from.waiting_lists);
  to.counter("troupe_moves_by_load_total", "Slots that this node gave away for their load.",
             from.moves_by_load);
  to.counter("troupe_expiry_deletions_total", "Expired batches that were deleted in their sleep.",
             from.expiry_deletions);
  to.counter("troupe_expiry_wakes_total", "Batches that had to be woken for their expiry.",
             from.expiry_wakes);
  to.gauge("troupe_expiry_lag_seconds", "How far the deleting of expired batches is behind.",
           from.expiry_lag_seconds);
}

void add_transit(Families& to, const MetricsSnapshot& from) {
  to.gauge("troupe_transit_limit_bytes", "The node's budget for work in transit.",
           from.transit_limit);
  to.gauge("troupe_transit_used_bytes", "The bytes of that budget that are booked, by use.");
  to.values_by("use", from.transit_bytes);
  to.gauge("troupe_transit_waiting", "Bookings that wait for room in that budget, by use.");
  to.values_by("use", from.transit_waiting);
}

void add_store(Families& to, const MetricsSnapshot& from) {
  to.gauge("troupe_store_waiting", "States of actors that are not stored yet.", from.store_waiting);
  to.gauge("troupe_store_failing_seconds",
           "For how long states could not be stored; 0 if they can.", from.store_failing);
  to.gauge("troupe_store_oldest_seconds", "Age of the oldest request that waits for the store.",
           from.store_oldest);
  to.histogram("troupe_store_commit_seconds", "Time of each commit of states.");
  to.value(from.commits);
  to.counter("troupe_store_losses_total", "How often the database has lost confirmed commits.",
             from.store_losses);
  to.gauge("troupe_deliveries_waiting", "Messages of deliver() in the outboxes of this node.",
           from.deliveries_waiting);
}

void add_kinds(Families& to, const actors::FiguresByKind& kinds) {
  using Figures = actors::KindFigures;
  const auto label = [](actors::KindId id) {
    return Label{"kind", std::string{actors::kind_name(id)}};
  };
  const auto by_kind = [&](auto figure_of) {
    for (const auto& [kind, figures] : kinds) {
      to.value(std::invoke(figure_of, figures), {label(kind)});
    }
  };
  const auto by_reason = [&](Figures::ByOutcome Figures::* counts) {
    for (const auto& [kind, figures] : kinds) {
      for (std::uint8_t i = 1; i < base::outcome_count; ++i) {
        const std::string reason{base::to_string(static_cast<base::Outcome>(i))};
        to.value((figures.*counts)[i], {label(kind), {"reason", reason}});
      }
    }
  };
  to.gauge("troupe_kind_actors", "Actors alive on this node, by kind.");
  by_kind(&Figures::actors);
  to.counter("troupe_messages_total", "Messages that the actors of a kind have handled.");
  by_kind(&Figures::messages);
  to.counter("troupe_busy_seconds_total", "Time on a worker or an own thread, from samples.");
  by_kind(&Figures::busy);
  to.counter("troupe_starts_total", "Actors that were started or woken, without restarts.");
  by_kind(&Figures::starts);
  to.counter("troupe_failures_total", "Crashes of actors.");
  by_kind(&Figures::failures);
  to.counter("troupe_workers_replaced_total", "Processes of workers that were replaced, by cause.");
  for (const auto& [kind, figures] : kinds) {
    to.values_by("cause", figures.replaced, {label(kind)});
  }
  to.counter("troupe_schedule_runs_total", "Attempts of cron schedules, by their outcome.");
  for (const auto& [kind, figures] : kinds) {
    for (std::size_t end = 0; end < figures.schedule_runs.size(); ++end) {
      const std::string outcome{to_string(static_cast<actors::AttemptEnd>(end))};
      to.value(figures.schedule_runs.at(end), {label(kind), {"outcome", outcome}});
    }
  }
  to.counter("troupe_kind_dead_letters_total", "Dead letters, by the kind of their receiver.");
  by_reason(&Figures::dead_letters);
  to.counter("troupe_asks_failed_total", "Asks without reply or refusal, by the asker's kind.");
  by_reason(&Figures::failed_asks);
  to.counter("troupe_http_requests_total", "Requests to the gateway, by the receiver's kind.");
  for (const auto& [kind, figures] : kinds) {
    to.values_by("status", figures.http_requests, {label(kind)});
  }
  to.histogram("troupe_handler_seconds", "Time of handlers until their end, from samples.");
  for (const auto& [kind, figures] : kinds) {
    for (const auto& [type, times] : figures.handlers) {
      to.value(times, {label(kind), {"message", actors::message_name(type)}});
    }
  }
}

void add_counts_quality(Families& to, const MarkFigures& from) {
  to.gauge("troupe_work_counts_node", "1 on the node that counts sleeping and failed jobs.",
           from.is_in_charge);
  to.gauge("troupe_work_counts_age_seconds", "Those counts may lack the changes of this time.",
           static_cast<double>(from.age_ms) / 1e3);
  to.gauge("troupe_work_counts_partial", "1 while an upgrade or the store keeps them incomplete.",
           from.is_partial);
  to.gauge("troupe_work_counts_index_missing", "1 if the store lacks the index for them.",
           from.lacks_index);
}

void add_work(Families& to, const MetricsSnapshot& from) {
  using actors::WorkFigures;
  using base::JobState;
  const auto by_receiver = [&](auto figure_of) {
    for (const WorkFigures& figures : from.work) {
      to.value(std::invoke(figure_of, figures), {{"receiver", base::escaped(figures.receiver)}});
    }
  };
  const auto marked = [&](const WorkFigures& of) {
    const auto at = from.marks.by_receiver.find(of.receiver);
    return at == from.marks.by_receiver.end() ? control::ReceiverLoad{} : at->second;
  };
  const auto by_pool = [&](auto figure_of) {
    for (const WorkFigures& figures : from.work) {
      if (figures.gets_jobs) {
        to.value(figure_of(figures), {{"receiver", base::escaped(figures.receiver)}});
      }
    }
  };
  to.gauge("troupe_work_waiting", "Jobs and deliveries that wait. Sum it over all nodes.");
  by_receiver([&](auto& of) { return of.count(JobState::waiting) + marked(of).waiting; });
  to.gauge("troupe_work_running", "Jobs of this node's senders that a worker has begun.");
  by_receiver([](auto& of) { return of.count(JobState::running); });
  to.gauge("troupe_work_failing", "Jobs and deliveries that have failed, and will be tried again.");
  by_receiver([&](auto& of) { return of.count(JobState::failing) + marked(of).failing; });
  to.gauge("troupe_work_paused", "Jobs of paused batches that do not run.");
  by_receiver([&](auto& of) { return of.count(JobState::paused) + marked(of).paused; });
  to.gauge("troupe_work_scheduled", "Jobs whose delay is not over.");
  by_pool([&](auto& of) { return of.jobs_in(JobState::scheduled) + marked(of).scheduled; });
  to.gauge("troupe_work_blocked", "Jobs that wait for other batches.");
  by_pool([&](auto& of) {
    return of.jobs_in(JobState::blocked) + of.jobs_in(JobState::behind_failure) +
           marked(of).blocked;
  });
  to.gauge("troupe_work_behind_failure", "Blocked jobs that cannot begin until an operator acts.");
  by_pool(
      [&](auto& of) { return of.jobs_in(JobState::behind_failure) + marked(of).behind_failure; });
  to.gauge("troupe_work_failed", "Stored jobs that have failed for good, and are not accepted.");
  by_pool([&](auto& of) { return marked(of).failed; });
  to.gauge("troupe_pool_paused", "1 for each pool or pattern that an operator has paused.");
  actors::PoolRules rules;
  rules.set(from.rules);
  std::map<std::string, bool> pauses;
  for (const auto& [pool, rule] : from.rules) {
    pauses[pool] = rules.is_paused(pool);
  }
  for (const WorkFigures& figures : from.work) {
    if (figures.gets_jobs) {
      pauses[figures.receiver] = rules.is_paused(figures.receiver);
    }
  }
  for (const auto& [pool, is_paused] : pauses) {
    to.value(is_paused, {{"receiver", base::escaped(pool)}});
  }
  to.gauge("troupe_work_oldest_seconds", "Age of the oldest job or delivery; 0 without one.");
  const std::int64_t now_ms = from.time.time_since_epoch() / std::chrono::milliseconds{1};
  by_receiver([&](auto& of) {
    return static_cast<double>(std::max(of.oldest_ms(now_ms), marked(of).oldest_ms)) / 1e3;
  });
  to.gauge("troupe_work_oldest_waiting_seconds", "Longest wait of a job that could begin.");
  by_pool([&](auto& of) {
    return static_cast<double>(std::max(of.waiting_ms(now_ms), marked(of).oldest_waiting_ms)) / 1e3;
  });
  add_counts_quality(to, from.marks);
  to.counter("troupe_work_failed_attempts_total", "Attempts of jobs and deliveries that failed.");
  by_receiver(&WorkFigures::failed_attempts);
  to.counter("troupe_work_given_up_total", "Jobs of deliver() without attempts or time left.");
  by_receiver(&WorkFigures::given_up);
  to.counter("troupe_work_ended_total", "Jobs and deliveries that have ended, by their outcome.");
  for (const WorkFigures& figures : from.work) {
    for (std::size_t i = 0; i < figures.by_outcome.size(); ++i) {
      to.value(figures.by_outcome.at(i),
               {{"receiver", base::escaped(figures.receiver)},
                {"outcome", std::string{actors::work_outcome_names.at(i)}}});
    }
  }
}

/// These series exist only while there is something to tell.
void add_troubles(Families& to, const MetricsSnapshot& from) {
  const auto by_receiver = [&](base::Duration SilenceFigures::* time) {
    for (const auto& [pool, figures] : from.silences) {
      to.value(figures.*time, {{"receiver", base::escaped(pool)}});
    }
  };
  to.gauge("troupe_work_quiet_seconds", "Longest time without progress or output of a job here.");
  by_receiver(&SilenceFigures::quiet);
  to.gauge("troupe_work_idle_seconds", "The same while its child processes did not compute.");
  by_receiver(&SilenceFigures::idle);
  to.gauge("troupe_pool_quarantined", "1 for a node or worker that fails the jobs of a pool.");
  constexpr std::size_t sites_max = 100;
  std::size_t count = 0;
  for (const auto& [pool, sites] : from.quarantined) {
    for (auto site = sites.begin(); site != sites.end() && count++ < sites_max; ++site) {
      to.value(1.0, {{"receiver", base::escaped(pool)}, {"site", base::escaped(*site)}});
    }
  }
  to.gauge("troupe_schedule_trouble", "1 for a schedule of a client that needs a person.");
  for (const TroubledSchedule& schedule : from.schedules) {
    to.value(1.0,
             {{"schedule", base::escaped(schedule.name)},
              {"receiver", base::escaped(actors::WorkCounters::group_of(schedule.receiver, true))},
              {"trouble", schedule.trouble}});
  }
}

void add_process(Families& to, const MetricsSnapshot& from) {
  to.gauge("troupe_process_resident_memory_bytes", "Memory of the process that is in RAM.",
           from.process.resident_bytes);
  to.counter("troupe_process_cpu_seconds_total", "Processor time of the process.",
             from.process.cpu_seconds);
  to.counter("troupe_spans_dropped_total", "Spans that did not reach the collector.",
             from.spans_dropped);
  for (const auto& [name, series] : from.own) {
    to.counter(name, "Counted by the program.");
    for (const auto& [labels, count] : series) {
      to.value(count, std::vector<Label>(labels.begin(), labels.end()));
    }
  }
}

void add_transport(Families& to, const transport::TransportCounters& from) {
  const auto add = [&to](const std::string& name, std::string_view help, auto figure) {
    to.counter("troupe_transport_" + name + "_total", help, figure);
  };
  add("frames_sent", "Frames written to other nodes, without repetitions.", from.frames_sent);
  add("frames_received", "Frames that arrived.", from.frames_received);
  add("sent_bytes", "Bytes of the frames written.", from.bytes_sent);
  add("received_bytes", "Bytes of the frames that arrived.", from.bytes_received);
  add("records_sent", "Records (messages, replies, notices) inside sent frames.",
      from.records_sent);
  add("records_received", "Records inside received frames.", from.records_received);
  add("records_undelivered", "Records whose peer was lost before it acknowledged them.",
      from.records_undelivered);
  add("frames_resent", "Frames written again after a broken connection.", from.frames_resent);
  add("frames_duplicate", "Frames that arrived again and were dropped.", from.frames_duplicate);
  add("frames_after_gap", "Frames dropped because an earlier one was missing.",
      from.frames_after_gap);
  add("frames_stale", "Frames of another session, dropped.", from.frames_stale);
  add("frames_malformed", "Frames that do not follow the protocol, dropped.",
      from.frames_malformed);
  add("connections_refused", "Connections refused: another cluster, version or secret.",
      from.connections_refused);
  add("spins", "Waits for the sockets that began with a spin.", from.spins);
  add("spins_missed", "Spins after which the worker had to sleep.", from.spins_missed);
  add("spin_seconds", "Time that idle workers have spun.", from.spin_time);
}

}  // namespace

ProcessUsage process_usage() {
  std::uint64_t mapped_pages = 0;
  std::uint64_t resident_pages = 0;
  base::classic_stream<std::ifstream>("/proc/self/statm") >> mapped_pages >> resident_pages;
  return {resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)),
          static_cast<double>(std::clock()) / CLOCKS_PER_SEC};
}

std::string metrics_text(const MetricsSnapshot& snapshot) {
  Families families;
  add_node(families, snapshot);
  add_actors(families, snapshot);
  add_kinds(families, snapshot.kinds);
  add_process(families, snapshot);
  add_store(families, snapshot);
  add_capacity(families, snapshot.capacity);
  add_transit(families, snapshot);
  add_work(families, snapshot);
  add_troubles(families, snapshot);
  add_transport(families, snapshot.transport);
  return families.text();
}

}  // namespace troupe::node
