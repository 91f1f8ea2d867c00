#include <fmt/format.h>

#include <vector>

#include "actors/activation.hpp"
#include "node/control/why.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration stash_turn_wait_max = std::chrono::milliseconds{200};

}  // namespace

actors::Channel<actors::Activation::Backlog> ask_for_backlogs(actors::ActorSystem& system,
                                                              const std::vector<base::ActorId>& all,
                                                              base::Duration wait) {
  actors::Channel<actors::Activation::Backlog> told{static_cast<std::uint32_t>(all.size())};
  for (const base::ActorId actor : all) {
    system.run_in_turn(actor,
                       [told] { (void)told.try_send(actors::Activation::current().backlog()); });
  }
  (void)system.timers().add(system.clock().now() + wait, [told] { told.close(); });
  return told;
}

void Stashed::add(const Stashed& more) {
  messages += more.messages;
  oldest = oldest.empty() ? more.oldest : oldest;
}

actors::Task<Stashed> count_stashed(actors::ActorSystem& system, base::ActorId actor) {
  Stashed sum;
  std::vector<base::ActorId> next(actor ? 1 : 0, actor);
  while (!next.empty()) {
    const auto told = ask_for_backlogs(system, next, stash_turn_wait_max);
    for (std::size_t left = std::exchange(next, {}).size(); left > 0; --left) {
      const auto view = co_await told.receive();
      if (view) {
        sum.add({view->stashed, view->oldest_stashed});
        next.insert(next.end(), view->workers.begin(), view->workers.end());
      }
    }
  }
  co_return sum;
}

void conclude_from_stash(control::WhyReply& reply, const Stashed& stashed) {
  if (stashed.messages == 0) {
    return;
  }
  const std::string text = fmt::format(
      is_pool(reply)
          ? fmt::runtime("messages in the stash of its workers: {}, such as {}; a worker "
                         "gets no other message of the pool until it calls unstash_all()")
          : fmt::runtime(
                "messages in its stash: {}, the oldest is {}; they wait for "
                "unstash_all(), and a stashed delivery holds back its sender's later ones"),
      stashed.messages, stashed.oldest);
  const bool is_cause = reply.state == "idle" || reply.state == "working";
  reply.verdict = is_cause ? text : reply.verdict + "; " + text;
  reply.state = is_cause ? "stashed" : reply.state;
}

}  // namespace troupe::node
