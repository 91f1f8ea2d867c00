// A compute service and its client: tasks with inputs and outputs of several MB, priorities,
// progress, cancelling and a time limit. Only nodes with a GPU have the pool "gpu".
//   troupe dev ./compute -- --label gpu=yes
//   compute run 127.0.0.1:7400 cpu batch-7 20 3 0   # pool, id, tasks, MB, priority [, position]
//   compute cancel 127.0.0.1:7400 batch-7
// Kill what you like, also the client. Run it again with the next position, and it goes on.
#include <algorithm>
#include <condition_variable>
#include <iostream>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Invert {
  using Reply = troupe::Bytes;
  static constexpr bool idempotent = true;
  troupe::Bytes input;
  std::chrono::milliseconds time{};  // stands for the work
  TROUPE_MESSAGE(Invert, input, time)
};

class Worker : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Invert>;

  troupe::Bytes on(const Invert& m, const troupe::JobContext& job) {
    for (int step = 1; step <= 10 && !job.stop_requested(); ++step) {
      std::unique_lock lock{mutex_};
      stopped_.wait_for(lock, job.stop_token(), m.time / 10, [] { return false; });
      job.progress(step, 10);
    }
    troupe::Bytes output = m.input;
    for (std::byte& each : output) {
      each = ~each;
    }
    return output;
  }

 private:
  std::mutex mutex_;
  std::condition_variable_any stopped_;
};

int run(const std::vector<std::string>& words) {
  troupe::Client cluster{words.at(2)};
  const std::string& id = words.at(4);
  const std::size_t bytes = std::stoul(words.at(6)) << 20U;
  const auto task = [bytes](std::uint64_t index) {  // the second one hangs
    return Invert{troupe::Bytes(bytes, static_cast<std::byte>(index)), index == 1 ? 24h : 400ms};
  };
  (void)cluster.submit<Worker>(words.at(3), std::stoul(words.at(5)), task,
                               {.id = id,
                                .attempts = 5,
                                .backoff = 100ms,
                                .timeout = 2s,
                                .priority = std::stoi(words.at(7))});

  auto batch = cluster.batch<Invert>(id, words.size() > 8 ? std::stoul(words[8]) : 0);
  for (const auto& done : batch) {
    const troupe::Bytes expected(bytes, ~static_cast<std::byte>(done.index));
    const std::string end = !done.reply.ok()                 ? done.reply.error().reason
                            : done.reply.value() == expected ? "right"
                                                             : "wrong";
    std::cout << done.position << " task " << done.index << ": " << end << '\n' << std::flush;
    const auto progress = batch.progress();
    std::clog << progress.ended() << " of " << progress.size << " have ended\n";
  }
  return 0;
}

int main(int argc, char** argv) try {
  const std::vector<std::string> words{argv, argv + argc};
  if (argc > 7 && words[1] == "run") {
    return run(words);
  }
  if (argc == 4 && words[1] == "cancel") {
    troupe::Client{words[2]}.batch<Invert>(words[3]).cancel();
    return 0;
  }
  const auto config = troupe::Config::from_command_line(argc, argv);
  troupe::Node node{config};
  node.host<Worker>("cpu", {.own_thread = true, .workers = 2});
  if (config.labels.contains("gpu")) {
    node.host<Worker>("gpu", {.own_thread = true, .workers = 1});
  }
  return node.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
