// Drives one troupe::Client for cpp_way.py. Each line of the input is an Order in JSON, and runs on
// one of eight threads. Its answer is the line "TICKET JSON", with a `value` or an `error`.
#include <functional>
#include <future>
#include <iostream>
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
  std::string call;                 ///< such as "ask Add"
  std::string name;                 ///< of the actor, topic, pool or batch
  std::vector<std::string> bodies;  ///< in JSON
  std::string id;
  std::chrono::milliseconds timeout{};  ///< 0 for an ask: that of the client
  TROUPE_MESSAGE(Order, ticket, call, name, bodies, id, timeout)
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
  return checked(
      base::from_wire<M>(checked(base::json::encode_compact(structs, name, fields)).full()));
}

template <class T>
Value shown(const T& value) {
  return base::json::decode_value(base::to_wire_by_name(value)).value();
}
template <class T>
Value shown(troupe::ClientStream<T>& stream) {
  Value::List items;
  for (const T& item : stream) {
    items.push_back(shown(item));
  }
  return items;
}

template <class T>
Value value_of(troupe::AskResult<T>&& result) {
  if (!result.ok()) {
    throw troupe::ClientError{"the request has failed", result.error()};
  }
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return shown(*result);
  }
}

/// Starts two asks for each reply that it takes, so that new ones keep joining the open ones.
template <class M>
Value ask(const troupe::Client& client, const Order& order) {
  const auto actor = client.find<Anybody>(order.name);
  std::vector<decltype(actor.ask(M{}))> asks;
  Value::List replies;
  for (const std::string& body : order.bodies) {
    const M message = from_json<M>(body);
    asks.push_back(order.timeout.count() == 0 ? actor.ask(message)
                                              : actor.ask(message, order.timeout));
    if (asks.size() % 2 == 0) {
      replies.push_back(value_of(asks[replies.size()].get()));
    }
  }
  while (replies.size() < asks.size()) {
    replies.push_back(value_of(asks[replies.size()].get()));
  }
  return replies;
}

template <class M>
Value submit(const troupe::Client& client, const Order& order) {
  client.submit<Anybody>(order.name, from_json<M>(order.bodies.at(0)),
                         {.id = order.id, .attempts = 1});
  return {};
}

template <class M>
Value result(const troupe::Client& client, const Order& order) {
  auto done = client.batch<M>(order.name).poll(order.timeout);
  if (!done) {
    return std::string{"nothing"};
  }
  return value_of(std::move(done->reply));
}

template <class M>
Value send(const troupe::Client& client, const Order& order) {
  const auto actor = client.find<Anybody>(order.name);
  return value_of(actor.send(from_json<M>(order.bodies.at(0)), order.timeout).get());
}

template <class M>
Value publish(const troupe::Client& client, const Order& order) {
  client.publish(order.name, from_json<M>(order.bodies.at(0)));
  return {};
}

template <class M>
Value listen(const troupe::Client& client, const Order& order) {
  std::promise<M> first;
  std::future<M> heard = first.get_future();
  std::once_flag once;
  const auto subscription = client.subscribe<M>(order.name, [&](const M& message) {
    std::call_once(once, [&] { first.set_value(message); });
  });
  return shown(heard.get());
}

struct State {
  int sum = 0;
  double rate = 0;
  TROUPE_MESSAGE(State, sum, rate)
};

Value state(const troupe::Client& client, const Order& order) {
  for (const auto& each : client.states<State>("till/*")) {
    if (each.name == order.name) {
      return shown(each.state);
    }
  }
  return {};
}

Value follow(const troupe::Client& client, const Order& order) {
  Value::List indexes;
  for (const auto& each : client.batch<Try>(order.name)) {
    indexes.push_back(shown(each.index));
  }
  return indexes;
}

Value batches(const troupe::Client& client, const Order& order) {
  Value::List ids;
  for (const auto& batch : client.batches(order.name)) {
    ids.emplace_back(batch.id);
  }
  return ids;
}

Value accept(const troupe::Client& client, const Order& order) {
  return client.batch<Try>(order.name).accept().is_accepted;
}

Value logs(const troupe::Client& client, const Order& order) {
  return client.logs(order.name + "/0");
}

Value count_failed(const troupe::Client& client, const Order& order) {
  return shown(client.count_pool(order.name).failed);
}

Value retry_failed(const troupe::Client& client, const Order& order) {
  return shown(client.retry_failed(order.name));
}

Value accept_failed(const troupe::Client& client, const Order& order) {
  return shown(client.accept_failed(order.name));
}

/// `id` is the verb of Way.order().
Value steer(const troupe::Client& client, const Order& order) {
  const std::string& name = order.name;
  const std::map<std::string, std::function<void()>> verbs{
      {"show_job", [&] { (void)client.batch<Run>(name).job(0); }},
      {"retry_job", [&] { client.batch<Run>(name).retry_job(0); }},
      {"cancel_job", [&] { client.batch<Run>(name).cancel_job(0); }},
      {"cancel_batch", [&] { client.batch<Run>(name).cancel(); }},
      {"cancel_batches", [&] { client.cancel_batches(name); }},
      {"set_schedule", [&] { client.set_schedule<Anybody>(name, "@yearly", "say", Run{}); }},
      {"remove_schedule", [&] { client.remove_schedule(name); }},
      {"pause_pool", [&] { client.pause_pool(name); }},
  };
  verbs.at(order.id)();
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
      {"ask Say", ask<Say>},
      {"ask Recite", ask<Recite>},
      {"send Stock", send<Stock>},
      {"send Note", send<Note>},
      {"publish Stock", publish<Stock>},
      {"publish Note", publish<Note>},
      {"submit Say", submit<Say>},
      {"result Say", result<Say>},
      {"submit Try", submit<Try>},
      {"submit TakeStock", submit<TakeStock>},
      {"submit Run", submit<Run>},
      {"result Try", result<Try>},
      {"result TakeStock", result<TakeStock>},
      {"result Run", result<Run>},
      {"listen Stock", listen<Stock>},
      {"listen Note", listen<Note>},
      {"state", state},
      {"follow", follow},
      {"batches", batches},
      {"accept", accept},
      {"logs", logs},
      {"count_failed", count_failed},
      {"retry_failed", retry_failed},
      {"accept_failed", accept_failed},
      {"order", steer},
  };
  const auto failure = [](std::string kind, std::string why, bool threw = false) {
    return Value::Object{{"error", std::move(kind)}, {"why", std::move(why)}, {"threw", threw}};
  };
  try {
    return Value::Object{{"value", calls.at(order.call)(client, order)}};
  } catch (const troupe::ClientError& error) {
    constexpr std::array kinds{"", "not_run", "may_have_run", "refusal"};
    return failure(kinds.at(static_cast<std::size_t>(error.cause().kind)), error.what(),
                   error.cause().is_exception());
  } catch (const std::invalid_argument& error) {
    return failure("unwritable", error.what());
  } catch (const std::exception& error) {
    return failure("exception", error.what());
  }
}

std::optional<Order> next_order(base::Mutex& input) {
  const base::MutexLock lock{input};
  std::string line;
  return std::getline(std::cin, line) ? std::optional{from_json<Order>(line)} : std::nullopt;
}

void serve() {
  const troupe::Client client;  // of TROUPE_SERVER and TROUPE_TIMEOUT
  base::Mutex input;
  base::Mutex output;
  std::array<std::jthread, 8> threads;
  for (std::jthread& thread : threads) {
    thread = std::jthread{[&] {
      while (const auto order = next_order(input)) {
        const std::string text = base::json::to_json(answer(client, *order));
        const base::MutexLock lock{output};
        std::cout << order->ticket << ' ' << text << '\n' << std::flush;
      }
    }};
  }
}

}  // namespace
}  // namespace till

int main() {
  till::serve();
}
