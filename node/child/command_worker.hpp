#pragma once

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "actors/activation.hpp"
#include "actors/actor.hpp"
#include "base/mutex.hpp"
#include "node/child/child_process.hpp"
#include "node/child/command_template.hpp"
#include "node/config/config.hpp"
#include "node/hosting/kinds.hpp"

namespace troupe::node {

/// A worker of a pool of commands. For each message `Run` it starts the pool's program, and replies
/// with the program's standard output. To its pool it is an ordinary worker with a thread of its
/// own.
///
/// A command that prints too much is stopped, and its job is refused.
class CommandWorker final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;

  /// A little less than a job's reply may take.
  static constexpr std::uint64_t output_bytes_max = 16'000'000;
  /// Only the end of these is kept, so the limit merely finds a loop.
  static constexpr std::uint64_t error_bytes_max = 256'000'000;

  struct Setup {
    std::string name;
    Config::CommandPool pool;
    CommandTemplate command;
    std::vector<std::string> environment;
    std::stop_token node_stop;
    std::shared_ptr<const actors::detail::ClusterAccess> access;  ///< null in a simulation
    mutable base::Mutex mutex{};
    mutable std::vector<std::weak_ptr<const std::size_t>> numbers TROUPE_GUARDED_BY(mutex){};
  };

  /// Fails with invalid_argument, already_exists, or not_found if the program, its folder or its
  /// key is missing.
  [[nodiscard]] static base::Result<void> host(
      Kinds& kinds, const std::string& name, const Config::CommandPool& pool,
      const std::stop_token& node_stop,
      std::shared_ptr<const actors::detail::ClusterAccess> access);

  explicit CommandWorker(std::shared_ptr<const Setup> setup) : setup_(std::move(setup)) {}

 private:
  /// What a command has printed.
  struct Printed {
    std::string output;
    std::uint64_t error_bytes = 0;
    std::string excess;  ///< not empty: the limit that it has passed
  };

  [[nodiscard]] static const actors::ActorType& type();
  /// The lowest number that no other command of the pool has on this node, so it stays below the
  /// number of workers, however they are replaced. It is taken while the result lives.
  [[nodiscard]] std::shared_ptr<const std::size_t> take_number() const;
  [[nodiscard]] std::vector<std::string> environment_for(const actors::JobContext& job,
                                                         std::size_t worker) const;
  void run(const actors::MessageBlock& message);
  void answer(const ChildProcess& child, Printed printed);
  void fail(const std::string& why);
  void give_back(const std::string& shortage);

  const actors::Activation own_{*this};
  const std::shared_ptr<const Setup> setup_;
};

}  // namespace troupe::node
