#include "cluster-tests/transactions/actors.hpp"

#include <memory>
#include <set>
#include <stdexcept>
#include <troupe/troupe.hpp>
#include <utility>

#include "base/mutex.hpp"

namespace troupe::transactions {
namespace {

using namespace std::chrono_literals;

/// The runs that have failed on one node. No undo reaches it. Thread-safe.
class Mishaps {
 public:
  /// Throws or returns the error with which this stretch ends, if it has one.
  [[nodiscard]] std::optional<AskError> meet(const Run& run, int stretch, const std::string& key) {
    if (run.mishap == Mishap::none || run.at != stretch || (run.fails() && !is_first(key))) {
      return std::nullopt;
    }
    switch (run.mishap) {
      case Mishap::throws_refusal: throw Refusal{refusal_text};
      case Mishap::throws_bug: throw std::runtime_error{bug_text};
      case Mishap::returns_refusal: return Refusal{refusal_text}.error();
      default: return AskError{.kind = AskError::Kind::may_have_run, .reason = bug_text};
    }
  }

 private:
  bool is_first(const std::string& key) {
    const base::MutexLock lock{mutex_};
    return failed_.insert(key).second;
  }

  base::Mutex mutex_;
  std::set<std::string> failed_ TROUPE_GUARDED_BY(mutex_);
};

struct Credit {
  int cents = 0;
  TROUPE_MESSAGE(Credit, cents)
};
struct Crashed {
  std::string why;
  TROUPE_MESSAGE(Crashed, why)
};

/// Gets the cents of the first two stretches by deliveries, so it shows whether messages are undone
/// with the state.
class Book : public Actor {
 public:
  using Protocol = troupe::Protocol<Credit, Crashed, GetReport>;

  void on(const Credit& m) { report_.cents += m.cents; }
  void on(const Crashed& m) { report_.text = m.why; }
  [[nodiscard]] Report on(const GetReport& /*unused*/) const { return report_; }

 private:
  Report report_;
  TROUPE_STATE(report_)
};

/// A forwarded payment. It meets the mishap of the last stretch.
struct Conclude {
  using Reply = int;
  std::chrono::seconds wait{};
  Run run;
  TROUPE_MESSAGE(Conclude, wait, run)
};

class Clerk : public Actor {
 public:
  using Protocol = troupe::Protocol<Pause, Conclude>;

  explicit Clerk(std::shared_ptr<Mishaps> mishaps) : mishaps_(std::move(mishaps)) {}

  Task<> on(Pause m) { co_await delay(m.wait); }
  Task<AskResult<int>> on(Conclude m) {
    co_await delay(2 * m.wait);
    if (const auto error = mishaps_->meet(m.run, stretches - 1, key())) {
      co_return *error;
    }
    co_return whole;
  }

 private:
  std::shared_ptr<Mishaps> mishaps_;
  TROUPE_STATE()
};

struct Unstash {
  TROUPE_MESSAGE(Unstash)
};

template <bool Reentrant>
class Account : public Actor {
 public:
  using Protocol =
      troupe::Protocol<PayNow, PayInTask, PayByReplyTo, PayInTaskByReplyTo, PayByStored,
                       PayInTaskByStored, Begin, Count, GetReport, Unstash, Pause>;
  static constexpr bool reentrant = Reentrant;

  explicit Account(std::shared_ptr<Mishaps> mishaps) : mishaps_(std::move(mishaps)) {}

  /// A reminder has no sender that could show why its handler is rejected.
  void on_restart(const std::string& why) override {
    if (why.find(bug_text) == std::string::npos) {
      (void)find<Book>("book", key()).tell(Crashed{why});
    }
  }

  AskResult<int> on(const PayNow& m) {
    if (const auto error = perform(m.run, 0, stretches)) {
      return *error;
    }
    return whole;
  }
  Task<AskResult<int>> on(PayInTask m) {
    const std::optional<AskError> error = co_await perform_with_waits(m);
    if (error) {
      co_return *error;
    }
    co_return whole;
  }
  Task<> on(PayInTaskByReplyTo m, ReplyTo<int> asker) {
    const std::optional<AskError> error = co_await perform_with_waits(m);
    error ? asker.fail(*error) : asker.send(whole);
  }

  void on(const PayByReplyTo& m, ReplyTo<int> asker) {
    // A stop hands a stashed ask or tell on to the next actor, which must go on from the state.
    const bool is_handed_on = !m.run.has_id() && !m.run.is_stored_work() && cents_ != 0;
    if (std::exchange(is_unstashing_, false) || is_handed_on) {
      const auto error = perform(m.run, 1, stretches);
      error ? asker.fail(*error) : asker.send(whole);
    } else if (const auto error = perform(m.run, 0, m.run.shape == Shape::forward ? 2 : 1)) {
      asker.fail(*error);
    } else if (m.run.shape == Shape::forward) {
      add(2);
      (void)asker.forward(clerk(), Conclude{m.wait, m.run});
    } else if (m.run.shape == Shape::stash) {
      after(2 * m.wait, Unstash{});
      (void)stash(m, std::move(asker));
    } else {
      kept_ = std::move(asker);
      go_on_after(Pause{m.wait, m.run, 1});
    }
  }
  void on(const Unstash& /*unused*/) {
    is_unstashing_ = true;
    unstash_all();
  }

  void on(const PayByStored& m, const StoredReplyTo<int>& asker) {
    if (begin_saga(m.run, asker)) {
      stored_["asker"] = asker;
      go_on_after(Pause{m.wait, m.run, 1});
    }
  }
  Task<> on(PayInTaskByStored m, StoredReplyTo<int> asker) {
    if (begin_saga(m.run, asker)) {
      co_await delay(500ms);
      stored_["asker"] = asker;
      go_on_after(Pause{m.wait, m.run, 1});
    }
  }
  void on(const Pause& m) { deliver(clerk(), Pause{1s, m.run, m.stretch}); }
  /// A later step of a saga. It refuses by making up for the earlier ones.
  void on(const Replied<Pause>& notice) {
    const Pause& m = notice.message;
    if (m.run.refuses() && m.run.at == m.stretch) {
      for (int earlier = 0; earlier < m.stretch; ++earlier) {
        add(earlier, -1);
      }
      end_saga([](auto& asker) { asker.refuse(refusal_text); });
    } else if (perform(m.run, m.stretch, m.stretch + 1)) {
      throw std::runtime_error{bug_text};  // the handler of a notice returns nothing
    } else if (m.stretch + 1 < stretches) {
      go_on_after(Pause{m.wait, m.run, m.stretch + 1});
    } else {
      end_saga([](auto& asker) { asker.send(whole); });
    }
  }
  void on(const Undelivered& m) { throw std::runtime_error{"a delivery came back: " + m.why}; }

  void on(const Begin& m) {
    with_payment(m.run, [this](const auto& payment) { this->remind(0s, payment); }, m.wait);
  }
  int on(const Count& /*unused*/) { return ++count_; }
  [[nodiscard]] Report on(const GetReport& /*unused*/) const {
    return {.cents = cents_ + (items_.contains("tens") ? items_.at("tens") : 0)};
  }

 private:
  [[nodiscard]] ActorRef<Clerk> clerk() const { return find<Clerk>("clerk", key()); }

  /// Fields, entries of maps and deliveries are each undone by other code.
  void add(int stretch, int sign = 1) {
    const int cents = sign * std::array{1, 10, 100}.at(static_cast<std::size_t>(stretch));
    (stretch == 1 ? items_["tens"] : cents_) += cents;
    if (stretch < 2) {
      deliver(find<Book>("book", key()), Credit{cents});
    }
  }

  [[nodiscard]] std::optional<AskError> perform(const Run& run, int first, int end) {
    for (int stretch = first; stretch < end; ++stretch) {
      add(stretch);
      if (auto error = mishaps_->meet(run, stretch, key())) {
        return error;
      }
    }
    return std::nullopt;
  }

  Task<std::optional<AskError>> perform_with_waits(Payment m) {
    const bool is_late = m.run.shape == Shape::reentrant_late;
    for (int stretch = 0; stretch < 2; ++stretch) {
      if (auto error = is_late ? mishaps_->meet(m.run, stretch, key())
                               : perform(m.run, stretch, stretch + 1)) {
        co_return error;
      }
      if (m.run.shape == Shape::checkpoint && stretch == 0) {
        co_await saved();
      }
      if (m.run.shape == Shape::blocking) {
        auto call = blocking([] { return 0; }, 30s);
        (void)co_await call;
      }
      if (stretch == 0) {
        co_await delay(m.wait);
      } else {
        const Pause pause{.wait = m.wait};
        (void)co_await clerk().ask(pause, 30s);
      }
    }
    if (is_late) {
      add(0);
      add(1);
    }
    co_return perform(m.run, 2, stretches);
  }

  [[nodiscard]] bool begin_saga(const Run& run, const StoredReplyTo<int>& asker) {
    const auto error = perform(run, 0, 1);
    if (error && run.fails()) {
      throw std::runtime_error{bug_text};  // a StoredReplyTo can only refuse
    }
    if (error) {
      asker.refuse(refusal_text);
    }
    return !error;
  }
  /// A long wait is a reminder, so that the account can sleep and the simulation can jump.
  void go_on_after(const Pause& pause) {
    pause.wait > 1min ? remind(pause.wait, pause) : deliver(clerk(), pause);
  }
  void end_saga(const auto& answer) {
    if (stored_.contains("asker")) {
      answer(stored_.at("asker"));
      stored_.erase("asker");
    } else {
      answer(kept_);
    }
  }

  std::shared_ptr<Mishaps> mishaps_;
  ReplyTo<int> kept_;
  bool is_unstashing_ = false;

  int cents_ = 0;
  int count_ = 0;
  StoredMap<std::string, int> items_;
  StoredMap<std::string, StoredReplyTo<int>> stored_;
  TROUPE_STATE(cents_, count_, items_, stored_)
};

class Sender : public Actor {
 public:
  using Protocol = troupe::Protocol<Begin, GetReport>;

  void on(const Begin& m) {
    const auto account = find<Party>(account_kind(m.run.shape), key());
    const DeliveryOptions options{.attempts = m.run.way == Way::once_attempt ? 1U : 0U};
    with_payment(m.run, [&](const auto& payment) { deliver(account, payment, options); }, m.wait);
  }
  void on(const Replied<PayNow>& m) { note_reply(m.reply); }
  void on(const Replied<PayInTask>& m) { note_reply(m.reply); }
  void on(const Replied<PayByReplyTo>& m) { note_reply(m.reply); }
  void on(const Replied<PayInTaskByReplyTo>& m) { note_reply(m.reply); }
  void on(const Replied<PayByStored>& m) { note_reply(m.reply); }
  void on(const Replied<PayInTaskByStored>& m) { note_reply(m.reply); }
  void on(const Undelivered& m) { note(Answer::refused, m.why); }
  [[nodiscard]] Report on(const GetReport& /*unused*/) const { return report_; }

 private:
  void note_reply(int reply) { note(reply == whole ? Answer::done : Answer::unknown, {}); }
  /// The judge allows no delivery to end as unknown.
  void note(Answer answer, const std::string& text) {
    report_ = report_.answer == Answer::none
                  ? Report{.answer = answer, .text = text}
                  : Report{.answer = Answer::unknown, .text = "a second notice"};
  }

  Report report_;
  TROUPE_STATE(report_)
};

}  // namespace

void host_actors(node::Node& node) {
  const auto mishaps = std::make_shared<Mishaps>();
  node.host<Account<false>>("account/*", {}, mishaps);
  node.host<Account<true>>("reentrant/*", {}, mishaps);
  node.host<Clerk>("clerk/*", {}, mishaps);
  node.host<Book>("book/*");
  node.host<Sender>("sender/*");
}

}  // namespace troupe::transactions
