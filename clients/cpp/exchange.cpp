#include "clients/cpp/exchange.hpp"

#include <algorithm>
#include <chrono>

#include "actors/message/repeatable.hpp"
#include "clients/cpp/node_check.hpp"
#include "clients/cpp/node_link.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/repetition.hpp"
#include "transport/client.hpp"
#include "transport/frame.hpp"

namespace troupe::clients {

namespace {

using actors::AskError;
using base::Errc;
using base::Outcome;
using Fate = AskError::Kind;

constexpr base::Duration dial_pause = std::chrono::milliseconds{100};
constexpr base::Duration room_pause = std::chrono::milliseconds{10};
constexpr base::Duration receipt_wait_max = std::chrono::seconds{1};
/// Between two searches for calls whose time is over.
constexpr base::Duration expire_interval = std::chrono::milliseconds{5};
/// Between two polls of the node's signs of life.
constexpr base::Duration poll_interval = std::chrono::milliseconds{100};
/// How long all new requests may wait because one wants another node.
constexpr base::Duration move_wait_max = std::chrono::seconds{1};
/// Between two polls of the links to nodes that leave. The owner waits only for the present one.
constexpr base::Duration parting_poll_interval = std::chrono::milliseconds{2};

Answer failed(Fate fate, Outcome outcome, std::string why) {
  return {.error = AskError{fate, outcome, std::move(why)}};
}

bool may_pass(const base::Error& error) {
  return error.code == Errc::unavailable || error.code == Errc::timed_out;
}

Answer not_sent(const base::Error& error) {
  const Outcome outcome = may_pass(error) ? Outcome::node_lost : Outcome::refused;
  return {.error = AskError{Fate::not_run, outcome, error.context, error.code}, .unsent = error};
}

/// Whether another node may give a better answer.
bool is_for_another_node(const Request& request, const Answer& answer) {
  if (!answer.error || request.connection != 0 || !request.target.starts_with("system/")) {
    return false;
  }
  const AskError& error = *answer.error;
  if (error.kind == Fate::refusal) {
    return error.code == Errc::unavailable;
  }
  // Each node has its services from its start until it leaves, unless one needs a store.
  return error.kind == Fate::not_run &&
         (error.outcome == Outcome::stopped || error.outcome == Outcome::no_such_actor);
}

/// A node answers these also while it is out of its cluster, and their askers want to know that.
bool asks_about_node(const SharedCall& call) {
  using namespace node::control;
  return call->request.target == actor_name &&
         is_one_of<Health, Status, NodeStats>(call->request.type);
}

template <class Question>
base::Bytes frame_of(std::uint64_t number) {
  base::Bytes frame;
  base::append_record(frame, base::RecordKind::to_name,
                      base::as_bytes(std::string_view{node::control::actor_name}),
                      base::ToName{.type = base::fnv1a(Question::troupe_message_name())});
  base::append_record(frame, base::RecordKind::request, base::to_wire_by_name(Question{}),
                      base::Request{number, 0});
  return frame;
}

/// An error says nothing against the node: the client's key may lack the right to ask.
bool has_condition(const Answer& answer, std::string_view code) {
  const auto health = base::from_wire<node::control::HealthReply>(answer.body);
  return health.ok() &&
         std::ranges::any_of(health->conditions, [&](const auto& one) { return one.code == code; });
}

bool is_any_call(const Call& /*unused*/) {
  return true;
}

bool can_be_repeated(const Call& call) {
  return call.request.repeat == Repeat::always || call.is_done;
}

std::optional<base::Duration> pause_after(const Call& call, const Answer& answer,
                                          base::TimePoint now) {
  if (call.request.repeat == Repeat::never || (!answer.error && !answer.receipt)) {
    return std::nullopt;
  }
  const AskError error =
      answer.error ? *answer.error : AskError{Fate::not_run, *answer.receipt, {}};
  if (call.request.wants_receipt && error.outcome == Outcome::mailbox_full) {
    return now + room_pause < call.deadline ? std::optional{room_pause} : std::nullopt;
  }
  // An answer of `once` is certain to be kept only for that long (G7).
  const base::TimePoint last = std::min(call.deadline, call.started + actors::once_repeat_time_max);
  return node::pause_before_repeat({.error = error,
                                    .may_run_twice = call.request.repeat == Repeat::always,
                                    .time_left = last - now});
}

}  // namespace

Exchange::Exchange(ExchangeOptions options)
    : options_(options), check_(std::make_unique<NodeCheck>()) {}
Exchange::~Exchange() = default;

void Exchange::add(SharedCall call) {
  const Request& request = call->request;
  if (request.target.empty() || request.target.size() > base::record_name_bytes_max) {
    end(std::move(call), not_sent({Errc::invalid_argument, "a name has 1 to 255 letters"}));
    return;
  }
  if (request.body.size() > transport::body_bytes_max) {
    const std::string why = "a message has at most " + std::to_string(transport::body_bytes_max) +
                            " bytes, this one " + std::to_string(request.body.size()) +
                            ": pass a path or a URL";
    end(std::move(call), not_sent({Errc::limit_exceeded, why}));
    return;
  }
  call->order = ++last_order_;
  enums_.note(request, call->started);
  if (request.delay > base::Duration{}) {
    call->not_before = call->started;
    expire_at_ = std::min(expire_at_, call->not_before);
    paused_.push_back(std::move(call));
  } else {
    expire_at_ = std::min(expire_at_, call->deadline);
    waiting_.push_back(std::move(call));
  }
}

void Exchange::requeue(SharedCall call) {
  expire_at_ = std::min(expire_at_, call->deadline);
  waiting_.push_back(std::move(call));
  is_waiting_sorted_ = false;
}

void Exchange::end(SharedCall call, Answer&& answer) {
  // After an attempt that may have run, the ask never ends as not_run (G7).
  if (call->may_have_run && answer.receipt && *answer.receipt != Outcome::accepted) {
    answer = failed(Fate::may_have_run, *answer.receipt, "an earlier attempt may have arrived");
  }
  if (call->may_have_run && answer.error && answer.error->kind == Fate::not_run) {
    answer.error->kind = Fate::may_have_run;
  }
  ended_.emplace_back(std::move(call), std::move(answer));
}

transport::Client* Exchange::link() const {
  return link_ ? &link_->transport() : nullptr;
}

void Exchange::send(base::TimePoint now) {
  if (move_until_) {
    prepare_move(now);
  }
  if (options_.checks_nodes && link_ && !(waiting_.empty() && link_->is_idle())) {
    check_node(now);
  }
  if (!std::exchange(is_waiting_sorted_, true)) {
    std::ranges::sort(waiting_, {}, [](const SharedCall& call) { return call->order; });
  }
  if (link_ && !waiting_.empty() && enums_.wants_record()) {
    if (link_->transport().has_room() && enums_.take_question(now)) {
      (void)link_->transport().send(frame_of<node::control::Enums>(enums_number), now);
    }
    return;
  }
  for (const auto& old : parting_) {
    if (!send_behind_earlier(*old, now)) {
      return;
    }
  }
  if (!link_ || move_until_ || waiting_.empty()) {
    return;
  }
  if (now - link_->transport().heard_at() > fresh_max) {
    link_->probe(now);
    return;
  }
  if (check_->wants_move(now)) {
    std::stable_partition(waiting_.begin(), waiting_.end(), asks_about_node);
  }
  while (has_next(now) && link_->transport().has_room()) {
    fill_frame(now);
    if (!write_frame(*link_, now)) {
      return;
    }
  }
}

/// A request could overtake an open one for the same name. So it follows that to the node that
/// leaves, which turns it away once it cannot. Returns false if one has to wait for room.
bool Exchange::send_behind_earlier(NodeLink& old, base::TimePoint now) {
  const auto follows = [&](const SharedCall& call) {
    const Request& request = call->request;
    return !call->is_done && (request.connection != 0 ? request.connection == old.number()
                                                      : call->turned_away_on < old.number() &&
                                                            old.has_request_to(request.target));
  };
  auto count = std::stable_partition(waiting_.begin(), waiting_.end(), follows) - waiting_.begin();
  while (count > 0 && old.transport().has_room()) {
    for (; count > 0 && old.fits_frame(*waiting_.front()); --count) {
      put_in_frame(old, std::move(waiting_.front()), now);
      waiting_.pop_front();
    }
    if (!write_frame(old, now)) {
      return false;
    }
  }
  is_waiting_sorted_ = count == 0;
  return count == 0;
}

bool Exchange::has_next(base::TimePoint now) const {
  return !waiting_.empty() && (!check_->holds_messages(now) || asks_about_node(waiting_.front()));
}

void Exchange::check_node(base::TimePoint now) {
  if (link_->transport().has_room() &&
      check_->take_question(!std::ranges::all_of(waiting_, asks_about_node), now)) {
    // receive() notices a break.
    (void)link_->transport().send(frame_of<node::control::Health>(check_number), now);
  }
  // All nodes may be waiting for the store, and this one would answer afterwards. So a move must
  // cost no request its answer.
  const auto outlives_move = [](const Call& call) {
    const Request& request = call.request;
    return call.is_done || request.is_repeated_by_asker ||
           (request.repeat == Repeat::always && request.connection == 0);
  };
  if (check_->wants_move(now) && link_->are_all(outlives_move)) {
    check_->note_move(now);
    leave(link_, "the node at " + link_->transport().node().address + " does not serve its cluster",
          now);
  }
}

void Exchange::fill_frame(base::TimePoint now) {
  while (has_next(now) && link_->fits_frame(*waiting_.front())) {
    SharedCall call = std::move(waiting_.front());
    waiting_.pop_front();
    const std::uint64_t connection = call->request.connection;
    if (call->is_done || (connection != 0 && connection != link_->number())) {
      end(std::move(call), not_sent({Errc::unavailable, "the connection broke"}));
      continue;
    }
    if (connection != 0) {
      check_->note_stream(now);
    }
    put_in_frame(*link_, std::move(call), now);
  }
}

void Exchange::put_in_frame(NodeLink& link, SharedCall call, base::TimePoint now) {
  if (std::string why = enums_.why_refused(call->request); !why.empty()) {
    end(std::move(call), not_sent({Errc::invalid_argument, std::move(why)}));
  } else {
    link.add_to_frame(std::move(call), ++last_number_, now);
  }
}

/// Returns false if the link is lost. receive() then takes its last answers, and leaves the node.
bool Exchange::write_frame(NodeLink& link, base::TimePoint now) {
  const std::vector<SharedCall> unsent = link.write_frame(now);
  for (const SharedCall& call : unsent) {
    requeue(call);
  }
  return unsent.empty();
}

/// The link is shared, so it stays while its end would cost another request its answer.
void Exchange::prepare_move(base::TimePoint now) {
  if (link_->are_all(can_be_repeated)) {
    leave(link_, "the client has moved to another node", now);
  } else if (now >= move_until_) {
    move_until_.reset();
    std::erase_if(waiting_, [this](const SharedCall& call) {
      const bool has_wanted_move = call->fallback && call->servers_asked > 0;
      if (has_wanted_move) {
        end(call, std::move(*call->fallback));
      }
      return has_wanted_move;
    });
  }
}

void Exchange::receive(base::TimePoint now) {
  if (link_) {
    take_answers(*link_, now);
  }
  if (link_) {
    watch(link_, now);
  }
  receive_from_leavers(now);
  expire(now);
}

void Exchange::receive_from_leavers(base::TimePoint now) {
  for (auto& old : parting_) {
    old->transport().wait(now, -1);
    take_answers(*old, now);
    watch(old, now);
  }
  std::erase_if(parting_, [](const auto& old) {
    return old == nullptr || (old->is_idle() && !old->has_had_stream());
  });
}

void Exchange::take_answers(NodeLink& from, base::TimePoint now) {
  while (auto arrival = from.receive(now)) {
    Answer& answer = arrival->answer;
    if (arrival->call) {
      take_answer(from, std::move(arrival->call), std::move(answer), now);
    } else if (arrival->number == node::all_unanswered_requests && answer.error &&
               node::is_turned_away(*answer.error)) {
      enums_.note_new_link();  // an open question gets no answer either
      for (SharedCall& call : from.take(is_any_call)) {
        take_answer(from, std::move(call), Answer{answer}, now);
      }
    } else if (arrival->number == enums_number) {
      enums_.take_answer(answer, now);
    } else if (arrival->number == check_number && &from == link_.get()) {
      const bool is_leaving = has_condition(answer, "leaving");
      check_->note_answer(
          !is_leaving && !has_condition(answer, "joining") && !has_condition(answer, "paused"),
          now);
      if (is_leaving && check_->wants_move(now)) {
        check_->note_move(now);
        part(now);
      }
    }
  }
}

/// The node leaves. It still answers what it has accepted, so its link stays beside the next one.
void Exchange::part(base::TimePoint now) {
  parting_.push_back(std::move(link_));
  move_until_.reset();
  dial_at_ = std::exchange(parted_at_, now) + dial_pause;  // there may be no other node
}

void Exchange::take_answer(NodeLink& from, SharedCall call, Answer&& answer, base::TimePoint now) {
  answer.connection = from.number();
  const bool is_present = &from == link_.get();
  const bool goes_on = answer.error && call->request.connection == 0 &&
                       (node::is_turned_away(*answer.error) ||
                        (!is_present && is_for_another_node(call->request, answer)));
  if (goes_on) {
    if (is_present) {
      part(now);
    }
    call->turned_away_on = from.number();
    call->fallback = std::make_unique<Answer>(std::move(answer));
    requeue(std::move(call));  // without a pause, so that no later request passes it
  } else if (is_for_another_node(call->request, answer) &&
             ++call->servers_asked < options_.servers) {
    call->fallback = std::make_unique<Answer>(std::move(answer));
    move_until_ = move_until_.value_or(now + move_wait_max);
    requeue(std::move(call));
  } else if (const auto pause = pause_after(*call, answer, now)) {
    call->may_have_run |= answer.error && answer.error->kind == Fate::may_have_run;
    call->not_before = now + *pause;
    // The last offer to a full mailbox leaves just before the deadline. Without time for its
    // receipt, the sender would not learn that its message has not run.
    if (call->request.wants_receipt) {
      call->receipt_deadline =
          call->not_before + std::min((call->deadline - call->started) / 4, receipt_wait_max);
    }
    call->fallback = std::make_unique<Answer>(std::move(answer));
    expire_at_ = std::min(expire_at_, call->not_before);
    paused_.push_back(std::move(call));
  } else {
    end(std::move(call), std::move(answer));
  }
}

void Exchange::watch(std::unique_ptr<NodeLink>& link, base::TimePoint now) {
  if (!link->problem().empty()) {
    leave(link, link->problem(), now);
    return;
  }
  const base::Duration silence = link->silence(now, fresh_max);
  if (link->is_idle() && waiting_.empty()) {
    return;
  }
  if (now - link->transport().heard_at() > probe_after) {
    link->probe(now);
  }
  // With only one server, a request that cannot be repeated loses nothing by waiting.
  if (silence > silence_max && (options_.servers > 1 || link->are_all(can_be_repeated))) {
    leave(link, "the node at " + link->transport().node().address + " gives no sign of life", now);
  }
}

void Exchange::leave(std::unique_ptr<NodeLink>& link, const std::string& why, base::TimePoint now) {
  const std::unique_ptr<NodeLink> left = std::move(link);
  if (!link_) {
    move_until_.reset();
  }
  for (SharedCall& call : left->take(is_any_call)) {
    Answer lost = failed(Fate::may_have_run, Outcome::node_lost, why);
    if (pause_after(*call, lost, now)) {
      call->may_have_run = true;
      requeue(std::move(call));  // without a pause, so that no later request passes it
    } else {
      end(std::move(call), std::move(lost));
    }
  }
}

void Exchange::end_sent(const std::function<bool(const Call&)>& fits, Outcome outcome,
                        std::string_view why) {
  const auto end_on = [&](const std::unique_ptr<NodeLink>& link) {
    for (SharedCall& call : link->take(fits)) {
      end(std::move(call), failed(Fate::may_have_run, outcome, std::string{why}));
    }
  };
  std::ranges::for_each(parting_, end_on);
  if (link_) {
    end_on(link_);
  }
}

void Exchange::expire(base::TimePoint now) {
  if (now < expire_at_) {
    return;
  }
  base::TimePoint next = base::time_never;
  const auto is_due = [&](base::TimePoint time) {
    next = time > now ? std::min(next, time) : next;
    return time <= now;
  };
  std::erase_if(paused_, [&](const SharedCall& call) {
    const bool is_over = is_due(call->not_before);
    if (is_over) {
      enums_.note(call->request, now);
      requeue(call);
    }
    return is_over;
  });
  std::erase_if(waiting_, [&](const SharedCall& call) {
    const bool is_over = is_due(call->deadline) || call->is_done;
    if (is_over) {
      end(call, call->fallback ? std::move(*call->fallback)
                               : not_sent(dial_error_.value_or(
                                     base::Error{Errc::timed_out, "no node answered in time"})));
    }
    return is_over;
  });
  const auto is_late = [&](const Call& call) {
    return is_due(std::max(call.deadline, call.receipt_deadline) + options_.grace);
  };
  end_sent(is_late, Outcome::expired, no_answer_text);
  expire_at_ = std::max(next, now + expire_interval);
}

std::optional<base::TimePoint> Exchange::dial_deadline(base::TimePoint now) const {
  if (link_ || waiting_.empty() || now < dial_at_) {
    return std::nullopt;
  }
  return (*std::ranges::max_element(waiting_, {},
                                    [](const SharedCall& call) { return call->deadline; }))
      ->deadline;
}

void Exchange::take_link(base::Result<std::unique_ptr<transport::Client>> link,
                         base::TimePoint now) {
  if (link.ok()) {
    link_ = std::make_unique<NodeLink>(std::move(*link), ++connections_);
    check_->begin(link_->transport().node().address, now);
    enums_.note_new_link();
    dial_error_.reset();
    return;
  }
  const base::Error& error = dial_error_.emplace(link.error());
  std::erase_if(waiting_, [&](const SharedCall& call) {
    const Request& request = call->request;
    // A request that was turned away waits for the node that replaces its own.
    const bool goes_on = request.repeat != Repeat::never || call->turned_away_on != 0 ||
                         (request.connection != 0 && !parting_.empty());
    const bool is_over = !goes_on || !may_pass(error);
    if (is_over) {
      end(call, call->fallback ? std::move(*call->fallback) : not_sent(error));
    }
    return is_over;
  });
  dial_at_ = waiting_.empty() ? now : now + dial_pause;
}

void Exchange::close() {
  const std::string why = "the client was closed";
  waiting_.insert(waiting_.end(), paused_.begin(), paused_.end());
  paused_.clear();
  for (SharedCall& call : std::exchange(waiting_, {})) {
    end(std::move(call), failed(Fate::not_run, Outcome::cancelled, why));
  }
  end_sent(is_any_call, Outcome::cancelled, why);
  link_.reset();
  parting_.clear();
}

base::TimePoint Exchange::next_time(base::TimePoint now) const {
  if (!ended_.empty()) {
    return now;
  }
  const bool wants_link = !link_ && !waiting_.empty();
  return std::min({expire_at_, now + (parting_.empty() ? poll_interval : parting_poll_interval),
                   wants_link ? dial_at_ : base::time_never});
}

}  // namespace troupe::clients
