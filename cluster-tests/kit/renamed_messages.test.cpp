// A program renames its messages, and another has two messages of one name.

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "node/testing/cluster.hpp"

namespace troupe::renames {
namespace {

using namespace std::chrono_literals;
using actors::Protocol;
using Notes = std::vector<std::string>;

struct Withdraw {
  using Reply = int;
  int id = 0;
  static constexpr auto once = &Withdraw::id;
  TROUPE_MESSAGE(Withdraw, id)
};
struct Debit {
  using Reply = int;
  int id = 0;
  static constexpr auto once = &Debit::id;
  static constexpr std::array former_names{"Withdraw"};
  TROUPE_MESSAGE(Debit, id)
};
struct UndeclaredDebit {
  using Reply = int;
  int id = 0;
  static constexpr auto once = &UndeclaredDebit::id;
  TROUPE_MESSAGE(UndeclaredDebit, id)
};
struct Close {
  std::string why;
  TROUPE_MESSAGE(Close, why)
};
struct EndBidding {
  std::string why;
  static constexpr std::array former_names{"Close"};
  TROUPE_MESSAGE(EndBidding, why)
};
struct Plan {
  std::string key;
  std::string why;  ///< empty cancels it
  TROUPE_MESSAGE(Plan, key, why)
};
struct Announce {
  std::string why;
  TROUPE_MESSAGE(Announce, why)
};
struct GetNotes {
  using Reply = Notes;
  TROUPE_MESSAGE(GetNotes)
};

template <class Take, class End>
class Lot : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Take, End, Plan, Announce, GetNotes>;
  void on_start() override { subscribe<End>("ends"); }
  int on(const Take& /*unused*/) { return ++taken_; }
  void on(const End& m) { notes_.push_back(m.why); }
  void on(const Plan& m) {
    m.why.empty() ? cancel_reminder<End>(m.key) : remind(1h, End{m.why}, m.key);
  }
  void on(const Announce& m) { (void)publish("ends", End{m.why}); }
  [[nodiscard]] Notes on(const GetNotes& /*unused*/) const { return notes_; }

 private:
  int taken_ = 0;
  Notes notes_;
  TROUPE_STATE(taken_, notes_)
};

template <class Take, class End>
void host_lots(node::Node& node) {
  node.host<Lot<Take, End>>("lot/*");
}

template <class M>
auto ask(testing::Cluster& cluster, const M& message, const std::string& name = "lot/1") {
  return cluster.ask(cluster.find<Protocol<M>>(name), message, 60s);
}

TEST(RenamedMessages, KeepTheirAnswersInBothDirections) {
  testing::Cluster cluster{1, host_lots<Withdraw, Close>};
  EXPECT_EQ(ask(cluster, Withdraw{7}).value(), 1);
  cluster.roll(host_lots<Debit, EndBidding>);
  EXPECT_EQ(ask(cluster, Debit{7}).value(), 1);
  EXPECT_EQ(ask(cluster, Debit{8}).value(), 2);
  EXPECT_EQ(ask(cluster, Withdraw{8}).value(), 2) << "an old client";
  cluster.roll(host_lots<Withdraw, Close>);
  EXPECT_EQ(ask(cluster, Withdraw{8}).value(), 2);
}

TEST(RenamedMessages, DoNotRunAgainIfTheRenameIsNotDeclared) {
  testing::Cluster cluster{1, host_lots<Withdraw, Close>};
  EXPECT_EQ(ask(cluster, Withdraw{7}).value(), 1);
  cluster.roll(host_lots<UndeclaredDebit, Close>);
  const std::string why = ask(cluster, UndeclaredDebit{7}).error().reason;
  EXPECT_NE(why.find(R"(former_names[] = {"Withdraw"})"), std::string::npos) << why;
  EXPECT_EQ(ask(cluster, UndeclaredDebit{8}).value(), 2);
}

TEST(RenamedMessages, RunReplaceAndCancelTheRemindersOfTheirFormerName) {
  testing::Cluster cluster{1, host_lots<Withdraw, Close>};
  for (const char* key : {"kept", "replaced", "cancelled"}) {
    ASSERT_TRUE(ask(cluster, Plan{key, key}).ok());
  }
  cluster.roll(host_lots<Debit, EndBidding>);
  ASSERT_TRUE(ask(cluster, Plan{"replaced", "anew"}).ok());
  ASSERT_TRUE(ask(cluster, Plan{"cancelled", ""}).ok());
  cluster.advance(2h);
  EXPECT_EQ(ask(cluster, GetNotes{}).value(), (Notes{"kept", "anew"}));
}

TEST(RenamedMessages, HaveRemindersThatTheOldProgramReplaces) {
  testing::Cluster cluster{1, host_lots<Debit, EndBidding>};
  ASSERT_TRUE(ask(cluster, Plan{"end", "new"}).ok());
  cluster.roll(host_lots<Withdraw, Close>);
  ASSERT_TRUE(ask(cluster, Plan{"end", "old"}).ok());
  cluster.roll(host_lots<Debit, EndBidding>);
  cluster.advance(2h);
  EXPECT_EQ(ask(cluster, GetNotes{}).value(), Notes{"old"});
}

class Till : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Withdraw, UndeclaredDebit>;
  int on(const Withdraw& /*unused*/) { return ++taken_; }
  int on(const UndeclaredDebit& /*unused*/) { return ++taken_; }

 private:
  int taken_ = 0;
  TROUPE_STATE(taken_)
};

TEST(DroppedMessages, DoNotHideTheAnswerOfAnotherOneWithTheSameId) {
  testing::Cluster cluster{1, [](node::Node& node) { node.host<Till>("lot/*"); }};
  EXPECT_EQ(ask(cluster, Withdraw{7}).value(), 1);
  EXPECT_EQ(ask(cluster, UndeclaredDebit{7}).value(), 2);
  cluster.roll(host_lots<Withdraw, Close>);
  EXPECT_EQ(ask(cluster, Withdraw{7}).value(), 1);
}

TEST(RenamedMessages, ReachSubscribersUnderBothNames) {
  testing::Cluster cluster{1, [](node::Node& node) {
                             host_lots<Debit, EndBidding>(node);
                             node.host<Lot<Withdraw, Close>>("old/*");
                           }};
  ASSERT_TRUE(ask(cluster, GetNotes{}).ok());
  ASSERT_TRUE(ask(cluster, Announce{"old"}, "old/1").ok());
  cluster.run_for(1s);
  ASSERT_TRUE(ask(cluster, Announce{"new"}).ok());
  cluster.run_for(1s);
  EXPECT_EQ(ask(cluster, GetNotes{}).value(), (Notes{"old", "new"}));
}

namespace users {
struct Created {
  std::string why;
  TROUPE_MESSAGE(Created, why)
};
}  // namespace users
namespace orders {
struct Created {
  std::string why;
  TROUPE_MESSAGE(Created, why)
};
}  // namespace orders

TEST(NamesakesOnATopic, ReachOnlyTheSubscribersOfTheirOwnType) {
  testing::Cluster cluster{1, [](node::Node& node) {
                             host_lots<Withdraw, orders::Created>(node);
                             node.host<Lot<Withdraw, users::Created>>("user/*");
                           }};
  const Notes names{"lot/1", "lot/2", "lot/3", "user/1", "user/2", "user/3"};
  for (const std::string& name : names) {
    ASSERT_TRUE(ask(cluster, GetNotes{}, name).ok());
  }
  ASSERT_TRUE(ask(cluster, Announce{"lot"}).ok());
  ASSERT_TRUE(ask(cluster, Announce{"user"}, "user/1").ok());
  cluster.run_for(1s);
  for (const std::string& name : names) {
    EXPECT_EQ(ask(cluster, GetNotes{}, name).value(), Notes{name.substr(0, name.find('/'))});
  }
}

template <class What>
struct Reserve {
  What what{};
  TROUPE_MESSAGE(Reserve, what)
};

struct ReserveSeat {
  bool has_window = false;
  TROUPE_MESSAGE(Reserve, has_window)
};

class Stock : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Reserve<int>>;
  void on(const Reserve<int>& /*unused*/) { throw actors::Refusal{"sold out"}; }

 private:
  int left_ = 0;
  TROUPE_STATE(left_)
};

class Saga : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Announce, GetNotes>;
  void on(const Announce& /*unused*/) { deliver(find<Stock>("stock/1"), Reserve<int>{7}); }
  void on(const actors::Undelivered& back) {
    const auto text = back.message<Reserve<std::string>>();
    EXPECT_FALSE(back.message<ReserveSeat>().ok());
    notes_.push_back(text.ok() ? "a text"
                               : std::to_string(back.message<Reserve<int>>().value().what));
  }
  [[nodiscard]] Notes on(const GetNotes& /*unused*/) const { return notes_; }

 private:
  Notes notes_;
  TROUPE_STATE(notes_)
};

TEST(NamesakesThatComeBack, AreNoMessageOfTheOtherType) {
  testing::Cluster cluster{1, [](node::Node& node) {
                             node.host<Saga>("lot/*");
                             node.host<Stock>("stock/*");
                           }};
  ASSERT_TRUE(ask(cluster, Announce{}).ok());
  cluster.run_for(5s);
  EXPECT_EQ(ask(cluster, GetNotes{}).value(), Notes{"7"});
}

}  // namespace
}  // namespace troupe::renames
