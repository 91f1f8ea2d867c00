#include "bench/app/backlog.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <functional>
#include <iostream>
#include <sstream>
#include <string>
#include <thread>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "bench/figure.hpp"
#include "bench/peers/durable/delay_proxy.hpp"

namespace app::backlog {

namespace {

using namespace std::chrono_literals;
using std::chrono::microseconds;
using troupe::bench::require;
using Number = std::int64_t;

// What has happened in this process.
std::atomic<Number> runs;
std::atomic<Number> replies;
std::atomic<Number> losses;

/// All processes of a machine share this clock.
Number now_us() {
  return std::chrono::steady_clock::now().time_since_epoch() / 1us;
}

/// Bytes that cannot be compressed.
troupe::Bytes noise(Number size, Number seed) {
  troupe::Bytes bytes(static_cast<std::size_t>(size));
  if (size > 0) {
    troupe::base::Random random{static_cast<std::uint64_t>(seed)};
    for (std::size_t at = 0; at + 8 <= bytes.size(); at += 8) {
      const std::uint64_t word = random.next();
      std::memcpy(bytes.data() + at, &word, 8);
    }
  }
  return bytes;
}

struct Slept {
  Number number = 0;
  Number began_us = 0;
  Number ended_us = 0;
  troupe::Bytes load;
  TROUPE_MESSAGE(Slept, number, began_us, ended_us, load)
};
struct Sleep {
  using Reply = Slept;
  static constexpr bool idempotent = true;
  Number number = 0;
  Number length_us = 0;
  Number reply_bytes = 0;
  bool pauses = false;
  troupe::Bytes load;
  TROUPE_MESSAGE(Sleep, number, length_us, reply_bytes, pauses, load)
};
class Sleeper : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Sleep>;
  troupe::Task<Slept> on(Sleep m) {
    const Number began = now_us();
    ++runs;
    if (m.pauses) {
      throw troupe::RetryAfter{1h};
    }
    if (m.length_us > 0) {
      co_await delay(microseconds{m.length_us});
    }
    co_return Slept{m.number, began, now_us(), noise(m.reply_bytes, m.number)};
  }
};

struct Charge {
  using Reply = Number;
  Number not_before_us = 0;
  TROUPE_MESSAGE(Charge, not_before_us)
};
/// Counts its charges, and postpones those that come too early.
class Wallet : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Charge>;
  Number on(const Charge& m) {
    if (const Number left = m.not_before_us - now_us(); left > 0) {
      throw troupe::RetryAfter{microseconds{left}};
    }
    ++runs;
    return ++charges_;
  }

 private:
  Number charges_ = 0;
  TROUPE_STATE(charges_)
};

/// Without jobs, the sender delivers one charge to a wallet of its own.
struct Begin {
  Number jobs = 0;
  Number length_us = 0;
  Number reply_bytes = 0;
  Number not_before_us = 0;
  TROUPE_MESSAGE(Begin, jobs, length_us, reply_bytes, not_before_us)
};
class Sender : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Begin>;
  void on(const Begin& m) {
    open_ = std::max<Number>(m.jobs, 1);
    if (m.jobs == 0) {
      deliver(find<Wallet>("wallet", key()), Charge{m.not_before_us});
    }
    for (Number number = 0; number < m.jobs; ++number) {
      deliver(find<Sleeper>("sleepers"), Sleep{number, m.length_us, m.reply_bytes, false, {}},
              {.attempts = 3});
    }
  }
  void on(const troupe::Replied<Sleep>& r) {
    end(r.reply.load == noise(r.message.reply_bytes, r.message.number));
  }
  void on(const troupe::Replied<Charge>& r) { end(r.reply == 1); }
  void on(const troupe::Undelivered&) { end(false); }

 private:
  void end(bool is_right) { ++(is_right && --open_ >= 0 ? replies : losses); }

  Number open_ = 0;
  TROUPE_STATE(open_)
};

struct Item {
  Number number = 0;
  troupe::Bytes load;
  TROUPE_MESSAGE(Item, number, load)
};
/// The reply counts the items that have come in order since the last one.
struct Total {
  using Reply = Number;
  TROUPE_MESSAGE(Total)
};
class Consumer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Item, Total>;
  void on(const Item& m) { ++(m.number == next_ ? next_ : strays_); }
  Number on(const Total&) { return std::exchange(next_, 0) - strays_; }

 private:
  Number next_ = 0;
  Number strays_ = 0;
};

struct Produce {
  using Reply = Number;
  Number items = 0;
  TROUPE_MESSAGE(Produce, items)
};
class Producer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Produce>;
  troupe::Task<Number> on(Produce m) {
    const auto consumer = find<Consumer>("consumer");
    for (Item item{0, noise(16, 0)}; item.number < m.items; ++item.number) {
      const troupe::Outcome outcome = co_await consumer.tell_when_room(item);
      require(outcome == troupe::Outcome::accepted, "an item is not accepted");
    }
    const auto total = co_await consumer.ask<Total>();
    co_return total.value();
  }
};

void print(const char* name, Number value) {
  std::cout << '"' << name << "\":" << value << ',';
}

/// Answers each line of the standard input with one of JSON, as cluster.py expects.
void serve(const std::function<void(std::istream&)>& obey) {
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words{line};
    std::cout << '{';
    obey(words);
    std::cout << "\"lost\":" << losses << "}\n" << std::flush;
  }
  std::_Exit(0);
}

/// The arguments say what it hosts: senders, wallets, producer, consumer, or a number of workers.
int run_node(const troupe::Config& config) {
  troupe::Node node{config};
  for (const std::string& word : config.arguments) {
    if (word == "senders") {
      node.host<Sender>("sender/*");
      node.host<Wallet>("counter/*");
    } else if (word == "wallets") {
      node.host<Wallet>("wallet/*");
    } else if (word == "producer") {
      node.host<Producer>("producer");
    } else if (word == "consumer") {
      node.host<Consumer>("consumer");
    } else {
      node.host<Sleeper>("sleepers", {.workers = static_cast<std::uint32_t>(std::stoul(word))});
    }
  }
  node.start().value();
  std::thread{serve,
              [&node](std::istream& words) {
                if (std::size_t nodes = 0; words >> nodes) {
                  print("joined", node.wait_for_nodes(nodes, 1min) ? 1 : 0);
                }
                print("runs", runs);
                print("replies", replies);
              }}
      .detach();
  std::_Exit(node.run());
}

/// The fields of `Batch` in backlog_rig.py, in their order.
struct Batch {
  std::string id;
  std::size_t jobs = 0;
  Number length_us = 0;
  Number bytes = 0;
  Number reply_bytes = 0;
  bool half_pause = false;
  std::uint32_t attempts = 0;
  Number retention_s = 0;

  explicit Batch(std::istream& words) {
    words >> id >> jobs >> length_us >> bytes >> reply_bytes >> half_pause >> attempts >>
        retention_s;
  }
  [[nodiscard]] bool pauses(std::size_t index) const { return half_pause && index % 2 == 0; }
};

void submit(const troupe::Client& cluster, const Batch& batch) {
  const auto make = [&batch](std::size_t index) {
    const auto number = static_cast<Number>(index);
    return Sleep{number, batch.length_us, batch.reply_bytes, batch.pauses(index),
                 noise(batch.bytes, number)};
  };
  (void)cluster.submit<Sleeper>("sleepers", batch.jobs, make,
                                {.id = batch.id,
                                 .attempts = batch.attempts,
                                 .retention = std::chrono::seconds{batch.retention_s}});
}

/// Checks that each job that does not pause has one right result. Prints what has happened between
/// the starts of the jobs at 20 and at 80 %.
void read_results(const troupe::Client& cluster, const Batch& batch) {
  auto results = cluster.batch<Sleep>(batch.id);
  std::vector<bool> has_ended(batch.jobs);
  std::vector<std::pair<Number, Number>> spans;
  while (spans.size() < (batch.half_pause ? batch.jobs / 2 : batch.jobs)) {
    const auto done = results.poll(2min);
    if (!done || !done->reply.ok()) {
      require(false, done ? "a job has failed" : "a result does not come");
      return;
    }
    const Slept& slept = done->reply.value();
    require(slept.number == static_cast<Number>(done->index) && !batch.pauses(done->index) &&
                !has_ended.at(done->index),
            "a result is wrong, or has come twice");
    has_ended[done->index] = true;
    spans.emplace_back(slept.began_us, slept.ended_us);
  }
  require(results.progress().ended() == spans.size(), "the batch has further results");
  std::ranges::sort(spans);
  const std::size_t first = spans.size() / 5;
  const std::size_t last = spans.size() * 4 / 5;
  Number busy = 0;
  for (const auto& [began, ended] : spans) {
    busy += std::max<Number>(
        0, std::min(ended, spans[last].first) - std::max(began, spans[first].first));
  }
  print("begun", static_cast<Number>(last - first));
  print("length_us", spans[last].first - spans[first].first);
  print("busy_us", busy);
}

/// An ask that has not run is repeated. Prints how often.
void begin_senders(const troupe::Client& cluster, std::istream& words) {
  Number senders = 0;
  Begin begin;
  words >> senders >> begin.jobs >> begin.length_us >> begin.reply_bytes >> begin.not_before_us;
  const auto ask = [&](Number key) { return cluster.find<Sender>("sender", key).ask(begin); };
  std::deque<std::pair<Number, decltype(ask(0))>> open;
  Number repeats = 0;
  for (Number next = 0; next < senders || !open.empty(); open.pop_front()) {
    for (; next < senders && open.size() < 500; ++next) {
      open.emplace_back(next, ask(next));
    }
    if (const auto done = open.front().second.get(); !done.ok()) {
      require(done.error().kind == troupe::AskError::Kind::not_run && ++repeats < senders,
              done.error().text().c_str());
      open.emplace_back(open.front().first, ask(open.front().first));
    }
  }
  print("repeats", repeats);
}

int run_client(const std::string& server) {
  const troupe::Client cluster{server, {.timeout = 1min, .patience = 2min}};
  serve([&cluster](std::istream& words) {
    std::string command;
    words >> command;
    if (command == "submit") {
      submit(cluster, Batch{words});
    } else if (command == "read") {
      read_results(cluster, Batch{words});
    } else {
      require(command == "begin", "the client knows submit, read and begin");
      begin_senders(cluster, words);
    }
  });
  return 0;
}

}  // namespace

}  // namespace app::backlog

int app::run_backlog(int argc, char** argv) {
  const std::string role = argc > 0 ? argv[0] : "";
  if (role == "node") {
    return backlog::run_node(
        troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments));
  }
  if (role == "client" && argc == 2) {
    return backlog::run_client(argv[1]);
  }
  if (role == "proxy" && argc == 4) {
    troupe::bench::run_delay_proxy({.port = std::stoi(argv[1]),
                                    .server_port = std::stoi(argv[2]),
                                    .round_trip = std::chrono::microseconds{std::stoi(argv[3])}});
    return 1;
  }
  std::cerr << "usage: bench-app backlog node HOSTED... FLAGS\n"
               "       bench-app backlog client SERVER\n"
               "       bench-app backlog proxy PORT SERVER_PORT ROUND_TRIP_MICROSECONDS\n"
               "`troupe-bench backlog` runs these.\n";
  return 64;
}
