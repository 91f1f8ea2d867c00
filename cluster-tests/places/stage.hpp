#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster-tests/places/differences.hpp"
#include "cluster-tests/places/puppet.hpp"
#include "node/testing/world.hpp"

namespace troupe::places {

/// A set of places for the other actor of a scenario. Each kind has a bit for the observer's node,
/// and one for another node.
using Places = std::uint32_t;
inline constexpr Places spawned = 0x3;
inline constexpr Places singleton = 0xC;
inline constexpr Places awake = 0x30;  ///< of a pattern, and stored, as are the next two
inline constexpr Places asleep = 0xC0;
inline constexpr Places moving = 0x300;  ///< it has just ended on a third node, which drains
inline constexpr Places pool = 0xC00;    ///< of one worker
inline constexpr Places crowd = 0x3000;  ///< a pool of three workers on each of both nodes
inline constexpr Places here = 0x1555;
inline constexpr Places there = 0x2AAA;
inline constexpr Places stored = awake | asleep | moving;
inline constexpr Places named = singleton | stored;
inline constexpr Places actor = spawned | named;
/// Where one object handles all messages.
inline constexpr Places anywhere = actor | pool;

/// One run of a scenario: a simulated cluster, the observers on n1, and the other actor.
class Stage : public Script {
 public:
  /// An actor of a pattern sleeps after this time.
  static constexpr base::Duration idle = std::chrono::seconds{2};

  Stage(std::uint64_t seed, Places place, const actors::SpawnOptions& options);
  ~Stage();

  // Messages.
  [[nodiscard]] Do step(Step function, const actors::AnyRef& given = {});
  [[nodiscard]] DoJob job(Step function) { return {step(std::move(function)).step}; }
  [[nodiscard]] DoLate late(Step function) { return {step(std::move(function)).step}; }
  [[nodiscard]] DoAwaiting awaiting(CoStep function, const actors::AnyRef& given = {});
  [[nodiscard]] DoAwaiting nap(base::Duration time);
  /// A step that notes a word.
  [[nodiscard]] Step saying(std::string word);

  /// Notes the outcome unless it is `accepted`.
  template <class M>
  void tell(const Ref& to, M message) {
    if (const base::Outcome outcome = to.tell(std::move(message));
        outcome != base::Outcome::accepted) {
      note(to_string(outcome));
    }
  }
  /// Runs a step to its end. Notes an error.
  void in(const Ref& puppet, Step function, const actors::AnyRef& given = {});
  /// Runs until the ask ends, and notes how.
  template <class T>
  void note_end(actors::Ask<T> ask) {
    const auto result = world.finish(std::move(ask));
    note(result.ok() ? "ok" : text_of(result.error()));
  }
  void note_if(bool is_true) { note(is_true ? "yes" : "no"); }
  /// The state that `troupe why` gives the other actor.
  void note_why();

  void run(base::Duration time = std::chrono::milliseconds{100}) { world.run_for(time); }
  void let_sleep() { run(idle + std::chrono::seconds{1}); }
  [[nodiscard]] Ref find(const std::string& name, const std::string& node = "n1");
  [[nodiscard]] Ref self_of(const Ref& puppet);
  /// Starts a further node that hosts the other actor, and lets its present node drain.
  void begin_move();
  [[nodiscard]] static std::string text_of(const actors::AskError& error);

  harness::World world;
  Ref observer;
  Ref stored_observer;
  Ref other;
  std::string other_name;  ///< empty if it is spawned
  const std::string other_node;
  // For the scenario.
  Ref ref;
  int number = 0;

 private:
  void host(node::Node& node, actors::SpawnOptions options);
  void spawn_other(const actors::SpawnOptions& options);
  void find_moving_other();
  void find_crowd();

  const Places place_;
};

/// What a scenario observes at some places instead, or at all of them against the expectation of a
/// user of Akka or Erlang.
struct Exception {
  Places places = 0;
  std::string_view seen;
  Difference why;
};

struct Row {
  std::string_view seen;
  Places places = anywhere;
  std::vector<Exception> but{};
  actors::SpawnOptions options{};  ///< of the other actor
};

/// Runs the scenario at each place, and fails the test unless it observes what the row says.
void check(const Row& row, const std::function<void(Stage&)>& scenario);

}  // namespace troupe::places
