// Actors with TROUPE_STATE: what they may forget, and what they may tell.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/state/actor_state.hpp"
#include "actors/state/testing/books.hpp"
#include "actors/state/testing/processes.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using testing::Process;
using testing::Processes;

struct Add {
  using Reply = std::int64_t;
  std::int64_t by = 1;
  TROUPE_MESSAGE(Add, by)
};
struct Get {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Get)
};
struct AddAndCrash {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(AddAndCrash)
};

/// Counts, and tells another actor each new count.
class Counter : public Actor {
 public:
  using Protocol = actors::Protocol<Add, Get, AddAndCrash>;
  explicit Counter(AnyRef listener = {}) : listener_(listener) {}
  std::int64_t on(const Add& m) {
    count_ += m.by;
    tell_listener();
    return count_;
  }
  std::int64_t on(const Get&) const { return count_; }
  std::int64_t on(const AddAndCrash&) {
    ++count_;
    tell_listener();
    throw std::runtime_error{"trouble"};
  }

 private:
  void tell_listener() const {
    if (listener_) {
      (void)ActorRef<actors::Protocol<Add>>{listener_}.tell(Add{count_});
    }
  }
  AnyRef listener_;
  std::int64_t count_ = 0;
  TROUPE_STATE(count_)
};

/// Adds up what it is told. Remembers nothing.
class Sum : public Actor {
 public:
  using Protocol = actors::Protocol<Add, Get>;
  std::int64_t on(const Add& m) { return sum_ += m.by; }
  std::int64_t on(const Get&) { return sum_; }

 private:
  std::int64_t sum_ = 0;
};

class StoredActor : public ::testing::Test {
 protected:
  template <class M, class A>
  AskResult<ReplyOf<M>> ask(const std::unique_ptr<Process>& process, const ActorRef<A>& to,
                            M message) {
    auto pending = to.ask(std::move(message), 5s);
    processes_.run_for(6s, process);
    return pending.get();
  }
  /// The count that a new process finds.
  std::int64_t stored_count(std::uint64_t epoch) {
    const auto reader = processes_.start();
    return ask(reader, reader->spawn<Counter>("hits", epoch), Get{}).value();
  }

  Processes processes_;
};

// The next save of a successor covers a late one within a millisecond. So only a successor that
// dies at once shows whether the late one counted.
TEST_F(StoredActor, ALateSaveOfAnOldHolderDoesNotCount) {
  const auto old_one = processes_.start();
  const ActorRef<Counter> old_hits = old_one->spawn<Counter>("hits", 1);
  EXPECT_EQ(ask(old_one, old_hits, Add{6}).value(), 6);

  auto successor = processes_.start();
  EXPECT_EQ(ask(successor, successor->spawn<Counter>("hits", 2), Add{6}).value(), 12);

  const auto late = ask(old_one, old_hits, Add{1});
  ASSERT_FALSE(late.ok());
  EXPECT_EQ(late.error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(old_one->system.actor_count(), 0U) << "it has to end";

  successor.reset();
  EXPECT_EQ(stored_count(3), 12);
}

TEST_F(StoredActor, AReplyWaitsForTheStore) {
  const auto process = processes_.start();
  const ActorRef<Sum> sum = process->system.spawn<Sum>({}).value();
  const ActorRef<Counter> hits = process->spawn<Counter>("hits", 1, AnyRef{sum});
  EXPECT_EQ(ask(process, hits, Add{}).value(), 1);
  processes_.database.is_away = true;
  auto added = hits.ask(Add{}, 1min);
  auto read = hits.ask(Get{}, 1min);
  processes_.run_for(10s, process);
  EXPECT_FALSE(added.is_ready());
  EXPECT_FALSE(read.is_ready()) << "else somebody could see 2, and after a crash 1";
  EXPECT_EQ(ask(process, sum, Get{}).value(), 1);
  processes_.database.is_away = false;
  processes_.run_for(10s, process);
  EXPECT_EQ(added.get().value(), 2);
  EXPECT_EQ(read.get().value(), 2);
  EXPECT_EQ(ask(process, sum, Get{}).value(), 3);
}

TEST_F(StoredActor, ACrashedHandlerLeavesNoTrace) {
  const auto process = processes_.start();
  const ActorRef<Sum> sum = process->system.spawn<Sum>({}).value();
  const ActorRef<Counter> hits = process->spawn<Counter>("hits", 1, AnyRef{sum});
  EXPECT_EQ(ask(process, hits, Add{5}).value(), 5);
  const auto crashed = ask(process, hits, AddAndCrash{});
  ASSERT_FALSE(crashed.ok());
  EXPECT_EQ(crashed.error().reason, "the actor crashed: trouble");
  EXPECT_EQ(ask(process, hits, Get{}).value(), 5);
  EXPECT_EQ(ask(process, sum, Get{}).value(), 5);
  const LedgerSnapshot ledger = process->system.ledger();
  EXPECT_EQ(ledger.dead[static_cast<std::size_t>(base::Outcome::stopped)], 1U) << ledger.text();
  EXPECT_TRUE(ledger.is_balanced()) << ledger.text();
}

TEST_F(StoredActor, ACrashBeforeTheCommitIsNeverTold) {
  auto process = processes_.start();
  const ActorRef<Counter> hits = process->spawn<Counter>("hits", 1);
  EXPECT_EQ(ask(process, hits, Add{}).value(), 1);
  auto pending = hits.ask(Add{}, 1min);
  process->scheduler.run_until_idle(100);  // handled, but not committed
  EXPECT_FALSE(pending.is_ready());
  process.reset();
  EXPECT_EQ(pending.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(stored_count(2), 1);
}

TEST_F(StoredActor, ACrashAfterTheCommitKeepsTheChange) {
  auto process = processes_.start();
  const ActorRef<Counter> hits = process->spawn<Counter>("hits", 1);
  EXPECT_EQ(ask(process, hits, Add{}).value(), 1);
  auto pending = hits.ask(Add{}, 1min);
  process->scheduler.run_until_idle(100);
  processes_.clock.set(process->store.next_event());
  process->store.run_until(processes_.clock.now());  // commits, and has not called back
  process.reset();
  EXPECT_EQ(pending.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(stored_count(2), 2);
}

TEST_F(StoredActor, AnActorThatWaitsForTheStoreTakesABoundedNumberOfMessages) {
  const auto process = processes_.start();
  const ActorRef<Counter> hits = process->spawn<Counter>("hits", 1);
  EXPECT_EQ(ask(process, hits, Add{}).value(), 1);
  processes_.database.is_away = true;
  std::vector<Ask<std::int64_t>> asks;
  for (int i = 0; i < 15'000; ++i) {
    if (i % 1'000 == 0) {
      asks.push_back(hits.ask(Add{}, 1h));
      processes_.run_for(1ms, process);
    }
    asks.push_back(hits.ask(Get{}, 1h));
  }
  processes_.run_for(1s, process);
  const auto* cell = hits.sink()->local_cell();
  EXPECT_EQ(cell->queued(), 15'015 - ActorState::held_max);
  processes_.database.is_away = false;
  processes_.run_for(10s, process);
  for (auto& each : asks) {
    EXPECT_TRUE(each.get().ok());
  }
  EXPECT_EQ(stored_count(2), 16);
}

TEST_F(StoredActor, StoppingSavesLast) {
  auto process = processes_.start();
  const ActorRef<Counter> hits = process->spawn<Counter>("hits", 1);
  EXPECT_EQ(ask(process, hits, Add{}).value(), 1);
  EXPECT_EQ(hits.tell(Add{}), base::Outcome::accepted);
  process->scheduler.run_until_idle(100);
  processes_.database.is_away = true;
  process->system.stop(hits);
  processes_.run_for(3s, process);
  EXPECT_EQ(process->system.actor_count(), 1U) << "its name must not be free yet";
  processes_.database.is_away = false;
  processes_.run_for(3s, process);
  EXPECT_EQ(process->system.actor_count(), 0U);
  EXPECT_EQ(stored_count(2), 2);
}

TEST_F(StoredActor, DoesNotKeepTheSystemFromStoppingWhileTheStoreIsAway) {
  const auto process = processes_.start();
  const ActorRef<Counter> hits = process->spawn<Counter>("hits", 1);
  processes_.run_for(1s, process);
  processes_.database.is_away = true;
  auto added = hits.ask(Add{}, 1min);
  processes_.run_for(1s, process);
  bool has_stopped = false;
  process->system.stop_all([&] { has_stopped = true; });
  processes_.run_for(6s, process);
  EXPECT_TRUE(has_stopped);
  EXPECT_EQ(added.get().error().kind, AskError::Kind::may_have_run);
}

TEST_F(StoredActor, TellsNobodyWithoutALease) {
  const auto process = processes_.start();
  Lease& lease = process->system.core().lease();
  lease.renew(processes_.clock.now() + 3s);
  const ActorRef<Counter> hits = process->spawn<Counter>("hits", 1);
  processes_.run_for(1s, process);
  processes_.database.is_away = true;
  auto first = hits.ask(Add{}, 1min);
  processes_.run_for(3s, process);
  processes_.database.is_away = false;
  processes_.run_for(3s, process);
  EXPECT_FALSE(first.is_ready()) << "a successor may know nothing of it, or more";
  lease.renew(processes_.clock.now() + 3s);
  processes_.run_for(1s, process);
  EXPECT_EQ(first.get().value(), 1);
}

/// The same counter as another version of the program has it.
class NewCounter : public Actor {
 public:
  using Protocol = actors::Protocol<Add, Get>;
  std::int64_t on(const Add& m) {
    ++calls_;
    return count_ += m.by;
  }
  std::int64_t on(const Get&) const { return calls_; }

 private:
  std::int64_t calls_ = 100;
  std::int64_t count_ = 0;
  TROUPE_STATE(calls_, count_)
};

TEST_F(StoredActor, OldAndNewVersionsOfAClassLoseNoField) {
  std::uint64_t epoch = 0;
  for (int round = 1; round <= 3; ++round) {
    const auto old_node = processes_.start();
    EXPECT_EQ(ask(old_node, old_node->spawn<Counter>("hits", ++epoch), Add{}).value(),
              2 * round - 1);
    const auto new_node = processes_.start();
    const auto hits = new_node->spawn<NewCounter>("hits", ++epoch);
    EXPECT_EQ(ask(new_node, hits, Add{}).value(), 2 * round);
    EXPECT_EQ(ask(new_node, hits, Get{}).value(), 100 + round);
  }
}

class TextCounter : public Actor {
 public:
  using Protocol = actors::Protocol<Add>;
  std::int64_t on(const Add& m) {
    count_ += "x";
    return m.by;
  }

 private:
  std::string count_;
  TROUPE_STATE(count_)
};

TEST_F(StoredActor, UnreadableStateIsAnErrorAndStays) {
  auto process = processes_.start();
  EXPECT_EQ(ask(process, process->spawn<Counter>("hits", 1), Add{}).value(), 1);
  process = processes_.start();
  const auto refused = ask(process, process->spawn<TextCounter>("hits", 2), Add{});
  EXPECT_FALSE(refused.ok());
  processes_.run_for(1min, process);
  EXPECT_EQ(process->system.actor_count(), 0U);
  EXPECT_EQ(stored_count(3), 1);
}

struct Write {
  std::uint64_t bytes = 0;
  TROUPE_MESSAGE(Write, bytes)
};
class Notes : public Actor {
 public:
  using Protocol = actors::Protocol<Write, Get>;
  void on(const Write& m) { text_.assign(m.bytes, 'x'); }
  std::int64_t on(const Get&) const { return static_cast<std::int64_t>(text_.size()); }

 private:
  std::string text_;
  TROUPE_STATE(text_)
};

TEST_F(StoredActor, TooLargeAStateIsUndone) {
  const auto process = processes_.start();
  const ActorRef<Notes> notes = process->spawn<Notes>("notes", 1);
  EXPECT_TRUE(ask(process, notes, Write{1'000'000}).ok());
  const auto refused = ask(process, notes, Write{ActorState::bytes_max});
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().reason,
            "the actor crashed: its state would take 1048587 bytes, and may take 1048576; "
            "a troupe::StoredMap holds more");
  EXPECT_EQ(ask(process, notes, Get{}).value(), 1'000'000);
}

class HugeNotes : public Actor {
 public:
  using Protocol = actors::Protocol<Write, Add, Get>;
  void on(const Write& m) { fill(text_, m.bytes); }
  std::int64_t on(const Add& m) {
    fill(texts_[1], static_cast<std::size_t>(m.by));
    return m.by;
  }
  std::int64_t on(const Get&) const { return std::ssize(text_) + std::ssize(texts_.at(1)); }

 private:
  static void fill(std::string& text, std::size_t bytes) {
    text.assign(bytes, 'x');
    if (bytes > 20'000'000) {
      throw Refusal{"too long"};
    }
  }

  std::string text_;
  StoredMap<int, std::string> texts_;
  TROUPE_STATE(text_, texts_)
};

TEST_F(StoredActor, AHugeValueIsRefusedBeforeItIsSerialised) {
  const auto process = processes_.start();
  const ActorRef<HugeNotes> notes = process->spawn<HugeNotes>("notes", 1);
  EXPECT_TRUE(ask(process, notes, Write{3}).ok() && ask(process, notes, Add{4}).ok());
  const std::string reason = std::string{"the actor crashed: "} + detail::written_limit.text;
  EXPECT_EQ(ask(process, notes, Write{20'000'000}).error().reason, reason);
  EXPECT_EQ(ask(process, notes, Add{20'000'000}).error().reason, reason);
  EXPECT_EQ(ask(process, notes, Write{20'000'001}).error().kind, AskError::Kind::refusal);
  EXPECT_EQ(ask(process, notes, Add{20'000'001}).error().kind, AskError::Kind::refusal);
  EXPECT_EQ(ask(process, notes, Get{}).value(), 7);
}

TEST_F(StoredActor, WithoutAStoreTheFieldsOutliveRestarts) {
  const auto process = processes_.start();
  const ActorRef<Counter> hits = process->system.spawn<Counter>({}).value();
  EXPECT_EQ(ask(process, hits, Add{5}).value(), 5);
  EXPECT_FALSE(ask(process, hits, AddAndCrash{}).ok());
  EXPECT_EQ(ask(process, hits, Add{}).value(), 6);
}

/// What many askers were told, against what is stored.
struct Books {
  std::map<std::int64_t, int> answers;  ///< how often each count was told
  std::int64_t replies = 0;
  std::int64_t may_have_run = 0;

  void add(const AskResult<std::int64_t>& result) {
    if (result.ok()) {
      ++replies;
      ++answers[result.value()];
    } else if (result.error().kind == AskError::Kind::may_have_run) {
      ++may_have_run;
    }
  }
  /// Empty if they add up.
  [[nodiscard]] std::string problem(std::int64_t stored) const {
    for (const auto& [count, times] : answers) {
      if (times > 1) {
        return std::to_string(count) + " was told twice";
      }
    }
    return replies <= stored && stored <= replies + may_have_run
               ? ""
               : std::to_string(replies) + " replies, " + std::to_string(may_have_run) +
                     " unsure, stored " + std::to_string(stored);
  }
};

/// Holders of one name start, freeze, wake and die at random, over a database that fails at random.
std::string run_books(std::uint64_t seed, bool ignores_epochs) {
  Processes processes{seed};
  base::Random& random = processes.random;
  processes.database.ignores_epochs = ignores_epochs;
  processes.database.failing = random.chance(0.5) ? 0.1 : 0;
  processes.database.losing_answers = random.chance(0.5) ? 0.1 : 0;
  struct Holder {
    std::unique_ptr<Process> process;
    ActorRef<Counter> hits;
    bool is_frozen = false;
  };
  std::vector<Holder> holders;
  std::vector<Ask<std::int64_t>> asks;
  Books books;
  std::uint64_t epoch = 0;
  for (int step = 0; step < 300; ++step) {
    if (holders.empty() || random.chance(0.03)) {
      auto process = processes.start();
      const auto hits = process->spawn<Counter>("hits", ++epoch);
      holders.push_back({std::move(process), hits});
    }
    Holder& any = holders[random.below(holders.size())];
    processes.database.is_away = random.chance(0.05);
    if (random.chance(0.05)) {
      any.is_frozen = !any.is_frozen;
    } else if (random.chance(0.02)) {
      any.process.reset();
    }
    for (Holder& holder : holders) {
      for (std::uint64_t i = random.below(4); i > 0 && holder.process; --i) {
        asks.push_back(holder.hits.ask(Add{}, 1h));
      }
      if (holder.process && random.chance(0.01)) {
        asks.push_back(holder.hits.ask(AddAndCrash{}, 1h));
      }
    }
    const base::Duration time = std::chrono::microseconds{random.below(20'000)};
    for (Holder& holder : holders) {
      if (!holder.is_frozen) {
        processes.run_for(time / static_cast<int>(holders.size()), holder.process);
      }
    }
    std::erase_if(holders, [](const Holder& holder) { return holder.process == nullptr; });
  }
  processes.database.is_away = false;
  processes.database.failing = 0;
  processes.database.losing_answers = 0;
  for (Holder& holder : holders) {
    processes.run_for(2h, holder.process);
  }
  for (auto& each : asks) {
    books.add(each.get());
  }
  holders.clear();
  const auto reader = processes.start();
  auto stored = reader->spawn<Counter>("hits", ++epoch).ask(Get{}, 1min);
  processes.run_for(1min, reader);
  return books.problem(stored.get().value());
}

TEST(StoredActorBooks, AddUpWhateverFails) {
  testing::expect_books_to_add_up(run_books);
}

TEST(StoredActorBooks, NoticeAStoreThatIgnoresEpochs) {
  testing::expect_books_to_notice_ignored_epochs(run_books);
}

}  // namespace
}  // namespace troupe::actors
