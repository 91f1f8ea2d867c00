#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "actors/state/state_changes.hpp"
#include "base/state_store.hpp"
#include "node/hosting/kinds.hpp"

namespace troupe::node {

/// Loads stored states into objects of a program's classes, as the start of an actor does.
///
/// Of the program's code only constructors, codecs, on_upgrade() and destructors run. Their
/// messages reach nobody, and their children and timers never start. Not thread-safe.
class StateTrial {
 public:
  struct Verdict {
    std::optional<std::string> refusal{};  ///< why the actor would not start
    actors::StateChanges changes{};
  };

  /// `kinds` outlives this object.
  explicit StateTrial(const Kinds& kinds);
  ~StateTrial();
  StateTrial(const StateTrial&) = delete;
  StateTrial& operator=(const StateTrial&) = delete;

  /// The kind has a state. Of the entries, only those of maps are needed.
  [[nodiscard]] Verdict run(const Kind& kind, const std::string& name,
                            base::StateStore::State state);

 private:
  class Sandbox;

  const Kinds& kinds_;
  std::unique_ptr<Sandbox> sandbox_;
  std::size_t sandbox_bytes_ = 0;  ///< an estimate of what it may hold
};

}  // namespace troupe::node
