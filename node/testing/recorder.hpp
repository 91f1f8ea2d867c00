#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "actors/activation.hpp"
#include "actors/system/handler_scope.hpp"
#include "base/clock.hpp"
#include "base/log_tap.hpp"
#include "node/testing/world.hpp"

namespace troupe::harness {

/// A handler of the user's that has just run.
struct HandlerRun {
  std::string node;
  std::string actor;
  std::string_view kind;
  std::string message;  ///< or a notice; empty for on_start(), and for what that has begun

  [[nodiscard]] std::string text() const;
};

/// Keeps the last faults, handlers, exceptions and log lines of a World, to explain a failed test.
/// It changes no run. Not thread-safe.
class Recorder final : private actors::HandlerScope::Tap, private base::LogTap {
 public:
  /// While it exists, the recorder hears what this thread does.
  class Listening {
   public:
    explicit Listening(Recorder& recorder);
    ~Listening();
    Listening(const Listening&) = delete;
    Listening& operator=(const Listening&) = delete;

   private:
    actors::HandlerScope::Tap* const handlers_before_;
    base::LogTap* const log_before_;
  };

  explicit Recorder(const World& world) : world_(world) {}

  std::function<void(const HandlerRun&)> on_handler;

  void note_fault(const std::string& node, std::string_view text);
  /// The clock has jumped. What the nodes now say about their standstill explains nothing.
  void note_jump();
  /// The handler whose exception now crashes the actor. Empty for an actor of Troupe's own.
  [[nodiscard]] std::optional<HandlerRun> thrower(actors::Activation actor) const;
  /// About one screen.
  [[nodiscard]] std::string report() const;

 private:
  /// The last lines of one sort. A line that repeats takes one place.
  class Section {
   public:
    Section(std::string_view title, std::size_t lines_max) : title_(title), lines_max_(lines_max) {}
    /// Replaces an earlier line with the same `pattern`, unless that is empty.
    void add(base::TimePoint time, const std::string& node, std::string_view text,
             std::string pattern = {});
    [[nodiscard]] std::string text() const;

   private:
    struct Line {
      base::TimePoint time;
      std::string node;
      std::string text;
      std::string pattern;
      std::uint64_t times = 1;
    };

    std::string_view title_;
    std::size_t lines_max_;
    std::uint64_t count_ = 0;
    std::deque<Line> lines_;
  };

  void on_handled(actors::Activation actor, std::string_view message) override;
  void on_exception(actors::Activation actor, std::string_view text) override;
  void on_log(base::LogLevel level, std::string_view part, std::string_view text) override;

  const World& world_;
  base::TimePoint ignores_nodes_until_{};
  actors::Activation last_actor_;
  std::string last_message_;
  Section faults_{"faults", 9};
  Section handlers_{"handlers", 8};
  Section exceptions_{"exceptions", 3};
  Section own_log_{"the program's log", 5};
  Section warnings_{"warnings about actors", 4};
  Section node_log_{"warnings of the nodes", 3};
};

}  // namespace troupe::harness
