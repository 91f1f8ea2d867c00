#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/names.hpp"
#include "base/errors.hpp"
#include "base/state_store.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

class StateKeeper;

/// The calls of start() and stop() of an actor with TROUPE_STATE. Each is stored with its handler's
/// changes, given to the cluster afterwards, and deleted when the cluster has recorded it. The
/// handler's replies and messages wait for all of that, but at most for `wait_max`: an order may
/// wait for a node that hosts its name.
///
/// Belongs to the actor's turn. Survives restarts. Stores only the last order for each name.
class NameOrders {
 public:
  static constexpr base::Duration wait_max = std::chrono::seconds{2};
  using Entries = base::StateStore::Entries;

  explicit NameOrders(StateKeeper& state) : state_(state) {}

  [[nodiscard]] static bool has_entry(std::string_view key);
  [[nodiscard]] base::Result<void> load(const base::Bytes& entry);

  /// Notes an order of the running handler.
  void add(Names::Order order, const std::string& name);
  [[nodiscard]] bool has_noted() const { return !noted_.empty(); }
  void drop_noted() { noted_.clear(); }
  /// Returns what the save with this version has to write.
  [[nodiscard]] Entries keep_noted(std::uint64_t version);
  /// Gives the orders that are stored now.
  void on_stored(std::uint64_t version);

  /// Whether the output of this version has to wait.
  [[nodiscard]] bool holds_back(std::uint64_t version) const;
  [[nodiscard]] bool is_awaited() const { return !awaited_.empty(); }
  [[nodiscard]] bool is_empty() const { return last_of_name_.empty(); }

 private:
  struct Order {
    std::uint64_t number = 0;
    Names::Order what = Names::Order::start;
    std::string name;
    TROUPE_MESSAGE(Order, number, what, name)
  };

  void keep(Order order, std::uint64_t version);
  void give(const Order& order);

  StateKeeper& state_;
  std::uint64_t last_number_ = 0;
  std::vector<Order> noted_;
  std::map<std::uint64_t, Order> not_given_;        ///< by number
  std::map<std::uint64_t, std::uint64_t> awaited_;  ///< the version that stores each number
  std::vector<Order> recorded_;
  std::multimap<std::uint64_t, std::uint64_t> deleted_;  ///< numbers, by the version that does it
  std::map<std::string, std::uint64_t> last_of_name_;
};

}  // namespace troupe::actors
