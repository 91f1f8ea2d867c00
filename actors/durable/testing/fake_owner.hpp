#pragma once

#include <fmt/ranges.h>

#include <deque>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "actors/ask.hpp"
#include "actors/durable/work_tables.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/request/pending_requests.hpp"
#include "actors/state/attempt_log.hpp"
#include "actors/testing/memory_store.hpp"
#include "base/transit_budget.hpp"

namespace troupe::actors::testing {

/// A name, or an asker, without an actor system. It keeps what it gets.
class FakeSink final : public MessageSink {
 public:
  explicit FakeSink(std::string name = {}) : MessageSink(no_system()), name_(std::move(name)) {}

  base::Outcome deliver(Envelope&& envelope) override {
    got.push_back(std::move(envelope));
    return base::Outcome::accepted;
  }
  [[nodiscard]] ActorAddress address_of(base::ActorId /*actor*/) const override {
    return {{}, {}, name_};
  }

  std::vector<Envelope> got;

 private:
  /// A sink only keeps its address.
  static SystemCore& no_system() {
    alignas(128) static char memory[128];
    return *reinterpret_cast<SystemCore*>(memory);
  }

  std::string name_;
};

/// The entries of one state. It answers reads at once.
class FakeStore final : public troupe::testing::MemoryStore {
 public:
  void read_entries(EntryQuery query, Callback<EntryPage> done) override {
    ++reads;
    EntryPage page;
    const Entries& all = query.name == "own" ? state.entries : others;
    for (auto at = all.lower_bound(std::max(query.prefix, query.from));
         at != all.end() && at->first.starts_with(query.prefix) && page.next.empty(); ++at) {
      if (page.state.entries.size() < query.count_max) {
        page.state.entries.insert(*at);
      } else {
        page.next = at->first;
      }
    }
    done(is_away ? base::Result<EntryPage>{base::Error{base::Errc::unavailable, "away"}} : page);
  }
  [[nodiscard]] bool defers_entries() const override { return defers; }

  State state;
  Entries others;  ///< those of any other name
  bool is_away = false;
  bool defers = true;
  int reads = 0;
};

/// Stands for the actor "own" and its StateKeeper, so that tables run without an actor system.
class FakeOwner final : public WorkOwner, public Committer, private RefResolver {
 public:
  struct Request {
    std::string to;
    Envelope message;
    OnReply on_reply;

    void reply() const { on_reply(Envelope::of(BlockKind::reply, message_type<Done>, Done{})); }
    void fail(AskError error) const { on_reply(failure_envelope(std::move(error))); }
  };
  /// A clock whose calendar can be set apart.
  struct Time final : base::Clock {
    [[nodiscard]] base::TimePoint now() const override { return base::TimePoint{passed}; }
    [[nodiscard]] base::WallTime wall_now() const override {
      return base::WallTime{passed + ahead};
    }

    base::Duration passed = std::chrono::seconds{1};
    base::Duration ahead = std::chrono::years{50};
  };

  FakeOwner() { restart(); }
  ~FakeOwner() override { tables_.reset(); }
  FakeOwner(const FakeOwner&) = delete;
  FakeOwner& operator=(const FakeOwner&) = delete;

  [[nodiscard]] WorkTables& tables() { return *tables_; }
  /// For a part of a table.
  [[nodiscard]] const WorkContext& context() { return context_; }
  [[nodiscard]] AnyRef find(const std::string& name) { return {*sink_for({{}, {}, name}), {}}; }
  [[nodiscard]] FakeSink& sink(const std::string& name) {
    return static_cast<FakeSink&>(*find(name).sink());
  }

  /// The process dies. The next holder of the name begins with what is stored.
  void restart() {
    calls_.clear();
    timers_.clear();
    when_stored_.clear();
    requests.clear();
    tables_ = std::make_unique<WorkTables>(*this, *this);
    base::StateStore::State opened = disk.state;
    opened.entries.erase(opened.entries.lower_bound(base::StateStore::deferred_prefix),
                         opened.entries.end());
    tables_->load(opened).value();
    tables_->for_each([](WorkTable& table) { table.begin(); });
    handle([] {});
  }
  /// Runs a handler, and commits or rolls back.
  void handle(const std::function<void()>& handler) {
    step(handler);
    run_for({});
  }
  /// Gives a table the answer of a handler.
  void answer(base::ActorId request, Envelope answer) {
    std::optional<OpenRequest> open = tables_->requests().close(request);
    if (!open) {
      throw std::logic_error{"the request is not open"};
    }
    open->table->take_answer(*open, std::move(answer));
  }
  void run_for(base::Duration duration) {
    const base::TimePoint end = time.now() + duration;
    while (!calls_.empty() || (!timers_.empty() && timers_.begin()->first.first <= end)) {
      if (calls_.empty()) {
        auto timer = timers_.extract(timers_.begin());
        time.passed = timer.key().first.time_since_epoch();
        calls_.push_back(std::move(timer.mapped()));
      }
      const std::function<void()> call = std::move(calls_.front());
      calls_.pop_front();
      step(call);
    }
    time.passed = end.time_since_epoch();
  }
  [[nodiscard]] std::size_t timers() const { return timers_.size(); }
  /// The oldest request that was sent.
  [[nodiscard]] Request take_request() {
    Request first = std::move(requests.at(0));
    requests.pop_front();
    return first;
  }
  /// Stores a save that a test has made itself.
  void store_now(base::StateStore::State save) {
    disk.state.apply(std::move(save));
    std::erase_if(disk.state.entries, [](const auto& entry) { return entry.second.empty(); });
  }

  // WorkOwner.
  [[nodiscard]] std::string_view label() const override { return "own"; }
  [[nodiscard]] std::uint64_t epoch() const override { return its_epoch; }
  [[nodiscard]] base::ActorId id() const override { return {1}; }
  [[nodiscard]] AnyRef ref() const override { return {*self_, id()}; }
  [[nodiscard]] bool is_running() const override { return true; }
  [[nodiscard]] bool is_leaving() const override { return false; }
  [[nodiscard]] bool has_object() const override { return true; }
  void wake_up() override {}
  void on_progress() override {}
  void kill(const std::string& why) override { lost = why; }
  [[nodiscard]] const base::Clock& clock() const override { return time; }
  [[nodiscard]] base::Random& random() override { return random_; }
  [[nodiscard]] TurnPort port() override {
    return {[](void* owner, base::ActorId, InTurn, BlockFunction<void()>&& function) {
              static_cast<FakeOwner*>(owner)->calls_.push_back(std::move(function));
            },
            this, id()};
  }
  std::uint64_t set_timer(base::Duration delay, InTurn /*when*/,
                          std::function<void()> function) override {
    timers_[{time.now() + delay, ++last_number_}] = std::move(function);
    return last_number_;
  }
  void cancel_timer(std::uint64_t timer) override {
    std::erase_if(timers_, [timer](const auto& each) { return each.first.second == timer; });
  }
  void call_outside(const std::function<void()>& function) override { function(); }
  [[nodiscard]] const void* decode_context() const override {
    return static_cast<const RefResolver*>(this);
  }
  void request(const AnyRef& to, Envelope message, base::Duration /*timeout*/,
               OnReply on_reply) override {
    requests.push_back({to.address().name, std::move(message), std::move(on_reply)});
  }
  [[nodiscard]] std::shared_ptr<void> await_receiver(const std::string& /*name*/, bool /*is_job*/,
                                                     std::function<void()> function) override {
    set_timer(std::chrono::seconds{1}, InTurn::while_running, std::move(function));
    ++turns_awaited;
    return {};
  }
  void note_found_receiver(const std::string& /*name*/, bool /*is_job*/) override { ++finds; }
  [[nodiscard]] base::TransitBudget& budget() override { return node_budget; }
  [[nodiscard]] bool is_in_cluster() const override { return true; }
  [[nodiscard]] std::uint64_t store_boot() const override { return boot; }
  std::uint64_t boot = 0;
  std::uint64_t its_epoch = 1;
  [[nodiscard]] const QueueNews* queue_news() const override { return nullptr; }
  void wake_from_list(std::uint32_t /*list*/, std::uint32_t count) override { woken += count; }
  void tell_paused(const OutboxEntry& entry, base::ByteView body) override {
    tell("Paused: " + entry.retry.reason + ", " + std::to_string(body.size()) + " bytes");
  }
  void tell_room() override { tell("Room"); }
  [[nodiscard]] std::uint64_t next_delivery_number(std::uint64_t /*last*/) override {
    return ++last_delivery_;
  }
  [[nodiscard]] std::optional<bool> hosts_message(const std::string&,
                                                  std::uint32_t) const override {
    return true;
  }
  void give_command(Names::Order, const std::string& name,
                    std::function<void()> recorded) override {
    orders.emplace_back(name, std::move(recorded));
  }
  [[nodiscard]] bool is_idempotent(std::uint32_t /*type_id*/) const override { return false; }
  [[nodiscard]] bool holds_notices() const override { return is_waiting; }
  void hold_notice(BlockFunction<void()> /*function*/) override {}
  [[nodiscard]] bool has_replied_handler(std::uint32_t) const override { return wants_replies; }
  [[nodiscard]] base::Result<void> tell_replied(const OutboxEntry&, base::ByteView) override {
    tell("Replied");
    return {};
  }
  [[nodiscard]] bool handles_reply_dropped() const override { return knows_reply_dropped; }
  void tell_undelivered(const OutboxEntry&, const DeliveryEnd& end) override {
    reasons.push_back(end.reason);
    tell("Undelivered: " + end.why);
  }
  [[nodiscard]] WorkCounters& work_counters() override { return book; }
  void note_event(Incident incident) override { events.push_back(std::move(incident.text)); }
  void note_failed_delivery(const std::string&, const std::string&, const std::string& text,
                            const std::string& /*job*/) override {
    events.push_back(text);
  }
  void note_schedule_run(AttemptEnd /*end*/) override {}
  [[nodiscard]] AnyRef history_of(const std::string& /*receiver*/) const override {
    return {*history_, {}};
  }
  void dead_letter(const AnyRef&, Envelope, const AskError& error) override {
    dead_letters.push_back(error.reason);
  }
  void count_waiting_deliveries(std::int64_t change) override { waiting += change; }

  // Committer.
  [[nodiscard]] base::StateStore* store() const override { return &disk; }
  [[nodiscard]] bool is_erased() const override { return erased; }
  void call_when_stored(BlockFunction<void()> function, const AnyRef& /*behind*/ = {}) override {
    when_stored_.push_back(std::move(function));
  }
  void call_when_committed(BlockFunction<void()> function) override {
    call_when_stored(std::move(function));
  }
  void skip_comparison() override {}
  void save_entries() override {
    base::StateStore::State save{.version = disk.state.version + 1,
                                 .fields = base::to_wire(std::map<std::string, int>{})};
    tables_->write(save, !is_waiting);
    store_now(std::move(save));
  }
  void go_on() override {}
  void lose(const base::Error& error) override { lost = error.context; }

  Time time;
  WorkCounters book;
  base::TransitBudget node_budget;
  mutable FakeStore disk;
  std::deque<Request> requests;
  std::vector<std::string> notices;  ///< whose handlers have begun
  std::vector<Undelivered::Reason> reasons;
  std::vector<std::string> events;
  std::vector<std::string> dead_letters;
  std::vector<std::pair<std::string, std::function<void()>>> orders;
  std::string lost;
  std::string throwing;  ///< the handlers of notices that begin with it throw, unless it is empty
  std::size_t throwing_notice = 0;  ///< so does this one, counted from 1
  bool is_waiting = false;          ///< the running handler, which is then not committed
  std::int64_t waiting = 0;
  std::uint32_t woken = 0;  ///< senders of its list
  int turns_awaited = 0;
  int finds = 0;
  bool wants_replies = false;
  bool knows_reply_dropped = false;
  bool erased = false;
  bool is_store_slow = false;  ///< call_when_stored() waits for the first step after that

 private:
  MessageSink* sink_for(const ActorAddress& address) override {
    std::unique_ptr<FakeSink>& sink = sinks_[address.name];
    if (!sink) {
      sink = std::make_unique<FakeSink>(address.name);
    }
    return sink.get();
  }
  void tell(const std::string& notice) {
    notices.push_back(notice);
    if ((!throwing.empty() && notice.starts_with(throwing)) || notices.size() == throwing_notice) {
      throw std::runtime_error{"a bug"};
    }
  }
  void step(const std::function<void()>& function) {
    try {
      function();
      tables_->for_each([](const WorkTable& table) { table.validate(); });
    } catch (const std::exception& exception) {
      when_stored_.clear();
      tables_->for_each([&](WorkTable& table) { table.roll_back(exception.what()); });
    }
    if (tables_->needs().is_changed) {
      save_entries();
    }
    tables_->for_each([this](WorkTable& table) { table.on_stored(disk.state.version); });
    if (!is_store_slow) {
      for (const std::function<void()>& call : std::exchange(when_stored_, {})) {
        call();
      }
    }
    tables_->for_each([](WorkTable& table) { table.go_on(true); });
  }

  std::map<std::string, std::unique_ptr<FakeSink>> sinks_;
  std::unique_ptr<FakeSink> self_ = std::make_unique<FakeSink>("own");
  std::unique_ptr<FakeSink> history_ = std::make_unique<FakeSink>("history");
  base::Random random_{1};
  std::uint64_t last_number_ = 0;
  std::uint64_t last_delivery_ = 0;
  std::deque<std::function<void()>> calls_;
  std::map<std::pair<base::TimePoint, std::uint64_t>, std::function<void()>> timers_;
  std::vector<std::function<void()>> when_stored_;
  OpenRequests no_requests_{id()};
  const WorkContext context_{*this, *this, no_requests_};
  std::unique_ptr<WorkTables> tables_;
};

/// A message for tests of stored work.
struct Coin {
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Coin, cents)
};
[[nodiscard]] inline Envelope coin(std::int64_t cents, BlockKind kind = BlockKind::message) {
  return Envelope::of(kind, message_type<Coin>, Coin{cents});
}

[[nodiscard]] inline std::string hex_of(base::ByteView bytes) {
  return fmt::format("{:02x}", fmt::join(bytes, ""));
}

}  // namespace troupe::actors::testing
