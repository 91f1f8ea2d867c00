#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "bench/figure.hpp"
#include "troupe/troupe.hpp"

namespace troupe::bench {

/// Asks the other node for actors. The answer has a reference for each.
struct Make {
  using Reply = std::vector<actors::AnyRef>;
  std::string what;  ///< "sink", "answerer", "own-thread" (an answerer) or "stuck"
  std::uint64_t count = 0;
  TROUPE_MESSAGE(Make, what, count)
};
/// Asks for the processor time that the other process has used, in nanoseconds.
struct UsedTime {
  using Reply = std::uint64_t;
  TROUPE_MESSAGE(UsedTime)
};

/// A message of 64 bytes of data, or of more.
struct Item {
  std::uint64_t number = 0;
  std::uint64_t value = 0;
  std::string text;
  TROUPE_MESSAGE(Item, number, value, text)
};
/// Asks a sink for the sum of the values of all items. Follows the last of them.
struct Sum {
  using Reply = std::uint64_t;
  TROUPE_MESSAGE(Sum)
};
class Sink : public Actor {
 public:
  using Protocol = troupe::Protocol<Item, Sum>;

  void on(const Item& m) {
    require(m.number == received_ && !m.text.empty() && m.text.back() == 'x',
            "an item is wrong or out of order");
    ++received_;
    sum_ += m.value;
  }
  std::uint64_t on(const Sum&) { return sum_; }

 private:
  std::uint64_t received_ = 0;
  std::uint64_t sum_ = 0;
};

/// Ends its first item only after Unblock.
class Stuck : public Actor {
 public:
  using Protocol = troupe::Protocol<Item>;
  Task<> on(Item) {
    while (!is_unblocked) {
      co_await delay(std::chrono::milliseconds{100});
    }
  }

  static inline std::atomic<bool> is_unblocked{false};
};
/// A drain would wait for a Stuck.
struct Unblock {
  TROUPE_MESSAGE(Unblock)
};

struct Question {
  using Reply = std::uint64_t;
  std::uint64_t number = 0;
  TROUPE_MESSAGE(Question, number)
};
/// Keeps its receiver's thread. Handlers that sleep let two cores stand for many.
struct Effort {
  using Reply = std::uint64_t;
  std::uint64_t microseconds = 0;
  bool sleeps = false;
  TROUPE_MESSAGE(Effort, microseconds, sleeps)
};
class Answerer : public Actor {
 public:
  using Protocol = troupe::Protocol<Question, Effort>;
  std::uint64_t on(const Effort& m);
  std::uint64_t on(const Question& m) { return value_of(m.number); }
};

/// The actor by which the other node is reached.
class Host : public Actor {
 public:
  using Protocol = troupe::Protocol<Make, UsedTime, Unblock>;
  std::vector<actors::AnyRef> on(const Make& m);
  std::uint64_t on(const UsedTime&);
  void on(const Unblock&) { Stuck::is_unblocked = true; }
};

/// The processor time of this process in nanoseconds.
[[nodiscard]] std::uint64_t used_time();

/// Two nodes on this machine, joined over loopback TCP. One belongs to this process, the other one
/// to a process that this one starts: the same program with the word `receive`. Any failure ends
/// the program.
class TwoNodes {
 public:
  enum class Keys : std::uint8_t { without, with };
  explicit TwoNodes(Keys keys = Keys::without);
  /// Both nodes leave in order.
  ~TwoNodes();
  TwoNodes(const TwoNodes&) = delete;
  TwoNodes& operator=(const TwoNodes&) = delete;

  [[nodiscard]] Node& here() { return *node_; }
  /// New actors on the other node.
  template <class A>
  [[nodiscard]] std::vector<ActorRef<A>> there(const std::string& what, std::uint64_t count = 1) {
    std::vector<ActorRef<A>> actors;
    for (const actors::AnyRef& made : make(what, count)) {
      actors.emplace_back(made);
    }
    return actors;
  }
  /// The processor time of both processes in nanoseconds.
  [[nodiscard]] std::uint64_t used_time();

 private:
  [[nodiscard]] std::vector<actors::AnyRef> make(const std::string& what, std::uint64_t count);

  std::string keys_;  // a folder of its own, or empty
  pid_t pid_ = 0;
  std::unique_ptr<Node> node_;
  ActorRef<Host> host_;
};

/// What the other process does until it is told to end. Returns its exit code.
int receive(const std::string& keys);

}  // namespace troupe::bench
