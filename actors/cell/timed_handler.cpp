#include "actors/cell/timed_handler.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/system/load_shedder.hpp"
#include "actors/system/observer.hpp"

namespace troupe::actors {

/// Goes into the book however its handler ends.
struct TimedHandler::OpenSpan {
  ~OpenSpan() {
    if (running != nullptr) {
      span.failure =
          running == &span.in_store ? "its changes were not stored" : "its handler was cut off";
      go_on_with(nullptr);
    }
    system.observer().spans().add(std::move(span));
  }
  void go_on_with(base::Duration* next) {
    const base::TimePoint now = system.clock().now();
    *std::exchange(running, next) = now - std::exchange(since, now);
  }

  SystemCore& system;
  base::TimePoint since;
  Span span{};
  base::Duration* running = &span.in_handler;
};

TimedHandler::TimedHandler(ActorCell& cell, const MessageBlock& message, std::uint32_t weight)
    : cell_(cell),
      type_(content_type(message)),
      weight_(weight),
      began_(cell.system().clock().now()) {
  if (!cell.type().understands(type_)) {
    weight_ = 0;  // so that no sender can add series to the metrics
  } else if (const TraceHead* head = message.trace()) {
    // A caller that has not sampled its trace gets no span, and no trace under another id.
    if (base::is_sampled(head->context)) {
      open_span(message, head->context, std::min(head->arrived, began_));
    }
  } else if (!message.sending_actor() && !cell.label().starts_with("system/")) {
    if (const auto root = cell.system().observer().spans().draw_trace(weight)) {
      open_span(message, *root, began_);
    }
  }
}

void TimedHandler::open_span(const MessageBlock& message, const base::TraceContext& parent,
                             base::TimePoint arrived) {
  SystemCore& system = cell_.system();
  open_ = std::make_shared<OpenSpan>(system, began_);
  open_->span = {.context = {parent.trace_high, parent.trace_low,
                             system.observer().spans().new_span_id(), parent.depth + 1},
                 .parent = parent.span == base::TraceContext::no_parent ? 0 : parent.span,
                 .actor = system.observer().label_of(cell_),
                 .kind = kind_name(cell_.kind()),
                 .message = message_name(type_),
                 .arrived = system.clock().wall_now() - (system.clock().now() - arrived),
                 .in_mailbox = began_ - arrived};
  if (const auto& last = cell_.parts().rare().job; last.came_in(message.reply().request)) {
    open_->span.job = last.context.id();
    open_->span.attempt = last.context.attempt();
    // A worker's process has set it already, to the span of its node. Its own is never exported.
    if (detail::JobState* const job = detail::state_of_job(last.context);
        job != nullptr && !job->trace) {
      job->trace = context();
    }
  }
}

base::TraceContext TimedHandler::context() const {
  return open_ && open_->span.context.depth < depth_max ? open_->span.context
                                                        : base::TraceContext{};
}

base::Duration TimedHandler::leave_worker() {
  const base::Duration time = cell_.system().clock().now() - began_;
  if (time >= slow_min && weight_ > 0 && !cell_.has_own_scheduler()) {
    const std::string ms = std::to_string(time / std::chrono::milliseconds{1});
    cell_.system().observer().note(cell_, {.what = "slow_handler",
                                           .message = message_name(type_),
                                           .text = "it kept a worker for " + ms + " ms"});
  }
  return time;
}

void TimedHandler::end(const std::string& failure) {
  SystemCore& system = cell_.system();
  if (weight_ > 0) {
    const base::Duration time = system.clock().now() - began_;
    system.observer().note_handler(cell_.kind(), type_, time, weight_);
    system.shedder().note_time(cell_.kind(), cell_.id(), type_, time);
  }
  const std::shared_ptr<OpenSpan> open = std::move(open_);
  if (!open) {
    return;
  }
  StoredActor* state = failure.empty() ? ActorCell::current_stored() : nullptr;
  open->span.failure = failure.substr(0, EventRing::text_bytes_max);
  open->go_on_with(state != nullptr ? &open->span.in_store : nullptr);
  if (state != nullptr) {
    state->keeper().call_when_stored([open] { open->go_on_with(nullptr); });
  }
}

}  // namespace troupe::actors
