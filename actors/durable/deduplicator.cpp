#include "actors/durable/deduplicator.hpp"

#include <algorithm>
#include <utility>

#include "actors/ask.hpp"
#include "actors/durable/retry.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/request/pending_requests.hpp"

namespace troupe::actors {

namespace {

/// The calendar of the next holder may be ahead by so much.
constexpr std::int64_t clock_skew_ms = 5'000;
/// By then the asker's own node has ended its ask.
constexpr base::Duration give_up_delay = std::chrono::seconds{1};

/// A later version of the program may write the same request with other fields. So contents are
/// compared only within one shape, or an upgrade would refuse true repeats.
template <class First>
bool is_other_request(const First& first, const OnceRequest& once) {
  if (first.content != 0 && first.content >> 32U == once.content >> 32U) {
    return first.content != once.content;
  }
  return first.body_hash != 0 && once.body_hash != 0 && first.body_hash != once.body_hash;
}

Deduplicator::Verdict rejection(const OnceRequest& once, std::string_view state_of_first) {
  return {.kind = Deduplicator::Verdict::Kind::reject,
          .reason = "the id '" + cut_reason(once.id.substr(once.id.find('/') + 1), 100) +
                    "' was used before, with another body. That first request " +
                    std::string{state_of_first} +
                    ", and this one is not handled. Repeat the first one unchanged to get its "
                    "answer, or give this one a new id"};
}

/// With the code of an exception, Troupe does not repeat the request (G7).
Envelope unknown_end(std::string text) {
  return failure_envelope(AskError::of_exception(AskError::Kind::may_have_run, std::move(text)));
}

template <class Askers>
void send_to_all(Askers& askers, const MessageBlock& answer) {
  for (ReplyRight& asker : askers) {
    Envelope copy = copy_message(answer, Answerable::no);
    copy->kind = answer.kind;
    asker.send(std::move(copy));
  }
}

}  // namespace

/// At most once_repeat_time_max ahead.
std::int64_t Deduplicator::wall_ms_at(base::TimePoint time) const {
  const base::Clock& clock = context_.owner.clock();
  const base::TimePoint now = clock.now();
  return StoredAnswer::ms_of(clock.wall_now() +
                             (std::clamp(time, now, now + once_repeat_time_max) - now));
}

// Loading.

bool Deduplicator::has_key(std::string_view key) {
  return Senders::has_key(key) || OnceAnswers::has_key(key) || key.starts_with(Attempts::prefix) ||
         key.starts_with(KeptRequests::prefix);
}

base::Result<void> Deduplicator::load(std::string_view key, const base::Bytes& entry) {
  return Senders::has_key(key)                   ? senders_.load(key, entry)
         : key.starts_with(Attempts::prefix)     ? attempts().load(entry)
         : key.starts_with(KeptRequests::prefix) ? kept().load(entry)
                                                 : answers_.load(key, entry);
}

base::Result<void> Deduplicator::on_loaded(const base::StateStore::State& opened) {
  if (opened.lacks_senders) {
    senders_.expect_unread(context_);
  }
  for (std::string& id : answers_.kept_ids()) {
    kept().add(std::move(id));
  }
  return answers_.check_loaded();
}

// Verdicts.

/// A delivery that was sent before the store went back may follow from a lost commit. And a
/// receiver from before may remember an answer that is lost. A true sender repeats it in both cases
/// (G15).
bool Deduplicator::is_of_other_history(const StoredDelivery& delivery) const {
  const WorkOwner& owner = context_.owner;
  if (delivery.key.epoch == 0 || owner.epoch() == 0) {
    return false;
  }
  if (delivery.first.epoch == 0 && delivery.first.number != 0) {
    return delivery.first.number != std::min(owner.store_boot(), owner.epoch());
  }
  return delivery.key.epoch < owner.store_boot();
}

Deduplicator::Verdict Deduplicator::admit(const StoredDelivery& delivery, ReplyRight& asker) {
  if (is_of_other_history(delivery)) {
    asker.fail({AskError::Kind::not_run, base::Outcome::stopped,
                "the store went back, and its sender or receiver is from before that"});
    return {};
  }
  if (!senders_.require(delivery.key.text)) {
    return {Verdict::Kind::wait};
  }
  senders_.forget_answers_before(delivery);
  // A stored answer acknowledges all earlier deliveries of its sender, so there may be no gap.
  if (senders_.is_early(delivery)) {
    asker.fail({AskError::Kind::not_run, base::Outcome::mailbox_full,
                "an earlier delivery has no answer yet"});
    return {};
  }
  if (const StoredAnswer* const answer = senders_.find(delivery.key)) {
    asker.send(answer->key == delivery.key && !answer->body.empty() ? answer->envelope()
                                                                    : done_reply());
    return {};
  }
  // It was handled, so neither a recall nor a limit of attempts may refuse it any more (G15).
  if (kept_ && kept_->has_delivery(delivery.key)) {
    if (delivery.is_recalled) {
      asker.fail(
          {.outcome = base::Outcome::accepted, .reason = text_of(ReasonCode::answer_to_come)});
    }
    kept_->add_sender(delivery.key, std::move(asker));
    return {};
  }
  if (OpenRequest* const open = context_.requests.find(delivery.key)) {
    join(*open, asker);
    return {};
  }
  const auto attempt = delivery.attempts > 0 && !delivery.is_recalled ? attempts().judge(delivery)
                                                                      : Attempts::Verdict::begin;
  // So the attempt also counts if the handler ends the process (G19).
  if (attempt == Attempts::Verdict::store_first) {
    awaited_version_ = WorkNeeds::no_version;
    return {Verdict::Kind::wait};
  }
  const bool is_refused = delivery.is_recalled || attempt == Attempts::Verdict::used_up;
  OpenRequest& request = context_.requests.open({.kind = OpenRequest::Kind::delivery,
                                                 .table = this,
                                                 .key = delivery.key,
                                                 .type_id = delivery.type_id,
                                                 .is_stored_work = true,
                                                 .keeps_reply = delivery.wants_reply,
                                                 .has_handler = !is_refused});
  join(request, asker);
  // The refusal is stored like any answer, so that no late copy of the message is handled.
  if (is_refused) {
    const ReasonCode code = delivery.is_recalled ? ReasonCode::recalled : ReasonCode::attempts_used;
    return {Verdict::Kind::refuse, request.number,
            CodedReason{.code = code, .attempts = delivery.attempts}.text()};
  }
  return {Verdict::Kind::run, request.number};
}

Deduplicator::Verdict Deduplicator::admit(const OnceRequest& once, ReplyRight& asker,
                                          bool is_stored_work) {
  RequestKey key{once.id};
  if (OpenRequest* const open = context_.requests.find(key)) {
    if (is_other_request(*open, once)) {
      return rejection(once, "is running");
    }
    join(*open, asker);
    return {};
  }
  OnceAnswers::Found found = answers_.find(once.id);
  if (found.has_to_wait) {
    return {Verdict::Kind::wait};
  }
  if (found.answer) {
    if (is_other_request(*found.answer, once)) {
      return rejection(once, "has run");
    }
    if (kept_ && kept_->ids().contains(once.id)) {
      await_answer(once.id, std::move(asker));
    } else {
      repeat_answer(std::move(*found.answer), once, asker);
    }
    return {};
  }
  OpenRequest& request = context_.requests.open({.kind = OpenRequest::Kind::once,
                                                 .table = this,
                                                 .key = std::move(key),
                                                 .type_id = once.type_id,
                                                 .is_stored_work = is_stored_work,
                                                 .retention = once.retention,
                                                 .body_hash = once.body_hash,
                                                 .content = once.content});
  join(request, asker);
  return {Verdict::Kind::run, request.number};
}

void Deduplicator::join(OpenRequest& request, ReplyRight& asker) const {
  if (!request.askers.empty()) {
    std::erase_if(request.askers, [now = context_.owner.clock().coarse_now()](const auto& earlier) {
      return earlier.deadline() < now;
    });
  }
  if (asker) {
    request.askers.push_back(std::move(asker));
  }
}

void Deduplicator::repeat_answer(StoredAnswer answer, const OnceRequest& once, ReplyRight& asker) {
  if (!asker) {
    return;
  }
  // An answer without a shape is from no struct: its handler has forwarded the request to a client.
  if (!answer.is_refusal && answer.shape != 0 && once.check_reply != nullptr) {
    const auto read = once.check_reply(answer.body, answer.shape, context_.owner.decode_context());
    if (!read.ok()) {
      const std::string why = "its first answer cannot be read: " + read.error().context;
      context_.owner.note_event(
          {.what = "once", .message = once.id.substr(0, once.id.find('/')), .text = why});
      asker.fail(
          {AskError::Kind::may_have_run, base::Outcome::undecodable, why, base::Errc::internal});
      return;
    }
  }
  Envelope reply = answer.envelope();
  // Troupe's own repeats have the deadline of the first request, within the error of the clocks.
  if (const std::int64_t needed = wall_ms_at(asker.deadline());
      needed + clock_skew_ms * 4 / 5 > answer.kept_until_ms) {
    answer.kept_until_ms = needed + clock_skew_ms;
    if (answer.retained_until_ms != 0) {
      answer.retained_until_ms = wall_ms_at({}) + once.retention / std::chrono::milliseconds{1};
    }
    noted_.push_back(std::move(answer));
  }
  asker.send(std::move(reply));
}

void Deduplicator::take_attempt_back(const StoredDelivery& delivery) {
  if (delivery.attempts > 0) {
    attempts().take_back(delivery.key.text);
  }
}

void Deduplicator::put_last(Envelope delivery) {
  while (!urgent_.empty() && urgent_.front()->deadline < context_.owner.clock().now()) {
    urgent_.pop_front();
  }
  urgent_.push_back(std::move(delivery));
}

Envelope Deduplicator::take_urgent() {
  Envelope first = std::move(urgent_.front());
  urgent_.pop_front();
  return first;
}

// Answers.

void Deduplicator::take_answer(OpenRequest& request, Envelope answer) {
  if (request.kind == OpenRequest::Kind::once && request.part != StoredPart::none) {
    answers_.close(request.key.text);  // it stays, unless an answer is committed
    wants_commit_ = true;
  }
  if (is_answer(answer) && context_.owner.has_object()) {
    try {
      note_answer(request, *answer);
    } catch (const std::exception& error) {  // a field's codec
      for (ReplyRight& asker : request.askers) {
        asker.fail(
            AskError::of_exception(AskError::Kind::may_have_run,
                                   std::string{"the reply could not be encoded: "} + error.what()));
      }
      throw;  // rolls the handler back, because a repeat would find no answer and run again
    }
  } else if (is_answer(answer)) {  // no commit follows, so nobody may rely on it
    answer = failure_envelope(
        {AskError::Kind::may_have_run, base::Outcome::stopped, "the actor ended or restarted"});
  } else if (attempts_ && request.kind == OpenRequest::Kind::delivery &&
             CodedReason::of(detail::error_of(answer)).code == ReasonCode::retry_after) {
    attempts_->take_back(request.key.text);
  }
  send_to_all(request.askers, *answer);
}

StoredAnswer& Deduplicator::note_answer(const OpenRequest& request, const MessageBlock& answer) {
  const bool is_once = request.kind == OpenRequest::Kind::once;
  StoredAnswer noted{.key = request.key,
                     .is_refusal = answer.kind == BlockKind::failure,
                     .type_id = answer.type_id,
                     .shape = answer.shape(),
                     .body_hash = request.body_hash,
                     .content = request.content};
  if (is_once || noted.is_refusal || request.keeps_reply) {
    encode_body(answer, noted.body, true);
  }
  if (is_once) {
    noted.kept_until_ms = 1;  // Troupe never repeats a tell
    for (const ReplyRight& asker : request.askers) {
      noted.kept_until_ms =
          std::max(noted.kept_until_ms, wall_ms_at(asker.deadline()) + clock_skew_ms);
    }
    if (request.askers.empty() || request.retention != once_retention_default) {
      noted.retained_until_ms = wall_ms_at({}) + request.retention / std::chrono::milliseconds{1};
    }
  } else {
    noted.kept_until_ms =
        StoredAnswer::ms_of(context_.owner.clock().wall_now() + Senders::quiet_time);
  }
  has_answered_stored_work_ |= request.is_stored_work;
  return noted_.emplace_back(std::move(noted));
}

// Requests that stay open after a commit.

/// An ordinary answer, so a node of an earlier release does not run the request again either.
void Deduplicator::note_open(const OpenRequest& request, const std::string& text) {
  StoredAnswer& answer = note_answer(request, *unknown_end(text));
  answer.kept_until_ms = StoredAnswer::open_ms;
  answer.retained_until_ms = request.retention / std::chrono::milliseconds{1};
}

void Deduplicator::note_begun(const OpenRequest& request) {
  note_open(request,
            "its handler was cut off after it had stored a part of its changes, and does not run "
            "again. To outlive a node, answer by a StoredReplyTo");
}

void Deduplicator::keep(OpenRequest request) {
  note_open(request, text_of(ReasonCode::answer_to_come));
  kept().add(request.key.text);
  for (ReplyRight& asker : request.askers) {
    await_answer(request.key.text, std::move(asker));
  }
}

/// No open request may wait for the answer, because a drain would wait with it, maybe for days.
void Deduplicator::await_answer(const std::string& id, ReplyRight asker) {
  const OpenRequest* const outer =
      asker.is_for(context_.owner.ref()) ? context_.requests.find(asker.request()) : nullptr;
  if (outer == nullptr || outer->kind == OpenRequest::Kind::once) {
    kept_->add_asker(id, std::move(asker));
  } else if (outer->kind == OpenRequest::Kind::reminder) {
    asker.send(done_reply());  // it has taken effect, and nobody wants its reply
  } else if (std::optional<OpenRequest> delivery = context_.requests.close(asker.release())) {
    senders_.keep_unconfirmed(delivery->key.text);
    kept_->add_delivery({delivery->key, id, delivery->keeps_reply});
    for (ReplyRight& sender : delivery->askers) {
      if (kept_->has_delivery(delivery->key)) {
        kept_->add_sender(delivery->key, std::move(sender));
      }
    }
  }
}

void Deduplicator::answer_kept(const std::string& id, const MessageBlock& answer) {
  const std::optional<StoredAnswer> open = awaits(id) ? answers_.find(id).answer : std::nullopt;
  if (!open) {
    return;
  }
  StoredAnswer& noted = note_answer(
      {.key = open->key, .body_hash = open->body_hash, .content = open->content}, answer);
  // An asker of an earlier actor may still be on its way, and must not find a new actor (G7).
  noted.retained_until_ms = open->retained_until_ms;
  noted.close(wall_ms_at({}));
  answered_kept_.insert(id);
}

void Deduplicator::drop_kept(const std::string& id) {
  if (awaits(id)) {
    const std::string why = "the actor has erased a StoredReplyTo without an answer";
    context_.owner.note_event({.what = "once", .message = id.substr(0, id.find('/')), .text = why});
    answer_kept(id, *unknown_end(why + ". The handler of this request does not run again"));
  }
}

void Deduplicator::erase() {
  if (kept_) {
    for (const std::string& id : kept_->ids()) {
      drop_kept(id);
    }
  }
}

/// In the commit of the answer, so that the askers wait on if its handler is undone.
void Deduplicator::close_kept(const StoredAnswer& answer) {
  KeptRequests::Waiting waiting = kept_->close(answer.key.text);
  for (ReplyRight& asker : waiting.askers) {
    asker.send(answer.envelope());
  }
  for (auto& [delivery, senders] : waiting.deliveries) {
    const OpenRequest request{.kind = OpenRequest::Kind::delivery,
                              .key = delivery.key,
                              .keeps_reply = delivery.wants_reply};
    Envelope end = answer.envelope();
    if (answer.is_refusal) {
      // A sender that wants no reply loses nothing by a dropped one, and must not compensate (G15).
      const bool is_dropped = !is_answer(end);
      const AskError dropped{AskError::Kind::refusal, base::Outcome::accepted,
                             text_of(ReasonCode::reply_dropped)};
      end = !is_dropped ? failure_envelope(error_of_handler(detail::error_of(end), request))
            : delivery.wants_reply ? failure_envelope(dropped)
                                   : done_reply();
    }
    note_answer(request, *end);
    send_to_all(senders, *end);
  }
}

// Saving.

void Deduplicator::validate() const {
  for (const StoredAnswer& answer : noted_) {
    if (const std::size_t bytes = answer.key.text.size() + answer.body.size();
        bytes > answer_bytes_max) {
      throw base::LimitExceeded{
          (answer.key.number != 0 ? "its answer to a delivery would take "
                                  : "its answer to a request with `once` would take ") +
          std::to_string(bytes) + " bytes, and may take " + std::to_string(answer_bytes_max)};
    }
  }
}

void Deduplicator::commit(base::StateStore::State& /*save*/) {
  // An index, because close_kept() notes the answers of deliveries.
  for (std::size_t i = 0; i < noted_.size(); ++i) {  // NOLINT(modernize-loop-convert)
    StoredAnswer answer = std::move(noted_[i]);
    if (answer.key.number != 0) {
      if (kept_) {
        kept_->forget_delivery_before(answer.key);
      }
      senders_.add(std::move(answer));
    } else {
      if (answered_kept_.erase(answer.key.text) > 0) {
        close_kept(answer);
      }
      answers_.add(std::move(answer));
    }
  }
  noted_ = BlockVector<StoredAnswer>{};  // an idle actor keeps no memory
  has_answered_stored_work_ = false;
}

void Deduplicator::write(base::StateStore::State& save) {
  wants_commit_ = false;
  senders_.write(save.entries);
  answers_.write(save);
  if (kept_) {
    kept_->write(save.entries);
    if (kept_->ids().empty()) {
      kept_.reset();
    }
  }
  if (attempts_) {
    save.entries.merge(attempts_->keep_noted(senders_));
  }
  awaited_version_ = std::min(awaited_version_, save.version);
}

bool Deduplicator::roll_back(const std::string& /*reason*/) {
  noted_.clear();
  answered_kept_.clear();
  return std::exchange(has_answered_stored_work_, false);
}

void Deduplicator::on_stored(std::uint64_t version) {
  awaited_version_ = version >= awaited_version_ ? 0 : awaited_version_;
  answers_.on_stored(version);
}

WorkNeeds Deduplicator::needs() const {
  const base::WallTime sweep_time = sweeper_.due();
  const bool is_sweeping = sweeper_.is_sweeping() || senders_.is_reading_all();
  // During a sweep the due time stays in the past, which keeps the actor awake.
  constexpr base::Duration wake_delay = Sweeper::wake_delay;
  const bool wakes_later = !is_sweeping && !context_.committer.is_erased() &&
                           sweep_time < base::StateStore::never_due - wake_delay;
  const bool has_unsaved =
      wants_commit_ || (attempts_ && attempts_->has_noted()) || (kept_ && kept_->has_unsaved());
  // Troupe repeats no ask of this node, so the actor stays until its askers have given up (G7).
  const bool is_awaited = kept_ && kept_->has_askers();
  const base::WallTime give_up_time =
      is_awaited ? StoredAnswer::time_of(wall_ms_at(kept_->last_deadline())) + give_up_delay
                 : base::StateStore::never_due;
  return {.due = std::max(wakes_later ? sweep_time + wake_delay : sweep_time, WorkNeeds::overdue),
          .alarm = std::min({is_sweeping ? base::StateStore::never_due : sweep_time,
                             answers_.archive_time(), give_up_time}),
          .is_changed = !noted_.empty() || has_unsaved,
          .has_unsaved = has_unsaved,
          .has_entries = !senders_.is_empty() || !answers_.is_empty() ||
                         (attempts_ && !attempts_->is_empty()) || !senders_.has_all(),
          .pins_actor = !urgent_.empty() || is_awaited,
          .holds_mailbox = awaited_version_ != 0 || answers_.is_reading() || senders_.is_awaited(),
          .has_urgent = !urgent_.empty()};
}

void Deduplicator::on_alarm() {
  const base::WallTime now = context_.owner.clock().wall_now();
  wants_commit_ |= answers_.archive_time() <= now;
  if (kept_) {
    kept_->forget_askers(context_.owner.clock().now());
  }
  sweeper_.note_time(now);
  if (!sweeper_.is_sweeping() && sweeper_.due() <= now) {
    if (senders_.has_all()) {
      sweeper_.begin();
    } else {
      senders_.read_all();
    }
  }
}

void Deduplicator::stop() {
  sweeper_.stop();
  answers_.stop();
  senders_.stop();
  if (attempts_) {
    attempts_->take_back_unused();
  }
}

void Deduplicator::end() {
  if (kept_) {
    kept_->forget_askers(base::time_never);
  }
  for (const Envelope& delivery : std::exchange(urgent_, {})) {
    ReplyRight{delivery->reply(), delivery->by_name, delivery->deadline}.fail(
        {AskError::Kind::not_run, base::Outcome::stopped, "the actor has ended"});
  }
}

}  // namespace troupe::actors
