#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/state/stored_reply_to.hpp"
#include "actors/system/observer.hpp"
#include "actors/testing/memory_store.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::actors::testing {

// Each handler of a Booker runs what its test has put into the Steps.

struct Act {
  using Reply = int;
  TROUPE_MESSAGE(Act)
};
struct Enter {
  using Reply = int;
  std::optional<std::string> id{};
  static constexpr auto once = &Enter::id;
  TROUPE_MESSAGE(Enter, id)
};
struct EnterByReply {
  using Reply = int;
  std::optional<std::string> id{};
  static constexpr auto once = &EnterByReply::id;
  TROUPE_MESSAGE(EnterByReply, id)
};
struct EnterLater {
  using Reply = int;
  std::optional<std::string> id{};
  static constexpr auto once = &EnterLater::id;
  TROUPE_MESSAGE(EnterLater, id)
};
struct Credit {
  int cents = 0;
  TROUPE_MESSAGE(Credit, cents)
};

struct Booker;
struct Steps {
  std::function<void(Booker&)> act;
  std::function<Task<AskResult<int>>(Booker&)> enter;
  std::function<void(Booker&, ReplyTo<int>)> enter_by_reply;
  std::function<void(Booker&, const std::string& id, const StoredReplyTo<int>&)> enter_later;
  std::function<void(Booker&)> on_credited = [](Booker&) {};
  std::vector<std::string> notices;
  std::vector<Undelivered::Reason> reasons;
};

struct Booker : Actor {
  using Protocol = actors::Protocol<Act, Enter, EnterByReply, EnterLater, Credit>;
  static constexpr bool handles_reply_dropped = true;
  using Actor::cancel, Actor::delay, Actor::deliver, Actor::erase_state, Actor::remind,
      Actor::saved, Actor::stash, Actor::stop, Actor::unstash_all, Actor::watch, Actor::pipe,
      Actor::cell;
  explicit Booker(Steps* given) : steps(*given) {}

  [[nodiscard]] ActorRef<Booker> other(const std::string& key) const {
    return find<Booker>("booker", key);
  }
  int on(const Act& /*unused*/) {
    steps.act(*this);
    return cents;
  }
  // NOLINTNEXTLINE(performance-unnecessary-value-param): a handler with a Task owns its message
  Task<AskResult<int>> on(Enter /*unused*/) { return steps.enter(*this); }
  void on(const EnterByReply& /*unused*/, ReplyTo<int> reply) {
    steps.enter_by_reply(*this, std::move(reply));
  }
  void on(const EnterLater& m, const StoredReplyTo<int>& asker) {
    steps.enter_later(*this, m.id.value_or(""), asker);
  }
  void on(const Credit& m) { cents += m.cents; }
  void on(const Replied<Credit>& /*unused*/) { steps.on_credited(*this); }
  void on(const Replied<EnterLater>& r) { steps.notices.push_back(std::to_string(r.reply)); }
  void on(const Terminated& /*unused*/) { steps.notices.emplace_back("ended"); }
  void on(const Undelivered& u) {
    steps.notices.push_back(u.why);
    steps.reasons.push_back(u.reason);
  }

  Steps& steps;
  int cents = 0;
  std::vector<StoredReplyTo<int>> queue;
  StoredMap<std::string, StoredReplyTo<int>> askers;
  TROUPE_STATE(cents, queue, askers)
};

class BookerTest : public ::testing::Test {
 protected:
  BookerTest() {
    system_.host<Booker>("booker/*", {.idle = std::chrono::seconds{5}, .store = &store_}, &steps_);
  }
  ActorRef<Booker> booker(const std::string& key = "a") {
    return system_.find<Booker>("booker", key);
  }
  AskResult<int> act(const std::function<void(Booker&)>& function, const std::string& key = "a") {
    steps_.act = function;
    return system_.ask(booker(key), Act{});
  }
  /// Of the next actor, so only what is stored counts.
  int stored_cents(const std::string& key = "a") {
    system_.advance(std::chrono::minutes{1});
    return act([](Booker&) {}, key).value_or(-1);
  }
  [[nodiscard]] bool has_event(std::string_view text) {
    return std::ranges::any_of(system_.system().core().observer().events().since(0),
                               [&](const EventRing::Group& group) {
                                 return group.incident.text.find(text) != std::string::npos;
                               });
  }

  Steps steps_;
  troupe::testing::MemoryStore store_;
  troupe::testing::TestSystem system_;
};

}  // namespace troupe::actors::testing
