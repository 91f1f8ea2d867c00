#include "node/monitoring/node_watch.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "actors/jobs/run_tracker.hpp"
#include "actors/system/observer.hpp"
#include "base/log.hpp"
#include "base/text/characters.hpp"
#include "node/monitoring/watch_actor.hpp"

namespace troupe::node {

namespace {

/// For each `what`.
constexpr std::size_t lines_a_second_max = 5;
constexpr std::uint32_t waiting_requests_max = 10'000;
constexpr std::size_t spans_a_reply_max = 2'000;

std::string incident_text(const actors::Incident& incident) {
  const bool has_both = !incident.reason.empty() && !incident.text.empty();
  return base::escaped(incident.reason + (has_both ? ": " : "") + incident.text, "\n\t");
}

/// `filter` is empty, a name, a prefix that ends in "/" or "*", a kind, or a `what`.
bool is_selected(const actors::Incident& incident, std::string_view filter) {
  const bool is_prefix = filter.ends_with('/') || filter.ends_with('*');
  const std::string_view prefix = filter.substr(0, filter.size() - (filter.ends_with('*') ? 1 : 0));
  const auto fits = [&](std::string_view name) {
    return is_prefix ? name.starts_with(prefix) : name == filter;
  };
  return filter.empty() || filter == incident.what || fits(incident.actor) ||
         fits(incident.sender) || fits(incident.kind);
}

}  // namespace

NodeWatch::NodeWatch(Parts parts)
    : parts_(std::move(parts)),
      observer_(parts_.system.core().observer()),
      hidden_{actors::kind_id("ControlActor"), actors::kind_id("WorkActor"),
              actors::actor_type<WatchActor>().kind},
      sampler_(parts_.system, parts_.workers),
      topic_clients_(parts_.system, parts_.topics),
      queue_counts_(std::make_shared<QueueCounts>(
          parts_.system.clock(), QueueCounts::Host{parts_.store, [this] {
                                                     return observer_.work().are_marks_partial();
                                                   }})) {}

void NodeWatch::follow_marks(bool acts, std::uint64_t view_version) {
  has_acted_ = has_acted_ || acts;
  is_paused_ = has_acted_ && !acts;
  const std::optional<Peer> in_charge = counter();
  const bool is_here = in_charge && in_charge->node == parts_.system.node();
  const std::uint64_t changes = observer_.work().mark_changes();
  const bool has_changed = std::exchange(told_mark_changes_, changes) != changes;
  // A node that has gone could not tell of its last changes.
  if (std::exchange(counted_view_, view_version) != view_version || has_changed) {
    queue_counts_->note_change();
  }
  if (has_changed && in_charge && !is_here) {
    (void)actors::ActorRef<actors::Protocol<MarksChanged>>{in_charge->control}.tell(MarksChanged{});
  }
  queue_counts_->tick(acts && is_here && parts_.store() != nullptr);
}

void NodeWatch::begin_second() {
  parts_.system.core().ledger().begin_second();
  sampler_.begin_second();
  parts_.name_pools();
  observer_.work().note_time(parts_.system.clock().now());
  parts_.system.core().runs().sample_progress();
  rates_.add(read(), unix_ms(parts_.system.clock().wall_now()));
  topic_clients_.drop_unused();
  if (base::Log::enabled(base::LogLevel::info)) {
    log_events();
  }
}

LoadRates::Reading NodeWatch::read() const {
  LoadRates::Reading reading{parts_.system.clock().now(), observer_.figures(), parts_.commits()};
  for (const actors::KindId kind : hidden_) {
    reading.kinds.erase(kind);
  }
  return reading;
}

void NodeWatch::log_events() const {
  for (const auto& group : observer_.events().take_for_log(lines_a_second_max)) {
    const actors::Incident& incident = group.incident;
    if (incident.what != "condition" && incident.what != "node") {  // they have lines of their own
      base::Log::write(base::LogLevel::info, "events", incident.what,
                       {{"actor", incident.actor},
                        {"kind", incident.kind},
                        {"type", incident.message},
                        {"sender", incident.sender},
                        {"job", incident.job},
                        {"count", std::to_string(group.count)},
                        {"text", incident_text(incident)}});
    }
  }
}

actors::AnyRef NodeWatch::service() {
  if (!service_ || !parts_.system.activation_of(service_.id())) {
    const actors::SpawnOptions options{.name = "system/watch",
                                       .tasks_max = waiting_requests_max,
                                       .scheduler = &parts_.cluster_thread};
    service_ = parts_.system.spawn<WatchActor>(options, this).value_or({});
  }
  return service_;
}

control::TopReply NodeWatch::load(std::vector<control::ActorLoad> queues) const {
  const base::Clock& clock = parts_.system.clock();
  control::TopReply load = rates_.until(read());
  load.actors = std::move(queues);
  const double seconds = rates_.seconds_until(clock.now());
  for (const BusySampler::Busy& busy : sampler_.recent()) {
    const auto running = parts_.system.activation_of(busy.actor);
    load.actors.push_back({.name = busy.name,
                           .kind = std::string{actors::kind_name(busy.kind)},
                           .busy = std::chrono::duration<double>(busy.time).count() / seconds,
                           .mailbox = running ? running.mailbox().messages : 0});
  }
  const std::int64_t now_ms = unix_ms(clock.wall_now());
  for (const auto& group : observer_.events().since(0)) {
    if (group.incident.what == "failure" && now_ms - unix_ms(group.last) < recent_ms) {
      load.actors.push_back({.name = group.incident.actor,
                             .kind = std::string{group.incident.kind},
                             .failures = group.count,
                             .note = "fails: " + incident_text(group.incident)});
    }
  }
  for (const actors::KindId kind : hidden_) {
    std::erase_if(load.actors,
                  [&](const auto& row) { return row.kind == actors::kind_name(kind); });
  }
  for (control::ActorLoad& row : load.actors) {
    row.node = parts_.system.node().name;
    row.kind = actors::shown_kind(row.kind, row.name);
  }
  return load;
}

control::HistoryReply NodeWatch::history() const {
  return {{rates_.history().begin(), rates_.history().end()}};
}

control::EventsReply NodeWatch::events(const control::Events& request) const {
  std::uint64_t change = 0;
  std::from_chars(request.after.data(), request.after.data() + request.after.size(), change);
  control::EventsReply reply;
  for (const auto& group : observer_.events().since(change)) {
    change = std::max(change, group.change);
    const actors::Incident& incident = group.incident;
    if (is_selected(incident, request.actor)) {
      reply.events.push_back({parts_.system.node().name, group.id, std::string{incident.what},
                              incident.actor, std::string{incident.kind}, incident.message,
                              incident.sender, incident_text(incident), group.count,
                              unix_ms(group.first), unix_ms(group.last), incident.job});
    }
  }
  reply.next = std::to_string(change);
  return reply;
}

control::SpansReply NodeWatch::spans(const base::TraceContext& trace) const {
  const auto ms = [](base::Duration time) {
    return std::chrono::duration<double, std::milli>(time).count();
  };
  std::vector<actors::Span> spans = observer_.spans().of_trace(trace);
  std::ranges::stable_sort(spans, {}, [](const actors::Span& span) { return span.context.depth; });
  control::SpansReply reply{.has_more = spans.size() > spans_a_reply_max};
  spans.resize(std::min(spans.size(), spans_a_reply_max));
  for (const actors::Span& span : spans) {
    reply.spans.push_back({fmt::format("{:016x}", span.context.span),
                           fmt::format("{:016x}", span.parent), parts_.system.node().name,
                           span.actor, span.message, span.arrived.time_since_epoch().count(),
                           ms(span.in_mailbox), ms(span.in_handler), ms(span.in_store),
                           base::escaped(span.failure), span.job, span.attempt});
  }
  return reply;
}

}  // namespace troupe::node
