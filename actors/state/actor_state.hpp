#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/message/envelope.hpp"
#include "actors/state/state_fields.hpp"
#include "base/bytes.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// What outlives the object of an actor with TROUPE_STATE: the last good values of its fields, and
/// the messages and replies that wait until these are stored.
///
/// Belongs to the actor's turn. It does not call the store; the cell does.
class ActorState {
 public:
  /// A message or a reply. A Control::call is a function that runs in its place.
  struct Output {
    AnyRef to;
    Envelope message;
  };
  static constexpr std::size_t bytes_max = std::size_t{1} << 20U;
  static constexpr std::size_t held_max = 10'000;

  /// Without a store, the state outlives the actor's restarts only.
  ActorState(const StateFields& fields, base::StateStore* kept_in, std::uint64_t epoch_of_holder)
      : store(kept_in), epoch(epoch_of_holder), fields_(fields), is_loaded_(kept_in == nullptr) {}

  base::StateStore* const store;
  const std::uint64_t epoch;
  /// Set when the state has another holder. Nothing is saved any more, and nothing leaves.
  bool is_lost = false;

  /// Begins with what is stored.
  void load(base::StateStore::State stored);
  [[nodiscard]] bool is_loaded() const { return is_loaded_; }
  /// Gives the last good values to a new object. Throws std::runtime_error if a field does not fit.
  /// `context` resolves references to actors.
  void restore(Actor& actor, const void* context);
  /// Gives the present object the values that bytes() has, or once had.
  void roll_back(Actor& actor, base::Bytes fields, const void* context);
  /// Compares the fields with their last good values. If they differ, they become the next version.
  /// Throws std::length_error if they take more than bytes_max.
  [[nodiscard]] bool note_changes(const Actor& actor);
  /// Makes a next version with the same fields, because of what is stored beside them.
  void add_version() { ++version_; }
  /// The running handler is constant: note_changes() need not compare.
  void skip_comparison() { is_unchanged_ = true; }
  [[nodiscard]] std::uint64_t version() const { return version_; }
  [[nodiscard]] const base::Bytes& bytes() const { return good_; }

  /// Keeps what the running handler sends.
  void put(Output output) { fresh_.push_back(std::move(output)); }
  /// The handler has ended. What it sent waits for the present version.
  void settle();
  /// The store has this version.
  void note_stored(std::uint64_t version) { stored_ = std::max(stored_, version); }
  [[nodiscard]] std::uint64_t stored_version() const { return stored_; }
  /// The version for which the next output waits.
  [[nodiscard]] std::uint64_t next_output_version() const {
    return held_.empty() ? version_ : held_.front().version;
  }
  /// Takes what may leave next.
  [[nodiscard]] std::optional<Output> take_stored();
  /// Takes what the running handler has sent.
  [[nodiscard]] std::vector<Output> take_fresh() { return std::exchange(fresh_, {}); }
  /// Takes all that waits, because it can never leave.
  [[nodiscard]] std::vector<Output> take_all();

  [[nodiscard]] bool is_stored() const { return stored_ >= version_ && held_.empty(); }
  [[nodiscard]] bool is_full() const { return held_.size() >= held_max; }

 private:
  struct Held {
    std::uint64_t version = 0;
    Output output;
  };
  void decode(Actor& actor, base::ByteView all, const void* context);
  void encode(const Actor& actor, base::Bytes& out) const;

  const StateFields& fields_;
  bool is_loaded_ = false;
  bool is_unchanged_ = false;
  std::uint64_t version_ = 0;  ///< of good_
  std::uint64_t stored_ = 0;
  base::Bytes good_;
  base::Bytes next_;
  /// Stored fields that the class does not have, as a newer or an older one wrote them.
  base::Bytes unknown_;
  std::uint32_t unknown_count_ = 0;
  std::vector<Output> fresh_;
  std::deque<Held> held_;
};

}  // namespace troupe::actors
