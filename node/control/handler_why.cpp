#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/activation.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/system/observer.hpp"
#include "node/control/why.hpp"
#include "node/node_core.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration handlers_turn_wait_max = std::chrono::milliseconds{100};
constexpr base::Duration stash_turn_wait_max = std::chrono::milliseconds{200};
constexpr base::Duration crash_shown_time = std::chrono::minutes{10};
/// Longer than a worker waits for its restart by default.
constexpr base::Duration restart_time = std::chrono::seconds{2};
constexpr base::Duration deliveries_wait_max = std::chrono::seconds{1};
constexpr std::uint32_t deliveries_store_wait_ms = 500;
constexpr std::uint32_t sleeping_senders_read_max = 100;

/// The backlogs of these local actors, in any order. It closes after `wait`, for a handler may not
/// return.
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

bool has_own_handlers(const control::WhyReply& reply) {
  return !is_pool(reply) && !reply.where.name.starts_with("system/");
}

/// The other states name a cause themselves.
bool tells_only_of_mailbox(const control::WhyReply& reply) {
  return reply.state == "idle" || reply.state == "busy";
}

void add_finding(control::WhyReply& reply, const char* state, const std::string& text) {
  reply.verdict = reply.state == "idle" ? text : reply.verdict + "; " + text;
  reply.state = tells_only_of_mailbox(reply) ? state : reply.state;
}

void conclude_from_handlers(control::WhyReply& reply, const actors::Activation::Backlog& view) {
  if (view.coroutines == 0) {
    if (view.kept_replies > 0) {
      reply.verdict += fmt::format("; requests that it keeps in a ReplyTo: {}", view.kept_replies);
    }
  } else if (reply.state != "waiting") {
    const std::string handler =
        view.oldest_coroutine.empty() ? "a coroutine" : "its handler of " + view.oldest_coroutine;
    const std::string others =
        view.coroutines > 1 ? fmt::format(", and so do {} more", view.coroutines - 1) : "";
    const std::string wait = reply.waits_for.empty()
                                 ? " waits at a co_await"
                                 : " waits for a reply of '" + reply.waits_for + "'";
    add_finding(reply, "waiting", handler + wait + others);
  }
}

}  // namespace

void add_crashes(control::WhyReply& reply, actors::ActorSystem& system) {
  const base::WallTime now = system.clock().wall_now();
  std::optional<actors::EventRing::Group> last;
  for (auto& group : system.core().observer().events().since(0)) {
    if (group.incident.what == "failure" && group.incident.actor == reply.where.name &&
        now - group.last < crash_shown_time && (!last || group.change > last->change)) {
      last = std::move(group);
    }
  }
  if (last) {
    const std::string& message = last->incident.message;
    // A worker that waits for its restart counts as busy if it has been given a message.
    const bool keeps_crashing =
        message.empty() && last->count > 1 && now - last->last < restart_time;
    if (is_pool(reply) && reply.state == "working" && keeps_crashing && reply.work) {
      reply.state = reply.work->health = "failing";
    }
    reply.verdict += fmt::format(
        "; {} crashed {} s ago{}{}: {}", is_pool(reply) ? "a worker" : "it",
        (now - last->last) / std::chrono::seconds{1},
        message.empty() ? "" : " in its handler of " + message,
        last->count > 1 ? fmt::format(" ({} times so far)", last->count) : "", last->incident.text);
  }
}

actors::Task<> add_handlers(NodeCore& core, control::WhyReply& reply) {
  actors::ActorSystem& system = core.system();
  if (!has_own_handlers(reply) || reply.type.empty()) {
    co_return;
  }
  // An actor that keeps its thread, or may not act, gets no turn.
  if (reply.held_ms < 0 && reply.own_thread_ms < 0 && reply.state != "paused") {
    const auto told =
        ask_for_backlogs(system, {base::ActorId{reply.where.actor}}, handlers_turn_wait_max);
    const auto view = co_await told.receive();
    // The handler may have begun since the reply's other fields were read.
    if (view && view->coroutines > 0 && reply.waits_for.empty()) {
      reply.waits_for = awaited_name(core, {reply.where.actor});
    }
    conclude_from_handlers(reply, view.value_or(actors::Activation::Backlog{}));
  }
  add_crashes(reply, system);
}

actors::Task<> add_failing_delivery(actors::AnyRef service, control::WhyReply& reply) {
  // The list would wait for the store, whose silence is the cause of these two.
  if (!has_own_handlers(reply) || reply.state == "paused" || reply.state == "unsaved") {
    co_return;
  }
  control::ListWork request{
      .limit = 1, .wait_ms = deliveries_store_wait_ms, .sleeping_max = sleeping_senders_read_max};
  request.filter.kind = "delivery";
  request.filter.receiver = reply.where.name;
  request.filter.failing = true;
  const actors::ActorRef<actors::Protocol<control::ListWork>> lister{service};
  const auto page = co_await lister.ask(request, deliveries_wait_max);
  // A filter takes a key that ends in * for a pattern.
  if (page.ok() && !page->rows.empty() && page->rows.front().receiver == reply.where.name) {
    const control::WorkRow& row = page->rows.front();
    const std::string text = fmt::format(
        "the delivery {} from '{}' has failed {} {} and will be tried again: {}", row.message,
        row.sender, row.failures, row.failures == 1 ? "time" : "times", row.failure);
    // What else the holder has said is still true.
    reply.verdict =
        tells_only_of_mailbox(reply) ? text + "; " + reply.verdict : reply.verdict + "; " + text;
    reply.state = tells_only_of_mailbox(reply) ? "failing" : reply.state;
  }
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
