#include "actors/cell/parts/piped_replies.hpp"

#include <memory>
#include <utility>

#include "actors/cell/control.hpp"
#include "actors/message/trace_scope.hpp"

namespace troupe::actors {

void PipedReplies::add(const AnyRef& self, OpenAsk& ask, Function function) {
  if (const base::TraceContext& trace = TraceScope::current()) [[unlikely]] {
    function = [trace, inner = std::move(function)](Envelope&& reply) {
      const TraceScope scope{trace};
      inner(std::move(reply));
    };
  }
  const std::uint64_t number = ++last_;
  waiting_.emplace(number, std::move(function));
  ask.call_when_ready([this, self, number, message = HandlerScope::current()](Envelope&& reply) {
    const auto arrive = [this, number, message,
                         held = std::make_shared<Envelope>(std::move(reply))] {
      const auto found = waiting_.find(number);
      if (found != waiting_.end()) {
        ready_.push_back({std::move(found->second), std::move(*held), message});
        waiting_.erase(found);
      }
    };
    (void)self.deliver(control_envelope(Control::call, self.id(), Call{arrive}));
  });
}

void PipedReplies::call_next() {
  Ready next = std::move(ready_.front());
  ready_.pop_front();
  const HandlerScope scope{next.message};
  next.function(std::move(next.reply));
}

void PipedReplies::clear() {
  waiting_.clear();
  ready_.clear();
}

}  // namespace troupe::actors
