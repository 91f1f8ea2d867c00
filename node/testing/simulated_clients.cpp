#include "node/testing/simulated_clients.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <stdexcept>
#include <utility>

#include "actors/activation.hpp"
#include "actors/testing/failure.hpp"
#include "clients/cpp/connection.hpp"
#include "clients/cpp/simulation.hpp"
#include "node/testing/world.hpp"
#include "transport/memory/memory_client.hpp"

namespace troupe::harness {

/// One client program: its connection, its place in the network, and its clock.
class SimulatedClients::Process final : private clients::Simulation, private base::Clock {
 public:
  explicit Process(SimulatedClients& owner)
      : owner_(&owner),
        seed_(owner.world_.seed()),
        random_(owner.world_.random().split()),
        next_server_(random_.next() >> 1U),
        network_(std::make_unique<transport::MemoryClient>(
            owner.world_.network(), "client-" + std::to_string(owner.processes_.size() + 1),
            owner.world_.clock(), random_.split(), [this] { return connection_.advance(); })),
        // Nodes may come later, so it always expects another one.
        connection_(std::max<std::size_t>(owner.world_.running().size(), 2), *this, *this) {}
  ~Process() override { end(); }
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  [[nodiscard]] clients::Connection& connection() { return connection_; }

  void run_callbacks() override {
    while (!callbacks_.empty()) {
      const std::function<void()> callback = std::move(callbacks_.front());
      callbacks_.pop_front();
      clients::call_back(callback);
    }
  }

  /// Afterwards it uses nothing of the world.
  void end() {
    if (owner_ != nullptr) {
      ended_at_ = now();
      wall_ended_at_ = wall_now();
      connection_.close();
      network_.reset();
      owner_ = nullptr;
    }
  }

 private:
  [[nodiscard]] base::TimePoint now() const override {
    return owner_ != nullptr ? owner_->world_.now() : ended_at_;
  }
  [[nodiscard]] base::WallTime wall_now() const override {
    return owner_ != nullptr ? owner_->world_.wall_now() : wall_ended_at_;
  }

  void wake() override { network_->wake(); }

  /// As clients::Dialer does, it tries each node once, and begins behind the last one.
  std::optional<Dialed> dial(base::TimePoint deadline) override {
    const std::vector<std::string> nodes = owner_->world_.running();
    if (network_->is_connecting()) {
      std::optional<Dialed> dialed = network_->take_link(greeted_by_);
      if (!dialed || dialed->ok() || dialed->error().code != base::Errc::unavailable) {
        return dialed;
      }
      tried_ += (tried_.empty() ? "" : "; ") + dialed->error().context;
    } else {
      tried_ = nodes.empty() ? "no node runs" : "";
      servers_left_ = nodes.size();
    }
    if (servers_left_ == 0 || nodes.empty()) {
      return base::Error{base::Errc::unavailable, tried_};
    }
    --servers_left_;
    greeted_by_ = std::min(deadline, now() + clients::Dialer::greeting_max);
    network_->connect(owner_->world_.address(nodes[next_server_++ % nodes.size()]));
    return std::nullopt;
  }

  void run_until(const std::function<bool()>& condition, base::TimePoint until) override {
    if (actors::Activation::current()) {
      throw std::logic_error{
          "a handler waits for a client of the test kit, but the simulation has one thread: use "
          "deliver() or co_await there, and the client only in the test itself"};
    }
    // Each call has a deadline, so it ends long before this limit.
    constexpr base::Duration limit = std::chrono::hours{24 * 400};
    // A loop that polls without a timeout must let time pass too.
    owner_->run_(condition,
                 std::clamp<base::Duration>(until - now(), std::chrono::milliseconds{1}, limit));
  }

  void post(std::function<void()> callback) override { callbacks_.push_back(std::move(callback)); }
  std::uint64_t unique_number() override { return random_.next(); }
  [[noreturn]] void fail(const std::string& what) override {
    throw testing::Failure{what + "\n" + testing::detail::replay_text(seed_)};
  }

  SimulatedClients* owner_;
  const std::uint64_t seed_;
  base::Random random_;
  std::uint64_t next_server_;
  std::size_t servers_left_ = 0;
  std::string tried_;
  base::TimePoint greeted_by_{};
  base::TimePoint ended_at_{};
  base::WallTime wall_ended_at_{};
  std::deque<std::function<void()>> callbacks_;
  std::unique_ptr<transport::MemoryClient> network_;
  clients::Connection connection_;
};

SimulatedClients::SimulatedClients(World& world, Run run) : world_(world), run_(std::move(run)) {}

SimulatedClients::~SimulatedClients() {
  // A callback may make a further client.
  for (std::size_t at = 0; at < processes_.size(); ++at) {  // NOLINT(modernize-loop-convert)
    if (const auto process = processes_[at].lock()) {
      process->end();
    }
  }
}

std::shared_ptr<clients::Connection> SimulatedClients::connect() {
  const auto process = std::make_shared<Process>(*this);
  processes_.push_back(process);
  return {process, &process->connection()};
}

void SimulatedClients::call_back() {
  for (std::size_t at = 0; at < processes_.size(); ++at) {  // NOLINT(modernize-loop-convert)
    if (const auto process = processes_[at].lock()) {
      process->run_callbacks();
    }
  }
}

}  // namespace troupe::harness
