#include "actors/cell/inbox.hpp"

#include <algorithm>
#include <thread>
#include <utility>
#include <vector>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/cell/dispatch.hpp"
#include "actors/mailbox/intake.hpp"
#include "actors/message/private_messages.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/reply_right.hpp"
#include "actors/scheduler/handler_timer.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/control.hpp"
#include "actors/system/name_watch.hpp"
#include "actors/system/system_core.hpp"
#include "actors/system/system_events.hpp"

namespace troupe::actors {

namespace {

/// Waiting senders are let in once half of the mailbox, or so much of a large one, is free.
constexpr std::uint32_t room_max = 4'096;

constexpr bool passes_mailbox(std::uint32_t type_id) {
  constexpr std::uint32_t urgent = message_type<UrgentDelivery>.id;
  constexpr std::uint32_t run_step = message_type<RunStep>.id;
  constexpr std::uint32_t offer = message_type<JobOffer>.id;
  constexpr std::uint32_t watch = message_type<TroupeNameWatch>.id;
  constexpr std::uint32_t common_bits = ~(urgent ^ run_step) & ~(urgent ^ offer) & ~(urgent ^ watch);
  if ((type_id & common_bits) != (urgent & common_bits)) [[likely]] {  // one test for most messages
    return false;
  }
  return type_id == urgent || type_id == run_step || type_id == offer || type_id == watch;
}

/// `answer` is that to an open request. OpenRequests::open() has given the request's number.
Envelope as_control(Envelope answer, std::uint32_t index) {
  const base::ActorId actor{(answer->target.value >> 32U << 32U) | index};
  return control_envelope(Control::answer, actor, std::move(answer));
}

}  // namespace

Inbox::Inbox(SystemCore& system, std::uint32_t index)
    : MessageSink(system), id_(vacant_bit | index), mailbox_(1) {}

Inbox::~Inbox() {
  delete intake_.load(std::memory_order_relaxed);
}

std::string_view Inbox::type_name() const {
  const ActorType* type = type_.load(std::memory_order_acquire);
  return type != nullptr ? type->name : std::string_view{};
}

base::ActorId Inbox::open(const ActorType& type, const SpawnOptions& options,
                          Scheduler& scheduler) {
  const std::uint64_t last = id_.load(std::memory_order_relaxed);
  const std::uint64_t generation = ((last >> 32U) + 1) & 0x7FFF'FFFFU;
  const std::uint64_t id = (generation << 32U) | index();
  set_type(type);
  mailbox_.set_messages_max(std::clamp(options.mailbox_messages_max, 1U, Mailbox::messages_limit));
  const bool is_plain = options.has_plain_mailbox();
  if (!is_plain || intake_.load(std::memory_order_acquire) != nullptr) {
    intake().lane().configure(options.mailbox_policy(), type.priority_of);
  }
  scheduler_.store(&scheduler, std::memory_order_release);
  counts_senders_.store(options.epoch != 0, std::memory_order_release);
  id_.store(id, std::memory_order_release);
  takes_.store(is_plain ? plain_takes() : Takes::by_policy, std::memory_order_release);
  return {id};
}

void Inbox::end_sends() {
  Intake* in = nullptr;
  // Writes even if there is no intake: a thread that builds one now sees that takes_ is `nothing`.
  if (!intake_.compare_exchange_strong(in, nullptr, std::memory_order_acq_rel)) {
    in->end();
  }
  scheduler_.store(&system().scheduler(), std::memory_order_release);
}

void Inbox::refuse_messages() {
  takes_.store(Takes::nothing, std::memory_order_seq_cst);
  await_senders();
}

void Inbox::vacate() {
  id_.store(id().value | vacant_bit, std::memory_order_seq_cst);
  await_senders();
}

/// Each sender needs some instructions only, and later ones see that the actor has ended.
void Inbox::await_senders() const {
  while (has_first_sender_.load(std::memory_order_seq_cst)) {
    std::this_thread::yield();
  }
  while (further_senders_.load(std::memory_order_seq_cst) != 0) {
    std::this_thread::yield();
  }
}

/// A thread that may add a message. It announces itself before it looks whether the actor has
/// ended, so it either sees the end, or await_senders() sees it.
///
/// Most senders are alone. They take a flag, which a plain store gives back, while a counter needs
/// a second locked instruction.
class Inbox::CountedSender {
 public:
  explicit CountedSender(Inbox& inbox)
      : inbox_(inbox.counts_senders_.load(std::memory_order_acquire) ? &inbox : nullptr) {
    if (inbox_ != nullptr) [[unlikely]] {
      is_first_ = !inbox.has_first_sender_.load(std::memory_order_relaxed) &&
                  !inbox.has_first_sender_.exchange(true, std::memory_order_seq_cst);
      if (!is_first_) {
        inbox.further_senders_.fetch_add(1, std::memory_order_seq_cst);
      }
    }
  }
  ~CountedSender() {
    if (inbox_ != nullptr) [[unlikely]] {
      // Both pair with the loads in await_senders().
      if (is_first_) {
        inbox_->has_first_sender_.store(false, std::memory_order_release);
      } else {
        inbox_->further_senders_.fetch_sub(1, std::memory_order_release);
      }
    }
  }
  CountedSender(const CountedSender&) = delete;
  CountedSender& operator=(const CountedSender&) = delete;

  /// A named actor that stops takes nothing, even into reserved places. Such a message would reach
  /// the next actor of the name after later ones.
  [[nodiscard]] bool is_late() const {
    return inbox_ != nullptr && inbox_->takes_.load(std::memory_order_seq_cst) == Takes::nothing;
  }

 private:
  bool is_first_ = false;
  Inbox* const inbox_;
};

// Into the mailbox.

base::Outcome Inbox::deliver(Envelope&& envelope) {
  if (envelope->kind != BlockKind::message) [[unlikely]] {
    push_control(envelope->kind == BlockKind::control ? std::move(envelope)
                                                      : as_control(std::move(envelope), index()));
    return base::Outcome::accepted;
  }
  const CountedSender counted{*this};
  const bool is_here = envelope->target.value == id_.load(std::memory_order_acquire);
  const Takes takes = takes_.load(std::memory_order_seq_cst);
  if (!is_here || takes == Takes::nothing) [[unlikely]] {
    return base::Outcome::stopped;
  }
  if (envelope->wants_receipt) [[unlikely]] {
    return deliver_with_receipt(std::move(envelope));
  }
  if (passes_mailbox(envelope->type_id)) [[unlikely]] {
    return pass_mailbox(std::move(envelope));
  }
  return takes == Takes::plain ? push(std::move(envelope))
                               : deliver_checked(std::move(envelope), takes);
}

Inbox::Takes Inbox::plain_takes() const {
  return PrivateMessages::of(type_.load(std::memory_order_acquire)->protocol) != nullptr
             ? Takes::guarded
             : Takes::plain;
}

bool Inbox::is_private(std::uint32_t type_id) const {
  const ActorType* const type = type_.load(std::memory_order_acquire);
  const PrivateMessages* const hidden =
      type != nullptr ? PrivateMessages::of(type->protocol) : nullptr;
  // Only nodes send these, and a client could wrap a private message in them.
  const bool is_wrapper = type_id == message_type<StoredDelivery>.id ||
                          type_id == message_type<UrgentDelivery>.id ||
                          type_id == message_type<JobOffer>.id;
  return hidden != nullptr && (is_wrapper || hidden->contains(type_id));
}

AskError Inbox::private_message_error(std::uint32_t type_id) {
  return {AskError::Kind::not_run, base::Outcome::refused,
          "the actor's protocol has no message '" + message_name(type_id) + "'"};
}

/// An outcome has no text, so the asker is answered here.
[[gnu::noinline]] base::Outcome Inbox::refuse_private(Envelope&& message) {
  AskError error = private_message_error(message->type_id);
  system().count_sent();
  system().dead_letter(std::move(message), std::move(error));
  return base::Outcome::accepted;
}

/// Compares the generation only, because `target` may be a request with `once`.
base::Outcome Inbox::prospect(base::ActorId target) {
  const bool is_here = target.value >> 32U == id().value >> 32U &&
                       takes_.load(std::memory_order_acquire) != Takes::nothing;
  return is_here ? base::Outcome::accepted : base::Outcome::stopped;
}

UrgentRequest::~UrgentRequest() {
  if (message) {
    ReplyRight{*message}.fail(
        {AskError::Kind::not_run, base::Outcome::stopped, "the actor has ended"});
  }
}

[[gnu::noinline]] base::Outcome Inbox::pass_mailbox(Envelope&& urgent) {
  if (is_forbidden(*urgent)) {
    return refuse_private(std::move(urgent));
  }
  const base::ActorId target = urgent->target;
  if (is_name_watch(*urgent)) {
    answer_name_watch(std::move(urgent), {*this, target});
  } else {
    push_control(control_envelope(Control::urgent, target, UrgentRequest{std::move(urgent)}));
  }
  return base::Outcome::accepted;
}

void Inbox::give_places(std::uint32_t places) {
  // The actor may have ended, and takes_ does not tell any more whose places these are.
  mailbox_.release(places - intake().lane().release(places));
}

[[gnu::always_inline]] inline base::Outcome Inbox::push(Envelope&& envelope) {
  MessageBlock* block = envelope.release();
  // Counted before the push: the message may be handled before push() returns.
  system().count_sent();
  const Mailbox::Push pushed = mailbox_.push(block);
  if (pushed == Mailbox::Push::queued) {
    HandlerTimer::note_send();  // the scheduler notes those that wake the actor
    return base::Outcome::accepted;
  }
  if (pushed == Mailbox::Push::full) [[unlikely]] {
    if (!block->is_accepted) {
      system().uncount_sent();
      envelope = Envelope{block};
      return base::Outcome::mailbox_full;
    }
    if (mailbox_.push_reserved(block, 0) == Mailbox::Push::queued) {
      return base::Outcome::accepted;
    }
  }
  schedule();
  return base::Outcome::accepted;
}

[[gnu::noinline]] base::Outcome Inbox::deliver_checked(Envelope&& envelope, Takes takes) {
  if (is_forbidden(*envelope)) [[unlikely]] {
    return refuse_private(std::move(envelope));
  }
  return takes == Takes::guarded ? push(std::move(envelope)) : intake().deliver(std::move(envelope));
}

base::Outcome Inbox::deliver_reserved(Envelope&& envelope, Reservation& reservation) {
  const CountedSender counted{*this};
  if (envelope->target.value != id_.load(std::memory_order_seq_cst) || counted.is_late())
      [[unlikely]] {
    return base::Outcome::stopped;
  }
  if (passes_mailbox(envelope->type_id) || is_forbidden(*envelope)) [[unlikely]] {
    give_places(reservation.take(base::places_for(envelope->body().size())));
    return deliver(std::move(envelope));
  }
  if (envelope->reply() && reservation.places() == 0 &&
      !(envelope->wants_receipt && reservation.take_lent())) {
    return deliver(std::move(envelope));  // the asker learns if there is no room
  }
  return envelope->wants_receipt ? deliver_with_receipt(std::move(envelope), &reservation)
                                 : push_reserved(std::move(envelope), reservation);
}

base::Outcome Inbox::push_reserved(Envelope&& envelope, Reservation& reservation) {
  const std::uint32_t places =
      envelope->type == nullptr ? base::places_for(envelope->body().size()) : 1;
  const std::uint32_t reserved = reservation.take(places);
  if (takes_.load(std::memory_order_acquire) == Takes::by_policy) [[unlikely]] {
    return push_by_policy(std::move(envelope), reserved);
  }
  envelope->is_large = places > 1;
  system().count_sent();
  HandlerTimer::note_send();
  if (mailbox_.push_reserved(envelope.release(), reserved) == Mailbox::Push::wake) {
    schedule();
  }
  return base::Outcome::accepted;
}

bool Inbox::deliver_reserved(MessageChain::Common common, std::span<const base::ByteView> bodies,
                             Reservation& reservation) {
  const CountedSender counted{*this};
  if (reservation.actor().value != id_.load(std::memory_order_seq_cst) || counted.is_late() ||
      takes_.load(std::memory_order_acquire) == Takes::by_policy ||
      (common.sender == MessageBlock::client_sender && is_private(common.type_id))) [[unlikely]] {
    return false;
  }
  common.target = reservation.actor();
  const MessageChain messages = make_chain(common, bodies);
  const auto count = static_cast<std::uint32_t>(bodies.size());
  const std::uint32_t reserved = reservation.take(count);
  system().count_sent(count);
  if (mailbox_.push_reserved(messages.first, messages.last, count, reserved) ==
      Mailbox::Push::wake) {
    schedule();
  }
  return true;
}

bool Inbox::can_read(const MessageBlock& message) const {
  const ActorType* type = type_.load(std::memory_order_acquire);
  if (message.type != nullptr || type == nullptr) {
    return true;
  }
  try {
    const detail::Decoder* const decoder = type->decoders_of(message.type_id).message;
    return decoder == nullptr || detail::can_read(message, system().resolver(), *decoder);
  } catch (...) {
    return true;  // it will throw again in the actor's turn, and fail the actor
  }
}

/// Sends a receipt to the reply address: the message has arrived and can be read. The handler
/// answers no request.
base::Outcome Inbox::deliver_with_receipt(Envelope&& envelope, Reservation* reservation) {
  if (is_forbidden(*envelope)) {
    return refuse_private(std::move(envelope));
  }
  if (!can_read(*envelope)) {
    return base::Outcome::undecodable;
  }
  const ReplyAddress receipt_to = envelope->take_reply();
  // The deadline was for finding room.
  const base::TimePoint deadline = std::exchange(envelope->deadline, base::time_never);
  envelope->wants_receipt = false;
  // A sender on another node asks again and again. It would never find the queue empty.
  const base::Outcome outcome = reservation != nullptr
                                    ? push_reserved(std::move(envelope), *reservation)
                                    : admit(std::move(envelope));
  if (outcome != base::Outcome::accepted) {
    envelope->set_reply(receipt_to);
    envelope->deadline = deadline;
    envelope->wants_receipt = true;
    return outcome;
  }
  ReplyRight{receipt_to, false, base::time_never}.send(
      Envelope::of(BlockKind::receipt, message_type<Receipt>, Receipt{}));
  return base::Outcome::accepted;
}

void Inbox::push_control(Envelope control) {
  if (mailbox_.push_control(control.release()) ||
      (blocked_.load(std::memory_order_seq_cst) &&
       blocked_.exchange(false, std::memory_order_seq_cst))) {
    schedule();
  }
}

/// Delivers even if other senders wait for room.
base::Outcome Inbox::admit(Envelope&& envelope) {
  const Takes takes = takes_.load(std::memory_order_seq_cst);
  if (takes == Takes::nothing || envelope->target != id()) {
    return base::Outcome::stopped;
  }
  return takes == Takes::by_policy ? push_by_policy(std::move(envelope))
                                   : push(std::move(envelope));
}

base::Outcome Inbox::push_by_policy(Envelope&& envelope, std::optional<std::uint32_t> reserved) {
  PolicyLane& lane = intake().lane();
  std::vector<MessageBlock*> dropped;
  // Otherwise each dropped event would publish an event, which drops the next one.
  const bool drops_in_silence =
      envelope->type_id == message_type<MessageLost>.id || system().tells_events_to(ref());
  MessageBlock* block = envelope.release();
  if (block->is_accepted && !reserved) {
    reserved = 0;
  }
  system().count_sent();
  HandlerTimer::note_send();
  const bool is_taken =
      reserved ? lane.push_reserved(block, *reserved, dropped) : lane.push(block, dropped);
  for (MessageBlock* unlucky : dropped) {
    if (ActorTimers::source_of(*unlucky) != ActorTimers::Source::none) {
      // It must not overtake an earlier message, which may cancel its timer.
      if (!lane.put_back(unlucky)) {
        system().count_delivered();  // as in the stash
        ActorTimers::put_aside(*local_cell(), Envelope{unlucky});
      }
      continue;
    }
    system().dead_letter(Envelope{unlucky},
                         {AskError::Kind::not_run, base::Outcome::mailbox_full,
                          "it made room for another in a full mailbox"},
                         !drops_in_silence);
  }
  if (is_taken) {
    wake();
    return base::Outcome::accepted;
  }
  system().uncount_sent();
  envelope = Envelope{block};
  return base::Outcome::mailbox_full;
}

void Inbox::wake() {
  if (mailbox_.wake()) {
    schedule();
  }
}

// Out of the mailbox.

bool Inbox::is_next_own() {
  const MessageBlock* next = mailbox_.front();
  return next != nullptr && next->sender == id();
}

MailboxEnd Inbox::mailbox_end() {
  const PolicyLane* const lane = policy_lane();
  return {mailbox_.last(), lane != nullptr ? lane->added() : 0};
}

PolicyLane* Inbox::policy_lane() {
  return takes_.load(std::memory_order_relaxed) == Takes::by_policy ? &intake().lane() : nullptr;
}

MessageInHand Inbox::next_by_policy() {
  return MessageInHand{intake().lane().pop()};
}

bool Inbox::try_idle() {
  return mailbox_.try_idle([this] {
    const Intake* in = intake_.load(std::memory_order_acquire);
    return in != nullptr && (in->has_waiting_message() || in->lane().size() != 0);
  });
}

bool Inbox::try_block(bool has_let_in) {
  blocked_.store(true, std::memory_order_seq_cst);
  // From here on another thread may run the cell. Only atomics may be touched.
  if (!mailbox_.control_came() && (has_let_in || !has_waiting_senders())) {
    return true;
  }
  return !blocked_.exchange(false, std::memory_order_seq_cst);
}

std::uint32_t Inbox::queued() const {
  const Intake* in = intake_.load(std::memory_order_acquire);
  return mailbox_.size() + (in != nullptr ? in->lane().size() : 0);
}

bool Inbox::is_full() const {
  return takes_.load(std::memory_order_acquire) == Takes::by_policy
             ? intake_.load(std::memory_order_acquire)->lane().is_full()
             : queued() >= queued_max();
}

// Senders that wait for room.

class Inbox::OwnIntake final : public Intake {
 public:
  explicit OwnIntake(Inbox& inbox)
      : Intake(inbox.system().clock(), inbox.system().timers()), inbox_(inbox) {}

 private:
  base::Outcome admit(Envelope&& message) override {
    const CountedSender counted{inbox_};
    return inbox_.admit(std::move(message));
  }
  base::Outcome take_places(base::ActorId actor, std::uint32_t& places) override {
    const Takes takes = inbox_.takes_.load(std::memory_order_seq_cst);
    if (takes == Takes::nothing || actor != inbox_.id()) {
      return base::Outcome::stopped;
    }
    const std::uint32_t taken =
        takes == Takes::by_policy ? lane().reserve(places) : inbox_.mailbox_.reserve(places);
    if (taken == 0) {
      return base::Outcome::mailbox_full;
    }
    places = taken;
    return base::Outcome::accepted;
  }
  void give_places(std::uint32_t places) override { inbox_.give_places(places); }
  [[nodiscard]] bool is_half_full() const override {
    return inbox_.queued() >= (inbox_.queued_max() + 1) / 2;
  }
  [[nodiscard]] std::uint32_t queued() const override { return inbox_.queued(); }
  void wake() override { inbox_.wake(); }
  void guard(bool has_waiting) override {
    Takes before = has_waiting ? inbox_.plain_takes() : Takes::behind_others;
    const Takes after = has_waiting ? Takes::behind_others : inbox_.plain_takes();
    inbox_.takes_.compare_exchange_strong(before, after);  // no other: see Takes
  }

  Inbox& inbox_;
};

Intake& Inbox::intake() {
  Intake* in = intake_.load(std::memory_order_acquire);
  if (in == nullptr) {
    auto built = std::make_unique<OwnIntake>(*this);
    // pairs with end_sends()
    if (intake_.compare_exchange_strong(in, built.get(), std::memory_order_acq_rel)) {
      in = built.release();
    }
  }
  return *in;
}

bool Inbox::has_waiting_senders() const {
  const Intake* in = intake_.load(std::memory_order_acquire);
  return in != nullptr && in->has_waiting();
}

bool Inbox::let_waiting_senders_in() {
  if (!has_waiting_senders()) {
    return false;
  }
  intake().let_in();
  return true;
}

void Inbox::let_first_sender_in() {
  // Each waiting sender costs a wake-up, so there is room for many messages first.
  if (has_waiting_senders() && queued() <= queued_max() - std::min(queued_max() / 2, room_max)) {
    intake().let_first_in();
  }
}

void Inbox::reserve(const std::shared_ptr<Reservation>& reservation, std::uint32_t wanted) {
  intake().reserve(reservation, wanted);
}

void Inbox::release(Reservation& reservation) {
  if (Intake* in = intake_.load(std::memory_order_acquire)) {
    in->release(reservation);
  }
}

}  // namespace troupe::actors
