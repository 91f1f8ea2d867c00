#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "actors/message/readable_types.hpp"
#include "actors/state/state_changes.hpp"
#include "base/state_store.hpp"
#include "node/hosting/kinds.hpp"

namespace troupe::node {

/// Whether its actors have states in the store. `kind` may be null.
[[nodiscard]] inline bool has_stored_actors(const Kind* kind) {
  return kind != nullptr && kind->type->state != nullptr && kind->options.workers == 0;
}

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
  /// Decodes a stored message or reply, as is done for its handler.
  [[nodiscard]] base::Result<void> read(const actors::detail::Decoder& decoder,
                                        base::ByteView body);

 private:
  class Sandbox;

  /// `bytes` is an estimate of what the caller leaves there.
  Sandbox& sandbox_for(std::size_t bytes);

  const Kinds& kinds_;
  std::unique_ptr<Sandbox> sandbox_;
  std::size_t sandbox_bytes_ = 0;  ///< an estimate of what it may hold
};

}  // namespace troupe::node
