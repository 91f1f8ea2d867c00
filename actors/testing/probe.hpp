#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "actors/actor.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::testing {

/// An actor that keeps every message for the test. The test takes the messages one by one, in the
/// order of their arrival.
///
/// It also takes the messages of Actor::deliver(). reply() causes Replied at their sender, and
/// refuse() Undelivered. Until then the sender waits. The next expect() counts the last message as
/// handled, unless its sender may need a value. An idempotent message comes as a job, unless the
/// sender knows the probe as a class with state.
///
/// Not thread-safe: used by the test's thread, and only while the TestSystem lives. Copies are the
/// same probe. A failed expectation throws Failure.
class Probe {
 public:
  explicit Probe(TestSystem& system, std::string name = "probe");

  /// A reference that looks like one to an A. Give it to the actors under test.
  template <class A>
  [[nodiscard]] actors::ActorRef<A> as() const {
    return actors::ActorRef<A>{named_};
  }
  [[nodiscard]] const actors::AnyRef& ref() const { return ref_; }

  /// Returns the next message, which must be an M. Runs the actors first. If no message has come,
  /// advances the clock from timer to timer, by `within` at most.
  template <base::Message M>
  M expect(base::WaitTime within = std::chrono::seconds{3}) {
    actors::Envelope envelope =
        next(M::troupe_message_name(), !std::is_void_v<actors::ReplyOf<M>>, within);
    if (envelope->type == &actors::message_type<M>) {
      return std::move(envelope->as<M>());
    }
    base::Bytes encoded;
    actors::encode_body(*envelope, encoded, true);
    auto decoded = base::from_any_version<M>(encoded, system_->system().core().resolver());
    if (!decoded.ok()) {
      system_->fail("the message cannot be decoded: " + decoded.error().text());
    }
    return std::move(decoded).value();
  }
  /// Expects that no message comes, even if the clock advances by `within`.
  void expect_none(base::Duration within = base::Duration{0});

  /// Answers the last expected message, which must be an ask, a delivery or a job.
  template <class R>
  void reply(R value) {
    answer(actors::Envelope::of(actors::BlockKind::reply, actors::message_type<R>, std::move(value)));
  }
  /// The same for a message without Reply.
  void reply() { reply(actors::Done{}); }
  void refuse(std::string reason);
  /// The sender of the last expected message; 0 if it was not an actor, or the message was a job.
  [[nodiscard]] base::ActorId sender() const;

  /// Gets the messages M of a topic from now on.
  template <base::Message M>
  void subscribe(const std::string& topic) {
    subscribe_any(topic, actors::message_type<M>.id);
  }

  /// Watches an actor; see expect_terminated().
  void watch(const actors::AnyRef& actor);
  /// Returns the next Terminated, which must be that of `actor`.
  actors::Terminated expect_terminated(const actors::AnyRef& actor,
                                       base::WaitTime within = std::chrono::seconds{3});

  [[nodiscard]] std::size_t queued() const;

 private:
  class Recorder;
  class Inbox;
  void subscribe_any(const std::string& topic, std::uint32_t type);
  [[nodiscard]] actors::Envelope next(std::string_view type, bool has_reply, base::Duration within);
  void answer(actors::Envelope reply);

  TestSystem* system_;
  std::string name_;
  /// Shared with the probe's actor.
  std::shared_ptr<Inbox> inbox_;
  actors::AnyRef ref_;
  actors::AnyRef named_;  ///< the same, as find() returns it
};

}  // namespace troupe::testing
