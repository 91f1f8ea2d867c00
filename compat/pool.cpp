#include "compat/pool.hpp"

#include <algorithm>

#include "actors/pool/pool_actor.hpp"

namespace troupe::compat::detail {

namespace {

using actors::detail::PoolActor;
using actors::detail::PoolSetup;
using actors::detail::PoolWorker;

/// Today's pool, which also keeps a board, takes keys from a function, and scales.
class BoardPool final : public PoolActor {
 public:
  BoardPool(std::shared_ptr<const PoolSetup> pool_setup, const PoolOptions& options,
            std::shared_ptr<PoolBoard> board)
      : PoolActor(std::move(pool_setup)),
        key_(options.routing.key()),
        scaling_(options.scaling),
        board_(std::move(board)) {}

  using PoolActor::on;
  void on(const actors::Resize& m) override { board_->resize(cell().ref(), m.workers); }
  void on_start() override {
    go_on();
    look_later();
  }
  void take(actors::Envelope&& message) {
    if (board_->wanted != workers_wanted()) {
      go_on();
    }
    on_unhandled(std::move(message));
    board_->waiting = waiting();
  }
  void go_on() override {
    want_workers(board_->wanted);
    PoolActor::go_on();
    board_->workers = static_cast<std::uint32_t>(workers().size());
    board_->waiting = waiting();
  }

 private:
  actors::JobTraits traits_of(actors::MessageBlock& message) override {
    actors::JobTraits traits = PoolActor::traits_of(message);
    if (key_) {
      traits.has_key = true;
      traits.key = key_(message, cell().decode_context());
    }
    return traits;
  }
  std::shared_ptr<PoolWorker> choose_for(std::uint64_t key) override {
    // The hash of an integer is that integer, and keys are often multiples of something.
    const std::uint64_t mixed = (key * 0x9E3779B97F4A7C15U) >> 32U;
    return workers().empty() ? nullptr : workers()[mixed % workers().size()];
  }

  void look_later() {
    if (scaling_.workers_max != 0) {
      (void)cell().call_later(scaling_.interval, [this, alive = std::weak_ptr{alive_}] {
        if (!alive.expired()) {
          scale();
          look_later();
        }
      });
    }
  }
  void scale() {
    const auto has = [this](auto is_so) {
      return std::any_of(workers().begin(), workers().end(),
                         [&](const auto& worker) { return is_so(worker->jobs.load()); });
    };
    const bool is_behind = waiting() > 0 || has([](std::uint32_t jobs) { return jobs > 1; });
    behind_ = is_behind ? behind_ + 1 : 0;
    idle_ = !is_behind && has([](std::uint32_t jobs) { return jobs == 0; }) ? idle_ + 1 : 0;
    std::uint32_t before = board_->wanted;
    std::uint32_t count = before;
    if (behind_ >= scaling_.grow_after) {
      count += std::max(1U, count / 4);
      behind_ = 0;
    } else if (idle_ >= scaling_.shrink_after && count > 0) {
      --count;
      idle_ = 0;
    }
    // A resize() that comes meanwhile wins.
    board_->wanted.compare_exchange_strong(
        before, std::max(scaling_.workers_min, std::min(count, scaling_.workers_max)));
    go_on();
  }

  const Routing::Key key_;
  const PoolScaling scaling_;
  const std::shared_ptr<PoolBoard> board_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  std::uint32_t behind_ = 0;
  std::uint32_t idle_ = 0;
};

base::Result<actors::AnyRef> spawn_pool_below(actors::ActorSystem& system,
                                              actors::ActorCell* parent, PoolParts parts) {
  const PoolOptions& old = parts.options;
  parts.board->system = &system;
  parts.board->wanted = old.workers;
  // Each worker gets a copy, which makes all its objects.
  actors::ActorFactory counted = [make = std::move(parts.make_worker), board = parts.board,
                                  has_made = false]() mutable {
    board->replaced += std::exchange(has_made, true) ? 1 : 0;
    return make();
  };
  actors::SpawnOptions options = old.pool;
  PoolSetup setup = actors::detail::pool_setup(
      parts.worker, actors::MakerPtr{new actors::detail::FunctionMaker{std::move(counted)}},
      options);
  options.restart = old.pool.restart;
  setup.routing = old.routing.kind();
  setup.worker = old.worker;
  setup.worker.restart = old.restart;
  setup.worker.restart.restart = actors::Restart::permanent;
  return system.spawn_any(
      parts.pool,
      actors::make_maker<BoardPool>(
          std::shared_ptr<const PoolSetup>{std::make_shared<PoolSetup>(std::move(setup))}, old,
          parts.board),
      std::move(options), parent);
}

}  // namespace

void PoolBoard::resize(const actors::AnyRef& pool, std::uint32_t count) {
  wanted = count;
  if (pool) {
    (void)system->call(
        pool, [] { static_cast<BoardPool&>(actors::ActorCell::current()->object()).go_on(); });
  }
}

actors::ActorType pool_type_for(const actors::ActorType& worker) {
  actors::ActorType type = actors::detail::pool_type(worker);
  type.unhandled = [](actors::Actor& pool, actors::Envelope&& message) {
    static_cast<BoardPool&>(pool).take(std::move(message));
  };
  return type;
}

base::Result<actors::AnyRef> spawn_pool_of(actors::ActorSystem& system, PoolParts parts) {
  return spawn_pool_below(system, nullptr, std::move(parts));
}

base::Result<actors::AnyRef> spawn_pool_of(actors::Actor& parent, PoolParts parts) {
  actors::ActorCell& cell = actors::detail::cell_of(parent);
  return spawn_pool_below(cell.system().handle(), &cell, std::move(parts));
}

}  // namespace troupe::compat::detail
