#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "actors/coroutine/channel.hpp"
#include "node/control/control_actor.hpp"
#include "node/control/why.hpp"
#include "node/node_core.hpp"

// What the command line asks about trees of names.

namespace troupe::node {

namespace {

constexpr std::size_t tree_rows_max = 1'000;
constexpr base::Duration start_wait_max = std::chrono::hours{1};
constexpr base::Duration start_poll = std::chrono::milliseconds{20};
constexpr base::Duration start_answer_time = std::chrono::milliseconds{500};

std::string wanted(const registry::TreeName& name) {
  return name.is_stopped || name.want == registry::Want::gone ? "stop"
         : !name.failure.empty()                              ? "run"
         : name.want == registry::Want::halt                  ? "halt"
                                                              : "run";
}

control::TreeRow row_of(NodeCore& core, const registry::TreeName& name) {
  control::TreeRow row;
  row.name = name.name;
  row.wanted = wanted(name);
  row.why = name.failure;
  const registry::Record* record = core.hosting().claims().record_of(name.name);
  const bool is_held = record != nullptr && registry::is_held(record->state);
  if (name.want == registry::Want::gone && name.has_ended()) {
    row.state = "stopped";
  } else if (!name.failure.empty()) {
    row.state = "given up";
  } else if (!is_held) {
    const std::string host = core.hosting().host_of(name.name);
    row.state = "waiting";
    row.why = "no node hosts '" + (host.empty() ? name.name : host) + "'";
  } else {
    row.node = record->holder.name;
    row.state = "starting";
    row.why = core.hosting().down_names().obstacle_of(name.name);
    if (row.why.empty() && name.origin == registry::TreeOrigin::left_over) {
      row.why = "left over: its parent's on_start() no longer starts it";
    }
    if (const base::TimePoint since = core.hosting().trees().runs_since(name.name);
        since > base::TimePoint{}) {
      row.state = "running";
      row.since_ms = (core.clock().now() - since) / std::chrono::milliseconds{1};
    }
  }
  return row;
}

}  // namespace

actors::Task<control::TreeReply> ControlActor::on(control::Tree message) {
  check_joined();
  control::TreeReply reply;
  if (message.name.empty()) {
    const auto& trees = core_->hosting().trees().all();
    for (auto at = trees.begin(); at != trees.end() && reply.names.size() < tree_rows_max; ++at) {
      for (const registry::TreeName& name : at->second.names) {
        reply.names.push_back(row_of(*core_, name));
      }
    }
  } else if (const registry::Tree* tree = core_->hosting().trees().tree_of(message.name)) {
    for (const registry::TreeName& name : tree->names) {
      if (name.name == message.name || registry::is_below(name.name, message.name)) {
        reply.names.push_back(row_of(*core_, name));
      }
    }
  }
  if (reply.names.empty() && !message.name.empty()) {
    throw actors::Refusal{"nothing was started below '" + message.name + "'",
                          base::Errc::not_found};
  }
  std::ranges::sort(reply.names, {}, &control::TreeRow::name);
  if (message.here) {
    co_return reply;
  }
  // Only the node of an actor knows since when it runs.
  message.here = true;
  const auto told = co_await replies_of(ask_all(message), reply.unanswered);
  for (const control::TreeReply& theirs : told) {
    for (const control::TreeRow& row : theirs.names) {
      const auto same = std::ranges::find(reply.names, row.name, &control::TreeRow::name);
      if (row.since_ms >= 0 && same != reply.names.end()) {
        *same = row;
      }
    }
  }
  co_return reply;
}

actors::Task<> ControlActor::on(control::Start message,
                                actors::ReplyTo<control::StartReply> reply) {
  check_joined();
  if (core_->hosting().host_of(message.name).empty()) {
    const std::string rule = actors::broken_key_rule(message.name);
    reply.refuse(rule.empty() ? "no node hosts '" + message.name + "'" : rule,
                 base::Errc::not_found);
    co_return;
  }
  // The reason of a failure has to reach the asker before it gives up.
  const base::TimePoint end = now() + std::min(reply.deadline() - now(), start_wait_max) * 3 / 4;
  core_->deaths().pardon(message.name);
  const actors::Channel<base::Result<control::NameRow>> recorded{1};
  core_->hosting().start(message.name,
                         [recorded](const auto& result) { (void)recorded.try_send(result); });
  const auto result = co_await recorded.receive();
  if (!result->ok()) {
    if (result->error().code != base::Errc::closed) {  // else the order may still hold
      reply.refuse(result->error().context, result->error().code);
    }
    co_return;
  }
  const std::string why = co_await await_start(message.name, end);
  if (why.empty()) {
    reply.send({message.name});
  } else {
    reply.refuse(why + ". The name stays started, until `troupe stop`");
  }
}

actors::Task<std::string> ControlActor::await_start(std::string name, base::TimePoint end) {
  Hosting& hosting = core_->hosting();
  std::string failure;
  for (bool is_last = false; !is_last;) {
    co_await delay(start_poll);
    is_last = now() >= end;
    const registry::Record* const slot = hosting.claims().record_of(name);
    if (slot == nullptr || !registry::is_held(slot->state)) {
      continue;
    }
    const actors::ActorRef<ControlActor> holder{core_->control_of(slot->holder)};
    auto asking = holder.ask(HasNameStarted{name}, std::max(end - now(), start_answer_time));
    const auto started = co_await std::move(asking);
    if (started.ok()) {
      if (started.value()) {
        co_return "";
      }
    } else if (started.error().kind == actors::AskError::Kind::refusal) {
      failure = started.error().reason;
    } else if (started.error().outcome == base::Outcome::refused) {
      co_return "";  // a node of 0.6.0 does not know the question
    } else if (failure.empty() && started.error().outcome == base::Outcome::expired) {
      failure = "'" + name + "' does not answer, so its start may not have ended";
    }
  }
  if (!failure.empty() ||
      !hosting.down_names().is_started(name)) {  // it may have run, and stopped its name
    co_return failure;
  }
  const std::string obstacle = hosting.down_names().obstacle_of(name);
  co_return "'" + name + "' has not started: " +
      (obstacle.empty() ? "`troupe why` tells what it waits for" : obstacle);
}

std::optional<control::WhyReply> explain_rest(NodeCore& core, const std::string& name) {
  const registry::Tree* tree = core.hosting().trees().tree_of(name);
  const registry::TreeName* found = tree == nullptr ? nullptr : tree->find(name);
  const bool is_given_up = found != nullptr && !found->failure.empty();
  const bool rests = tree != nullptr && (is_given_up || tree->is_stopped(name));
  // explain() has more to say about other names, such as the jobs that wait for a pool.
  const bool may_wait =
      !rests && core.knows_names() &&
      (found != nullptr || (tree != nullptr && tree->names.size() >= registry::Tree::names_max) ||
       !core.hosting().status(name));
  const std::string obstacle = may_wait ? core.hosting().down_names().obstacle_of(name) : "";
  if (!rests && obstacle.empty()) {
    return std::nullopt;
  }
  control::WhyReply reply;
  reply.where.name = name;
  reply.where.kind = core.hosting().host_of(name);
  if (!rests) {
    reply.where.state = reply.state = "starting";
    reply.verdict = "it is started, but " + obstacle;
    return reply;
  }
  reply.where.state = reply.state = is_given_up ? "given up" : "stopped";
  reply.verdict =
      is_given_up ? "it failed too often: " + found->failure : "it was stopped, or a name above it";
  reply.verdict += "; 'troupe start' starts it again";
  if (const auto kind = core.kinds().host_of(name); is_given_up && !found->is_stopped &&
                                                    kind != nullptr && kind->options.restart.restart != actors::Restart::temporary &&
                                                    tree->parent_of(name) == nullptr) {
    reply.verdict += ", or else it begins again after a backoff";
  }
  return reply;
}

}  // namespace troupe::node
