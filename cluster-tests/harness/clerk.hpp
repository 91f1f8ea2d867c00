#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"

/// A stored actor for tests of the life of names.
namespace troupe::harness::clerk {

/// What all actors of one name have done, on all nodes.
struct Diary {
  int starts = 0;
  int running = 0;
  int hooks = 0;
  int finished = 0;                                        ///< coroutines
  std::map<std::string, std::vector<std::int64_t>> notes;  ///< by sender
  // Set by the test.
  bool throws_at_start = false;
  bool stops_at_start = false;
};
using Diaries = std::map<std::string, Diary>;

struct Quit {
  TROUPE_MESSAGE(Quit)
};
struct Fail {
  TROUPE_MESSAGE(Fail)
};
struct Note {
  std::string from;
  std::int64_t number = 0;
  std::string load{};
  TROUPE_MESSAGE(Note, from, number, load)
};
/// The stored number of notes.
struct Count {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Count)
};
struct Key {
  using Reply = std::string;
  TROUPE_MESSAGE(Key)
};
/// Waits, and then asks the names in a chain.
struct Await {
  using Reply = bool;
  std::int64_t ms = 0;
  std::vector<std::string> chain{};
  TROUPE_MESSAGE(Await, ms, chain)
};
/// Answered by a timer.
struct Later {
  using Reply = bool;
  std::int64_t ms = 0;
  TROUPE_MESSAGE(Later, ms)
};
struct Ring {
  TROUPE_MESSAGE(Ring)
};
/// Sets a timer that does not fire during the test.
struct Wind {
  TROUPE_MESSAGE(Wind)
};
/// Sends a Note with deliver().
struct Pay {
  std::string to;
  TROUPE_MESSAGE(Pay, to)
};
struct Listen {
  std::string topic;
  TROUPE_MESSAGE(Listen, topic)
};

class Clerk : public actors::Actor {
 public:
  using Protocol =
      actors::Protocol<Quit, Fail, Note, Count, Key, Await, Later, Ring, Wind, Pay, Listen>;

  explicit Clerk(Diaries* diaries) : diary_((*diaries)[name()]) { ++diary_.running; }
  ~Clerk() override { --diary_.running; }

  void on_start() override {
    ++diary_.starts;
    if (diary_.throws_at_start) {
      throw std::runtime_error{"the database is down"};
    }
    if (diary_.stops_at_start) {
      stop();
    }
  }
  void on(const Quit&) { stop(); }
  void on(const Fail&) { throw std::runtime_error{"as ordered"}; }
  void on(const Note& m) {
    diary_.notes[m.from].push_back(m.number);
    ++count_;
  }
  std::int64_t on(const Count&) const { return count_; }
  std::string on(const Key&) const { return key(); }
  actors::Task<bool> on(Await m) {
    co_await delay(std::chrono::milliseconds{m.ms});
    bool is_answered = true;
    if (!m.chain.empty()) {
      actors::Ask<bool> asked =
          find<Clerk>(m.chain.front()).ask(Await{0, {m.chain.begin() + 1, m.chain.end()}});
      const auto answer = co_await std::move(asked);
      is_answered = answer.value_or(false);
    }
    ++diary_.finished;
    co_return is_answered;
  }
  void on(const Later& m, actors::ReplyTo<bool> reply) {
    owed_.push_back(std::move(reply));
    after(std::chrono::milliseconds{m.ms}, Ring{});
  }
  void on(const Ring&) {
    for (auto& reply : std::exchange(owed_, {})) {
      reply.send(true);
    }
  }
  void on(const Wind&) { after(std::chrono::hours{100}, Ring{}); }
  void on(const Pay& m) { deliver(find<Clerk>(m.to), Note{name(), 1}); }
  void on(const Listen& m) { subscribe<Note>(m.topic); }
  void on(const actors::Undelivered&) {}
  void on(const actors::Terminated&) {}

 private:
  Diary& diary_;
  std::vector<actors::ReplyTo<bool>> owed_;
  std::int64_t count_ = 0;
  TROUPE_STATE(count_)
};

}  // namespace troupe::harness::clerk
