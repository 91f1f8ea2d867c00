#include "cluster-tests/all-features/orders.hpp"

#include <chrono>
#include <functional>
#include <stdexcept>
#include <vector>

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

struct Make {
  using Reply = Id;
  Place order;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Make, order)
};
struct Expire {
  base::WallTime not_before;
  TROUPE_MESSAGE(Expire, not_before)
};
struct File {
  Id id = 0;
  std::string result;
  TROUPE_MESSAGE(File, id, result)
};

class Maker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Make>;
  explicit Maker(History& history) : history_(history) {}
  actors::Task<Id> on(Make m) {
    history_.add({"ran", m.order.id});
    co_await delay(m.order.time_ms * 100us);
    if (m.order.end == JobEnd::throws) {
      throw std::runtime_error{"a bug"};
    }
    if (m.order.end == JobEnd::refuses) {
      throw actors::Refusal{"no"};
    }
    co_return m.order.id;
  }

 private:
  History& history_;
};

class StoredMaker final : public Maker {
 public:
  using Maker::Maker;
  TROUPE_STATE()
};

class Archive final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<File, ShowArchive>;
  explicit Archive(History& history) : history_(history) {}
  void on(const File& m) {
    results_[m.id].push_back(m.result);
    if (history_.phase() == Phase::load && random().chance(0.05)) {
      throw std::runtime_error{"a bug"};
    }
  }
  void on(const ShowArchive&) {
    for (const auto& [id, results] : results_) {
      for (const std::string& result : results) {
        history_.add({"filed", id, 1, name(), result});
      }
    }
  }

 private:
  History& history_;
  actors::StoredMap<Id, std::vector<std::string>> results_;
  TROUPE_STATE(results_)
};

class Order final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Place, Expire>;
  explicit Order(History& history) : history_(history) {}
  void on(const Place& m) {
    history_.add({"placed", m.id});
    order_ = m;
    deliver(find<Maker::Protocol>(m.maker), Make{m}, {.attempts = job_attempts, .backoff = 300ms});
    remind(100 * 365 * 24h, Expire{base::WallTime::max()});  // beyond each wrong calendar
  }
  void on(const actors::Replied<Make>& r) { end(r.reply == order_.id ? "made" : "confused"); }
  void on(const actors::Undelivered&) { end("failed"); }
  void on(const Expire& m) {
    deliver(find<Archive>("archive/1"),
            File{std::stoll(key()), wall_now() < m.not_before ? "early" : result_});
    erase_state();
  }

 private:
  void end(const char* result) {
    result_ += result;
    // A reminder rightly waits for a date that a wrong calendar has given it.
    const base::WallTime time = history_.true_time() + order_.time_ms * 1ms;
    remind(time, Expire{time});
  }

  History& history_;
  Place order_;
  std::string result_;
  TROUPE_STATE(order_, result_)
};

}  // namespace

void host_orders(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Order>("order/*", options, std::ref(history));
  node.host<Archive>("archive/*", options, std::ref(history));
  node.host<Maker>("makers", {.mailbox_messages_max = 8, .workers = 2}, std::ref(history));
  node.host<Maker>("maker/*", options, std::ref(history));
  node.host<StoredMaker>("factory/*", options, std::ref(history));
}

}  // namespace troupe::all_features
