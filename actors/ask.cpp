#include "actors/ask.hpp"

#include <atomic>
#include <stdexcept>

#include "actors/actor_system.hpp"
#include "actors/cell/actor_cell.hpp"
#include "actors/cell/parts/ask_rings.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/scheduler/no_waiting.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/simulation.hpp"

namespace troupe::actors {

OpenAsk& OpenAsk::operator=(OpenAsk&& other) noexcept {
  if (this != &other) {
    give_up();
    to_ = other.to_.take();
    target_ = other.target_;
    requests_ = other.requests_;
    request_ = std::exchange(other.request_, base::ActorId{});
    failure_ = std::move(other.failure_);
    is_awaited_ = false;
  }
  return *this;
}

AskError detail::end_of_system() {
  return {AskError::Kind::may_have_run, base::Outcome::stopped, "the actor system has ended"};
}

bool detail::decode_reply(const MessageBlock& reply, const void* context, std::uint32_t (*shape)(),
                          base::detail::ReadValue read, void* value, std::string& why) {
  base::Bytes encoded;
  if (reply.type != nullptr) {
    try {
      encoded = encode_for_other_version(reply);
    } catch (const std::exception& error) {  // a field's codec
      why = std::string{"it could not be encoded: "} + error.what();
      return false;
    }
  }
  base::WireReader reader{reply.type != nullptr ? encoded : reply.body(), context};
  reader.is_guarded = reply.type != nullptr || reply.shape() != shape();
  if (reader.is_guarded && reply.type == nullptr && reply.shape() != 0 &&
      reader.peek() != base::WireReader::Kind::map) {
    why = "its fields differ from those expected here";
    return false;
  }
  const bool is_read = read(reader, value);
  if (!is_read || !reader.at_end()) {
    why = base::detail::error_of_whole(reader, is_read).context;
    return false;
  }
  return true;
}

[[gnu::noinline]] void OpenAsk::end_with(AskError error) {
  give_up();
  failure_ = std::make_unique<AskError>(std::move(error));
}

void OpenAsk::give_up() {
  if (is_open()) {
    requests_->close(request_);
    withdraw();
  }
  request_ = {};
}

void OpenAsk::withdraw() {
  if (to_ != nullptr && to_->exists()) {
    to_->withdraw(request_);
  }
}

/// Whether anything runs the receiver, so that a plain thread may wait for it.
bool OpenAsk::is_receiver_running() const {
  const MessageSink::Reached reached = to_->reached(target_);
  const ActorCell* receiver = reached.sink != nullptr ? reached.sink->local_cell() : nullptr;
  return receiver != nullptr ? receiver->runs_by_itself()
                             : requests_->system().scheduler().runs_by_itself();
}

OpenAsk::SimulatedWait OpenAsk::simulated_wait() const {
  if (is_ready() || Simulation::of(requests_->system()) == nullptr || is_receiver_running()) {
    return {};
  }
  // The sweep that ends an ask may come a little after its deadline.
  const base::TimePoint end = base::later(requests_->deadline_of(request_), std::chrono::seconds{1});
  return [&requests = *requests_, end](std::string_view what, const std::function<bool()>& is_over)
             -> std::optional<AskError> {
    Simulation* const simulation = requests.exists() ? Simulation::of(requests.system()) : nullptr;
    if (simulation == nullptr) {
      return std::nullopt;
    }
    if (const ActorCell* const cell = ActorCell::current()) {
      return AskError{AskError::Kind::may_have_run, base::Outcome::refused, cell->would_block(what)};
    }
    const base::Result<void> waited = simulation->wait(
        requests.system(), what, is_over,
        end == base::time_never ? base::Duration::max() : end - requests.system().clock().now());
    if (waited.ok()) {
      return std::nullopt;
    }
    return waited.error().code == base::Errc::closed
               ? detail::end_of_system()
               : AskError{AskError::Kind::may_have_run,
                          waited.error().code == base::Errc::timed_out ? base::Outcome::expired
                                                                       : base::Outcome::refused,
                          waited.error().context};
  };
}

void OpenAsk::wait() {
  if (is_ready()) {
    return;
  }
  const ActorCell* cell = ActorCell::current();
  if (cell == nullptr && !is_receiver_running()) {
    std::optional<AskError> error =
        AskError{AskError::Kind::may_have_run, base::Outcome::refused,
                 "get() would wait for ever, because nothing runs the actors: start() the node "
                 "first; in the test kit, call it on the test's thread"};
    if (const SimulatedWait drive = simulated_wait()) {
      error = drive("get()", [this] { return is_ready(); });
    }
    if (error) {
      end_with(std::move(*error));
    }
    return;
  }
  if (NoWaiting::is_active()) {
    end_with({AskError::Kind::may_have_run, base::Outcome::refused,
              "get() in a callback of when_left() could wait for ever, because it blocks the "
              "node's timers: wake your loop, and ask from there"});
    return;
  }
  // The actor asks itself.
  const bool is_own = cell != nullptr && to_.actual() == cell && target_ == cell->id();
  if (cell == nullptr || (cell->may_block() && !is_own)) {
    if (!requests_->wait(request_)) {
      requests_ = nullptr;
      request_ = {};
      end_with(detail::end_of_system());
    }
    return;
  }
  // A request that is still in its mailbox has certainly not run.
  const bool has_not_run =
      is_own && cell->holds_mailbox_while_waiting() && cell->request_in_hand().request != request_;
  end_with({has_not_run ? AskError::Kind::not_run : AskError::Kind::may_have_run,
            base::Outcome::refused,
            cell->may_block() ? "get() in a handler of '" + std::string{cell->label()} +
                                    "' would wait for the actor itself"
                              : cell->would_block("get()")});
}

void OpenAsk::cancel() {
  if (!is_open()) {
    return;
  }
  AskError error{AskError::Kind::may_have_run, base::Outcome::cancelled, "its asker gave it up"};
  // Ends the request like a reply does, so that a coroutine that awaits it continues.
  if (requests_->fail(request_, error)) {
    withdraw();
  } else {
    end_with(std::move(error));
  }
}

void OpenAsk::resume_when_ready(Suspension waiting) {
  if (!is_open() || !requests_->resume_when_ready(request_, waiting)) {
    waiting.resume();
  }
}

bool OpenAsk::suspend(std::coroutine_handle<> waiting) {
  if (is_ready()) {
    return Suspension::pause_if_due(waiting);
  }
  if (is_awaited_) {
    throw std::logic_error{"this ask is awaited by another coroutine"};
  }
  is_awaited_ = true;
  note_wait();
  resume_when_ready(Suspension::of_current_actor(waiting));
  return true;
}

void OpenAsk::note_wait() {
  ActorCell* cell = ActorCell::current();
  if (is_open() && cell != nullptr && cell->holds_mailbox_while_waiting() &&
      &cell->system() == &requests_->system()) {
    if (const base::ActorId receiver = to_->reached_here(target_)) {
      look_for_ring(*cell, request_, receiver);
    } else {
      requests_->name_receiver(request_, receiver_behind(*to_.get()));
    }
  }
}

Envelope OpenAsk::take_reply() {
  if (request_ && !requests_->exists()) [[unlikely]] {
    end_with(detail::end_of_system());
  }
  is_awaited_ = false;
  if (request_) {
    if (!requests_->is_ready(request_)) [[unlikely]] {
      throw std::logic_error{"take() of an ask that has no result yet: co_await it, or use get()"};
    }
    to_ = nullptr;
    return requests_->take(std::exchange(request_, base::ActorId{}));
  }
  if (failure_) {
    return failure_envelope(*failure_);
  }
  if (to_ == nullptr && requests_ != nullptr) {
    return failure_envelope({AskError::Kind::may_have_run, base::Outcome::accepted,
                             "the result of this ask was taken before"});
  }
  if (requests_ == nullptr) {
    return to_ == nullptr ? failure_envelope({AskError::Kind::not_run, base::Outcome::no_such_actor,
                                              "the reference is empty"})
                          : failure_envelope({AskError::Kind::not_run, base::Outcome::stopped,
                                              "its actor system has ended"});
  }
  return failure_envelope({AskError::Kind::not_run, base::Outcome::mailbox_full,
                           "too many asks are open in this process"});
}

void OpenAsk::call_when_ready(PendingRequests::Callback callback) {
  if (is_open()) {
    to_ = nullptr;
    requests_->call_when_ready(std::exchange(request_, base::ActorId{}), std::move(callback));
  } else {
    callback(take_reply());
  }
}

void OpenAsk::call_outside_when_ready(std::function<void(Envelope&&)> callback) {
  if (is_ready()) {
    ActorCell::call_outside([&] { callback(take_reply()); });
    return;
  }
  call_when_ready(
      [&errands = requests_->system().errands(), callback = std::move(callback)](Envelope&& reply) {
        errands.run([callback, held = std::make_shared<Envelope>(std::move(reply))] {
          callback(std::move(*held));
        });
      });
}

}  // namespace troupe::actors
