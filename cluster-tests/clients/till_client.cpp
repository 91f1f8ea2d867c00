// Drives one troupe::Client for cpp_way.py. Each line of the input is an Order in JSON, and runs on
// a thread of its own. Its answer is the line "TICKET JSON", with a `value` or an `error`.
#include <future>
#include <iostream>
#include <list>
#include <mutex>
#include <thread>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "cluster-tests/clients/messages.hpp"

namespace till {
namespace {

namespace base = troupe::base;
using base::json::Value;

class Anybody;  // only declared, so that the compiler lets each message pass

struct Order {
  int ticket = 0;
  std::string call;
  std::string name;  ///< of the actor, topic, pool or batch
  std::string message;
  std::vector<std::string> bodies;  ///< in JSON
  std::string id;
  std::chrono::milliseconds timeout{};
  std::chrono::milliseconds gap{};
  TROUPE_MESSAGE(Order, ticket, call, name, message, bodies, id, timeout, gap)
};

/// Throws std::invalid_argument for a value that no M can hold.
template <class M>
M from_json(const std::string& text) {
  const auto checked = [](auto result) {
    if (!result.ok()) {
      throw std::invalid_argument{result.error().text()};
    }
    return std::move(*result);
  };
  base::json::Structs structs;
  const std::string name = base::schema_of<M>(structs);
  const Value fields = checked(base::json::parse_json(text));
  return checked(base::from_wire<M>(checked(base::json::encode_payload(structs, name, fields))));
}

template <class T>
Value shown(const T& value) {
  return base::json::decode_value(base::to_wire_by_name(value)).value();
}
Value shown(troupe::ClientStream<Circle>& stream) {
  Value::List items;
  for (const Circle& item : stream) {
    items.push_back(shown(item));
  }
  return items;
}

template <class T>
Value value_of(troupe::AskResult<T> result) {
  if (!result.ok()) {
    throw troupe::ClientError{"the request has failed", result.error()};
  }
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return shown(*result);
  }
}

/// Starts all asks before it waits for the first.
template <class M>
Value ask(const troupe::Client& client, const Order& order) {
  const auto actor = client.find<Anybody>(order.name);
  std::vector<decltype(actor.ask(M{}))> asks;
  for (const std::string& body : order.bodies) {
    asks.push_back(actor.ask(from_json<M>(body), order.timeout));
    std::this_thread::sleep_for(order.gap);
  }
  Value::List replies;
  for (auto& each : asks) {
    replies.push_back(value_of(each.get()));
  }
  return replies;
}

template <class M>
Value submit(const troupe::Client& client, const Order& order) {
  client.submit<Anybody>(order.name, from_json<M>(order.bodies.at(0)), {.id = order.id, .attempts = 1});
  return {};
}

template <class M>
Value result(const troupe::Client& client, const Order& order) {
  auto done = client.batch<M>(order.name).poll(order.timeout);
  if (!done) {
    return std::string{"no result yet"};
  }
  return value_of(std::move(done->reply));
}

Value send(const troupe::Client& client, const Order& order) {
  const auto actor = client.find<Anybody>(order.name);
  return value_of(actor.send(from_json<Stock>(order.bodies.at(0)), order.timeout).get());
}

Value publish(const troupe::Client& client, const Order& order) {
  client.publish(order.name, from_json<Stock>(order.bodies.at(0)));
  return {};
}

Value answer(const troupe::Client& client, const Order& order) {
  static const std::map<std::string, Value (*)(const troupe::Client&, const Order&)> calls{
      {"ask Add", ask<Add>},
      {"ask AddOnce", ask<AddOnce>},
      {"ask Sum", ask<Sum>},
      {"ask Act", ask<Act>},
      {"ask Draw", ask<Draw>},
      {"ask Echo", ask<Echo>},
      {"ask Try", ask<Try>},
      {"send Stock", send},
      {"publish Stock", publish},
      {"submit Try", submit<Try>},
      {"submit TakeStock", submit<TakeStock>},
      {"submit Run", submit<Run>},
      {"result Try", result<Try>},
      {"result TakeStock", result<TakeStock>},
      {"result Run", result<Run>},
  };
  const auto failure = [](std::string kind, std::string why) {
    return Value::Object{{"error", std::move(kind)}, {"why", std::move(why)}};
  };
  try {
    return Value::Object{{"value", calls.at(order.call + " " + order.message)(client, order)}};
  } catch (const troupe::ClientError& error) {
    constexpr std::array kinds{"", "not_run", "may_have_run", "refusal"};
    return failure(kinds.at(static_cast<std::size_t>(error.cause().kind)), error.what());
  } catch (const std::invalid_argument& error) {
    return failure("unwritable", error.what());
  } catch (const std::exception& error) {
    return failure("exception", error.what());
  }
}

}  // namespace
}  // namespace till

int main() {
  const troupe::Client client;  // of TROUPE_SERVER and TROUPE_TIMEOUT
  std::mutex output;
  std::list<std::future<void>> running;
  std::cin.tie(nullptr);
  for (std::string line; std::getline(std::cin, line);) {
    running.remove_if([](const std::future<void>& each) {
      return each.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
    });
    running.push_back(std::async(std::launch::async, [&, order = till::from_json<till::Order>(line)] {
      const std::string text = troupe::base::json::to_json(till::answer(client, order));
      const std::lock_guard lock{output};
      std::cout << order.ticket << ' ' << text << '\n' << std::flush;
    }));
  }
}
