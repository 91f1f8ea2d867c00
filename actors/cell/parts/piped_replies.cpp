#include "actors/cell/parts/piped_replies.hpp"

#include <memory>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/parts/notice_queue.hpp"
#include "actors/cell/stored_actor.hpp"
#include "actors/message/trace_scope.hpp"
#include "actors/system/control.hpp"

namespace troupe::actors {

void PipedReplies::add(const AnyRef& self, OpenAsk& ask, Function function) {
  if (const base::TraceContext& trace = TraceScope::current()) [[unlikely]] {
    function = [trace, inner = std::move(function)](Envelope&& reply) {
      const TraceScope scope{trace};
      inner(std::move(reply));
    };
  }
  StoredActor* const stored = ActorCell::current_stored();
  if (std::function<void()> go_on = stored != nullptr ? stored->continuation() : nullptr) {
    function = [go_on = std::move(go_on), inner = std::move(function)](Envelope&& reply) {
      go_on();
      inner(std::move(reply));
    };
  }
  const std::uint64_t number = ++last_;
  waiting_.emplace(number, std::move(function));
  ask.call_when_ready([this, self, number, message = HandlerScope::current()](Envelope&& reply) {
    // Now, because the replier's later messages must not overtake its reply (G2).
    const MailboxEnd before = self ? self.sink()->local_cell()->mailbox_end() : MailboxEnd{};
    const auto arrive = [this, number, message, before,
                         held = std::make_shared<Envelope>(std::move(reply))] {
      // A failure without a sender is the runtime's, such as a timeout.
      const bool has_sender = (*held)->sender || (*held)->kind != BlockKind::failure;
      ActorCell::current()->notices().add_reply(
          has_sender ? std::optional{(*held)->sender} : std::nullopt, before,
          [this, number, message, held] { call(number, std::move(*held), message); });
    };
    (void)self.deliver(control_envelope(Control::call, self.id(), Call{arrive}));
  });
}

void PipedReplies::call(std::uint64_t number, Envelope&& reply, const HandledMessage& message) {
  if (const auto piped = waiting_.extract(number)) {
    const HandlerScope scope{message};
    piped.mapped()(std::move(reply));
  }
}

}  // namespace troupe::actors
