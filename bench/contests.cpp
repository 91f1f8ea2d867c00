#include "bench/contests.hpp"

#include <algorithm>
#include <thread>

namespace troupe::bench {

namespace {

enum class Peers : std::uint8_t { none, actors, channel };

struct LocalWork {
  const char* work;
  const char* program_work;
  std::uint64_t count;
  const char* unit;
  bool less_is_better;
  Peers peers = Peers::actors;
};

// The counts take each contestant up to about half a second.
constexpr LocalWork local_works[] = {
    {"flood 1 to 1", "flood", 2'000'000, "M/s", false},
    {"flood 1 to 1, window of 10,000", "flood-window", 2'000'000, "M/s", false},
    {"fan-in 8 to 1", "fan-in-8", 2'000'000, "M/s", false},
    {"fan-in 64 to 1", "fan-in-64", 2'000'000, "M/s", false},
    {"ping-pong", "ping-pong", 1'000'000, "ns", true},
    {"ring of 100", "ring-100", 1'000'000, "ns", true},
    {"ring of 1,000", "ring-1000", 1'000'000, "ns", true},
    {"ask, 1 outstanding", "ask-1", 300'000, "M/s", false},
    {"ask, 64 outstanding", "ask-64", 500'000, "M/s", false},
    {"ask a pool of 4, 64 outstanding", "ask-pool", 300'000, "M/s", false, Peers::none},
    {"spawn, one message, stop", "spawn", 1'000'000, "M/s", false},
    {"idle actors beyond 64 B of state", "idle", 1'000'000, "B", true},
    {"skynet", "skynet", 1'000'000, "ms", true},
    {"savina fork-join", "fork-join", 1'500'000, "M/s", false},
    {"savina chameneos", "chameneos", 200'000, "M/s", false},
    {"savina big", "big", 1'000'000, "M/s", false},
    {"savina philosophers", "philosophers", 200'000, "M/s", false},
    {"savina bounded buffer", "bounded-buffer", 400'000, "M/s", false},
    {"quiet actor's p99 beside four floods", "tail", 1'000, "us", true},
    {"channel stream", "channel-stream", 2'000'000, "M/s", false, Peers::channel},
    {"channel ping-pong", "channel-ping-pong", 500'000, "ns", true, Peers::channel},
    {"floor: mailbox, one thread", "floor-1-thread", 5'000'000, "M/s", false, Peers::none},
    {"floor: mailbox, two threads", "floor-2-threads", 5'000'000, "M/s", false, Peers::none},
};

constexpr double idle_actor_bytes_max = 256;
const std::string count_word = "{count}";

/// CAF with as many threads as we have workers, one a core, and with one, which suits some works
/// better.
std::vector<Contestant> actor_peers(const std::string& work) {
  const std::string cores = std::to_string(std::max(std::thread::hardware_concurrency(), 1U));
  return {{"CAF", {"bench-caf_local", work, count_word, cores}},
          {"CAF, 1 thread", {"bench-caf_local", work, count_word, "1"}},
          {"Erlang", {"erl", "+P", "4000000", "-run", "bench_local", "main", work, count_word}}};
}

Contest look_up_contest() {
  Contest contest;
  contest.work = "name look-up, among 1,000";
  contest.unit = "ns";
  contest.less_is_better = true;
  contest.count = 5'000'000;
  contest.ours = {"ours", {"bench-nodes", "names", "look-up", count_word}};
  return contest;
}

/// The peer is our own reference.
Contest name_contest(const char* work, const std::string& program_work, std::uint64_t count) {
  Contest contest;
  contest.work = work;
  contest.unit = "ns";
  contest.less_is_better = true;
  contest.count = count;
  contest.ours = {"ours", {"bench-nodes", "names", program_work + "-name", count_word}};
  contest.peers = {
      {"a reference", {"bench-nodes", "names", program_work + "-reference", count_word}}};
  return contest;
}

Contest wake_contest() {
  Contest contest;
  contest.work = "first ask to a sleeping actor, median";
  contest.unit = "ms";
  contest.less_is_better = true;
  contest.count = 2'000;
  contest.ours = {"ours", {"bench-nodes", "names", "wake", count_word}};
  return contest;
}

}  // namespace

std::vector<Contest> local_contests() {
  std::vector<Contest> contests;
  for (const LocalWork& local : local_works) {
    Contest contest;
    contest.work = local.work;
    contest.unit = local.unit;
    contest.less_is_better = local.less_is_better;
    contest.count = local.count;
    contest.ours = {"ours", {"troupe-bench", "one", local.program_work, count_word}};
    if (local.peers == Peers::actors) {
      contest.peers = actor_peers(local.program_work);
    } else if (local.peers == Peers::channel) {
      contest.peers = {{"Asio", {"bench-asio_channel", local.program_work, count_word}}};
    }
    if (contest.unit == "B") {
      contest.count_min = 100'000;  // for pages to count little
      contest.bound = idle_actor_bytes_max;
    }
    contests.push_back(std::move(contest));
  }
  contests.push_back(look_up_contest());
  contests.push_back(name_contest("send to a name", "by", 10'000'000));
  contests.push_back(name_contest("ask a name", "ask-by", 1'000'000));
  contests.push_back(wake_contest());
  return contests;
}

std::vector<Contest> remote_contests() {
  const auto ours = [](const char* work, const char* count) {
    return Contestant{"ours", {"bench-remote", work, count}};
  };
  const auto libzmq_ask = [](const char* work) {
    return Contestant{"libzmq", {"bench-zmq_ask", work, count_word}};
  };
  const auto erlang = [](const char* work) {
    return Contestant{"Erlang", {"erl", "-run", "bench_remote", "main", work, count_word}};
  };
  // `{count}0` is ten times as much, for those that are so much faster than others.
  return {
      {.work = "remote flood, 64 B",
       .unit = "M/s",
       .count = 200'000,
       .ours = ours("flood", "{count}0"),
       .peers = {{"CAF", {"bench-caf_remote", count_word, "10000"}},
                 {"CAF, 1 thread", {"bench-caf_remote", count_word, "10000", "1"}},
                 erlang("flood"),
                 {"libzmq", {"bench-zmq_flood", "one", "{count}0"}},
                 {"libzmq, 64 KiB frames", {"bench-zmq_flood", "batch", "{count}00"}}}},
      {.work = "remote flood with keys, 64 B",
       .unit = "M/s",
       .count = 200'000,
       .ours = ours("flood-keys", "{count}0"),
       .peers = {erlang("flood")}},  // without encryption
      {.work = "remote flood beside a stuck actor",
       .unit = "M/s",
       .count = 2'000'000,
       .ours = ours("flood-beside-stuck", "{count}"),
       .peers = {{"without it", {"bench-remote", "flood", count_word}}}},
      {.work = "remote flood, 16 pairs",
       .unit = "M/s",
       .count = 2'000'000,
       .ours = ours("flood-16", "{count}"),
       .peers = {{"one pair", {"bench-remote", "flood", count_word}}}},
      {.work = "remote flood, 10,000 sparse pairs",
       .unit = "M/s",
       .count = 2'000'000,
       .ours = ours("flood-sparse", "{count}"),
       .peers = {{"one pair", {"bench-remote", "flood", count_word}}}},
      {.work = "remote flood, 1 KiB",
       .unit = "MB/s",
       .count = 1'000'000,
       .ours = ours("flood-1k", "{count}"),
       .peers = {{"libzmq, 64 KiB frames", {"bench-zmq_flood", "batch", count_word, "1024"}}}},
      {.work = "remote flood, 64 KiB",
       .unit = "MB/s",
       .count = 20'000,
       .ours = ours("flood-64k", "{count}"),
       .peers = {{"libzmq", {"bench-zmq_flood", "one", count_word, "65536"}}}},
      {.work = "processor time a remote message",
       .unit = "ns",
       .less_is_better = true,
       .count = 500'000,
       .ours = ours("flood-time", "{count}0"),
       .peers = {erlang("flood-time")}},
      {.work = "remote ask, p50",
       .unit = "us",
       .less_is_better = true,
       .count = 50'000,
       .ours = ours("ask-p50", "{count}"),
       .peers = {libzmq_ask("p50"), erlang("ask-p50")}},
      {.work = "remote ask, p99",
       .unit = "us",
       .less_is_better = true,
       .count = 50'000,
       .ours = ours("ask-p99", "{count}"),
       .peers = {libzmq_ask("p99"), erlang("ask-p99")}},
      {.work = "remote ask, 64 outstanding",
       .unit = "M/s",
       .count = 200'000,
       .ours = ours("ask-64", "{count}"),
       .peers = {libzmq_ask("64"), erlang("ask-64")}},
      {.work = "remote ask, 256 outstanding",
       .unit = "M/s",
       .count = 200'000,
       .ours = ours("ask-256", "{count}"),
       .peers = {libzmq_ask("256"), erlang("ask-256")}},
      {.work = "remote ask, 20,000 a second, p99.9",
       .unit = "us",
       .less_is_better = true,
       .count = 100'000,
       .ours = ours("ask-tail", "{count}"),
       .peers = {erlang("ask-tail")}},
      {.work = "remote ask beside a flood, p99",
       .unit = "us",
       .less_is_better = true,
       .count = 2'000,
       .ours = ours("ask-beside-flood", "{count}")},
  };
}

}  // namespace troupe::bench
