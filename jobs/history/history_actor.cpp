#include "jobs/history/history_actor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "actors/durable/deferred_values.hpp"
#include "actors/tagged_outbox.hpp"

namespace troupe::node {

namespace {

constexpr std::int64_t latest_note_ms = 9'999'999'999'999;
/// Notes expire in groups, so that a history wakes at most once in this time for them.
constexpr std::int64_t tidy_step_ms = 3'600'000;

std::size_t number_of(HistoryActor::Shelf shelf) {
  return static_cast<std::size_t>(shelf);
}

}  // namespace

std::string HistoryActor::order_of(const actors::FailureNote& note) {
  return fmt::format("{:013}-{:016x}",
                     latest_note_ms - std::clamp<std::int64_t>(note.ended_ms, 0, latest_note_ms),
                     base::fnv1a_64(note.id));
}

std::string HistoryActor::folder_of(Shelf shelf) {
  return fmt::format("shelf-{}", number_of(shelf));
}

std::string HistoryActor::entry_of_job(std::string_view id) {
  return std::string{"map/places/"}.append(base::as_text(base::to_wire("j" + std::string{id})));
}

void HistoryActor::on_start() {
  for (const auto& [id, place] : places_) {
    if (number_of(place.shelf) < ordered_.size()) {
      ordered_.at(number_of(place.shelf))[place.order] = id;
    }
  }
}

void HistoryActor::on(const actors::KeepFailureNotes& m) {
  if (!actors::TaggedOutbox{*this}.has_values()) {
    throw actors::Refusal{"the store of this cluster cannot keep a history"};
  }
  for (const actors::FailureNote& note : m.notes) {
    if (number_of(note.shelf) < ordered_.size()) {  // else it is of a later release
      keep(note);
    }
  }
}

void HistoryActor::keep(const actors::FailureNote& note) {
  const std::string id = (note.is_of_batch() ? "b" : "j") + note.id;
  const Place place{note.shelf, order_of(note), note.expires_ms};
  if (const auto known = places_.find(id); known != places_.end()) {
    // A batch ends again after a retry. A note may also come twice, or after the next one.
    if (known->second.order < place.order || known->second.key() == place.key()) {
      return;
    }
    remove(id);
  }
  auto& ordered = ordered_.at(number_of(note.shelf));
  ShelfState& shelf = shelves_.at(number_of(note.shelf));
  actors::TaggedOutbox{*this}.values().put(place.key(), base::to_wire(note));
  places_[id] = place;
  ordered[place.order] = id;
  shelf.notes = ordered.size();
  if (ordered.size() > actors::FailureNote::shelf_notes_max) {
    const auto& [order, oldest] = *ordered.rbegin();
    shelf.dropped_ms = std::max<std::int64_t>(shelf.dropped_ms, latest_note_ms - std::stoll(order));
    remove(oldest);
  }
  tidy_by(note.expires_ms);
}

void HistoryActor::remove(std::string id) {  // NOLINT(performance-unnecessary-value-param): erased
  const Place place = std::as_const(places_).at(id);
  actors::TaggedOutbox{*this}.values().remove(place.key(), 1);
  if (number_of(place.shelf) < ordered_.size()) {
    auto& ordered = ordered_.at(number_of(place.shelf));
    ordered.erase(place.order);
    shelves_.at(number_of(place.shelf)).notes = ordered.size();
  }
  places_.erase(id);
}

void HistoryActor::tidy_by(std::int64_t time_ms) {
  const std::int64_t step_end_ms = (time_ms / tidy_step_ms + 1) * tidy_step_ms;
  if (tidy_ms_ == 0 || step_end_ms < tidy_ms_) {
    tidy_ms_ = step_end_ms;
    remind(base::WallTime{std::chrono::milliseconds{tidy_ms_}}, TidyHistory{});
  }
}

void HistoryActor::on(const TidyHistory& /*unused*/) {
  const std::int64_t now_ms = wall_now().time_since_epoch() / std::chrono::milliseconds{1};
  std::vector<std::string> expired;
  tidy_ms_ = 0;
  for (const auto& [id, place] : places_) {
    if (place.expires_ms <= now_ms) {
      expired.push_back(id);
    } else {
      tidy_by(place.expires_ms);
    }
  }
  if (expired.size() == places_.size()) {
    erase_state();
    return;
  }
  for (std::string& id : expired) {
    remove(std::move(id));
  }
}

}  // namespace troupe::node

template const troupe::actors::ActorType& troupe::actors::actor_type<troupe::node::HistoryActor>();
