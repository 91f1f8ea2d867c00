#include "cluster-tests/watching/shop.hpp"

#include <semaphore>
#include <stdexcept>
#include <utility>

namespace troupe::shop {

namespace {

using namespace std::chrono_literals;

struct Reserve {
  using Reply = std::int64_t;
  std::int64_t item = 0;
  bool is_slow = false;
  TROUPE_MESSAGE(Reserve, item, is_slow)
};
struct Touch {
  std::string what{};
  TROUPE_MESSAGE(Touch, what)
};
struct Mail {
  static constexpr bool idempotent = true;
  bool waits = false;
  TROUPE_MESSAGE(Mail, waits)
};
struct Tick {
  TROUPE_MESSAGE(Tick)
};

void keep_worker(Duration time) {
  (void)std::binary_semaphore{0}.try_acquire_for(time);
}

struct Stock : Actor {
  using Protocol = troupe::Protocol<Reserve>;
  std::int64_t on(const Reserve& m) {
    if (m.is_slow) {
      keep_worker(400ms);
    }
    return 1;
  }
};

struct Price : Actor {
  using Protocol = troupe::Protocol<Reserve>;
  Task<std::int64_t> on(Reserve m) {
    const auto stock = find<Stock>("stock", m.item);
    const auto got = co_await stock.ask(m);
    co_return got.value_or(0);
  }
};

struct Cart : Actor {
  using Protocol = troupe::Protocol<Reserve, Touch>;
  Task<std::int64_t> on(Reserve m) {
    const auto price = find<Price>("price", m.item);
    const auto got = co_await price.ask(m);
    co_return items_ += got.value_or(0);
  }
  void on(const Touch& m) {
    if (m.what == "crash") {
      throw std::runtime_error{"bad coupon"};
    }
    for (const TimePoint end = now() + 100us; m.what == "hot" && now() < end;) {
    }
  }
  std::int64_t items_ = 0;
  TROUPE_STATE(items_)
};

struct Printer : Actor {
  using Protocol = troupe::Protocol<Mail>;
  Task<> on(Mail m) {
    if (!m.waits) {
      throw std::runtime_error{"no paper"};
    }
    co_await delay(1h);
  }
};

struct Hop : Actor {
  using Protocol = troupe::Protocol<Pass>;
  Task<std::int64_t> on(Pass m) {
    ++passes_;
    if (m.route.empty()) {
      if (m.end == "wait") {
        co_await delay(20s);
      }
      arrive(m.end);
      co_return passes_;
    }
    const auto next = find<Hop>(m.route.front());
    m.route.erase(m.route.begin());
    if (m.by == "ask") {
      (void)co_await next.ask(m, 30s);
    } else if (m.by == "send") {
      (void)co_await next.send(m);
    } else {
      pass_on(next, m);
    }
    co_return passes_;
  }
  void on(const Undelivered&) {}

  void pass_on(const ActorRef<Hop>& next, const Pass& m) {
    if (m.by == "tell") {
      (void)next.tell(m);
    } else if (m.by == "pipe") {
      pipe(find<Stock>("stock/0").ask(Reserve{}),
           [next, m](const AskResult<std::int64_t>&) { (void)next.tell(m); });
    } else if (m.by == "deliver") {
      deliver(next, m);
    } else if (m.by == "job") {
      deliver(find<Printer>("printer"), Mail{m.end == "wait"});
    } else {
      remind(1s, m);
    }
  }
  void arrive(const std::string& end) {
    log_info("arrived");
    count_metric("arrivals_total", 1, {{"end", end}});
    if (end == "crash") {
      throw std::runtime_error{"dead end"};
    }
    if (end == "publish") {
      (void)publish("sales", Sold{passes_});
    }
  }
  std::int64_t passes_ = 0;
  TROUPE_STATE(passes_)
};

struct Load : Actor {
  using Protocol = troupe::Protocol<Tick, Cause, Fill>;
  static constexpr bool reentrant = true;

  void on(const Cause& m) {
    cause_ = m;
    cancel(std::exchange(timer_, every(20ms, Tick{})));
  }
  Task<std::int64_t> on(Fill m) {
    std::int64_t done = 0;
    for (std::int64_t key = 0; key < m.count;) {
      std::vector<Ask<void>> asks;
      for (; key < m.count && asks.size() < 500; ++key) {
        asks.push_back(find<Cart>(m.is_lost ? "mailer" : "cart", key).ask(Touch{}, 1min));
      }
      for (auto& ask : asks) {
        const auto result = co_await std::move(ask);
        done += result.ok() ? 1 : 0;
      }
    }
    co_return done;
  }
  void on(const Tick&) {
    ++tick_;
    const int touches = cause_.what == "hot" ? 30 : cause_.what == "crash" && tick_ % 10 == 0;
    for (int i = 0; i < touches; ++i) {
      (void)find<Cart>("cart", cause_.key).tell(Touch{cause_.what});
    }
    if (cause_.what == "lost") {
      (void)find<Printer>("mailer", cause_.key).tell(Mail{});
    }
    const bool is_slow = cause_.what == "slow" && tick_ % 40 == 0;
    (void)find<Cart>("cart", tick_ % 500).tell(Reserve{is_slow ? cause_.key : tick_ % 40, is_slow});
  }

  Cause cause_;
  std::int64_t tick_ = 0;
  TimerId timer_ = 0;
};

}  // namespace

void host(Node& node) {
  node.host<Cart>("cart/*");
  node.host<Price>("price/*");
  node.host<Stock>("stock/*");
  node.host<Hop>("hop/*");
  node.host<Printer>("printer");
  node.host<Load>("load");
}

}  // namespace troupe::shop
