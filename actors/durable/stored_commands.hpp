#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/durable/work_table.hpp"
#include "actors/names.hpp"
#include "base/errors.hpp"
#include "base/state_store.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

/// The calls of start() and stop() of an actor with TROUPE_STATE. Each is stored with its handler's
/// changes, given to the cluster afterwards, and deleted when the cluster has recorded it. The
/// handler's replies and messages wait for all of that, but at most for `wait_max`: a command may
/// wait for a node that hosts its name.
///
/// Belongs to the actor's turn. Survives restarts. Stores only the last command for each name.
class StoredCommands final : public WorkTable {
 public:
  static constexpr std::size_t table_number = 3;
  static constexpr const char* prefix = "order/";
  static constexpr base::Duration wait_max = std::chrono::seconds{2};

  explicit StoredCommands(const WorkContext& context) : context_(context) {}

  [[nodiscard]] static bool has_key(std::string_view key) { return key.starts_with(prefix); }
  /// Notes an order of the running handler.
  void add(Names::Order command, const std::string& name);
  /// The number of the latest command. They count from 1.
  [[nodiscard]] std::uint64_t last_number() const { return last_number_; }
  /// Whether each command up to this number was given to the cluster, or rolled back.
  [[nodiscard]] bool has_given(std::uint64_t number) const;

  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry) override;
  /// Also at a wait of the handler: its later messages must not overtake a start() or a stop().
  void write(base::StateStore::State& save) override;
  bool roll_back(const std::string& reason) override;
  /// Gives the commands that are stored now.
  void on_stored(std::uint64_t version) override;
  [[nodiscard]] WorkNeeds needs() const override;

 private:
  struct Order {
    std::uint64_t number = 0;
    Names::Order what = Names::Order::start;
    std::string name;
    TROUPE_MESSAGE(Order, number, what, name)
  };

  void keep(Order command, std::uint64_t version);
  void give(const Order& command);

  const WorkContext& context_;
  std::uint64_t last_number_ = 0;
  std::vector<Order> noted_;
  std::map<std::uint64_t, Order> not_given_;        ///< by number
  std::map<std::uint64_t, std::uint64_t> awaited_;  ///< the version that stores each number
  std::vector<Order> recorded_;
  std::multimap<std::uint64_t, std::uint64_t> deleted_;  ///< numbers, by the version that does it
  std::map<std::string, std::uint64_t> last_of_name_;
};

}  // namespace troupe::actors
