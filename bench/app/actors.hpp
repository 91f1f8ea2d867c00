#pragma once

#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <troupe/troupe.hpp>
#include <utility>

// The application that `troupe-bench app`, `soak` and `load` measure.

namespace app {

using Number = std::int64_t;

/// What has happened in this process.
struct Counts {
  std::atomic<Number> arrived;
  std::atomic<Number> awake;
  std::atomic<Number> lost;
};
inline Counts counts;

struct Next {
  using Reply = Number;
  Number after = 0;
  TROUPE_MESSAGE(Next, after)
};
struct Balance {
  using Reply = Number;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Balance)
};
struct Deposit {
  Number cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};
struct Transfer {
  using Reply = Number;
  std::string id;
  Number to = 0;
  static constexpr auto once = &Transfer::id;
  TROUPE_MESSAGE(Transfer, id, to)
};
struct News {
  std::string text;
  TROUPE_MESSAGE(News, text)
};
struct Place {
  TROUPE_MESSAGE(Place)
};
struct Expire {
  TROUPE_MESSAGE(Expire)
};

class Awake : public troupe::Actor {
 public:
  Awake() { ++counts.awake; }
  ~Awake() override { --counts.awake; }
};

class Plain : public Awake {
 public:
  using Protocol = troupe::Protocol<Next, Balance>;
  Number on(const Next& m) { return m.after + 1; }
  Number on(const Balance&) { return 1; }
};

class Account : public Awake {
 public:
  using Protocol = troupe::Protocol<Deposit, Transfer, Balance>;
  [[nodiscard]] Number on(const Balance&) const { return cents_; }
  void on(const Deposit& m) {
    cents_ += m.cents;
    ++counts.arrived;
  }
  Number on(const Transfer& m) {
    deliver(find<Account>("account", m.to), Deposit{1});
    return --cents_;
  }
  void on(const troupe::Undelivered&) { ++counts.lost; }

 private:
  Number cents_ = 0;
  TROUPE_STATE(cents_)
};

/// Each change saves 900 KB that cannot be compressed much.
class Document : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit>;
  void on(const Deposit& m) {
    while (lines_.size() < 30'000) {
      lines_[std::to_string(random().next())] = static_cast<Number>(random().below(1ULL << 60U));
    }
    lines_.begin()->second += m.cents;
  }

 private:
  std::map<std::string, Number> lines_;
  TROUPE_STATE(lines_)
};

/// Runs a job, pays an account, waits for a reminder, and leaves nothing behind.
class Order : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Place, Expire>;
  void on(const Place&) { deliver(find<Plain>("workers"), Balance{}); }
  void on(const troupe::Replied<Balance>& job) {
    price_ = job.reply;
    deliver(find<Account>("account", random().below(100)), Deposit{price_});
    remind(std::chrono::seconds{20}, Expire{});
  }
  void on(const troupe::Undelivered&) { ++counts.lost; }
  void on(const Expire&) { erase_state(); }

 private:
  Number price_ = 0;
  TROUPE_STATE(price_)
};

class Subscriber : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<News, troupe::Missed, Balance>;
  explicit Subscriber(std::string topic) : topic_(std::move(topic)) {}
  void on_start() override { subscribe<News>(topic_); }
  void on(const News& m) { ++(m.text.size() == 64 ? counts.arrived : counts.lost); }
  void on(const troupe::Missed&) { ++counts.lost; }
  Number on(const Balance&) { return 0; }

 private:
  const std::string topic_;
};

/// Keeps a worker for a time. The reply is the number of the process.
struct Nap {
  using Reply = Number;
  static constexpr bool idempotent = true;
  Number microseconds = 0;
  TROUPE_MESSAGE(Nap, microseconds)
};
class Napper : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Nap>;
  Number on(const Nap& m) const {
    ::poll(nullptr, 0, static_cast<int>(m.microseconds / 1'000));
    return ::getpid();
  }
  TROUPE_STATE()
};

/// Replaces the text if it has one. The reply is the text.
struct Swap {
  using Reply = std::string;
  std::string text;
  TROUPE_MESSAGE(Swap, text)
};
class Page : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Swap>;
  std::string on(const Swap& m) { return m.text.empty() ? text_ : text_ = m.text; }

 private:
  std::string text_;
  TROUPE_STATE(text_)
};

}  // namespace app
