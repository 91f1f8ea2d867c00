#include "actors/activation.hpp"

#include <set>
#include <stdexcept>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/queue_news.hpp"
#include "actors/system/job_run.hpp"
#include "actors/system/observer.hpp"

namespace troupe::actors {

namespace {

const Outbox* outbox_of(const StateKeeper* state) {
  const WorkTables* const tables = state != nullptr ? state->used_tables() : nullptr;
  return tables != nullptr ? tables->find<Outbox>() : nullptr;
}

}  // namespace

Activation Activation::current() {
  return Activation{ActorCell::current()};
}

Activation Activation::behind(MessageSink* sink) {
  return Activation{sink != nullptr ? sink->local_cell() : nullptr};
}

void Activation::call_outside(const std::function<void()>& function) {
  ActorCell::call_outside(function);
}

base::ActorId Activation::id() const {
  return cell_->id();
}

AnyRef Activation::ref() const {
  return cell_->ref();
}

SystemCore& Activation::system() const {
  return cell_->system();
}

Runnable& Activation::runnable() const {
  return *cell_;
}

Activation::Identity Activation::identity() const {
  return {.actor = cell_->last_id(),
          .type_name = cell_->type_name(),
          .kind = cell_->kind(),
          .has_state = cell_->remembers()};
}

std::string Activation::cluster_name(base::ActorId actor) const {
  return cell_->cluster_name(actor);
}

Activation::MailboxLoad Activation::mailbox() const {
  return {.messages = cell_->queued(),
          .messages_max = cell_->queued_max(),
          .is_full = cell_->is_full()};
}

void Activation::reserve(const std::shared_ptr<Reservation>& reservation,
                         std::uint32_t wanted) const {
  cell_->reserve(reservation, wanted);
}

base::Outcome Activation::deliver_reserved(Envelope&& message, Reservation& reservation) const {
  return cell_->deliver_reserved(std::move(message), reservation);
}

bool Activation::deliver_reserved(const MessageChain::Common& common,
                                  std::span<const base::ByteView> bodies,
                                  Reservation& reservation) const {
  return cell_->deliver_reserved(common, bodies, reservation);
}

void Activation::release(Reservation& reservation) const {
  cell_->release(reservation);
}

Activation::Status Activation::status() const {
  Status status{.name = cell_->label(),
                .is_alive = cell_->is_alive(),
                .has_object = cell_->has_object(),
                .is_dormant = cell_->is_dormant(),
                .has_own_thread = cell_->has_own_scheduler()};
  if (const auto& parts = cell_->parts_) {
    status.is_starting = parts->is_starting;
    status.has_failed_start = parts->failed_starts > 0;
    status.may_start_more = parts->lists_starts;
    if (const auto& rare = parts->rare_part) {
      status.crash_text = rare->crash.text;
      status.started_names = rare->start.names;
    }
  }
  return status;
}

Activation::Backlog Activation::backlog() const {
  const ActorCell::Parts& parts = cell_->parts();
  Backlog backlog{.kept_replies = parts.rare().late_work.pieces().size(),
                  .hold = parts.stored ? parts.stored->describe_hold() : ""};
  const auto idle =
      parts.suspended ? parts.suspended->idle_handlers() : std::set<SuspendedCoroutines::Handler>{};
  for (const auto& task : parts.tasks) {
    const bool is_awaited = task.asker.to || !idle.contains(task.number);
    if (is_awaited && backlog.coroutines++ == 0 && task.message != nullptr) {
      backlog.oldest_coroutine = task.message->name;
    }
  }
  if (type().passes_jobs_on) {
    backlog.workers = cell_->children();
  } else if (parts.stash && !parts.stash->is_empty() && !parts.stash->has_next()) {
    backlog.stashed = parts.stash->size();
    backlog.oldest_stashed = content_name(parts.stash->front());
  }
  return backlog;
}

std::string Activation::shown_name() const {
  return system().observer().label_of(*cell_);
}

Lineage Activation::lineage() const {
  return lineage_of(*cell_);
}

Actor* Activation::object() const {
  return cell_->actor_;
}

StateKeeper* Activation::state() const {
  const auto& parts = cell_->parts_;
  return parts && parts->stored ? &parts->stored->keeper() : nullptr;
}

ExitReport Activation::exit_report() const {
  const ActorCell::Parts& parts = cell_->parts();
  const StateKeeper* const keeper = state();
  const auto stored = keeper != nullptr ? keeper->status() : StateKeeper::Status{.is_loaded = true};
  const bool has_no_state = !stored.is_loaded && cell_->exit_reason() == ExitReason::killed;
  return {.actor = id(),
          .reason = cell_->exit_reason(),
          .text = parts.rare().end.text,
          .has_failed_start = parts.failed_starts > 0 || has_no_state,
          .is_start_refused = parts.rare().start.is_refused,
          .has_state = keeper != nullptr && keeper->version() != 0 && !keeper->is_erased(),
          .was_waiting = parts.was_waiting,
          .is_handed_over = static_cast<bool>(parts.rare().end.successor),
          .due = parts.due,
          .is_outdated = has_no_state && stored.is_outdated,
          .cause = parts.rare().restarts.cause()};
}

AnyRef Activation::lasting_ref() const {
  return cell_->lasting_ref();
}

void Activation::stay_awake() const {
  cell_->stay_awake();
}

std::optional<base::TimePoint> Activation::sleep_early(base::TimePoint idle_since) const {
  return cell_->sleep_early(idle_since);
}

std::optional<QueuePosition> Activation::position_in_queue() const {
  return cell_->position_in_queue();
}

Tie Activation::pin() const {
  return cell_->tie();
}

bool Activation::has_stalled_delivery() const {
  const Outbox* const outbox = outbox_of(state());
  return outbox != nullptr && outbox->has_stalled_delivery();
}

std::set<base::NodeId> Activation::job_nodes() const {
  std::set<base::NodeId> nodes;
  const Outbox* const outbox = outbox_of(state());
  if (std::size_t left = outbox != nullptr ? outbox->running_jobs() : 0) {
    outbox->visit([&](const OutboxItem& item, std::string_view /*unused*/) {
      if (work_state_of(item.entry) != base::JobState::running) {
        return true;
      }
      if (const ActorAddress runner = item.entry.runner.address(); runner.name.empty()) {
        nodes.insert(runner.node);
      }
      return --left > 0;
    });
  }
  return nodes;
}

void Activation::hold(Filter filter) const {
  cell_->drain().hold(std::move(filter));
}

void Activation::admit(const std::function<bool(const MessageBlock&)>& is_admitted) const {
  cell_->drain().admit(is_admitted);
}

HeldMail Activation::held_mail() const {
  return cell_->drain().held_mail();
}

bool Activation::is_from_timer(const MessageBlock& message) {
  return ActorTimers::source_of(message) != ActorTimers::Source::none;
}

OpenWork Activation::open_work(const DrainTerms& terms) const {
  return cell_->drain().open_work(terms);
}

void Activation::release_when_quiet(const DrainTerms& terms, std::shared_ptr<void> token) const {
  cell_->drain().release_when_quiet(terms, std::move(token));
}

void Activation::note_stop_by_name() const {
  cell_->parts().is_stopped_by_name = true;
}

void Activation::note_end_by_tree(std::string restarting_parent) const {
  cell_->parts().is_ended_by_tree = true;
  cell_->parts().use_rare().end.restarting_parent = std::move(restarting_parent);
}

void Activation::set_restart_policy(const RestartPolicy& policy) const {
  cell_->parts().use_rare().restarts.set_policy(policy);
}

void Activation::on_start_step(std::function<void()> function) const {
  cell_->parts().use_rare().start.on_step = std::move(function);
}

bool Activation::awaits_end_of(const AnyRef& actor) const {
  return cell_->parts().rare().watchers.awaits_end_of(actor);
}

void Activation::child_given_up(const Terminated& notice) const {
  if (type().terminated == nullptr) {
    throw std::runtime_error{"'" + notice.name + "' failed too often: " + notice.text};
  }
  cell_->give_notice([cell = cell_, notice] {
    const HandlerScope::Notice scope{"Terminated"};
    cell->type().terminated(cell->object(), notice);
  });
}

const ActorType& Activation::type() const {
  return cell_->type();
}

const void* Activation::decode_context() const {
  return cell_->decode_context();
}

JobContext Activation::job_context() const {
  return cell_->job_context();
}

const detail::JobState* Activation::job_in_hand() const {
  return cell_->job_in_hand();
}

void Activation::begin_job(base::ActorId request, JobContext job) const {
  cell_->parts().use_rare().job = {request, std::move(job)};
}

std::uint64_t Activation::new_run_number() const {
  return actors::new_run_number(*cell_);
}

void Activation::reply(Envelope value) const {
  cell_->reply(std::move(value));
}

void Activation::fail_request(AskError error) const {
  cell_->take_reply_right().fail(std::move(error));
}

void Activation::pass_on(Envelope message) const {
  cell_->pass_on(std::move(message));
}

BlockFunction<void()> Activation::hold_messages() const {
  return cell_->hold_messages();
}

Timers::Id Activation::call_later(base::Duration delay, std::function<void()> function) const {
  return cell_->call_later(delay, std::move(function));
}

void Activation::note(Incident incident) const {
  system().observer().note(*cell_, std::move(incident));
}

void Activation::note_failure(std::uint32_t message_type, const std::string& text) const {
  system().observer().note_failure(*cell_, message_type, text, job_in_hand());
}

}  // namespace troupe::actors
