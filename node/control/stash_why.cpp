#include "node/control/stash_why.hpp"

#include <fmt/format.h>

#include <vector>

#include "actors/cell/cell_parts.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/system/observer.hpp"
#include "node/control/pool_why.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration stash_turn_wait_max = std::chrono::milliseconds{200};

struct StashView {
  Stashed stashed;
  std::vector<base::ActorId> workers;
};

StashView view_of_stash(actors::ActorCell& cell) {
  StashView view;
  if (cell.type().passes_jobs_on) {
    view.workers = cell.children();
  } else if (const auto& stash = cell.parts().stash;
             stash && !stash->is_empty() && !stash->has_next()) {
    view.stashed = {stash->size(), actors::content_name(stash->front())};
  }
  return view;
}

actors::Channel<StashView> ask_for_stashes(actors::ActorSystem& system,
                                           const std::vector<base::ActorId>& all) {
  actors::Channel<StashView> told{static_cast<std::uint32_t>(all.size())};
  for (const base::ActorId actor : all) {
    system.run_in_turn(
        actor, [told] { (void)told.try_send(view_of_stash(*actors::ActorCell::current())); });
  }
  (void)system.timers().add(system.clock().now() + stash_turn_wait_max, [told] { told.close(); });
  return told;
}

}  // namespace

void Stashed::add(const Stashed& more) {
  messages += more.messages;
  oldest = oldest.empty() ? more.oldest : oldest;
}

actors::Task<Stashed> count_stashed(actors::ActorSystem& system, base::ActorId actor) {
  Stashed sum;
  std::vector<base::ActorId> next(actor ? 1 : 0, actor);
  while (!next.empty()) {
    const auto told = ask_for_stashes(system, next);
    for (std::size_t left = std::exchange(next, {}).size(); left > 0; --left) {
      const auto view = co_await told.receive();
      if (view) {
        sum.add(view->stashed);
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
