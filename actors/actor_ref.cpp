#include "actors/actor_ref.hpp"

#include <cxxabi.h>

#include <cstdlib>
#include <deque>
#include <exception>
#include <limits>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/stored_actor.hpp"
#include "actors/jobs/work_requests.hpp"
#include "actors/reply_right.hpp"
#include "actors/system/activations.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

namespace {

/// Longer timeouts may be off by 1 %.
constexpr base::Duration coarse_timeout_min = std::chrono::seconds{1};

/// Apart from pass_on(), which then needs no room for the error.
[[gnu::noinline]] void fail_unsent(const Envelope& message, base::Outcome outcome,
                                   const char* why) {
  ReplyRight{*message}.fail({AskError::Kind::not_run, outcome, why});
}

[[gnu::noinline]] void reject_unsent(MessageSink& sink, const Envelope& message,
                                     base::Outcome outcome) {
  const std::string receiver = receiver_behind(sink);
  sink.system().reject(message, outcome, receiver);
  RefResolver* const resolver = sink.system().resolver();
  const bool is_unknown_name = outcome == base::Outcome::no_such_actor && resolver != nullptr &&
                               !receiver.empty() && sink.address_of({}).node.name.empty();
  const std::string why =
      is_unknown_name ? resolver->report_unknown(receiver, static_cast<bool>(message->reply())) : "";
  fail_unsent(message, outcome, why.empty() ? "the message was not accepted" : why.c_str());
}

/// Apart from post(), which then saves no registers.
[[gnu::noinline]] base::Outcome pass_on_traced(const AnyRef& to, Envelope&& message) {
  ActorCell::current()->continue_trace(message);
  return to.pass_on(std::move(message));
}

}  // namespace

AnyRef RefResolver::ref_for(const ActorAddress& address) {
  return {*sink_for(address), address.actor};
}

ActorAddress AnyRef::address() const {
  return *this ? route()->address_of(id_) : ActorAddress{};
}

base::Outcome AnyRef::post(Envelope&& message) const {
  if (const ActorCell* sender = ActorCell::current()) {
    message->sender = sender->id();
    if (TraceScope::current()) [[unlikely]] {
      return pass_on_traced(*this, std::move(message));
    }
  }
  return pass_on(std::move(message));
}

bool AnyRef::post_value(const MessageType& type, const void* value) const {
  if (!*this || ActorCell::current_stored() != nullptr || TraceScope::current()) {
    return false;
  }
  const ActorCell* const sender = ActorCell::current();
  return route()->deliver_value(type, value, id_, sender != nullptr ? sender->id() : base::ActorId{});
}

base::Outcome AnyRef::post_within(base::Duration within, Envelope&& message) const {
  if (*this) {
    message->deadline = base::later(route()->system().clock().now(), within);
  }
  return post(std::move(message));
}

base::Outcome AnyRef::pass_on(Envelope&& message) const {
  if (!*this) [[unlikely]] {
    fail_unsent(message, outcome_of_nobody(),
                sink() == nullptr ? "the reference is empty" : "its actor system has ended");
    return outcome_of_nobody();
  }
  message->target = id_;
  base::Outcome outcome = base::Outcome::accepted;
  if (StoredActor* state = ActorCell::current_stored()) [[unlikely]] {
    outcome = state->keeper().send_when_stored(*this, std::move(message));
  } else {
    outcome = route()->deliver(std::move(message));
  }
  if (outcome != base::Outcome::accepted) {
    reject_unsent(*sink(), message, outcome);
  }
  return outcome;
}

base::ActorId AnyRef::request(Envelope&& message, base::Duration timeout) const {
  if (!*this) {
    return {};
  }
  SystemCore& system = route()->system();
  const base::Clock& clock = system.clock();
  const base::TimePoint now = timeout >= coarse_timeout_min ? clock.coarse_now() : clock.now();
  const base::TimePoint deadline = base::later(now, timeout);
  Caller caller;
  if (const ActorCell* asker = ActorCell::current()) {
    message->sender = asker->id();
    caller = &asker->system() == &system ? asker->caller() : Caller{};
    caller.since = now;
    asker->continue_trace(message);
  } else {
    caller = caller_for(message->type_id);
  }
  const base::ActorId request = system.requests().open(deadline, caller);
  if (request) {
    message->deadline = deadline;
    if (timeout == ask_timeout_default) [[likely]] {  // the compiler works this one out
      message->note_arrival(ask_timeout_default);
    } else {
      message->note_arrival(timeout);
    }
    message->set_reply({&system.requests(), request});
    (void)pass_on(std::move(message));
  }
  return request;
}

PendingRequests* AnyRef::requests() const {
  return *this ? &route()->system().requests() : nullptr;
}

namespace detail {

std::string text_of_exception() {
  try {
    throw;
  } catch (const std::exception& exception) {
    return exception.what();
  } catch (...) {
    return "something that is not a std::exception was thrown";
  }
}

AskError error_of(const Envelope& reply) {
  if (reply->kind == BlockKind::failure) {
    if (reply->type == &message_type<AskError>) {
      return reply->as<AskError>();
    }
    auto decoded = base::from_wire<AskError>(reply->body());
    if (decoded.ok()) {
      name_missing_message(decoded->reason);
      return std::move(decoded).value();
    }
  }
  return undecodable_reply("it is not of the wire format");
}

base::Outcome read_receipt(const Envelope& receipt) {
  if (receipt->type == &message_type<Receipt>) {
    return receipt->as<Receipt>().outcome;
  }
  const auto decoded = base::from_wire<Receipt>(receipt->body());
  return decoded.ok() ? decoded->outcome : base::Outcome::undecodable;
}

AskError undecodable_reply(const std::string& why) {
  return {AskError::Kind::may_have_run, base::Outcome::undecodable,
          "the reply cannot be read: " + why};
}

const void* decode_context(PendingRequests* requests) {
  return requests == nullptr || !requests->exists() ? nullptr : requests->system().resolver();
}

std::string_view readable_name(const std::type_info& type) {
  static base::Mutex mutex;
  static std::deque<std::string> names;
  int status = 0;
  char* demangled = abi::__cxa_demangle(type.name(), nullptr, nullptr, &status);
  std::string name = status == 0 ? demangled : type.name();
  std::free(demangled);
  const std::size_t arguments = name.find('<');
  const std::size_t scope = name.rfind("::", arguments);
  base::MutexLock lock{mutex};
  return names.emplace_back(scope == std::string::npos ? name : name.substr(scope + 2));
}

[[noreturn]] void throw_refusal(const base::Error& error) {
  throw Refusal{error.context, error.code};
}

void encode_ref(base::WireWriter& out, const AnyRef& ref) {
  if (!ref) {
    out.nil();
    return;
  }
  const ActorAddress address = ref.address();
  // An actor that repeats a request after a failover has another self() by then (G15).
  if (out.is_canonical && !out.is_state && !address.name.empty()) {
    out.text(address.name);
    return;
  }
  out.array(4);
  out.text(address.node.name);
  out.unsigned_integer(address.node.incarnation);
  out.unsigned_integer(address.actor.value);
  out.text(address.name);
}

bool decode_ref(base::WireReader& in, AnyRef& ref) {
  if (in.peek() == base::WireReader::Kind::nil) {
    ref = {};
    return in.nil();
  }
  std::uint32_t count = 0;
  std::string_view node;
  std::string_view name;
  ActorAddress address;
  if (!in.enter_array(count)) {
    return false;
  }
  if (count != 4) {
    return in.fail("a reference of four values");
  }
  constexpr auto any = std::numeric_limits<std::uint64_t>::max();
  if (!in.text(node) || !in.unsigned_integer(address.node.incarnation, any) ||
      !in.unsigned_integer(address.actor.value, any) || !in.text(name)) {
    return false;
  }
  in.leave();
  address.node.name.assign(node);
  address.name.assign(name);
  // In an actor system, the context of every reader is its RefResolver.
  const auto* resolver = static_cast<const RefResolver*>(in.context());
  if (resolver == nullptr) {
    return in.fail("no reference outside of a node");
  }
  RefResolver& sinks = *const_cast<RefResolver*>(resolver);
  if (address.actor && !name.empty()) {
    MessageSink& actual = *sinks.sink_for({address.node, address.actor, {}});
    ref = actual.system().activations().ref(actual, std::move(address), sinks);
  } else {
    ref = sinks.ref_for(address);
  }
  return true;
}

}  // namespace detail

}  // namespace troupe::actors
