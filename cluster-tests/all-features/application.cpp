#include "cluster-tests/all-features/application.hpp"

#include <chrono>
#include <functional>
#include <stdexcept>

#include "cluster-tests/all-features/albums.hpp"
#include "cluster-tests/all-features/atlases.hpp"
#include "cluster-tests/all-features/ballads.hpp"
#include "cluster-tests/all-features/chimes.hpp"
#include "cluster-tests/all-features/crawls.hpp"
#include "cluster-tests/all-features/films.hpp"
#include "cluster-tests/all-features/leaflets.hpp"
#include "cluster-tests/all-features/lounges.hpp"
#include "cluster-tests/all-features/mills.hpp"
#include "cluster-tests/all-features/mishaps.hpp"
#include "cluster-tests/all-features/orders.hpp"
#include "cluster-tests/all-features/purses.hpp"
#include "cluster-tests/all-features/serials.hpp"
#include "cluster-tests/all-features/tabs.hpp"
#include "cluster-tests/all-features/visits.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

void append(std::vector<Span>& spans, Span ids) {
  if (!spans.empty() && spans.back().id + spans.back().count == ids.id) {
    spans.back().count += ids.count;
  } else {
    spans.push_back(ids);
  }
}

class Witness : public actors::Actor {
 public:
  explicit Witness(History& history) : history_(history) {}

 protected:
  void report(const char* what, Id id) { history_.add({what, id, 1, name()}); }
  void report_epoch() { report("acted", static_cast<Id>(epoch())); }
  [[nodiscard]] Phase phase() const { return history_.phase(); }
  [[nodiscard]] bool is_on_broken_node() { return history_.refuses_starts == system().node().name; }

 private:
  History& history_;
};

/// Acts all the time, without a message.
class Lamp final : public Witness {
 public:
  using Protocol = actors::Protocol<Tick>;
  using Witness::Witness;
  void on_start() override { every(400ms, Tick{}); }
  void on(const Tick&) {
    report_epoch();
    if (phase() == Phase::read_receivers) {
      report("shines", std::stoll(key()));
    }
  }
};

class Account final : public Witness {
 public:
  using Protocol = Accounts;
  using Witness::Witness;

  void on_start() override {
    if (is_on_broken_node()) {
      report("failed_to_start", 0);
      throw std::runtime_error{"no such file"};
    }
  }
  Id on(const Pay& m) {
    report_epoch();
    append(book_.paid, m.ids);
    const auto to = find<Account>(m.to);
    for (Id i = 0; i < m.ids.count; ++i) {
      deliver(to, Credit{m.ids.id + i, m.twist});
    }
    return ++book_.payments;
  }
  actors::Task<> on(Credit m) {
    if (m.twist == Twist::waits) {
      co_await delay(40ms);
    }
    append(book_.credited, {m.id, 1});
    if (m.twist == Twist::refuses_odd_ids && m.id % 2 != 0) {
      throw actors::Refusal{"an odd id"};
    }
    if (m.twist == Twist::throws_at_times && phase() == Phase::load && random().chance(0.5)) {
      throw std::runtime_error{"a bug"};
    }
  }
  void on(const actors::Undelivered& m) { append(book_.returned, {m.message<Credit>()->id, 1}); }
  void on(const Note& m) { append(book_.noted, {m.id, 1}); }
  void on(const Crate& m) { report("landed", m.id); }
  Id on(const Spread& m) {
    const auto to = find<Account>(m.to);
    Id count = 0;
    while (count < m.ids.count && to.tell(Note{m.ids.id + count}) == base::Outcome::accepted) {
      ++count;
    }
    return count;
  }
  void on(const Switch& m) {
    if (m.is_on) {
      start<Lamp>("lamp", m.id);
    } else {
      stop("lamp/" + std::to_string(m.id));
    }
  }
  void on(const Stumble& m) {
    report("began", m.id);
    append(book_.credited, {m.id, 1});
    throw std::runtime_error{"a bug"};
  }
  Book on(const Read&) const { return book_; }
  actors::Task<> on(Work m) {
    report_epoch();
    report("began", m.id);
    co_await delay(m.time_ms * 1ms);
  }

 private:
  Book book_;
  TROUPE_STATE(book_)
};

class Firm final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
  void on_start() override {
    start<Account>("firm/till");
    start<Account>("firm/branch", 1);
  }
};

class Worker final : public Witness {
 public:
  using Protocol = actors::Protocol<Work>;
  static constexpr bool reentrant = true;
  using Witness::Witness;
  actors::Task<> on(Work m) {
    report("began", m.id);
    co_await delay(m.time_ms * 1ms);
    report("finished", m.id);
  }
};

class Alarm final : public Witness {
 public:
  using Protocol = actors::Protocol<WindUp, Tick>;
  static constexpr bool restores_on_start = true;
  using Witness::Witness;
  void on_start() override {
    if (is_wound_) {
      after(3s, Tick{});
    }
  }
  void on(const WindUp&) {
    is_wound_ = true;
    on_start();
  }
  void on(const Tick&) {
    is_wound_ = false;
    report("rang", std::stoll(key()));
  }

 private:
  bool is_wound_ = false;
  TROUPE_STATE(is_wound_)
};

}  // namespace

void host_application(node::Node& node, History& history) {
  const actors::SpawnOptions account{
      .mailbox_messages_max = 200,
      .restart = {.restart = actors::Restart::transient,
                  .restarts_max = actors::RestartPolicy::restarts_unlimited,
                  .backoff_max = 300ms},
      .idle = 200ms};
  for (const char* names : {"account/*", "treasury", "vault", "firm/till", "firm/branch/*"}) {
    node.host<Account>(names, account, std::ref(history));
  }
  node.host<Account>("stall/*", {.idle = 1h}, std::ref(history));
  host_orders(node, history, account);
  host_albums(node, history, account);
  host_serials(node, history, account);
  host_films(node, history, account);
  host_mishaps(node, history, account);
  host_atlases(node, history, account);
  host_ballads(node, history);
  host_crawls(node, history);
  host_leaflets(node, history);
  host_lounges(node, history, account);
  host_mills(node, history, account);
  host_purses(node, history, account);
  host_tabs(node, history, account);
  host_visits(node, history, account);
  host_chimes(node, history, account);
  node.host<Firm>("firm", {.strategy = actors::Strategy::one_for_all});
  node.host<Lamp>("lamp/*", {}, std::ref(history));
  node.host<Alarm>("alarm/*", {.idle = 200ms}, std::ref(history));
  node.host<Worker>("clerk/*", {}, std::ref(history));
  node.host<Worker>("workers", {.workers = 2}, std::ref(history));
}

}  // namespace troupe::all_features
