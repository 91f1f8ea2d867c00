#include "clients/cpp/exchange.hpp"

#include <algorithm>
#include <chrono>

#include "actors/message/repeatable.hpp"
#include "clients/cpp/node_check.hpp"
#include "node/control_protocol.hpp"
#include "node/routing/lost_ask.hpp"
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
/// Between two searches for calls whose time is over.
constexpr base::Duration expire_interval = std::chrono::milliseconds{5};
/// Between two looks at the node's signs of life.
constexpr base::Duration look_interval = std::chrono::milliseconds{100};
/// How long all new requests may wait because one wants another node.
constexpr base::Duration move_wait_max = std::chrono::seconds{1};
/// Leaves room for the records that go with a body.
constexpr std::size_t frame_fill_bytes = transport::frame_bytes_max - 1'024;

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

Answer unreadable(const std::string& what) {
  return failed(Fate::may_have_run, Outcome::undecodable, "the answer cannot be read: " + what);
}

Answer answer_in(base::Record record) {
  if (record.kind == base::RecordKind::reply) {
    std::uint32_t shape = 0;
    return record.take(shape) ? Answer{.body = {record.content.begin(), record.content.end()}}
                              : unreadable("it is too short");
  }
  if (record.kind == base::RecordKind::receipt) {
    const auto receipt = base::from_wire<actors::Receipt>(record.content);
    return receipt.ok() ? Answer{.receipt = receipt->outcome} : unreadable(receipt.error().context);
  }
  auto error = base::from_wire<AskError>(record.content);
  if (!error.ok()) {
    return unreadable(error.error().context);
  }
  if (error->kind < Fate::not_run || error->kind > Fate::refusal) {
    return unreadable("failure of kind " + std::to_string(static_cast<int>(error->kind)));
  }
  return {.error = std::move(*error)};
}

/// Takes the number of the request from the record.
bool is_answer(base::Record& record, std::uint64_t& number) {
  return (record.kind == base::RecordKind::reply || record.kind == base::RecordKind::receipt ||
          record.kind == base::RecordKind::failure) &&
         record.take(number);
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
  // Each node has its services from its start until it leaves, unless it is too old for one.
  return error.kind == Fate::not_run &&
         (error.outcome == Outcome::stopped || error.outcome == Outcome::no_such_actor);
}

/// A node answers these also while it is out of its cluster, and their askers want to know that.
bool asks_about_node(const SharedCall& call) {
  const Request& request = call->request;
  return request.target == node::control::actor_name &&
         (request.type == base::fnv1a(node::control::Health::troupe_message_name()) ||
          request.type == base::fnv1a(node::control::Status::troupe_message_name()) ||
          request.type == base::fnv1a(node::control::NodeStats::troupe_message_name()));
}

base::Bytes health_question() {
  base::Bytes frame;
  base::append_record(
      frame, base::RecordKind::to_name, base::as_bytes(std::string_view{node::control::actor_name}),
      base::ToName{.type = base::fnv1a(node::control::Health::troupe_message_name())});
  base::append_record(frame, base::RecordKind::request,
                      base::to_wire_by_name(node::control::Health{}),
                      base::Request{Exchange::check_number, 0});
  return frame;
}

/// An error says nothing against the node: the client's key may lack the right to ask.
bool says_that_it_serves(const Answer& answer) {
  const auto health = base::from_wire<node::control::HealthReply>(answer.body);
  return !health.ok() || std::ranges::none_of(health->conditions, [](const auto& condition) {
    return condition.code == "joining" || condition.code == "paused";
  });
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

void Exchange::send(base::TimePoint now) {
  if (move_until_) {
    prepare_move(now);
  }
  if (options_.checks_nodes && link_ && !(waiting_.empty() && sent_.empty())) {
    check_node(now);
  }
  if (!link_ || move_until_ || waiting_.empty()) {
    return;
  }
  if (now - link_->heard_at() > fresh_max) {
    if (!probed_at_) {
      probed_at_ = looked_at_ = now;
      link_->probe();
    }
    return;
  }
  if (!std::exchange(is_waiting_sorted_, true)) {
    std::ranges::sort(waiting_, {}, [](const SharedCall& call) { return call->order; });
  }
  if (check_->wants_move(now)) {
    std::stable_partition(waiting_.begin(), waiting_.end(), asks_about_node);
  }
  while (has_next(now) && link_->has_room() && write_frame(now)) {
  }
}

bool Exchange::has_next(base::TimePoint now) const {
  return !waiting_.empty() && (!check_->holds_messages(now) || asks_about_node(waiting_.front()));
}

void Exchange::check_node(base::TimePoint now) {
  if (link_->has_room() &&
      check_->take_question(!std::ranges::all_of(waiting_, asks_about_node), now)) {
    (void)link_->send(health_question(), now);  // receive() notices a break
  }
  // All nodes may be waiting for the store, and this one would answer afterwards. So a move must
  // cost no request its answer.
  const auto outlives_move = [](const auto& one) {
    const Request& request = one.second->request;
    return one.second->is_done || request.is_repeated_by_asker ||
           (request.repeat == Repeat::always && request.connection == 0);
  };
  if (check_->wants_move(now) && std::ranges::all_of(sent_, outlives_move)) {
    check_->note_move(now);
    leave("the node at " + link_->node().address + " does not serve its cluster", now);
  }
}

/// Returns false if the link is lost.
bool Exchange::write_frame(base::TimePoint now) {
  frame_.clear();
  const std::uint64_t first = last_number_ + 1;
  const Request* before = nullptr;
  while (has_next(now) &&
         (frame_.empty() ||
          frame_.size() + waiting_.front()->request.body.size() <= frame_fill_bytes)) {
    SharedCall call = std::move(waiting_.front());
    waiting_.pop_front();
    const Request& request = call->request;
    if (call->is_done || (request.connection != 0 && request.connection != connections_)) {
      end(std::move(call), not_sent({Errc::unavailable, "the connection broke"}));
      continue;
    }
    if (request.connection != 0) {
      check_->note_stream(now);
    }
    if (before == nullptr || before->type != request.type || before->target != request.target) {
      base::append_record(frame_, base::RecordKind::to_name, base::as_bytes(request.target),
                          base::ToName{.type = request.type});
    }
    if (request.trace) {
      base::append_record(frame_, base::RecordKind::trace, {}, request.trace);
    }
    const base::TimePoint deadline = std::max(call->deadline, now + std::chrono::milliseconds{1});
    base::append_record(frame_,
                        request.wants_receipt ? base::RecordKind::offer : base::RecordKind::request,
                        request.body, base::Request{++last_number_, base::to_wire_time(deadline)});
    before = &request;
    call->fallback.reset();
    sent_.emplace(last_number_, std::move(call));
  }
  const auto written = frame_.empty() ? base::Result<void>{} : link_->send(frame_, now);
  if (frame_.capacity() > 2 * transport::frame_bytes_max) {
    frame_ = base::Bytes{};
  }
  if (!written.ok()) {
    // None of these has left. receive() takes the last answers, and then leaves the node.
    for (std::uint64_t number = first; number <= last_number_; ++number) {
      requeue(std::move(sent_.extract(number).mapped()));
    }
  }
  return written.ok();
}

bool Exchange::can_repeat_all_sent() const {
  return std::ranges::all_of(sent_, [](const auto& one) {
    return one.second->request.repeat == Repeat::always || one.second->is_done;
  });
}

/// The link is shared, so it stays while its end would cost another request its answer.
void Exchange::prepare_move(base::TimePoint now) {
  if (can_repeat_all_sent()) {
    leave("the client has moved to another node", now);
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
  while (link_ && link_->has_news()) {
    const auto bytes = link_->receive(now);
    base::Record record;
    std::uint64_t number = 0;
    if (!bytes.ok()) {
      leave("the connection broke: " + bytes.error().context, now);
    } else if (base::RecordReader{*bytes}.next(record) && is_answer(record, number)) {
      if (auto sent = sent_.extract(number)) {
        take_answer(std::move(sent.mapped()), answer_in(record), now);
      } else if (number == check_number) {
        check_->note_answer(says_that_it_serves(answer_in(record)), now);
      }
    }
  }
  if (link_) {
    watch_silence(now);
  }
  expire(now);
}

void Exchange::take_answer(SharedCall call, Answer&& answer, base::TimePoint now) {
  answer.connection = connections_;
  if (is_for_another_node(call->request, answer) && ++call->servers_asked < options_.servers) {
    call->fallback = std::make_unique<Answer>(std::move(answer));
    move_until_ = move_until_.value_or(now + move_wait_max);
    requeue(std::move(call));
  } else if (const auto pause = pause_after(*call, answer, now)) {
    call->may_have_run |= answer.error && answer.error->kind == Fate::may_have_run;
    call->not_before = now + *pause;
    call->fallback = std::make_unique<Answer>(std::move(answer));
    expire_at_ = std::min(expire_at_, call->not_before);
    paused_.push_back(std::move(call));
  } else {
    end(std::move(call), std::move(answer));
  }
}

void Exchange::watch_silence(base::TimePoint now) {
  // If this process has stood still, the sign of life may lie unread in its socket.
  const bool was_away = now - std::exchange(looked_at_, now) > fresh_max;
  if (probed_at_ && (was_away || link_->heard_at() >= *probed_at_)) {
    probed_at_.reset();
  }
  if (sent_.empty() && waiting_.empty()) {
    return;
  }
  if (!probed_at_) {
    if (now - link_->heard_at() > probe_after) {
      probed_at_ = now;
      link_->probe();
    }
  } else if (now - *probed_at_ > silence_max && (options_.servers > 1 || can_repeat_all_sent())) {
    // With only one server, a request that cannot be repeated loses nothing by waiting.
    leave("the node at " + link_->node().address + " gives no sign of life", now);
  }
}

void Exchange::leave(const std::string& why, base::TimePoint now) {
  link_.reset();
  probed_at_.reset();
  move_until_.reset();
  for (auto& [number, call] : std::exchange(sent_, {})) {
    Answer lost = failed(Fate::may_have_run, Outcome::node_lost, why);
    if (pause_after(*call, lost, now)) {
      call->may_have_run = true;
      requeue(std::move(call));  // without a pause, so that no later request passes it
    } else {
      end(std::move(call), std::move(lost));
    }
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
  std::erase_if(sent_, [&](const auto& one) {
    const bool is_over = is_due(one.second->deadline + options_.grace);
    if (is_over) {
      end(one.second, failed(Fate::may_have_run, Outcome::expired, std::string{no_answer_text}));
    }
    return is_over;
  });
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
    link_ = std::move(*link);
    ++connections_;
    check_->begin(link_->node().address, now);
    dial_error_.reset();
    return;
  }
  const base::Error& error = dial_error_.emplace(link.error());
  std::erase_if(waiting_, [&](const SharedCall& call) {
    const Request& request = call->request;
    const bool is_over = request.repeat == Repeat::never || !may_pass(error);
    if (is_over) {
      end(call, call->fallback ? std::move(*call->fallback) : not_sent(error));
    }
    return is_over;
  });
  dial_at_ = waiting_.empty() ? now : now + dial_pause;
}

void Exchange::close() {
  const std::string why = "the client was closed";
  link_.reset();
  waiting_.insert(waiting_.end(), paused_.begin(), paused_.end());
  paused_.clear();
  for (SharedCall& call : std::exchange(waiting_, {})) {
    end(std::move(call), failed(Fate::not_run, Outcome::cancelled, why));
  }
  for (auto& [number, call] : std::exchange(sent_, {})) {
    end(std::move(call), failed(Fate::may_have_run, Outcome::cancelled, why));
  }
}

base::TimePoint Exchange::next_time(base::TimePoint now) const {
  if (!ended_.empty()) {
    return now;
  }
  const bool wants_link = !link_ && !waiting_.empty();
  return std::min({expire_at_, now + look_interval, wants_link ? dial_at_ : base::time_never});
}

}  // namespace troupe::clients
