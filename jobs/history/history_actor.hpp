#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/actor.hpp"
#include "actors/actor_system.hpp"
#include "actors/state/failure_note.hpp"
#include "actors/state/stored_map.hpp"

namespace troupe::node {

/// The reminder of a history: some of its notes have expired.
struct TidyHistory {
  TROUPE_MESSAGE(TidyHistory)
};

/// The actor "system/history/POOL". It keeps the last notes of each FailureNote::Shelf until they
/// expire. Each note is one of its DeferredValues, so only their ids are in memory.
class HistoryActor final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<actors::KeepFailureNotes, TidyHistory>;
  using Shelf = actors::FailureNote::Shelf;
  static constexpr bool restores_on_start = true;

  struct Place {
    Shelf shelf = Shelf::failed_jobs;
    std::string order{};  ///< sorts the notes of all shelves and pools, the latest first
    std::int64_t expires_ms = 0;
    TROUPE_MESSAGE(Place, shelf, order, expires_ms)

    /// Of the note's value.
    [[nodiscard]] std::string key() const { return folder_of(shelf) + '/' + order; }
  };
  struct ShelfState {
    std::uint64_t notes = 0;
    std::int64_t dropped_ms = 0;  ///< the end of the latest note for which it had no room
    TROUPE_MESSAGE(ShelfState, notes, dropped_ms)
  };
  /// The stored fields that views need.
  struct Fields {
    std::vector<ShelfState> shelves{};
    TROUPE_MESSAGE(Fields, shelves)
  };

  [[nodiscard]] static std::string folder_of(Shelf shelf);
  /// Place::order. It is a part of a stored key, so it never changes.
  [[nodiscard]] static std::string order_of(const actors::FailureNote& note);
  /// The key of the entry that has the Place of a job of deliver().
  [[nodiscard]] static std::string entry_of_job(std::string_view id);

  void on_start() override;
  void on(const actors::KeepFailureNotes& m);
  void on(const TidyHistory& /*unused*/);

 private:
  void keep(const actors::FailureNote& note);
  void remove(std::string id);
  void tidy_by(std::int64_t time_ms);

  actors::StoredMap<std::string, Place> places_;  ///< by "j" or "b", and the id
  std::vector<ShelfState> shelves_ = std::vector<ShelfState>(actors::FailureNote::shelves);
  std::int64_t tidy_ms_ = 0;
  TROUPE_STATE(places_, shelves_, tidy_ms_)

  /// For each shelf, the keys of places_ by their order.
  std::array<std::map<std::string, std::string>, actors::FailureNote::shelves> ordered_;
};

}  // namespace troupe::node

// Its dispatch is compiled once, beside its handlers.
extern template const troupe::actors::ActorType&
troupe::actors::actor_type<troupe::node::HistoryActor>();
