#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "actors/coroutine/channel.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/pool/any_pool.hpp"
#include "base/log.hpp"
#include "jobs/admin/job_views.hpp"
#include "jobs/external/job_queue.hpp"
#include "node/control/control_actor.hpp"
#include "node/control/why.hpp"
#include "node/node_core.hpp"
#include "node/routing/client_gate.hpp"

// How workers that are no actors get messages, and how operators steer pools.

namespace troupe::node {

namespace {

/// Until a name has an actor, workers are told so often to ask again.
constexpr base::Duration ask_again_interval = std::chrono::milliseconds{300};

/// A member reads the store at once when it is told of a change, and else with its next renewal.
constexpr base::Duration rules_wait_max = std::chrono::seconds{3};
constexpr base::Duration rules_look_interval = std::chrono::milliseconds{5};

constexpr const char* name_moves_text = "the name is starting or moving";

/// After an error, the worker tells again how its last job ended. One that has places also logs it.
bool wants_error(const control::Work& work) {
  return (work.done & actors::RunTracker::run_bit) != 0 || work.place != 0;
}

void ask_again(bool as_error, const WorkRequest::Answer& answer, const std::string& why) {
  if (as_error) {
    actors::detail::right_of(*answer).fail(
        {actors::AskError::Kind::not_run, base::Outcome::stopped, why});
  } else {
    answer->send({});
  }
}

void ask_again_later(NodeCore& core, const control::Work& work, const WorkRequest::Answer& answer,
                     const std::string& why) {
  (void)core.system().timers().add(
      core.clock().now() + ask_again_interval,
      [as_error = wants_error(work), answer, why] { ask_again(as_error, answer, why); });
}

}  // namespace

void ControlActor::on(const control::Work& message, actors::ReplyTo<control::Job> reply) {
  const base::ActorId asker = reply.asker();
  const actors::AnyRef worker =
      asker ? actors::AnyRef{*system().sink_of(asker), asker} : actors::AnyRef{};
  const auto answer = std::make_shared<actors::ReplyTo<control::Job>>(std::move(reply));
  if (!core_->knows_names()) {
    ask_again_later(*core_, message, answer, "the node has not joined its cluster");
    return;
  }
  // The end of its connection would cost the asker of its next message the reply (G12).
  const bool gets_no_more =
      core_->router().clients().intake() == ClientIntake::no_orders && message.running == 0;
  if (gets_no_more && message.done == 0) {
    ask_again_later(*core_, message, answer, "the node is leaving");
    return;
  }
  const registry::Record* record = core_->cluster().find(message.name);
  const bool is_held = record != nullptr && registry::is_held(record->state);
  const std::string kind = is_held ? record->kind : core_->hosting().host_of(message.name);
  if (kind != client_pool_kind && (is_held || !kind.empty())) {
    answer->refuse("already_exists: '" + message.name + "' is of kind '" + kind + "'",
                   base::Errc::already_exists);
  } else if (!is_held) {
    core_->hosting().start_kind(client_pool_kind, {.name = message.name, .placement = "any"},
                         [message, answer, core = core_](const auto& row) {
                           if (row.ok()) {
                             ask_again(wants_error(message), answer, name_moves_text);
                           } else if (row.error().code == base::Errc::invalid_argument) {
                             answer->refuse(row.error().text(), row.error().code);
                           } else {
                             ask_again_later(*core, message, answer,
                                             "the name cannot start: " + row.error().text());
                           }
                         });
  } else if (record->state != registry::NameState::bound) {
    ask_again_later(*core_, message, answer, name_moves_text);
  } else {
    WorkElsewhere work{message, worker};
    work.work.running = gets_no_more ? 1 : message.running;
    actors::detail::relay(*answer, actors::ActorRef<ControlActor>{core_->control_of(record->holder)},
                          std::move(work));
  }
}

void ControlActor::on(const WorkElsewhere& message, actors::ReplyTo<control::Job> reply) {
  const auto answer = std::make_shared<actors::ReplyTo<control::Job>>(std::move(reply));
  const registry::Record* record =
      core_->knows_names() ? core_->cluster().find(message.work.name) : nullptr;
  if (record == nullptr || record->state != registry::NameState::bound ||
      record->holder != system().node() || record->kind != client_pool_kind) {
    ask_again_later(*core_, message.work, answer, name_moves_text);
    return;
  }
  serve_worker(system(), record->actor, message, answer);
}

actors::Task<control::PoolSteered> ControlActor::on(control::SteerPool message) {
  check_joined();
  const std::string pool = message.pool;
  const auto kind = core_->kinds().find(pool.ends_with('*') ? pool : core_->hosting().host_of(pool));
  if (kind != nullptr && kind->type->state != nullptr) {
    throw actors::Refusal{"'" + pool + "' has a state, so it gets no jobs: only a pool can be paused "
                                       "or limited",
                          base::Errc::invalid_argument};
  }
  const auto present_rule = [&] {
    return rule_of(system().core().runs().rules(), pool).value_or(control::PoolRule{pool});
  };
  control::PoolSteered result{.before = present_rule()};
  const actors::Channel<base::Result<std::uint64_t>> told{1};
  core_->hosting().rules().steer(
      message, [told](const base::Result<std::uint64_t>& stored) { (void)told.try_send(stored); });
  const auto stored = co_await told.receive();
  if (!stored || !stored->ok()) {
    const base::Error error = stored ? stored->error() : base::Error{base::Errc::closed, "it ends"};
    throw actors::Refusal{error.context, error.code};
  }
  result.after = present_rule();
  if (result.after != result.before) {
    base::log(base::LogLevel::info, "node", "an operator has changed the pool '{}': {}", pool,
              rule_text(result.after));
  }
  const auto nodes = peers();
  auto asking = ask_all(AwaitRules{stored->value()}, rules_wait_max + figures_timeout);
  result.is_known = kind != nullptr || !core_->hosting().host_of(pool).empty() ||
                    core_->cluster().find(pool) != nullptr;
  // This counts the workers of all pools, so it is asked only if nothing else tells.
  std::optional<actors::Ask<control::WorkLoadReply>> asking_load;
  if (!result.is_known) {
    asking_load.emplace(
        self_as<ControlActor>().ask(control::WorkLoad{.receiver = pool}, 2 * figures_timeout));
  }
  const auto answers = co_await std::move(asking);
  for (std::size_t at = 0; at < nodes.size(); ++at) {
    if (!answers[at].value_or(false)) {
      result.unanswered.push_back(nodes[at].node.name);
    }
  }
  if (!asking_load) {
    co_return result;
  }
  const auto load = co_await std::move(*asking_load);
  const auto has_jobs = [&pool](const control::ReceiverLoad& row) {
    return is_wanted_receiver(pool, row.receiver, true) &&
           row.waiting + row.running + row.failing + row.paused + row.scheduled + row.blocked +
                   row.failed + row.outcomes.size() > 0;
  };
  result.is_known = !load.ok() || std::ranges::any_of(load->receivers, has_jobs);
  co_return result;
}

actors::Task<bool> ControlActor::on(AwaitRules message) {
  const base::TimePoint until = now() + rules_wait_max;
  while (core_->hosting().rules().revision() < message.revision && now() < until) {
    co_await delay(rules_look_interval);
  }
  co_return core_->hosting().rules().revision() >= message.revision;
}

actors::Task<> ControlActor::add_workers(control::WhyReply& reply) {
  if (reply.where.kind != client_pool_kind || reply.type.empty()) {
    co_return;
  }
  const actors::Channel<actors::AnyPool::Load> told{1};
  // If the actor ends first, the function is only destroyed, which closes the channel.
  (void)system().call(system().ref_of({reply.where.actor}),
                      [told, end = std::shared_ptr<void>{nullptr, [told](void*) { told.close(); }}] {
                        if (const actors::AnyPool* const pool = actors::AnyPool::in_turn()) {
                          (void)told.try_send(pool->load());
                        }
                      });
  const auto counts = co_await told.receive();
  if (counts) {
    detail::conclude(reply, *counts);
    reply.verdict += counts->obstacle.empty() ? "" : "; " + counts->obstacle;
  }
}

}  // namespace troupe::node
