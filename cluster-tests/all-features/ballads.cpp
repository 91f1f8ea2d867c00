#include "cluster-tests/all-features/ballads.hpp"

#include <chrono>
#include <map>

#include "actors/patterns/reply_stream.hpp"
#include "cluster-tests/all-features/application.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

constexpr Id verses_of_a_ballad = 12;

struct Verse {
  Id singer = 0;
  Id number = 0;
  TROUPE_MESSAGE(Verse, singer, number)
};
struct Recite {
  using Reply = actors::Stream<Id>;
  TROUPE_MESSAGE(Recite)
};

class Laggard final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Verse, actors::Missed>;
  static constexpr bool restores_on_start = true;
  explicit Laggard(History* history) : history_(*history) {}

  void on_start() override { subscribe<Verse>("verses"); }
  actors::Task<> on(Verse m) {
    const Id last = std::exchange(last_[m.singer], m.number);
    if (last != 0 && m.number != last + 1) {
      history_.add({"silent_gap", m.number, 1, name(), std::to_string(last)});
    }
    co_await delay(200ms);
  }
  void on(const actors::Missed& /*unused*/) { last_.clear(); }

 private:
  History& history_;
  std::map<Id, Id> last_;
  TROUPE_STATE(last_)
};

class Bard final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Recite>;
  actors::Task<> on(Recite /*unused*/, actors::StreamWriter<Id> out) {
    for (Id verse = 1; verse <= verses_of_a_ballad; ++verse) {
      const base::Outcome outcome = co_await out.write(verse);
      if (outcome != base::Outcome::accepted) {
        co_return;
      }
    }
    out.finish();
    if (++ballads_ % 2 == 0) {
      erase_state();
    }
  }

 private:
  int ballads_ = 0;
  TROUPE_STATE(ballads_)
};

class Minstrel final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  Minstrel(node::Node* node, History* history, Id number)
      : node_(*node), history_(*history), verse_{number, 1} {}

  void on_start() override { every(2s, Tick{}); }
  actors::Task<> on(Tick /*unused*/) {
    if (history_.phase() != Phase::load || history_.is_in_long_outage || !node_.is_ready()) {
      co_return;
    }
    if (verse_.number == 1) {
      start<Laggard>("laggard", verse_.singer % 2);
      const auto overflow = static_cast<actors::Overflow>(verse_.singer % 3);
      (void)spawn<Laggard>({.mailbox_messages_max = 3, .overflow = overflow}, &history_).value();
    }
    for (int i = 0; i < 5; ++i) {
      const base::Outcome outcome = co_await publish("verses", verse_, 1s);
      verse_.number += outcome == base::Outcome::accepted ? 1 : 0;
    }
    co_await hear_ballad();
  }

 private:
  actors::Task<> hear_ballad() {
    const auto bard = find<Bard>("bard", verse_.singer);
    const auto opened = co_await bard.ask<Recite>();
    if (!opened.ok()) {
      co_return;
    }
    actors::StreamReader<Id> ballad{opened.value(), {.window = 4}};
    for (Id expected = 1; expected <= verses_of_a_ballad + 1; ++expected) {
      const auto verse = co_await ballad.next();
      if (!verse.ok()) {
        co_return;
      }
      if (verse.value().value_or(verses_of_a_ballad + 1) != expected) {
        history_.add({"wrong", expected, 1, "minstrel", "a broken stream looks whole"});
      }
      co_await delay(100ms);
    }
    history_.add({"ballad_heard"});
  }

  node::Node& node_;
  History& history_;
  Verse verse_;
};

}  // namespace

void host_ballads(node::Node& node, History& history) {
  node.host<Laggard>("laggard/*", {.mailbox_messages_max = 3}, &history);
  node.host<Bard>("bard/*", {.idle = 200ms});
}

void spawn_minstrel(node::Node& node, History& history, Id number) {
  (void)node.system().spawn<Minstrel>({}, &node, &history, number).value();
}

}  // namespace troupe::all_features
