#include "node/control/why.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/system/observer.hpp"
#include "node/node_core.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t dead_letters_max = 8;

std::string label_of(NodeCore& core, base::ActorId actor) {
  if (std::string name = core.name_of(actor); !name.empty()) {
    return name;
  }
  const auto running = core.system().activation_of(actor);
  return running ? std::string{running.identity().type_name} : "an actor that has ended";
}

/// Finds the handlers that keep workers, and whether this actor has one of them.
void add_busy_actors(NodeCore& core, base::ActorId actor, control::WhyReply& reply) {
  if (core.watchdog() == nullptr) {
    return;
  }
  reply.workers = core.watchdog()->workers();
  for (const actors::BusyActor& busy : core.watchdog()->busy()) {
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(busy.duration).count();
    if (busy.kind == actors::BusyActor::Kind::stuck) {
      std::string name = core.name_of(busy.actor);
      name = name.empty() ? core.system().core().observer().pool_of(busy.actor) : name;
      reply.held_workers.push_back({busy.worker, busy.actor.value, name, busy.type, ms});
    }
    if (busy.actor == actor && busy.kind == actors::BusyActor::Kind::stuck) {
      reply.held_ms = ms;
    } else if (busy.actor == actor && busy.kind == actors::BusyActor::Kind::blocked) {
      reply.own_thread_ms = ms;
    }
  }
}

std::vector<control::LostMessage> lost_messages(NodeCore& core, base::ActorId target) {
  std::vector<control::LostMessage> lost;
  for (const actors::DeadLetter& letter : core.system().recent_dead_letters()) {
    if (letter.target == target) {
      const bool is_from_client = letter.sender == actors::MessageBlock::client_sender;
      lost.push_back({letter.message, is_from_client ? 0 : letter.sender.value,
                      std::string{base::to_string(letter.reason)}, letter.cause});
    }
  }
  if (lost.size() > dead_letters_max) {
    lost.erase(lost.begin(), lost.end() - dead_letters_max);
  }
  return lost;
}

std::int64_t ms_since(const NodeCore& core, base::TimePoint time) {
  return (core.clock().now() - time) / std::chrono::milliseconds{1};
}

std::optional<control::PastEnd> last_end(NodeCore& core, const std::string& name) {
  const Catalog::PastEnd* end = core.hosting().catalog().last_end_of(name);
  if (end == nullptr) {
    return std::nullopt;
  }
  return control::PastEnd{std::string{actors::to_string(end->reason)}, end->text,
                          ms_since(core, end->at)};
}

std::string messages(std::int64_t count) {
  return std::to_string(count) + (count == 1 ? " message" : " messages");
}

}  // namespace

std::string awaited_name(NodeCore& core, base::ActorId actor) {
  const actors::PendingRequests& requests = core.system().requests();
  if (const base::ActorId awaited = requests.awaited_by(actor)) {
    return label_of(core, awaited);
  }
  std::string name;  // of a receiver that is no running actor of this node
  requests.visit_waits(0, actors::PendingRequests::requests_max, [&](const auto& wait) {
    if (wait.asker == actor && name.empty()) {
      name = requests.named_receiver(wait.request);
    }
  });
  return name;
}

void detail::conclude(control::WhyReply& reply) {
  const auto is = [&](const char* state, std::string verdict) {
    reply.state = state;
    reply.verdict = std::move(verdict);
  };
  const std::string& node = reply.where.node;
  if (reply.where.state == "ended") {
    const control::PastEnd end = reply.last_end.value_or(control::PastEnd{});
    is("gone", "the name has no holder; its last actor ended on " + node + " (" + end.reason +
                   (end.text.empty() ? ")" : "): " + end.text));
  } else if (reply.where.state == "asleep") {
    const bool has_failed = reply.last_end && reply.last_end->reason == "crashed";
    const bool lacks_memory = std::ranges::any_of(reply.conditions, [](const auto& each) {
      return each.code == "overloaded" && each.text.find("by memory") != std::string::npos;
    });
    is("asleep", (lacks_memory ? "no actor runs, and none starts while its node lacks memory"
                               : "no actor runs; the next message to the name starts one") +
                     (has_failed ? ". An earlier one failed: " + reply.last_end->text : ""));
  } else if (reply.where.actor == 0) {
    is("starting", node.empty() ? "the name has no holder yet" : "it is being started on " + node);
  } else if (reply.type.empty()) {
    is("ended", "the actor has ended; its name will soon be free or have a new holder");
  } else if (reply.held_ms >= 0) {
    is("stuck", "its handler has not returned for " + std::to_string(reply.held_ms) + " ms");
  } else if (reply.own_thread_ms >= 0) {
    is("blocking", "its handler has been running for " + std::to_string(reply.own_thread_ms) +
                       " ms, on a thread of its own");
  } else if (!reply.store_problem.empty()) {
    is("unsaved", "its state cannot be stored since " +
                      std::to_string(reply.store_failing_ms / 1000) + " s: " + reply.store_problem);
  } else if (!reply.waits_for.empty()) {
    is("waiting", "its handler waits for a reply of '" + reply.waits_for + "'");
  } else if (reply.mailbox_messages > 0 && reply.workers > 0 &&
             reply.held_workers.size() >= reply.workers) {
    is("starved", "handlers that do not return block all workers of " + node);
  } else if (reply.mailbox_messages >= reply.mailbox_messages_max) {
    is("full", "its mailbox is full: " + messages(reply.mailbox_messages));
  } else if (reply.mailbox_messages > 0) {
    is("busy", "it has " + messages(reply.mailbox_messages) + " to handle");
  } else {
    is("idle", "it has no messages to handle");
  }
}

void detail::conclude(control::WhyReply& reply, const actors::AnyPool::Load& counts) {
  reply.mailbox_messages += static_cast<std::int64_t>(counts.waiting);
  if (reply.state != "idle" && reply.state != "busy" && reply.state != "full") {
    return;
  }
  const std::string wait =
      messages(reply.mailbox_messages) + (reply.mailbox_messages == 1 ? " waits" : " wait");
  const std::string connected = std::to_string(counts.workers) +
                                (counts.workers == 1 ? " worker is" : " workers are") +
                                " connected";
  if (reply.mailbox_messages > 0 && counts.workers == 0) {
    reply.state = "unserved";
    reply.verdict = wait + ", and no worker is connected";
  } else if (reply.mailbox_messages > 0 || counts.begun > 0) {
    reply.state = reply.state == "full" ? "full" : "busy";
    reply.verdict =
        connected + ", " + messages(static_cast<std::int64_t>(counts.begun)) + " in hand; " + wait;
  } else {
    reply.verdict = "no message waits; " + connected;
  }
}

void detail::note_unknown(control::WhyReply& reply, std::string sentence) {
  reply.unknown.push_back(std::move(sentence));
  if (reply.state == "idle") {
    reply.state = "unknown";
    reply.verdict += ", but it may have other work";
  }
}

control::WhyReply explain(NodeCore& core, const control::NameRow& where) {
  control::WhyReply reply;
  core.note_conditions();
  const Conditions conditions = core.conditions();
  reply.conditions = conditions.health().conditions;
  reply.where = where;
  reply.last_end = last_end(core, where.name);
  const base::ActorId actor{where.actor};
  if (actor) {
    reply.dead_letters = lost_messages(core, actor);
    if (const auto running = core.system().activation_of(actor)) {
      reply.type = running.identity().type_name;
      reply.mailbox_messages = running.mailbox().messages;
      reply.mailbox_messages_max = running.mailbox().messages_max;
      for (const auto code : {Conditions::Code::store_slow, Conditions::Code::store_failing}) {
        if (const auto* store = conditions.find(code);
            store != nullptr && running.identity().has_state) {
          reply.store_problem = store->text;
          reply.store_failing_ms = ms_since(core, store->since);
        }
      }
      reply.waits_for = awaited_name(core, actor);
    }
    add_busy_actors(core, actor, reply);
  }
  detail::conclude(reply);
  if (const std::string obstacle = actor ? "" : core.hosting().down_names().obstacle_of(where.name);
      !obstacle.empty()) {
    reply.verdict = "it is started, but " + obstacle;
  }
  if (const auto* pause = conditions.find(Conditions::Code::paused);
      actor && where.name != control::actor_name && pause != nullptr) {
    reply.state = "paused";
    reply.verdict = pause->text;
  }
  if (const auto kind = core.kinds().host_of(where.name); kind && kind->options.fails_over) {
    reply.verdict += actor ? "; it fails over: if its node ends, it begins again without a message"
                           : "; it fails over: if it was awake when its node ended, it begins soon";
  }
  for (const actors::Ban& ban : core.system().core().suspects().bans_of(where.name)) {
    reply.verdict += "; " + ban.text();
  }
  return reply;
}

std::optional<control::WhyReply> explain_ban(NodeCore& core, const std::string& name) {
  for (const actors::Ban& ban : core.system().core().suspects().bans_of(name)) {
    const bool is_given_up = ban.scope == actors::Ban::Scope::start && ban.death.child.empty();
    if (is_given_up || !core.hosting().status(name)) {
      control::WhyReply reply;
      reply.where.name = name;
      reply.where.kind = core.hosting().host_of(name);
      reply.where.state = reply.state = is_given_up ? "given up" : "gone";
      reply.verdict = ban.text();
      return reply;
    }
  }
  return std::nullopt;
}

std::optional<control::WhyReply> explain_end(NodeCore& core, const std::string& name) {
  const Catalog::PastEnd* end = core.hosting().catalog().last_end_of(name);
  if (end == nullptr) {
    return std::nullopt;
  }
  control::WhyReply reply;
  reply.where = end->where;
  reply.last_end = last_end(core, name);
  reply.dead_letters = lost_messages(core, {end->where.actor});
  detail::conclude(reply);
  return reply;
}

}  // namespace troupe::node
