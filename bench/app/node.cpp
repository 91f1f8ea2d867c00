// bench-app: a node that reads commands from its standard input, and answers each with one line of
// JSON. cluster.py gives them.

#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <sstream>
#include <string_view>
#include <thread>

#include "bench/app/backlog.hpp"
#include "bench/app/load.hpp"
#include "bench/app/offer.hpp"
#include "registry/slots.hpp"

namespace app {

namespace {

using namespace std::chrono_literals;

void print(const char* name, auto value) {
  std::cout << '"' << name << "\":" << value << ',';
}

void run_load(troupe::Node& node, std::istream& words) {
  Load load;
  std::size_t askers = 0;
  Number milliseconds = 0;
  words >> load.verb >> load.kind >> load.first >> load.keys >> load.count >> askers >>
      milliseconds;
  load.end = Clock::now() + std::chrono::milliseconds{milliseconds};
  std::vector<troupe::Ask<Tally>> running;
  while (running.size() < askers) {
    running.push_back(node.spawn<Asker>({}, &load).value().ask(Go{}, 1h));
  }
  Tally all;
  for (auto& asker : running) {
    const Tally tally = asker.get().value();
    all.done += tally.done;
    all.failed += tally.failed;
    all.sum += tally.sum;
    std::ranges::copy(tally.milliseconds, std::back_inserter(all.milliseconds));
  }
  print("done", all.done);
  print("failed", all.failed);
  print("sum", all.sum);
  const auto p99 = all.milliseconds.begin() + std::ssize(all.milliseconds) * 99 / 100;
  std::ranges::nth_element(all.milliseconds, p99);
  print("p99", all.milliseconds.empty() ? 0 : *p99);
}

void subscribe_all(troupe::Node& node, const std::string& prefix, Number topics) {
  std::vector<troupe::Ask<Number>> ready;
  while (std::ssize(ready) < topics) {
    const std::string topic = prefix + std::to_string(ready.size());
    ready.push_back(node.spawn<Subscriber>({}, topic).value().ask(Balance{}, 1min));
  }
  for (auto& subscriber : ready) {
    (void)subscriber.get().value();
  }
}

/// For each slot of nap/*: a key, and the process that holds it.
void print_slots(troupe::Node& node) {
  std::map<std::string, Number> keys;
  for (Number key = 0; keys.size() < troupe::registry::slots_of_a_pattern; ++key) {
    keys.emplace(troupe::registry::slot_of("nap/" + std::to_string(key), "nap/*"), key);
  }
  for (const auto& [slot, key] : keys) {
    const Number pid = node.find<Napper>("nap", key).ask(Nap{}, 1min).get().value();
    print(("nap/" + std::to_string(key)).c_str(), pid);
  }
}

/// "offer" begins one, and "tally" ends the oldest.
void follow_offers(troupe::Node& node, const std::string& command, std::istream& words) {
  static std::deque<Offer> offers;
  if (command == "offer") {
    offers.emplace_back(node, Offer::Terms::read(words));
    return;
  }
  for (const auto& [name, value] : offers.front().end()) {
    print(name.c_str(), value);
  }
  offers.pop_front();
}

void obey(troupe::Node& node, std::istringstream words) {
  std::string command;
  words >> command;
  if (command == "run") {
    run_load(node, words);
    return;
  }
  if (command == "offer" || command == "tally") {
    follow_offers(node, command, words);
    return;
  }
  std::string name;
  Number count = 0;
  Number first = 0;
  words >> name >> count >> first;
  if (command == "join") {
    print("joined", node.wait_for_nodes(std::stoul(name), 1min));
  } else if (command == "slots") {
    print_slots(node);
  } else if (command == "pid") {
    print("pid", ::getpid());
  } else if (command == "heap") {
    const auto heap = ::mallinfo2();
    print("heap", heap.uordblks + heap.hblkhd);
    ::malloc_trim(0);
  } else if (command == "subscribe") {
    subscribe_all(node, name, count);
  } else if (command == "stop") {
    node.stop(name);
  } else if (command == "start" && count == 0) {
    (void)node.start<Plain>(name);
  } else if (command == "start") {
    for (Number key = first; key < first + count; ++key) {
      (void)node.start<Plain>(name, key);
    }
  }
}

void host_all(troupe::Node& node) {
  node.host<Plain>("plain/*");
  node.host<Plain>("plant");
  node.host<Plain>("plant/*");
  node.host<Plain>("workers", {.workers = 2});
  node.host<Account>("account/*", {.idle = 1h});
  node.host<Account>("session/*", {.idle = 100ms});
  node.host<Document>("document/*");
  node.host<Order>("order/*", {.idle = 1s});
  node.host<Napper>("nap/*");
  node.host<Page>("page/*", {.idle = 1h});
}

void serve(troupe::Node& node) {
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << '{';
    obey(node, std::istringstream{line});
    print("arrived", counts.arrived.load());
    print("awake", counts.awake.load());
    std::cout << "\"lost\":" << counts.lost << "}\n" << std::flush;
  }
  std::_Exit(0);
}

}  // namespace

}  // namespace app

int main(int argc, char** argv) {
  if (argc > 1 && std::string_view{argv[1]} == "backlog") {
    return app::run_backlog(argc - 2, argv + 2);
  }
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  const bool is_guest = std::ranges::count(config.arguments, "guest") > 0;  // it only asks
  troupe::Node node{config};
  if (!is_guest) {
    app::host_all(node);
  }
  node.start().value();
  std::thread{app::serve, std::ref(node)}.detach();
  std::_Exit(node.run());
}
