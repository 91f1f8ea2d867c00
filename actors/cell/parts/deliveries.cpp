#include "actors/cell/parts/deliveries.hpp"

#include <algorithm>
#include <stdexcept>

#include "actors/ask.hpp"
#include "actors/cell/observer.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/cell/system_core.hpp"
#include "base/backoff.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

/// A receiver that takes longer is asked again. It still handles the message once.
constexpr base::Duration attempt_time = std::chrono::seconds{10};
static_assert(3 * attempt_time <= Sweeper::copies_time);
constexpr base::Duration backoff_limit = std::chrono::days{365};
/// So many failures in a row are worth a line in the log.
constexpr std::uint32_t failures_to_log = 5;
/// The window shrinks if answers take longer, because other senders wait behind it.
constexpr base::Duration answer_time_wanted = std::chrono::milliseconds{500};
/// A line of a full outbox that does not advance for so long becomes urgent.
constexpr base::Duration stuck_time = std::chrono::milliseconds{250};

base::Backoff backoff_after(const AskError& error, const OutboxEntry& entry) {
  if (error.is_exception()) {
    return entry.backoff_after_failure();
  }
  if (entry.content.attempts > 0 && error.outcome == base::Outcome::node_lost) {
    return {.min = std::chrono::seconds{2}};  // a process that it has ended gets time to return
  }
  if (error.outcome == base::Outcome::mailbox_full) {
    return {.min = std::chrono::milliseconds{10}, .max = std::chrono::seconds{1}};
  }
  return {};
}

/// Whether the receiver will never take the message.
bool is_final(const AskError& error, const AnyRef& to) {
  switch (error.outcome) {
    case base::Outcome::no_such_actor:
    case base::Outcome::refused:
    case base::Outcome::undecodable: return true;
    case base::Outcome::stopped: return to.address().name.empty();  // a name gets a new holder
    default: return false;
  }
}

}  // namespace

Deliveries::Deliveries(StateKeeper& state) : state_(state), cell_(state.cell()) {}

Deliveries::~Deliveries() {
  cell_.system().ledger().count_waiting_deliveries(-reported_size_);
}

void Deliveries::report_size() {
  const auto size = static_cast<std::int64_t>(size_ + state_.job_count());
  cell_.system().ledger().count_waiting_deliveries(size - std::exchange(reported_size_, size));
}

/// Whether the messages outlive the actor.
bool Deliveries::is_kept() const {
  return state_.store() != nullptr;
}

bool Deliveries::has_entry(std::string_view key) {
  return key.starts_with(Entry::prefix);
}

std::int64_t Deliveries::now_ms() const {
  return cell_.system().clock().wall_now().time_since_epoch() / std::chrono::milliseconds{1};
}

// What is stored.

base::Result<void> Deliveries::load(const std::vector<const base::Bytes*>& entries) {
  std::multimap<RequestKey, Entry> in_order;
  for (const base::Bytes* bytes : entries) {
    auto read = base::from_wire<Entry>(*bytes, cell_.decode_context());
    if (!read.ok()) {
      return base::Error{read.error().code,
                         "a stored message cannot be read: " + read.error().context};
    }
    in_order.emplace(read->content.key, read.value());
  }
  for (auto& [key, entry] : in_order) {
    entry.may_have_arrived = true;
    entry.added_ms = entry.type.empty() ? now_ms() : entry.added_ms;  // format 1 has neither
    next_place_ = std::max(next_place_, entry.place + 1);
    if (entry.is_job) {
      state_.jobs().load(std::move(entry));
    } else {
      Line& line = line_to(entry.to);
      line.messages.push_back({std::move(entry), ++last_index_});
      ++size_;
    }
  }
  stored_index_ = last_index_;
  return {};
}

void Deliveries::add(const AnyRef& to, const MessageBlock& message, const DeliveryOptions& options,
                     const DeliveryTraits& traits) {
  if (is_kept() && to && to.address().name.empty()) {
    throw std::invalid_argument{"deliver() needs a reference from find()"};
  }
  if (options.backoff < base::Duration{0} || options.backoff > backoff_limit) {
    throw std::invalid_argument{"the backoff of deliver() is from 0 to 365 days"};
  }
  if (size_ + added_.size() + state_.job_count() >= messages_limit) {
    throw std::length_error{std::to_string(messages_limit) +
                            " messages of deliver() wait already: spread them over several handlers"};
  }
  last_number_ = last_number_ % SystemCore::delivery_numbers == 0
                     ? cell_.system().take_delivery_numbers()
                     : last_number_ + 1;
  const bool has_name = cell_.epoch() != 0;
  const std::string receiver = receiver_key(to);
  const Names* const names = to.id() ? nullptr : cell_.system().names();
  const bool is_expected = names != nullptr &&
                           names->hosts_message(receiver, message.type_id).value_or(traits.knows_class);
  Entry entry{.to = to,
              .content = {.key = {has_name ? std::string{cell_.label()} : receiver_key(cell_.ref()),
                                  cell_.epoch(), last_number_},
                          .type_id = message.type_id,
                          .shape = message.shape(),
                          .body = body_to_store(message, "deliver()"),
                          .attempts = options.attempts,
                          .wants_reply = cell_.type().replied(message.type_id) != nullptr,
                          .is_idempotent = traits.is_idempotent,
                          .is_expected = is_expected},
              .place = next_place_++,
              .type = std::string{message.type->name},
              .added_ms = now_ms(),
              .backoff = options.backoff};
  if (traits.lacks_state ||
      (traits.is_idempotent && state_.job_count() > 0 && state_.jobs().has_receiver(receiver))) {
    state_.jobs().add(std::move(entry));
    return;
  }
  noted_[entry.key()] = base::to_wire(entry);
  added_.push_back({std::move(entry), ++last_index_, TraceScope::current()});
  state_.call_when_stored([this, receiver, index = last_index_] {
    stored_index_ = index;
    if (const auto at = lines_.find(receiver); at != lines_.end()) {
      send_window(receiver, at->second);
    }
  });
}

/// Takes the first message out of the line. The store is told when the running handler ends.
void Deliveries::end_first(Line& line) {
  noted_[line.messages.front().entry.key()] = {};
  ended_.push_back(std::move(line.messages.front()));
  line.messages.pop_front();
  --line.sent;
  line.failures = 0;
  line.failure.clear();
  line.has_advanced = true;
}

Deliveries::Entries Deliveries::keep_noted() {
  size_ = size_ + added_.size() - ended_.size();
  for (Message& message : std::exchange(added_, {})) {
    Line& line = line_to(message.entry.to);
    line.messages.push_back(std::move(message));
  }
  ended_ = BlockVector<Message>{};  // with its memory
  watch_full_outbox();
  return std::exchange(noted_, {});
}

void Deliveries::drop_noted() {
  noted_.clear();
  added_.clear();
  for (; !ended_.empty(); ended_.pop_back()) {
    Line& line = line_to(ended_.back().entry.to);
    line.is_held = false;
    line.has_failed = true;
    line.messages.push_front(std::move(ended_.back()));
    ++line.sent;
  }
}

// Sending.

Deliveries::Line& Deliveries::line_to(const AnyRef& to) {
  const auto [at, is_new] = lines_.try_emplace(receiver_key(to));
  if (is_new) {
    at->second.round = ++last_round_;
  }
  return at->second;
}

/// Null if the round is over.
Deliveries::Line* Deliveries::find(const std::string& to, std::uint64_t round) {
  const auto at = lines_.find(to);
  return at != lines_.end() && at->second.round == round ? &at->second : nullptr;
}

void Deliveries::begin() {
  std::erase_if(lines_, [](const auto& entry) {
    return entry.second.messages.empty() && !entry.second.is_held && entry.second.unstored.empty();
  });
  for (auto& [to, line] : lines_) {
    begin_round(to, line);
  }
  (void)cell_.system().timers().cancel(std::exchange(watch_timer_, 0));
  watch_full_outbox();
}

/// Sends again from the first message on.
void Deliveries::begin_round(const std::string& to, Line& line) {
  for (std::size_t i = 0; i < line.sent; ++i) {
    Message& message = line.messages[i];
    message.entry.may_have_arrived |= !message.error;
    message.is_answered = false;
    message.error.reset();
  }
  line.round = ++last_round_;
  line.sent = line.open = 0;
  line.has_failed = line.is_pausing = false;
  send_window(to, line);
}

void Deliveries::send_window(const std::string& to, Line& line) {
  while (!line.is_held && !line.has_failed &&
         line.sent < std::min(line.window, line.messages.size()) &&
         line.messages[line.sent].index <= stored_index_) {
    send_next(to, line);
  }
}

void Deliveries::send_next(const std::string& to, Line& line) {
  const std::size_t at = line.sent++;
  Message& message = line.messages[at];
  message.sent_at = cell_.system().clock().coarse_now();
  message.was_first = at == 0;
  StoredDelivery content = message.entry.content;
  if (at > 0) {
    content.previous = line.messages[at - 1].entry.content.key.serial();
  }
  content.first = line.messages.front().entry.content.key.serial();
  if (!line.unstored.empty()) {
    content.first = std::min(content.first, *line.unstored.begin());
  }
  const bool wants_reply = content.wants_reply;
  Envelope request = line.is_urgent
                         ? request_of(UrgentDelivery{std::move(content), size_}, cell_.id())
                         : request_of(std::move(content), cell_.id());
  if (message.trace) {
    add_trace(request, message.trace, cell_.system().clock());
  }
  send_request(message.entry.to, std::move(request), attempt_time,
               [wants_reply, on_answer = expect_answer(to, line, message.index)](Envelope&& reply) {
                 const bool is_done = reply->kind == BlockKind::reply;
                 base::Bytes body;
                 if (is_done && wants_reply) {
                   encode_body(*reply, body, true);
                 }
                 on_answer(is_done ? std::optional<AskError>{} : detail::error_of(reply),
                           std::move(body));
               });
}

// Answers.

Deliveries::OnAnswer Deliveries::expect_answer(const std::string& to, Line& line,
                                               std::uint64_t index) {
  ++line.open;
  return {this, &cell_, cell_.id(), to, line.round, index};
}

void Deliveries::OnAnswer::operator()(std::optional<AskError> error, base::Bytes reply) const {
  auto take = [*this, error = std::move(error), reply = std::move(reply)] {
    if (Line* answered = deliveries->find(to, round)) {
      deliveries->on_answer(*answered, index, error, reply);
      deliveries->advance(to);
    }
  };
  if (cell->exists()) {
    cell->push_control(control_envelope(Control::call, owner, Call{std::move(take)}));
  }
}

void Deliveries::on_answer(Line& line, std::uint64_t index, const std::optional<AskError>& error,
                           const base::Bytes& reply) {
  --line.open;
  Message& message = *std::ranges::lower_bound(line.messages, index, {}, &Message::index);
  message.error = error;
  message.reply = reply;
  message.is_answered = !error || error->kind == AskError::Kind::refusal;
  if (!message.is_answered) {
    message.entry.may_have_arrived |= error->kind == AskError::Kind::may_have_run;
    line.has_failed = true;
  } else if (cell_.system().clock().coarse_now() - message.sent_at < answer_time_wanted) {
    line.window = std::min(line.window + 1, window_max);
  } else if (line.window > window_first) {
    --line.window;
  }
}

/// Acts on the answers, in the order of the messages.
void Deliveries::advance(const std::string& to) {
  const auto at = lines_.find(to);
  if (at == lines_.end() || at->second.is_held) {
    return;
  }
  Line& line = at->second;
  while (!line.messages.empty() && line.messages.front().is_answered) {
    if (line.messages.front().error) {
      give_back(to, line);
      return;
    }
    if (line.messages.front().entry.content.wants_reply) {
      give_reply(to, line);
      return;
    }
    end_first(line);
  }
  if (line.messages.empty()) {
    if (line.unstored.empty()) {
      lines_.erase(at);
    }
  } else if (line.has_failed && line.open == 0 && !line.is_pausing) {
    on_failed_round(to, line);
    return;
  } else {
    send_window(to, line);
  }
  state_.skip_comparison();
}

void Deliveries::on_failed_round(const std::string& to, Line& line) {
  const Message& first = line.messages.front();
  line.window = 1;
  if (!first.error || (!first.was_first && first.error->kind == AskError::Kind::not_run)) {
    begin_round(to, line);  // it may only have come too early
    return;
  }
  const AskError& error = *first.error;
  if (error.kind == AskError::Kind::not_run && error.code == takes_jobs_code &&
      first.entry.content.is_idempotent) {
    make_jobs(to, line);
    return;
  }
  if ((is_final(error, first.entry.to) || first.entry.content.is_recalled) &&
      !first.entry.may_have_arrived) {
    give_back(to, line);
    return;
  }
  if (error.kind == AskError::Kind::not_run && is_kept() &&
      (error.outcome == base::Outcome::no_such_actor ||
       (error.is_exception() && first.entry.content.is_recalled))) {
    look_for_traces(to, line);
    return;
  }
  line.is_pausing = true;
  line.failure = error.is_exception() ? error.reason : error.text();
  cell_.system().observer().note_delivery(cell_, to, first.entry.type, line.failure);
  if (++line.failures == failures_to_log) {
    base::log(base::LogLevel::warn, "actors", "'{}' repeats a message to '{}': {}", cell_.label(),
              to, error.text());
  }
  (void)cell_.call_later(backoff_after(error, first.entry).delay(line.failures, cell_.random()),
                         [this, to, round = line.round] {
                           if (Line* rested = find(to, round)) {
                             begin_round(to, *rested);
                           }
                         });
}

/// Each handler of the actor needs a call of its own.
void Deliveries::advance_later(const std::string& to) {
  cell_.push_control(control_envelope(Control::call, cell_.id(), Call{[this, to] { advance(to); }}));
}

/// The receiver has no state. The entries stay as they are until a job begins.
void Deliveries::make_jobs(const std::string& to, Line& line) {
  while (!line.messages.empty() && line.messages.front().index <= stored_index_ &&
         line.messages.front().entry.content.is_idempotent) {
    state_.jobs().load(std::move(line.messages.front().entry));
    line.messages.pop_front();
    line.sent -= std::min<std::size_t>(line.sent, 1);
    --size_;
  }
  begin_round(to, line);
  advance_later(to);
}

/// Gives the actor the reply to the first message. If the handler crashes, the message comes back
/// by drop_noted(), and the receiver repeats its reply.
void Deliveries::give_reply(const std::string& to, Line& line) {
  if (!cell_.has_object()) {
    cell_.wake_up();
    return;
  }
  const std::uint32_t failures = line.failures;
  end_first(line);
  Message& done = ended_.back();
  const Entry& entry = done.entry;
  line.unstored.insert(entry.content.key.serial());
  state_.call_when_stored([this, to, serial = entry.content.key.serial()] {
    if (const auto at = lines_.find(to); at != lines_.end()) {
      at->second.unstored.erase(serial);
      advance_later(to);
    }
  });
  advance_later(to);
  const auto told = cell_.tell_replied(entry.to, entry.content, done.reply);
  if (told.ok()) {
    return;
  }
  if (entry.content.is_recalled) {
    cell_.tell_undelivered({entry.to, told.error().context, entry.content, cell_.decode_context()});
    return;
  }
  // Another version of the program may read it.
  done.is_answered = false;
  done.entry.may_have_arrived = true;
  done.error = {AskError::Kind::may_have_run, base::Outcome::undecodable, told.error().context};
  line.failures = failures;
  drop_noted();
}

/// Tells the actor that the first message will never arrive. If the handler crashes, the message
/// comes back by drop_noted(), and the actor is told again.
void Deliveries::give_back(const std::string& to, Line& line) {
  if (!cell_.has_object()) {
    cell_.wake_up();
    return;
  }
  const std::string last_failure = line.failure;
  end_first(line);
  line.is_held = true;
  state_.call_when_stored([this, to] {
    lines_.at(to).is_held = false;
    advance_later(to);
  });
  const Message& lost = ended_.back();
  const bool is_nobody = lost.error->outcome == base::Outcome::no_such_actor;
  std::string why = is_nobody ? "no actor has this name" : lost.error->reason;
  if (!last_failure.empty() && why == attempts_used_text(lost.entry.content.attempts)) {
    why += ": " + last_failure;
  }
  cell_.tell_undelivered({lost.entry.to, why, lost.entry.content, cell_.decode_context()});
}

/// No actor can start under the name, and the message may have arrived before. An actor that has
/// handled it has a state, and will answer when it is started again.
void Deliveries::look_for_traces(const std::string& to, Line& line) {
  const Message& first = line.messages.front();
  state_.store()->read(to, [error = *first.error, on_answer = expect_answer(to, line, first.index)](
                               const base::Result<base::StateStore::State>& found) {
    const bool has_none = !found.ok() && found.error().code == base::Errc::not_found;
    on_answer(AskError{has_none ? AskError::Kind::refusal : AskError::Kind::may_have_run,
                       error.outcome, error.reason},
              {});
  });
}

// A full outbox.

void Deliveries::watch_full_outbox() {
  if (is_full() && watch_timer_ == 0) {
    watch_timer_ = cell_.call_later(stuck_time, [this] {
      watch_timer_ = 0;
      find_stuck_lines();
      watch_full_outbox();
    });
  }
}

/// The receiver's outbox may be full too, and wait for this actor.
void Deliveries::find_stuck_lines() {
  for (auto& [to, line] : lines_) {
    if (is_full() && !std::exchange(line.has_advanced, false) && !line.is_urgent) {
      line.is_urgent = true;
      begin_round(to, line);
    }
  }
}

bool Deliveries::yields_to(std::uint64_t outbox) const {
  // Both numbers change by a window while a message travels.
  return !is_full() || size_ - 2 * window_max <= outbox;
}

// For operators.

std::optional<Deliveries::Status> Deliveries::recall(const std::string& to) {
  const auto at = lines_.find(to);
  if (at == lines_.end() || at->second.messages.empty()) {
    return state_.jobs().recall(to);
  }
  Entry& first = at->second.messages.front().entry;
  first.content.is_recalled = true;
  noted_[first.key()] = base::to_wire(first);
  if (at->second.open == 0) {
    begin_round(to, at->second);
  }
  return status_of(to, at->second);
}

Deliveries::Status Deliveries::status_of(const std::string& to, const Line& line) const {
  const Entry& first = line.messages.front().entry;
  return {.to = to,
          .count = line.messages.size(),
          .message = first.type,
          .age = std::chrono::milliseconds{std::max<std::int64_t>(now_ms() - first.added_ms, 0)},
          .failures = line.failures,
          .failure = line.failure,
          .is_recalled = first.content.is_recalled};
}

std::vector<Deliveries::Status> Deliveries::status(std::size_t count_max) const {
  std::vector<Status> all = state_.jobs().status();
  for (const auto& [to, line] : lines_) {
    if (!line.messages.empty()) {
      all.push_back(status_of(to, line));
    }
  }
  std::ranges::stable_sort(all, std::greater{}, &Status::age);
  all.resize(std::min(all.size(), count_max));
  return all;
}

void Deliveries::end() {
  if (is_kept()) {
    return;  // the next holder of the name sends them
  }
  std::vector<Entry> lost = state_.jobs().take_all();
  for (auto& [to, line] : std::exchange(lines_, {})) {
    for (Message& message : line.messages) {
      lost.push_back(std::move(message.entry));
    }
  }
  for (const Entry& entry : lost) {
    const StoredDelivery& content = entry.content;
    cell_.system().count_sent();
    cell_.system().dead_letter(
        entry.to.address().name,
        Envelope::encoded(BlockKind::message, content.type_id, content.shape, content.body),
        {AskError::Kind::may_have_run, base::Outcome::stopped,
         "its sender ended before it was delivered"});
  }
}

}  // namespace troupe::actors
