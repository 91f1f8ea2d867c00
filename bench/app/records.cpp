// bench-records: a node with the records of YCSB, or its client. records.py starts both.
//
//   bench-records [FLAGS OF A NODE]
//   bench-records fill SERVER RECORDS
//   bench-records run SERVER RECORDS CONNECTIONS WINDOW COUNT WRITE_PERCENT SEED
//
// `run` prints how many records have woken meanwhile. Both exit with 1 if an answer is wrong.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <semaphore>
#include <string>
#include <thread>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>
#include <vector>

#include "base/random.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::base::Random;
using Fields = std::vector<std::string>;

constexpr std::size_t field_count = 10;
constexpr std::size_t field_bytes = 100;

struct Fill {
  Fields fields;
  TROUPE_MESSAGE(Fill, fields)
};
struct Read {
  using Reply = Fields;
  TROUPE_MESSAGE(Read)
};
struct Write {
  std::size_t field = 0;
  std::string value;
  TROUPE_MESSAGE(Write, field, value)
};
struct CountStarts {
  using Reply = std::uint64_t;
  TROUPE_MESSAGE(CountStarts)
};

std::atomic<std::uint64_t> starts{0};

class Record : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Fill, Read, Write, CountStarts>;
  void on_start() override { ++starts; }
  void on(const Fill& m) { fields_ = m.fields; }
  [[nodiscard]] Fields on(const Read& /*m*/) const { return fields_; }
  void on(const Write& m) { fields_.at(m.field) = m.value; }
  static std::uint64_t on(const CountStarts& /*m*/) { return starts; }

 private:
  Fields fields_;
  TROUPE_STATE(fields_)
};

std::string any_field(Random& random) {
  std::string text(field_bytes, 'a');
  std::ranges::generate(text, [&] { return static_cast<char>('a' + random.below(26)); });
  return text;
}

/// The keys that pgbench gets from records.py: Zipf's law, scattered over all records.
class Keys {
 public:
  explicit Keys(std::uint64_t count) {
    double sum = 0;
    for (std::uint64_t rank = 1; rank <= count; ++rank) {
      sums_.push_back(sum += std::pow(static_cast<double>(rank), -1.001));
    }
  }
  [[nodiscard]] std::uint64_t next(Random& random) const {
    const auto found = std::ranges::lower_bound(sums_, random.unit() * sums_.back());
    return static_cast<std::uint64_t>(found - sums_.begin() + 1) * 7'919 % sums_.size();
  }

 private:
  std::vector<double> sums_;
};

/// One connection, with a limit for its open requests. Its end waits for them.
class Connection {
 public:
  Connection(const std::string& server, std::uint64_t window)
      : window_(window), free_(static_cast<std::ptrdiff_t>(window)), client_(server) {}
  ~Connection() {
    for (std::uint64_t i = 0; i < window_; ++i) {
      free_.acquire();
    }
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  template <class M>
  void ask(std::uint64_t key, const M& message) {
    free_.acquire();
    client_.find<Record>("record", key).ask(message, 1min).then([this](const auto& answer) {
      if (!answer.ok()) {
        fail(answer.error().reason);
      }
      if constexpr (std::is_same_v<M, Read>) {
        if (answer->size() != field_count || answer->back().size() != field_bytes) {
          fail("a record has lost its fields");
        }
      }
      free_.release();
    });
  }

 private:
  [[noreturn]] static void fail(const std::string& why) {
    std::cerr << "bench-records: " << why << '\n';
    std::_Exit(1);
  }

  const std::uint64_t window_;
  std::counting_semaphore<> free_;
  troupe::Client client_;
};

void fill(const std::string& server, std::uint64_t records) {
  Connection connection{server, 256};
  Random random{1};
  for (std::uint64_t key = 0; key < records; ++key) {
    Fill message{Fields(field_count)};
    std::ranges::generate(message.fields, [&] { return any_field(random); });
    connection.ask(key, message);
  }
}

struct Work {
  std::uint64_t records = 0;
  std::uint64_t connections = 0;
  std::uint64_t window = 0;  ///< of each connection
  std::uint64_t count = 0;   ///< of all together
  std::uint64_t write_percent = 0;
  std::uint64_t seed = 0;
};

void run(const std::string& server, const Work& work) {
  const Keys keys{work.records};
  const auto ask_many = [&](Random random) {
    Connection connection{server, work.window};
    for (std::uint64_t i = 0; i < work.count / work.connections; ++i) {
      const std::uint64_t key = keys.next(random);
      if (random.below(100) < work.write_percent) {
        connection.ask(key, Write{random.below(field_count), any_field(random)});
      } else {
        connection.ask(key, Read{});
      }
    }
  };
  const troupe::Client client{server};
  const auto count_starts = [&] {
    return client.find<Record>("record", 0).ask(CountStarts{}, 1min).get().value();
  };
  const std::uint64_t before = count_starts();
  Random seeds{work.seed};
  std::vector<std::jthread> threads;
  while (threads.size() < work.connections) {
    threads.emplace_back(ask_many, seeds.split());
  }
  threads.clear();
  std::cout << count_starts() - before << '\n';
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words{argv + 1, argv + argc};
  const auto number = [&](std::size_t at) -> std::uint64_t { return std::stoull(words.at(at)); };
  if (words.size() == 3 && words.front() == "fill") {
    fill(words.at(1), number(2));
    return 0;
  }
  if (words.size() == 8 && words.front() == "run") {
    run(words.at(1), {number(2), number(3), number(4), number(5), number(6), number(7)});
    return 0;
  }
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Record>("record/*");
  return node.run();
}
