#include "compat/node.hpp"

#include <future>
#include <memory>
#include <stdexcept>
#include <utility>

#include "actors/cell/simulation.hpp"
#include "node/node_core.hpp"

namespace troupe::node {

void Node::register_pool(const std::string& kind, const std::string& worker_kind,
                         std::uint32_t workers) {
  const auto worker = kinds().find(worker_kind);
  if (worker == nullptr) {
    throw std::logic_error{"register the kind '" + worker_kind + "' before its pool"};
  }
  Kind pool = *worker;
  pool.name = kind;
  pool.description.kind = kind;
  pool.options.workers = workers;
  kinds().add(std::move(pool)).value();
}

base::Result<control::NameRow> Node::start_actor(const std::string& kind, NameOptions options) {
  constexpr base::Duration timeout = std::chrono::seconds{10};
  if (auto ready = wait_until_ready(timeout); !ready.ok()) {
    return ready.error();
  }
  const std::string name = options.name;
  const auto promise = std::make_shared<std::promise<base::Result<control::NameRow>>>();
  auto started = promise->get_future();
  core_->hosting().start_kind(kind, std::move(options),
                              [promise](auto result) { promise->set_value(std::move(result)); });
  if (actors::Simulation* const simulation = actors::Simulation::of(system().core())) {
    const auto is_over = [&started] {
      return started.wait_for(base::Duration{0}) == std::future_status::ready;
    };
    if (auto waited = simulation->wait(system().core(), "start_actor()", is_over, timeout);
        !waited.ok()) {
      return waited.error();
    }
  }
  if (started.wait_for(timeout) != std::future_status::ready) {
    return base::Error{base::Errc::timed_out, "the cluster did not start '" + name + "' in time"};
  }
  return started.get();
}

void Node::start_actor(const std::string& kind, NameOptions options,
                       std::function<void(base::Result<control::NameRow>)> done) {
  start_or_log();
  core_->hosting().start_kind(kind, std::move(options), std::move(done));
}

}  // namespace troupe::node
