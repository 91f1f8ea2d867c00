#include "node/routing/name_directory.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "actors/testing/stepped_test.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using base::Outcome;

struct Note {
  std::int64_t number = 0;
  TROUPE_MESSAGE(Note, number)
};

class Notebook : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Note>;
  explicit Notebook(std::vector<std::int64_t>* notes) : notes_(*notes) {}
  void on(const Note& note) { notes_.push_back(note.number); }

 private:
  std::vector<std::int64_t>& notes_;
};

class Starter : public NameStarter {
 public:
  [[nodiscard]] Outcome check_start(const std::string& name) const override {
    return name == stopped               ? Outcome::stopped
           : name.starts_with("hosted/") ? Outcome::accepted
                                         : Outcome::no_such_actor;
  }
  [[nodiscard]] std::string slot_of(const std::string& name) const override {
    return registry::slot_of(name, "hosted/*");
  }
  void start_for_message(const std::string& name) override { started.push_back(name); }
  std::vector<std::string> started;
  std::string stopped;
};

class NameDirectoryTest : public troupe::testing::SteppedTest {
 protected:
  /// As the router sends what names its receiver.
  Outcome send(const std::string& name, std::int64_t number,
               NameDirectory::Origin origin = NameDirectory::Origin::sender) {
    auto message =
        actors::Envelope::of(actors::BlockKind::message, actors::message_type<Note>, Note{number});
    const Outcome outcome = names.deliver(name, std::move(message), origin);
    if (outcome != Outcome::accepted) {
      system.core().reject(message, outcome);
    }
    return outcome;
  }

  std::vector<std::int64_t> notes;
  Starter starter;
  NameDirectory names{system.core(), &starter};
};

TEST_F(NameDirectoryTest, DoesNotKeepNamesOfUnknownActors) {
  names.set_ready();
  EXPECT_EQ(send("nobody", 1), Outcome::no_such_actor);
  EXPECT_EQ(names.size(), 0U);
}

TEST_F(NameDirectoryTest, KeepsMessagesForNamesThatMayExist) {
  EXPECT_EQ(send("nobody", 1), Outcome::accepted);
  EXPECT_EQ(send("notes", 2), Outcome::accepted);
  names.bind("notes", spawn<Notebook>({}, &notes));
  names.set_ready();
  run();
  EXPECT_EQ(notes, std::vector<std::int64_t>{2});
  EXPECT_EQ(dead(Outcome::no_such_actor), 1U);
  EXPECT_EQ(names.size(), 1U);
}

TEST_F(NameDirectoryTest, SendsTheMailboxOfAMovedActorFirst) {
  names.set_ready();
  names.expect("notes");
  EXPECT_EQ(send("notes", 3), Outcome::accepted);
  EXPECT_EQ(send("notes", 1, NameDirectory::Origin::former_holder), Outcome::accepted);
  EXPECT_EQ(send("notes", 2, NameDirectory::Origin::former_holder), Outcome::accepted);
  names.bind("notes", spawn<Notebook>({}, &notes));
  run();
  EXPECT_EQ(notes, (std::vector<std::int64_t>{1, 2, 3}));
}

TEST_F(NameDirectoryTest, ForgetsAFreeNameWithoutReferences) {
  names.set_ready();
  const auto notebook = spawn<Notebook>({}, &notes);
  const actors::ActorRef<Notebook> found{names.ref("found")};
  for (const char* name : {"found", "other"}) {
    names.bind(name, notebook);
    names.release(name);
  }
  EXPECT_EQ(names.size(), 1U);
  EXPECT_EQ(found.tell(Note{1}), Outcome::no_such_actor);
  names.bind("found", notebook);
  EXPECT_EQ(found.tell(Note{2}), Outcome::accepted);
  run();
  EXPECT_EQ(notes, std::vector<std::int64_t>{2});
}

TEST_F(NameDirectoryTest, StartsTheActorOfAHostedNameForItsFirstMessage) {
  EXPECT_EQ(send("hosted/early", 1), Outcome::accepted);
  EXPECT_TRUE(starter.started.empty());
  names.set_ready();
  EXPECT_EQ(send("hosted/a", 2), Outcome::accepted);
  EXPECT_EQ(send("hosted/a", 3), Outcome::accepted);
  EXPECT_EQ(starter.started, (std::vector<std::string>{"hosted/early", "hosted/a"}));
  names.bind("hosted/early", spawn<Notebook>({}, &notes));
  names.bind("hosted/a", spawn<Notebook>({}, &notes));
  run();
  std::sort(notes.begin(), notes.end());
  EXPECT_EQ(notes, (std::vector<std::int64_t>{1, 2, 3}));
}

TEST_F(NameDirectoryTest, SendsAFirstMessageToTheHolderOfItsSlot) {
  names.set_ready();
  names.bind_slot(starter.slot_of("hosted/a"), spawn<Notebook>({}, &notes));
  EXPECT_EQ(send("hosted/a", 1), Outcome::accepted);
  EXPECT_EQ(send("hosted/b", 2), Outcome::accepted);
  run();
  EXPECT_EQ(notes, std::vector<std::int64_t>{1});
  EXPECT_EQ(starter.started, std::vector<std::string>{"hosted/b"});
  EXPECT_EQ(names.close(), 1U);
}

TEST_F(NameDirectoryTest, HoldsAFirstMessageBackIfItsSlotOrItsNameHasNews) {
  names.set_ready();
  const auto former = spawn<Notebook>({}, &notes);
  for (const char* name : {"hosted/moves", "hosted/expected", "hosted/rejoins"}) {
    names.bind_slot(starter.slot_of(name), former);
  }
  names.bind_slot(starter.slot_of("hosted/moves"), {});
  EXPECT_EQ(send("hosted/moves", 1), Outcome::accepted);
  names.expect("hosted/expected");
  EXPECT_EQ(send("hosted/expected", 2), Outcome::accepted);
  names.expect_all();
  names.set_ready();
  EXPECT_EQ(send("hosted/rejoins", 3), Outcome::accepted);
  run();
  EXPECT_TRUE(notes.empty());
  EXPECT_EQ(names.close(), 3U);
}

TEST_F(NameDirectoryTest, KeepsNoTimerForAMessageThatHasLeft) {
  names.set_ready();
  const std::size_t timers = system.core().timers().size();
  EXPECT_EQ(send("hosted/a", 1), Outcome::accepted);
  EXPECT_EQ(system.core().timers().size(), timers + 1);
  names.bind("hosted/a", spawn<Notebook>({}, &notes));
  EXPECT_EQ(system.core().timers().size(), timers);
  run();
}

TEST_F(NameDirectoryTest, StartsTheNextActorForMessagesAfterTheEnd) {
  names.set_ready();
  const auto first = spawn<Notebook>({}, &notes);
  names.bind("hosted/a", first);
  const actors::ActorRef<Notebook> found{names.ref("hosted/a")};
  system.stop(first);
  run();
  EXPECT_EQ(found.tell(Note{1}), Outcome::accepted);
  EXPECT_EQ(starter.started.size(), 1U);
  names.release("hosted/a");  // its end is known only now
  EXPECT_EQ(starter.started.size(), 2U);
  names.bind("hosted/a", spawn<Notebook>({}, &notes));
  run();
  EXPECT_EQ(notes, std::vector<std::int64_t>{1});
  names.release("hosted/a");
  EXPECT_EQ(starter.started.size(), 2U);
}

TEST_F(NameDirectoryTest, KeepsTheOrderOfMessagesThatAnActorRefusesAtItsEnd) {
  names.set_ready();
  const actors::ActorRef<Notebook> found{names.ref("hosted/a")};
  for (int i = 1; i <= 3; ++i) {
    EXPECT_EQ(found.tell(Note{i}), Outcome::accepted);
  }
  const auto ended = spawn<Notebook>({}, &notes);
  system.stop(ended);
  run();
  names.bind("hosted/a", ended);
  EXPECT_EQ(starter.started.size(), 2U);
  EXPECT_EQ(found.tell(Note{4}), Outcome::accepted);
  names.release("hosted/a");
  names.bind("hosted/a", spawn<Notebook>({}, &notes));
  run();
  EXPECT_EQ(notes, (std::vector<std::int64_t>{1, 2, 3, 4}));
}

TEST_F(NameDirectoryTest, KnowsTheNamesOfASlot) {
  names.set_ready();
  std::set<std::string> known;
  for (int i = 0; i < 1'000; ++i) {
    known.insert("hosted/" + std::to_string(i));
    (void)names.ref("hosted/" + std::to_string(i));
  }
  for (std::size_t slot = 0; slot < registry::slots_of_a_pattern; ++slot) {
    for (const std::string& name : names.names_in(slot)) {
      EXPECT_EQ(registry::slot_number(registry::slot_of(name, "hosted/*")), slot);
      EXPECT_EQ(known.erase(name), 1U);
    }
  }
  EXPECT_TRUE(known.empty());
}

TEST_F(NameDirectoryTest, EndsMessagesToANameThatRestsAsStopped) {
  names.set_ready();
  EXPECT_EQ(send("hosted/a", 1), Outcome::accepted);
  starter.stopped = "hosted/a";
  names.release("hosted/a");
  EXPECT_EQ(dead(Outcome::stopped), 1U);
  EXPECT_EQ(send("hosted/a", 2), Outcome::stopped);
}

TEST_F(NameDirectoryTest, TakesTheWholeMailboxOfAnEndedActor) {
  names.set_ready();
  names.expect("notes");
  for (std::size_t i = 0; i < NameSink::parked_max; ++i) {
    ASSERT_EQ(send("notes", 2), Outcome::accepted);
  }
  EXPECT_EQ(send("notes", 3), Outcome::mailbox_full);
  EXPECT_EQ(send("notes", 1, NameDirectory::Origin::former_holder), Outcome::accepted);
  names.bind("notes", spawn<Notebook>({.mailbox_messages_max = 20'000}, &notes));
  run();
  EXPECT_EQ(notes.size(), NameSink::parked_max + 1);
  EXPECT_EQ(notes.front(), 1);
}

TEST_F(NameDirectoryTest, ExpiresMessagesOfForgottenNames) {
  names.set_ready();
  names.expect("notes");
  EXPECT_EQ(send("notes", 1), Outcome::accepted);
  advance(NameSink::parked_time_max);
  EXPECT_EQ(dead(Outcome::expired), 1U);
  EXPECT_EQ(send("notes", 2), Outcome::accepted);
  names.release("notes");
  EXPECT_EQ(names.size(), 0U);
  advance(NameSink::parked_time_max);
  EXPECT_EQ(dead(Outcome::no_such_actor), 1U);
}

TEST_F(NameDirectoryTest, ForgetsANameAfterItsLastReference) {
  const auto size_later = [this] {
    for (int second = 0; second < 24; ++second) {
      names.tidy();
    }
    return names.size();
  };
  names.set_ready();
  std::atomic<actors::AnyRef> kept{names.ref("hosted/kept")};
  (void)names.ref("hosted/dropped");
  EXPECT_EQ(size_later(), 1U);
  EXPECT_EQ(kept.load(), names.ref("hosted/kept"));
  kept = actors::AnyRef{};
  EXPECT_EQ(size_later(), 0U);
}

TEST_F(NameDirectoryTest, LeavesReferencesSafeToUseAfterItsEnd) {
  const actors::ActorRef<Notebook> late{NameDirectory{system.core()}.ref("a")};
  const actors::ActorRef<Notebook> copy = late;
  EXPECT_FALSE(copy);
  EXPECT_EQ(copy.tell(Note{}), Outcome::stopped);
  EXPECT_EQ(copy.ask(Note{}).get().error().outcome, Outcome::stopped);
}

}  // namespace
}  // namespace troupe::node
