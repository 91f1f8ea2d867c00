#include "actors/system/observer.hpp"

#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/runtime_requests.hpp"
#include "actors/system/system_core.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

/// Reads the first field of a JobOffer, and no reference.
struct OfferedJob {
  StoredDelivery job;
  TROUPE_MESSAGE(OfferedJob, job)
};

}  // namespace

std::uint32_t content_type(const MessageBlock& message) {
  auto& block = const_cast<MessageBlock&>(message);  // value_in() only copies
  std::uint32_t inner = 0;
  if (block.type_id == message_type<StoredDelivery>.id) {
    inner = value_in<StoredDelivery>(block).value_or({}).type_id;
  } else if (block.type_id == message_type<UrgentDelivery>.id) {
    inner = value_in<UrgentDelivery>(block).value_or({}).delivery.type_id;
  } else if (block.type_id == message_type<JobOffer>.id) {
    inner = value_in<OfferedJob>(block).value_or({}).job.type_id;
  }
  return inner != 0 ? inner : block.type_id;
}

std::string content_name(const MessageBlock& message) {
  const std::uint32_t type = content_type(message);
  return message.type != nullptr && type == message.type_id ? std::string{message.type->name}
                                                            : message_name(type);
}

std::string receiver_behind(MessageSink& sink) {
  if (!sink.exists() || sink.local_cell() != nullptr) {
    return {};
  }
  ActorAddress address = sink.address_of({});
  return address.node.name.empty() ? std::move(address.name) : "(on " + address.node.name + ")";
}

std::string_view shown_kind(std::string_view kind, std::string_view actor) {
  const KindId hosted = kind == "Pool" ? kind_of_name(actor) : other_kind;
  return hosted != other_kind ? kind_name(hosted) : kind;
}

void warn_about_job(const detail::JobState* job, std::string_view part, std::string_view text) {
  if (base::Log::enabled(base::LogLevel::warn)) {
    base::Log::write(base::LogLevel::warn, part, text,
                     {{"job", job != nullptr ? std::string_view{job->id} : ""},
                      {"attempt", job != nullptr ? std::to_string(job->attempt) : ""}});
  }
}

void Observer::note(const ActorCell& cell, Incident incident) {
  incident.actor = label_of(cell);
  incident.kind = shown_kind(kind_name(cell.kind()), incident.actor);
  events_.add(std::move(incident));
}

void Observer::note_failure(const ActorCell& cell, std::uint32_t message_type,
                            const std::string& text, const detail::JobState* job) {
  // Its sender reports a time limit, and a cancel is no failure.
  if (job != nullptr && !job->id.empty() && job->stop.stop_requested()) {
    return;
  }
  auto& failed = const_cast<ActorCell&>(cell);  // it has its parts already
  const bool is_start = message_type == 0 && failed.parts().failed_starts > 0;
  note(cell, {.what = "failure",
              .message = message_type != 0 ? message_name(message_type) : "",
              .reason = is_start ? "start" : "",
              .text = text,
              .job = job != nullptr ? job->id : ""});
  const base::MutexLock lock{mutex_};
  ++figures_[cell.kind()].failures;
}

void Observer::note_start(KindId kind) {
  last_starts_[kind].store(system_.clock().coarse_now().time_since_epoch().count() + 1,
                           std::memory_order_relaxed);
}

std::optional<base::TimePoint> Observer::last_start(KindId kind) const {
  const base::Duration::rep ticks = last_starts_[kind].load(std::memory_order_relaxed);
  return ticks != 0 ? std::optional{base::TimePoint{base::Duration{ticks - 1}}} : std::nullopt;
}

bool Observer::has_room_in_log(KindId kind, std::string_view what) {
  constexpr std::uint32_t lines_max = 20;
  const base::TimePoint now = system_.clock().now();
  const base::MutexLock lock{mutex_};
  LoggedLines& lines = logged_[{kind, what}];
  if (now >= lines.until) {
    lines = {.until = now + EventRing::log_interval};
  }
  return ++lines.count <= lines_max;
}

void Observer::note_schedule_run(KindId kind, std::size_t end) {
  const base::MutexLock lock{mutex_};
  ++figures_[kind].schedule_runs.at(end);
}

void Observer::note_replaced_workers(KindId kind, std::string_view cause, std::uint64_t count) {
  const base::MutexLock lock{mutex_};
  figures_[kind].replaced[std::string{cause}] += count;
}

void Observer::note_dead_letter(DeadLetter& letter) {
  const bool has_name = !letter.receiver.empty();
  const KindId kind = has_name ? kind_of_name(letter.receiver) : kind_of(letter.target);
  if (!has_name) {
    letter.receiver = label_of(letter.target);
  }
  events_.add({.what = "dead_letter",
               .actor = letter.receiver,
               .kind = shown_kind(kind_name(kind), letter.receiver),
               .message = letter.message,
               .sender = label_of(letter.sender),
               .reason = std::string{base::to_string(letter.reason)},
               .text = letter.cause});
  const base::MutexLock lock{mutex_};
  ++figures_[kind].dead_letters.at(static_cast<std::size_t>(letter.reason));
}

void Observer::note_failed_ask(base::ActorId asker, const Envelope& failure) {
  const AskError error = detail::error_of(failure);
  const auto reason = static_cast<std::size_t>(error.outcome);
  if (error.kind != AskError::Kind::refusal && reason < base::outcome_count) {
    const base::MutexLock lock{mutex_};
    ++figures_[kind_of(asker)].failed_asks.at(reason);
  }
}

void Observer::note_handler(KindId kind, std::uint32_t message_type, base::Duration time,
                            std::uint32_t weight) {
  const base::MutexLock lock{mutex_};
  figures_[kind].handlers[message_type].add(time, weight);
}

bool Observer::is_new_mistake(std::string_view of_class, std::string_view mistake) {
  const base::MutexLock lock{mutex_};
  return mistakes_.emplace(of_class, mistake).second;
}

void Observer::note_busy(KindId kind, base::Duration time) {
  const base::MutexLock lock{mutex_};
  figures_[kind].busy += time;
}

void Observer::note_http_request(KindId kind, int status) {
  const base::MutexLock lock{mutex_};
  ++figures_[kind].http_requests[status];
}

FiguresByKind Observer::figures() const {
  FiguresByKind all;
  {
    const base::MutexLock lock{mutex_};
    all = figures_;
  }
  const std::vector<Ledger::KindCount> counts = system_.ledger().by_kind();
  for (std::size_t kind = 0; kind < counts.size(); ++kind) {
    if (counts[kind].spawned > 0) {
      KindFigures& figures = all[static_cast<KindId>(kind)];
      figures.actors = counts[kind].actors();
      figures.starts = counts[kind].spawned;
      figures.messages = counts[kind].handled;
    }
  }
  return all;
}

const ActorCell* Observer::cell_of(base::ActorId actor) const {
  const ActorCell* cell = system_.cells().find(static_cast<std::uint32_t>(actor.value));
  return cell != nullptr && cell->last_id() == actor ? cell : nullptr;
}

KindId Observer::kind_of(base::ActorId actor) const {
  const ActorCell* cell = cell_of(actor);
  return cell != nullptr ? cell->kind() : other_kind;
}

std::string Observer::name_of(base::ActorId actor) const {
  const ActorCell* cell = cell_of(actor);
  std::string name = cell != nullptr ? cell->cluster_name(actor) : "";
  name = name.empty() ? pool_of(actor) : name;
  return !name.empty() ? name
                       : std::string{kind_name(kind_of(actor))} + "#" + std::to_string(actor.value);
}

std::string Observer::label_of(base::ActorId actor) const {
  const ActorCell* cell = cell_of(actor);
  if (cell == nullptr) {
    const bool is_remote = (actor.value >> 63U) != 0 && actor != MessageBlock::client_sender;
    return is_remote ? "(on another node)" : "";
  }
  std::string name = cell == ActorCell::current() && cell->id() == actor
                         ? label_of(*cell)
                         : cell->cluster_name(actor);
  name = name.empty() ? pool_of(actor) : name;
  return name.empty() ? std::string{kind_name(cell->kind())} : name;
}

std::string Observer::label_of(const ActorCell& cell) const {
  std::string pool = cell.epoch() == 0 ? pool_of(cell.last_id()) : "";
  return pool.empty() ? std::string{cell.label()} : pool;
}

void Observer::add_crew(const ActorCell& crew, KindId worker_kind) {
  is_worker_kind_.at(worker_kind) = worker_kind != other_kind;
  const std::string_view label = crew.label();
  const base::MutexLock lock{crews_mutex_};
  crews_[crew.id()] = label.substr(0, label.rfind(crew_suffix));
}

void Observer::remove_crew(base::ActorId crew) {
  const base::MutexLock lock{crews_mutex_};
  crews_.erase(crew);
}

std::string Observer::pool_of(base::ActorId actor) const {
  if (const KindId kind = kind_of(actor); is_worker_kind_.at(kind)) {
    return std::string{kind_name(kind)};
  }
  const base::MutexLock lock{crews_mutex_};
  const auto crew = crews_.find(actor);
  return crew != crews_.end() ? crew->second : std::string{};
}

}  // namespace troupe::actors
