#include "actors/cell/parts/deliveries.hpp"

#include <algorithm>
#include <stdexcept>

#include "actors/ask.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/cell/system_core.hpp"
#include "base/backoff.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

/// A receiver that takes longer is asked again. It still handles the message once.
constexpr base::Duration attempt_time = std::chrono::seconds{10};
constexpr std::string_view entry_prefix = "to/";
/// So many failures in a row are worth a line in the log.
constexpr std::uint32_t failures_to_log = 5;

std::string key_of(const AnyRef& to) {
  const ActorAddress address = to.address();
  return address.name.empty() ? address.node.text() + "/" + std::to_string(address.actor.value)
                              : address.name;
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

/// Whether the messages outlive the actor.
bool Deliveries::is_kept() const {
  return state_.store() != nullptr;
}

bool Deliveries::has_entry(std::string_view key) {
  return key.starts_with(entry_prefix);
}

base::Result<void> Deliveries::load(const base::Bytes& entry) {
  if (entry.empty()) {
    return {};
  }
  auto read = base::from_wire<Message>(entry, cell_.decode_context());
  if (!read.ok()) {
    return base::Error{read.error().code,
                       "a stored message cannot be read: " + read.error().context};
  }
  places_.insert(read->place);
  read->may_have_arrived = true;
  enqueue(std::move(read).value());
  return {};
}

void Deliveries::add(const AnyRef& to, const MessageBlock& message) {
  if (is_kept() && to && to.address().name.empty()) {
    throw std::invalid_argument{"deliver() needs a reference from find()"};
  }
  if (places_.size() >= messages_max) {
    throw std::length_error{std::to_string(messages_max) + " messages of deliver() wait already"};
  }
  const bool has_name = cell_.epoch() != 0;
  Message added{.to = to,
                .content = {.key = {has_name ? std::string{cell_.label()} : key_of(cell_.ref()),
                                    cell_.epoch(), cell_.system().next_delivery_number()},
                            .type_id = message.type_id,
                            .shape = message.shape()}};
  encode_body(message, added.content.body, true);
  if (added.content.body.size() > message_bytes_max) {
    throw std::length_error{"a message of deliver() may take " + std::to_string(message_bytes_max) +
                            " bytes"};
  }
  for (const std::uint32_t taken : places_) {  // finds the first that is free
    if (taken != added.place) {
      break;
    }
    ++added.place;
  }
  places_.insert(added.place);
  added_[added.place] = base::to_wire(added);
  state_.call_when_stored([this, added] {
    enqueue(added);
    send_first(key_of(added.to));
  });
}

Deliveries::Entries Deliveries::keep_noted() {
  Entries entries;
  const auto entry_of = [&](std::uint32_t place) -> base::Bytes& {
    return entries[std::string{entry_prefix} + std::to_string(place)];
  };
  for (const Message& message : std::exchange(ended_, {})) {
    entry_of(message.place).clear();
    places_.erase(message.place);
  }
  for (auto& [place, entry] : std::exchange(added_, {})) {
    entry_of(place) = std::move(entry);
  }
  return entries;
}

void Deliveries::drop_noted() {
  for (const auto& [place, entry] : added_) {
    places_.erase(place);
  }
  added_.clear();
  for (Message& message : std::exchange(ended_, {})) {
    lines_[key_of(message.to)].is_held = false;
    enqueue(std::move(message));
  }
}

/// In the order of sending.
void Deliveries::enqueue(Message message) {
  std::deque<Message>& line = lines_[key_of(message.to)].messages;
  const auto behind = std::upper_bound(
      line.begin(), line.end(), message,
      [](const Message& a, const Message& b) { return a.content.key < b.content.key; });
  line.insert(behind, std::move(message));
}

void Deliveries::begin() {
  std::vector<std::string> receivers;
  for (auto& [to, line] : lines_) {
    if (std::exchange(line.attempt, 0) != 0) {
      line.messages.front().may_have_arrived = true;
    }
    receivers.push_back(to);
  }
  for (const std::string& to : receivers) {
    send_first(to);
  }
}

/// Sends the first message to this receiver, unless it is on its way.
void Deliveries::send_first(const std::string& to) {
  const auto at = lines_.find(to);
  if (at == lines_.end() || at->second.attempt != 0 || at->second.is_held) {
    return;
  }
  if (at->second.messages.empty()) {
    lines_.erase(at);
    return;
  }
  at->second.attempt = ++last_attempt_;
  const Message& message = at->second.messages.front();
  Envelope envelope = Envelope::of(BlockKind::message, message_type<StoredDelivery>,
                                   StoredDelivery{message.content}, Answerable::yes);
  envelope->sender = cell_.id();
  const OnAnswer on_answer = on_answer_to(to, last_attempt_);
  // Not by the actor: what is stored need not wait for what the running handler changes.
  ActorCell::call_outside([&] {
    PendingRequests* const requests = message.to.requests();
    const base::ActorId request = message.to.request(std::move(envelope), attempt_time);
    if (request) {
      requests->call_when_ready(request, [on_answer](Envelope&& reply) {
        const bool is_done = reply->kind == BlockKind::reply;
        on_answer(is_done ? std::optional<AskError>{} : detail::error_of(reply));
      });
    } else if (requests == nullptr) {
      on_answer(AskError{AskError::Kind::not_run, message.to.outcome_of_nobody(),
                         "the reference leads to no actor"});
    } else {
      on_answer(
          AskError{AskError::Kind::not_run, base::Outcome::mailbox_full, "too many asks are open"});
    }
  });
}

/// For any thread.
Deliveries::OnAnswer Deliveries::on_answer_to(const std::string& to, std::uint64_t attempt) {
  return
      [this, &cell = cell_, owner = cell_.id(), to, attempt](const std::optional<AskError>& error) {
        if (cell.exists()) {
          cell.push_control(control_envelope(Control::call, owner,
                                             Call{[=, this] { on_answer(to, attempt, error); }}));
        }
      };
}

void Deliveries::on_answer(const std::string& to, std::uint64_t attempt,
                           const std::optional<AskError>& error) {
  const auto at = lines_.find(to);
  if (at == lines_.end() || at->second.attempt != attempt) {
    return;
  }
  Line& line = at->second;
  if (!error) {
    end_first(line);
    state_.skip_comparison();
    send_first(to);
    return;
  }
  Message& message = line.messages.front();
  message.may_have_arrived |= error->kind == AskError::Kind::may_have_run;
  if (error->kind == AskError::Kind::refusal ||
      (is_final(*error, message.to) && !message.may_have_arrived)) {
    give_back(
        to, line,
        error->outcome == base::Outcome::no_such_actor ? "no actor has this name" : error->reason);
    return;
  }
  if (error->kind == AskError::Kind::not_run && error->outcome == base::Outcome::no_such_actor &&
      is_kept()) {
    look_for_traces(to, attempt);
    return;
  }
  if (++line.failures == failures_to_log) {
    base::log(base::LogLevel::warn, "actors", "'{}' repeats a message to '{}': {}", cell_.label(),
              to, error->text());
  }
  (void)cell_.call_later(base::Backoff{}.delay(line.failures, cell_.random()),
                         [this, to, attempt] { try_again(to, attempt); });
}

/// Tells the actor that the first message will never arrive. If the handler crashes, the message
/// comes back by drop_noted(), and the actor is told again.
void Deliveries::give_back(const std::string& to, Line& line, const std::string& why) {
  end_first(line);
  line.is_held = true;
  state_.call_when_stored([this, to] {
    lines_[to].is_held = false;
    send_first(to);
  });
  const Message& lost = ended_.back();
  cell_.tell_undelivered({lost.to, why, lost.content, cell_.decode_context()});
}

/// The name is free, and the message may have arrived before. An actor that has handled it has a
/// state, and will answer when it is started again.
void Deliveries::look_for_traces(const std::string& to, std::uint64_t attempt) {
  state_.store()->read(to, [on_answer = on_answer_to(to, attempt)](
                                           const base::Result<base::StateStore::State>& found) {
    const bool has_none = !found.ok() && found.error().code == base::Errc::not_found;
    on_answer(AskError{has_none ? AskError::Kind::refusal : AskError::Kind::may_have_run,
                       base::Outcome::no_such_actor, "its name is free"});
  });
}

void Deliveries::try_again(const std::string& to, std::uint64_t attempt) {
  const auto at = lines_.find(to);
  if (at != lines_.end() && at->second.attempt == attempt) {
    at->second.attempt = 0;
    send_first(to);
  }
}

/// Takes the first message out of the line. The store is told when the running handler ends.
void Deliveries::end_first(Line& line) {
  ended_.push_back(std::move(line.messages.front()));
  line.messages.pop_front();
  line.attempt = 0;
  line.failures = 0;
}

void Deliveries::end() {
  if (is_kept()) {
    return;  // the next holder of the name sends them
  }
  for (auto& [to, line] : std::exchange(lines_, {})) {
    for (const Message& message : line.messages) {
      const StoredDelivery& content = message.content;
      cell_.system().count_sent();
      cell_.system().dead_letter(
          Envelope::encoded(BlockKind::message, content.type_id, content.shape, content.body),
          {message.may_have_arrived ? AskError::Kind::may_have_run : AskError::Kind::not_run,
           base::Outcome::stopped, "its sender ended before it was delivered"});
    }
  }
}

}  // namespace troupe::actors
