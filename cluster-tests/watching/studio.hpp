#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

#include "node/troupe.hpp"

// Films give jobs to the pool "renderers", and some of them hang or fail.

namespace troupe::studio {

struct Render {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  std::string how{};  ///< hang, crawl, fail, or nothing
  std::int64_t frame = 0;
  TROUPE_MESSAGE(Render, how, frame)
};

struct Renderer : Actor {
  using Protocol = troupe::Protocol<Render>;
  Task<std::int64_t> on(Render m, JobContext job) {
    constexpr std::uint64_t rows = 10'000;
    if (m.how == "fail") {
      throw std::runtime_error{"disk " + std::to_string(m.frame) + " is full"};
    }
    for (std::uint64_t row = 1; (m.how == "hang" || m.how == "crawl") && row < rows; ++row) {
      job.progress(row, rows);
      const Duration pause = m.how == "hang" ? Duration{std::chrono::hours{9}}
                                             : Duration{std::chrono::milliseconds{500}};
      co_await delay(pause);
    }
    co_return m.frame;
  }
};

/// To film/*: so many jobs. `how` is also their key.
struct Shoot {
  std::string how{};
  std::int64_t count = 1;
  std::string to = "renderers";
  std::uint32_t attempts = 0;
  TROUPE_MESSAGE(Shoot, how, count, to, attempts)
};
/// To film/*: a reminder Review with this key. It throws if the key is "bad".
struct Plan {
  std::string key{};
  Duration after{};
  TROUPE_MESSAGE(Plan, key, after)
};
struct Review {
  std::string key{};
  TROUPE_MESSAGE(Review, key)
};
/// To film/*, which delivers a Review to another film.
struct Send {
  std::string to{};
  std::string key{};
  TROUPE_MESSAGE(Send, to, key)
};
/// To film/*: how many of its messages have come back as cancelled.
struct Cancelled {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Cancelled)
};

struct Film : Actor {
  using Protocol = troupe::Protocol<Shoot, Plan, Review, Send, Cancelled>;
  void on(const Shoot& m) {
    for (std::int64_t frame = 0; frame < m.count; ++frame) {
      deliver(find<Renderer>(m.to), Render{m.how, frame},
              {.attempts = m.attempts, .backoff = std::chrono::hours{1}, .key = m.how});
    }
  }
  void on(const Plan& m) { remind(m.after, Review{m.key}, m.key); }
  void on(const Review& m) {
    if (m.key == "bad") {
      throw std::runtime_error{"no critic"};
    }
  }
  void on(const Send& m) { deliver(find<Film>(m.to), Review{m.key}); }
  void on(const Undelivered& u) {
    cancelled_ += u.reason == Undelivered::Reason::cancelled ? 1 : 0;
  }
  [[nodiscard]] std::int64_t on(const Cancelled&) const { return cancelled_; }

  std::int64_t cancelled_ = 0;
  TROUPE_STATE(cancelled_)
};

inline void host(Node& node) {
  node.host<Renderer>("renderers", {.workers = 2});
  node.host<Film>("film/*", {.idle = std::chrono::seconds{5}});
}

}  // namespace troupe::studio
