#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/message/envelope.hpp"
#include "actors/state/stored_value.hpp"
#include "base/bytes.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// What outlives the object of an actor with TROUPE_STATE: the versions of its state, and the
/// messages and replies that wait until these are stored.
///
/// Belongs to the actor's turn. It does not call the store; StateKeeper does.
class ActorState {
 public:
  /// A message or a reply. A control block is a function that runs in its place.
  struct Output {
    AnyRef to;
    Envelope message;
    // See Transaction.
    bool awaits_commit = false;
    bool outlasts_undo = false;
  };
  static constexpr std::size_t bytes_max = detail::stored_bytes_max;
  static constexpr std::size_t held_max = 10'000;

  /// Without a store, the state outlives the actor's restarts only.
  explicit ActorState(base::StateStore* kept_in) : store(kept_in), is_loaded_(kept_in == nullptr) {}

  base::StateStore* const store;
  /// Set when the state has another holder. Nothing is saved any more, and nothing leaves.
  bool is_lost = false;

  /// Begins with what is stored.
  void load(std::uint64_t version);
  [[nodiscard]] bool is_loaded() const { return is_loaded_; }
  void add_version() { ++version_; }
  [[nodiscard]] std::uint64_t version() const { return version_; }

  /// Keeps what the running handler sends.
  void put(Output output) {
    held_.push_back({unsettled, std::move(output)});
    ++fresh_;
  }
  /// For the reply that was put last, if the running handler has sent one.
  void let_reply_outlast_undo() {
    if (fresh_ > 0 && held_.back().output.message->kind == BlockKind::reply) {
      held_.back().output.outlasts_undo = true;
    }
  }
  /// The message of the running handler that has this asker, or null.
  [[nodiscard]] MessageBlock* find_fresh(ReplyAddress asker);
  /// The handler has ended. What it sent waits for the present version.
  void settle();
  /// The store has this version.
  void note_stored(std::uint64_t version) { stored_ = std::max(stored_, version); }
  [[nodiscard]] std::uint64_t stored_version() const { return stored_; }
  /// The version for which the next output waits.
  [[nodiscard]] std::uint64_t next_output_version() const {
    return settled() == 0 ? version_ : held_.front().version;
  }
  /// Takes what may leave next.
  [[nodiscard]] std::optional<Output> take_stored();
  /// Takes what the running handler has sent.
  [[nodiscard]] std::vector<Output> take_fresh();
  /// Takes all that waits, because it can never leave.
  [[nodiscard]] std::vector<Output> take_all();

  [[nodiscard]] bool is_stored() const { return stored_ >= version_ && settled() == 0; }
  [[nodiscard]] bool is_full() const { return settled() >= held_max; }

 private:
  struct Held {
    std::uint64_t version = 0;
    Output output;
  };
  static constexpr std::uint64_t unsettled = ~std::uint64_t{0};

  [[nodiscard]] std::size_t settled() const { return held_.size() - fresh_; }

  bool is_loaded_ = false;
  std::uint32_t fresh_ = 0;  ///< the last so many are of the running handler
  std::uint64_t version_ = 0;
  std::uint64_t stored_ = 0;
  BlockList<Held> held_;  ///< an empty deque would take 600 bytes
};

}  // namespace troupe::actors
