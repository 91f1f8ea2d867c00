#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/behaviour.hpp"
#include "actors/patterns/reply_stream.hpp"

// An actor that runs the functions of a scenario. All simulated nodes share one process, so a
// message carries the number of its function.

namespace troupe::places {

class Puppet;
using Step = std::function<void(Puppet&)>;
using CoStep = std::function<actors::Task<>(Puppet&)>;

/// What the puppets of one run do, and what they have seen.
struct Script {
  void note(std::string_view word) { (seen += seen.empty() ? "" : " ") += word; }

  std::string seen;
  std::deque<Step> steps;
  std::deque<CoStep> co_steps;
  Step on_start;
  Step on_stop;
  std::function<void(Puppet&, const actors::Terminated&)> on_terminated;
  std::function<void(const actors::AnyRef& from)> on_replied;
};

struct Do {
  std::size_t step = 0;
  actors::AnyRef ref{};  ///< becomes Puppet::given
  TROUPE_MESSAGE(Do, step, ref)
};
struct DoJob {
  static constexpr bool idempotent = true;
  std::size_t step = 0;
  TROUPE_MESSAGE(DoJob, step)
};
struct DoAwaiting {
  std::size_t step = 0;
  actors::AnyRef ref{};
  TROUPE_MESSAGE(DoAwaiting, step, ref)
};
/// Its step answers through Puppet::asker.
struct DoLate {
  std::size_t step = 0;
  TROUPE_MESSAGE(DoLate, step)
};
struct Say {
  std::string word;
  TROUPE_MESSAGE(Say, word)
};
struct Shout {
  std::string word;
  TROUPE_MESSAGE(Shout, word)
};
/// Stashed until the puppet is open.
struct Knock {
  static constexpr bool idempotent = true;
  using Reply = int;
  std::string word;
  TROUPE_MESSAGE(Knock, word)
};
/// The reply is `ref`, or else self().
struct Reflect {
  using Reply = actors::AnyRef;
  actors::AnyRef ref{};
  TROUPE_MESSAGE(Reflect, ref)
};
/// Streams the numbers from 1 to `last`.
struct CountUp {
  using Reply = actors::Stream<int>;
  int last = 0;
  bool throws = false;
  TROUPE_MESSAGE(CountUp, last, throws)
};

using PuppetProtocol =
    actors::Protocol<Do, DoJob, DoAwaiting, DoLate, Say, Shout, Knock, Reflect, CountUp>;
using Ref = actors::ActorRef<PuppetProtocol>;

class Puppet : public actors::Actor {
 public:
  using Protocol = PuppetProtocol;
  Puppet(Script* script, std::string its_tag) : tag(std::move(its_tag)), script_(*script) {}

  using Actor::after, Actor::every, Actor::cancel, Actor::delay, Actor::set_receive_timeout;
  using Actor::become, Actor::set_stash_max, Actor::unstash_all, Actor::subscribe, Actor::publish;
  using Actor::deliver, Actor::remind, Actor::cancel_reminder, Actor::pipe, Actor::system;
  using Actor::self, Actor::name, Actor::find, Actor::start, Actor::stop, Actor::spawn;
  using Actor::watch, Actor::unwatch;

  void note(std::string_view word) { script_.note(word); }
  Ref child(std::string its_tag, actors::SpawnOptions options = {}) {
    return spawn<Puppet>(std::move(options), &script_, std::move(its_tag)).value();
  }

  void on_start() override { run_hook(script_.on_start); }
  void on_stop(actors::ExitReason /*reason*/) override { run_hook(script_.on_stop); }
  void on(const Do& m) {
    given = Ref{m.ref};
    script_.steps.at(m.step)(*this);
  }
  void on(const DoJob& m) { script_.steps.at(m.step)(*this); }
  actors::Task<> on(const DoAwaiting& m) {
    given = Ref{m.ref};
    return script_.co_steps.at(m.step)(*this);
  }
  void on(const DoLate& m, actors::ReplyTo<void> reply) {
    asker = std::move(reply);
    script_.steps.at(m.step)(*this);
  }
  void on(const Say& m) { note(m.word); }
  void on(const Shout& m) { note(m.word); }
  int on(const Knock& m) {
    if (!is_open) {
      (void)stash(m);
      return 0;
    }
    if (m.word == "throw") {
      throw std::runtime_error{"a bad knock"};
    }
    note(m.word);
    return ++count;
  }
  actors::AnyRef on(const Reflect& m) { return m.ref ? m.ref : self(); }
  actors::Task<> on(CountUp m, actors::StreamWriter<int> to) {
    for (int number = 1; number <= m.last; ++number) {
      const base::Outcome outcome = co_await to.write(number);
      if (outcome != base::Outcome::accepted) {
        note("unread");
        co_return;
      }
    }
    if (m.throws) {
      throw std::runtime_error{"a bad stream"};
    }
    to.finish();
  }

  void on(const actors::Terminated& notice) {
    if (script_.on_terminated) {
      script_.on_terminated(*this, notice);
    } else {
      note("end:" + std::string{to_string(notice.reason)});
    }
  }
  void on(const actors::ReceiveTimeout& /*notice*/) { note("idle"); }
  void on(const actors::Undelivered& /*notice*/) { note("undelivered"); }
  void on(const actors::Replied<DoJob>& notice) {
    if (script_.on_replied) {
      script_.on_replied(notice.from);
    }
  }

  const std::string tag;
  Ref given;
  Ref kept;
  int count = 0;
  bool is_open = false;
  std::uint64_t timer = 0;
  actors::ReplyTo<void> asker;

 private:
  void run_hook(const Step& hook) {
    if (hook) {
      hook(*this);
    }
  }

  Script& script_;
};

class StoredPuppet : public Puppet {
 public:
  using Puppet::Puppet;
  TROUPE_STATE(count, kept)
};

/// Says each word with a mark.
struct Masked : actors::Behaviour<Puppet> {
  using Protocol = actors::Protocol<Say>;
  using Behaviour::Behaviour;
  void on(const Say& m) { actor().note("masked:" + m.word); }
};

// Steps that many scenarios use.
inline void nothing(Puppet& /*puppet*/) {}
inline void quit(Puppet& puppet) {
  puppet.stop();
}
inline void crash(Puppet& /*puppet*/) {
  throw std::runtime_error{"a bad message"};
}
inline void open_up(Puppet& puppet) {
  puppet.is_open = true;
  puppet.unstash_all();
}

}  // namespace troupe::places
