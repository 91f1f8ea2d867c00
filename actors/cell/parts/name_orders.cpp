#include "actors/cell/parts/name_orders.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/cell_parts.hpp"

namespace troupe::actors {

namespace {

constexpr const char* order_prefix = "order/";

}  // namespace

bool NameOrders::has_entry(std::string_view key) {
  return key.starts_with(order_prefix);
}

base::Result<void> NameOrders::load(const base::Bytes& entry) {
  auto order = base::from_wire<Order>(entry);
  if (!order.ok()) {
    return base::Error{order.error().code,
                       "a stored start or stop cannot be read: " + order.error().context};
  }
  last_number_ = std::max(last_number_, order->number);
  keep(std::move(order).value(), 0);
  return {};
}

void NameOrders::add(Names::Order order, const std::string& name) {
  noted_.push_back({++last_number_, order, name});
}

void NameOrders::keep(Order order, std::uint64_t version) {
  const std::uint64_t number = order.number;
  last_of_name_[order.name] = number;
  awaited_[number] = version;
  not_given_[number] = std::move(order);
}

NameOrders::Entries NameOrders::keep_noted(std::uint64_t version) {
  Entries entries;
  for (const Order& order : std::exchange(recorded_, {})) {
    deleted_.emplace(version, order.number);
    const auto last = last_of_name_.find(order.name);
    if (last != last_of_name_.end() && last->second == order.number) {
      last_of_name_.erase(last);
      entries[order_prefix + order.name] = {};
    }
  }
  for (Order& order : std::exchange(noted_, {})) {
    entries[order_prefix + order.name] = base::to_wire(order);
    keep(std::move(order), version);
  }
  return entries;
}

void NameOrders::on_stored(std::uint64_t version) {
  while (!deleted_.empty() && deleted_.begin()->first <= version) {
    awaited_.erase(deleted_.extract(deleted_.begin()).mapped());
  }
  std::uint64_t last_given = 0;
  while (!not_given_.empty() && awaited_.at(not_given_.begin()->first) <= version) {
    last_given = not_given_.begin()->first;
    give(not_given_.extract(last_given).mapped());
  }
  if (last_given != 0) {
    ActorCell& cell = state_.cell();
    (void)cell.system().timers().add(
        cell.system().clock().now() + wait_max, cell.in_turn([this, last_given] {
          awaited_.erase(awaited_.begin(), awaited_.upper_bound(last_given));
          state_.go_on();
        }));
  }
}

void NameOrders::give(const Order& order) {
  ActorCell& cell = state_.cell();
  const auto recorded = cell.in_turn([this, order] {
    recorded_.push_back(order);
    state_.save_entries();
  });
  if (Names* names = cell.system().names()) {
    ActorCell::call_outside([&] { names->give_order(order.what, order.name, recorded); });
  }
}

bool NameOrders::holds_back(std::uint64_t version) const {
  return !awaited_.empty() && awaited_.begin()->second <= version;
}

}  // namespace troupe::actors
