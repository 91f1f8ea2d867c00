#include "actors/durable/name_orders.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

constexpr const char* order_prefix = "order/";

}  // namespace

bool NameOrders::has_key(std::string_view key) {
  return key.starts_with(order_prefix);
}

base::Result<void> NameOrders::load(std::string_view /*key*/, const base::Bytes& entry) {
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

bool NameOrders::has_given(std::uint64_t number) const {
  return (noted_.empty() || noted_.front().number > number) &&
         (not_given_.empty() || not_given_.begin()->first > number);
}

void NameOrders::keep(Order order, std::uint64_t version) {
  const std::uint64_t number = order.number;
  last_of_name_[order.name] = number;
  awaited_[number] = version;
  not_given_[number] = std::move(order);
}

void NameOrders::write(base::StateStore::State& save) {
  const std::uint64_t version = save.version;
  Entries& entries = save.entries;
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
}

bool NameOrders::roll_back(const std::string& /*reason*/) {
  noted_.clear();
  return false;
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
    context_.owner.set_timer(wait_max, InTurn::always, [this, last_given] {
      awaited_.erase(awaited_.begin(), awaited_.upper_bound(last_given));
      context_.committer.go_on();
    });
  }
}

void NameOrders::give(const Order& order) {
  context_.owner.give_order(order.what, order.name, [this, order, port = context_.owner.port()] {
    port.post(InTurn::always, [this, order] {
      recorded_.push_back(order);
      context_.committer.save_entries();
    });
  });
}

WorkNeeds NameOrders::needs() const {
  const bool has_orders = !last_of_name_.empty();
  return {.due = has_orders ? base::StateStore::due_at_once : base::StateStore::never_due,
          .holds_output_from = awaited_.empty() ? WorkNeeds::no_version : awaited_.begin()->second,
          .is_changed = !noted_.empty(),
          .has_unsaved = !noted_.empty(),
          .has_entries = has_orders,
          .pins_actor = has_orders};
}

}  // namespace troupe::actors
